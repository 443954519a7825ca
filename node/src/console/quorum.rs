//! The quorum, and the notices about it for pipes and for groups with fixed voters (pure).
//!
//! Without a quorum, chat messages still show, but are not confirmed, and the reader should know that. But the quorum
//! can also go for a moment when a leader dies, and a notice each time would be noise. So [`Quorum`] reports a loss
//! only once it has lasted a while, again if other voters are missing, and its end only if the loss was reported.

use std::time::Instant;

use folkmoot::Name;

use super::confirmations::DELAYED_AFTER;
use crate::command::text::phrases::list;

/// The quorum, as far as a person knows of it.
#[derive(Debug, Default)]
pub(super) struct Quorum {
    /// The time when the group lost its quorum, and the missing voters.
    lost: Option<(Instant, Vec<Name>)>,
    /// The missing voters in the last notice.
    told: Option<Vec<Name>>,
}

impl Quorum {
    /// Handles a change of the quorum. Returns a notice if one is due at once.
    pub(super) fn changed(&mut self, held: bool, missing: &[Name], now: Instant) -> Option<String> {
        if held {
            self.lost = None;
            return self.told.take().map(|_| "**quorum again: messages are confirmed**".into());
        }
        let since = self.lost.as_ref().map_or(now, |(since, _)| *since);
        self.lost = Some((since, missing.to_vec()));
        self.told.as_ref()?;
        self.tell()
    }

    /// Returns the time at which a notice is due.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        if self.told.is_some() {
            return None;
        }
        self.lost.as_ref().map(|(since, _)| *since + DELAYED_AFTER)
    }

    /// Returns the notice that is due.
    pub(super) fn handle_timeout(&mut self, now: Instant) -> Option<String> {
        if self.poll_timeout().is_some_and(|due| due <= now) { self.tell() } else { None }
    }

    /// Returns a notice with the missing voters, unless the last one named the same.
    fn tell(&mut self) -> Option<String> {
        let (_, missing) = self.lost.as_ref().filter(|(_, missing)| self.told.as_ref() != Some(missing))?;
        self.told = Some(missing.clone());
        let who = if missing.is_empty() { String::new() } else { format!(" (no vote from {})", list(missing)) };
        Some(format!("**no quorum: messages are shown but not confirmed{who}**"))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn names(names: &[&str]) -> Vec<Name> {
        names.iter().map(|name| name.parse().unwrap()).collect()
    }

    const NO_QUORUM: &str = "**no quorum: messages are shown but not confirmed (no vote from alice, bob)**";

    #[test]
    fn a_quorum_that_is_back_soon_is_not_mentioned() {
        let (mut quorum, now) = (Quorum::default(), Instant::now());
        assert_eq!(quorum.changed(false, &names(&["bob"]), now), None);
        assert_eq!(quorum.handle_timeout(now + Duration::from_millis(1_999)), None);
        assert_eq!(quorum.changed(true, &[], now + Duration::from_millis(1_999)), None);
        assert_eq!(quorum.poll_timeout(), None);
    }

    #[test]
    fn one_that_stays_away_is_told_once_and_so_is_its_end() {
        let (mut quorum, now) = (Quorum::default(), Instant::now());
        let missing = names(&["alice", "bob"]);
        quorum.changed(false, &missing[..1], now);
        quorum.changed(false, &missing, now + Duration::from_secs(1));
        assert_eq!(quorum.poll_timeout(), Some(now + DELAYED_AFTER));
        assert_eq!(quorum.handle_timeout(now + DELAYED_AFTER).as_deref(), Some(NO_QUORUM));
        assert_eq!(quorum.handle_timeout(now + DELAYED_AFTER * 2), None);
        assert_eq!(quorum.changed(false, &missing, now + DELAYED_AFTER), None, "that is known");
        let end = quorum.changed(true, &[], now + DELAYED_AFTER * 3);
        assert_eq!(end.as_deref(), Some("**quorum again: messages are confirmed**"));
        assert_eq!(quorum.changed(true, &[], now + DELAYED_AFTER * 3), None);
    }

    #[test]
    fn when_others_are_missing_it_is_told_at_once() {
        let (mut quorum, now) = (Quorum::default(), Instant::now());
        quorum.changed(false, &names(&["alice"]), now);
        quorum.handle_timeout(now + DELAYED_AFTER);
        assert_eq!(quorum.changed(false, &names(&["alice", "bob"]), now + DELAYED_AFTER).as_deref(), Some(NO_QUORUM));
    }
}
