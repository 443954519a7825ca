//! Identifiers: sessions, messages, indexes in the log, histories and ballots.
//!
//! These are the names by which members refer to the same thing. If Ana's member starts and she writes three messages,
//! they get the numbers 0 to 2 in a new [`Session`]. Each has its [`MessageId`] at once, without asking anybody. It
//! gets an [`Index`] only when the group confirms it, and that index holds only within the log that a [`HistoryId`]
//! names.

use std::cmp::{Ordering, Reverse};
use std::fmt;
use std::num::{NonZeroU64, ParseIntError};
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// One run of one program, named by a UUID. The application creates the UUID at start and never reuses it.
///
/// Messages are numbered within a session, so no counter has to be on disk: a restart begins another session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Session(#[serde(with = "uuid::serde::compact")] Uuid);

/// The order is that of the bytes, which are quicker to compare as one number.
impl Ord for Session {
    #[inline]
    fn cmp(&self, other: &Self) -> Ordering {
        self.0.as_u128().cmp(&other.0.as_u128())
    }
}

impl PartialOrd for Session {
    #[inline]
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Session {
    /// Creates the session named by `uuid`, which must never have named another.
    pub const fn new(uuid: Uuid) -> Self {
        Self(uuid)
    }

    /// Returns the session's UUID.
    pub const fn uuid(self) -> Uuid {
        self.0
    }
}

impl fmt::Display for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The permanent id of a record: the session that said it and its number there.
///
/// Its text is `<uuid>:<number>`. Ids are ordered by session, then by number. This is not the order of display.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct MessageId {
    /// The author's session.
    pub session: Session,
    /// The position of the record in its session: 0, 1, 2, …
    pub number: u64,
}

impl fmt::Display for MessageId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.session, self.number)
    }
}

impl FromStr for MessageId {
    type Err = ParseMessageIdError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (session, number) = text.split_once(':').ok_or(ParseMessageIdError::NoColon)?;
        Ok(Self { session: Session::new(session.parse()?), number: number.parse()? })
    }
}

/// The reasons why a text is not a [`MessageId`].
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ParseMessageIdError {
    /// The text has no colon between the session and the number.
    #[error("no colon between session and number")]
    NoColon,
    /// The part before the colon is no UUID.
    #[error("not a session: {0}")]
    Session(#[from] uuid::Error),
    /// The part after the colon is no number.
    #[error("not a number: {0}")]
    Number(#[from] ParseIntError),
}

/// A position in the log, counted from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Index(NonZeroU64);

impl Index {
    /// The first index.
    pub const FIRST: Self = Self(NonZeroU64::MIN);

    /// Returns the index with this number, or `None` for 0, which is no index.
    pub const fn new(number: u64) -> Option<Self> {
        match NonZeroU64::new(number) {
            Some(number) => Some(Self(number)),
            None => None,
        }
    }

    /// Returns the index as a number, at least 1.
    pub const fn number(self) -> u64 {
        self.0.get()
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The name of one history. A founder begins number 0, and each takeover begins a greater number.
///
/// Two logs of one history never differ at an index that both have decided. Logs of different histories may differ.
/// They fork where a takeover left the earlier history, or share nothing if two founders began them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct HistoryId<P> {
    /// 0 for a founded history. A takeover takes a number above all that it has heard of.
    pub number: u64,
    /// The peer that founded the group or took it over.
    pub by: Reverse<P>,
}

impl<P> HistoryId<P> {
    /// Returns the history that `founder` begins.
    pub const fn founded(founder: P) -> Self {
        Self { number: 0, by: Reverse(founder) }
    }

    /// Returns the history that `by` begins when it takes over.
    pub fn taken_over(&self, by: P) -> Self {
        Self { number: self.number.saturating_add(1), by: Reverse(by) }
    }
}

/// One attempt of one leader to settle a log. A greater ballot supersedes a lesser one, and no two leaders share one.
///
/// Ballots order all attempts in all histories. The entries of a leader's log tell its history; the ballot does not. A
/// leader may lead an old history under a ballot whose high part is the id of a failed takeover.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Ballot<P> {
    /// The high part: the greatest history id that the leader had heard of. A takeover begins the history with this id.
    pub history_id: HistoryId<P>,
    /// A number above every round that the leader had seen with this high part.
    pub round: u64,
    /// The leader.
    pub peer: P,
}

impl<P: PartialEq> Ballot<P> {
    /// Returns the next ballot of `peer` with this high part, above the greatest one that it has seen.
    pub(crate) fn above(seen: Option<Self>, history_id: HistoryId<P>, peer: P) -> Self {
        let round = seen.filter(|seen| seen.history_id == history_id).map_or(0, |seen| seen.round);
        Self { history_id, round: round.saturating_add(1), peer }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn a_message_id_is_written_as_session_colon_number() {
        let id = MessageId { session: Session::new(Uuid::from_u128(0xab)), number: 7 };
        assert_eq!(id.to_string(), "00000000-0000-0000-0000-0000000000ab:7");
    }

    #[test]
    fn what_is_no_message_id_says_why() {
        let parse = |text: &str| text.parse::<MessageId>().unwrap_err();
        let uuid = Uuid::nil();
        assert_eq!(parse(&format!("{uuid}")), ParseMessageIdError::NoColon);
        assert!(matches!(parse("x:1"), ParseMessageIdError::Session(_)));
        for number in ["", "-1", "18446744073709551616"] {
            let error = parse(&format!("{uuid}:{number}"));
            assert!(matches!(error, ParseMessageIdError::Number(_)), "{error}");
        }
    }

    #[test]
    fn there_is_no_place_zero() {
        assert_eq!(Index::new(0), None);
        assert_eq!(Index::new(1), Some(Index::FIRST));
    }

    proptest! {
        #[test]
        fn a_message_id_survives_being_written(uuid: u128, number: u64) {
            let id = MessageId { session: Session::new(Uuid::from_u128(uuid)), number };
            prop_assert_eq!(id.to_string().parse(), Ok(id));
        }
    }
}
