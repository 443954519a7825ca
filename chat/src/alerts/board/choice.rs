//! Decides which alert somebody means by a plain `ack`, which names neither an alert nor a message.
//!
//! Taking an alert ends its pages, so a wrong guess silences an outage that nobody has seen. Suppose that an alert
//! wakes Ben, and recovers while he opens his laptop. His `ack` must then take nothing, rather than the alert that is
//! paging Cy.
//!
//! The four rules in [`Chooser::choose`] are tried in order. They also make `ack` safe to repeat: while somebody
//! holds an alert, their `ack` takes only alerts that are meant for them.
//!
//! An alert *has a state* if its sender has marked it as firing. One without a state is a plain notice, and matters
//! less. The *fallback* is the person who is paged for alerts that the people whom they call do not take.

use std::time::Duration;

use group::Timestamp;
use history::MessageId;
use overlay::PeerId;

use super::fold::taken_by_ack;
use super::open_alert::{Describer, OpenAlert};
use super::row::{Key, Row};
use super::table::Table;
use super::view::View;
use crate::chat::Chat;
use crate::id::Person;
use crate::mention::Audience;
use crate::syntax::RoomName;

/// How long after the end of their own alert somebody's `ack` is still understood as the answer to it.
const LATE_ANSWER: Duration = Duration::from_secs(3600);

/// What a plain `ack` should do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Choice {
    /// Acknowledge this message.
    Message(MessageId),
    /// Take these alerts one by one, because acknowledging their message would take others.
    Alerts(Vec<OpenAlert>),
    /// Take nothing, because the person's own alert has just ended. This is the alert as it last fired.
    Ended(Box<OpenAlert>),
    /// Take nothing, because the person's own alert has just ended, and its text is retracted.
    Retracted,
    /// Take nothing, because no alert is open.
    Nothing,
}

/// The alerts, and the names by which they may call the *taker*, who is the author of the `ack`.
pub struct Chooser<'a> {
    pub(super) table: &'a Table,
    pub(super) chat: &'a Chat,
    pub(super) names: Audience,
    /// The identities under which the taker may hold alerts.
    pub(super) identities: &'a [Person],
    pub(super) now: Timestamp,
}

/// Whom an alert is for, as the taker sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Addressee {
    /// It calls them by name, or it fires and calls everybody.
    Taker,
    /// It does not call them, but has paged them as the fallback.
    TakerAsFallback,
    /// It calls only other people, or nobody, or it is an announcement to everybody.
    Others,
}

/// An alert, with what the rules ask about it.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    row: &'a Row,
    addressee: Addressee,
    is_open: bool,
    /// True if it is on the list of open alerts, and is meant for the taker.
    is_for_taker: bool,
    is_taken: bool,
    /// True if it is on the list of open alerts, and the taker has it.
    is_held: bool,
}

/// What makes one alert later than another. The fields are compared in this order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Recency {
    /// The time of its latest message.
    sent_at: Timestamp,
    message: MessageId,
    /// When its outage began, which orders the alerts of one message.
    episode: Timestamp,
}

/// What makes one alert a better guess than another. The fields are compared in this order, and the greatest wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Priority {
    has_state: bool,
    recency: Recency,
}

impl<'a> View<'a> {
    /// Returns what decides the meaning of somebody's plain `ack`.
    pub fn chooser(self, taker: PeerId, identities: &'a [Person]) -> Chooser<'a> {
        Chooser { table: self.table, chat: self.chat, names: self.names_of(taker), identities, now: self.now }
    }
}

impl Chooser<'_> {
    /// Returns what a plain `ack` should take in the rooms that `is_wanted` picks. `has_paged_taker` says whether the
    /// latest outage of an alert has paged the taker.
    pub fn choose(
        &self,
        is_wanted: impl Fn(Option<&RoomName>) -> bool,
        has_paged_taker: impl Fn(&Row) -> bool,
    ) -> Choice {
        let mut candidates = Vec::new();
        for row in self.table.iter().filter(|row| is_wanted(row.room.as_ref())) {
            let addressee = addressee_of(row, &self.names, has_paged_taker(row));
            candidates.push(Candidate {
                row,
                addressee,
                is_open: row.is_open(),
                is_for_taker: addressee.is_taker() && row.is_listed(self.now),
                is_taken: row.is_taken(self.chat),
                is_held: self.is_held(row),
            });
        }

        let chosen = if let Some(untaken) = own_untaken(&candidates) {
            untaken
        } else if let Some(ended) = own_just_ended(&candidates, self.now)
            && !self.holds_any()
        {
            return self.after_own_end(ended, &candidates);
        } else if let Some(own) = own_or_held(&candidates) {
            own
        } else if let Some(latest) = self.latest_open(&candidates) {
            latest
        } else {
            return Choice::Nothing;
        };
        self.way_to_take(chosen, &candidates)
    }

    /// Returns the choice of rule 2, which never goes on to the later rules: they might take a colleague's alert.
    fn after_own_end(&self, ended: Candidate<'_>, candidates: &[Candidate<'_>]) -> Choice {
        if let Some(next) = begun_after(ended, candidates) {
            let message = next.row.latest().stamp.id;
            let ack_takes_exactly_that = taken_by_ack(self.table, message, &self.names) == [next.row.key()];
            if ack_takes_exactly_that {
                return Choice::Message(message);
            }
            return Choice::Alerts(vec![self.describer().describe(next.row)]);
        }
        if ended.row.has_visible_text(self.chat) {
            Choice::Ended(Box::new(self.describer().describe(ended.row)))
        } else {
            Choice::Retracted
        }
    }

    /// Returns how to take the chosen alert, and no alert that the taker does not mean.
    ///
    /// A message can have several alerts. Acknowledging it takes those that call the taker, or all if none does.
    fn way_to_take(&self, chosen: Candidate<'_>, candidates: &[Candidate<'_>]) -> Choice {
        let message = chosen.row.latest().stamp.id;
        let covered = taken_by_ack(self.table, message, &self.names);
        if chosen.addressee != Addressee::TakerAsFallback {
            // An alert that mentions nobody may have joined the message since the taker has seen it.
            let is_known =
                |key: &Key| candidates.iter().any(|it| it.row.key() == *key && (it.is_for_taker || it.is_held));
            if covered.contains(&chosen.row.key()) && (!self.holds_any() || covered.iter().all(is_known)) {
                return Choice::Message(message);
            }
            return Choice::Alerts(vec![self.describer().describe(chosen.row)]);
        }

        // The fallback means the alerts that have paged them. A newer one in the same message must go on paging.
        let mut paged = Vec::new();
        for candidate in candidates {
            let is_in_message = candidate.is_open && candidate.row.latest().stamp.id == message;
            if is_in_message && candidate.addressee == Addressee::TakerAsFallback {
                paged.push(candidate.row);
            }
        }
        let ack_takes_exactly_those = paged.iter().map(|row| row.key()).eq(covered);
        if ack_takes_exactly_those {
            Choice::Message(message)
        } else {
            let describer = self.describer();
            Choice::Alerts(paged.into_iter().map(|row| describer.describe(row)).collect())
        }
    }

    /// Rule 4: the latest open alert, even if somebody has it. A firing one goes before one without a state.
    fn latest_open<'a>(&self, candidates: &[Candidate<'a>]) -> Option<Candidate<'a>> {
        if self.holds_any() {
            return None;
        }
        // A retracted notice is neither in the chat nor on the list, so nobody can mean it.
        let is_in_sight = |row: &Row| row.is_listed(self.now) || row.has_visible_text(self.chat);
        let open = candidates.iter().filter(|alert| alert.is_open && is_in_sight(alert.row));
        open.max_by_key(|alert| alert.priority()).copied()
    }

    /// Returns true if the taker has an alert, in any room. Their `ack` may then be a repeat of the one that took it.
    fn holds_any(&self) -> bool {
        self.table.iter().any(|row| self.is_held(row))
    }

    fn is_held(&self, row: &Row) -> bool {
        row.is_listed(self.now) && row.is_held_by(self.identities, self.chat)
    }

    fn describer(&self) -> Describer<'_> {
        Describer::new(self.table, self.chat, &self.names, self.now)
    }
}

/// Rule 1: the latest untaken alert that is for the taker. A firing one goes before one without a state.
fn own_untaken<'a>(candidates: &[Candidate<'a>]) -> Option<Candidate<'a>> {
    let untaken = candidates.iter().filter(|alert| alert.is_for_taker && !alert.is_taken);
    untaken.max_by_key(|alert| alert.priority()).copied()
}

/// Rule 2: the taker's latest alert, if it has ended within the last hour and they have no open one.
fn own_just_ended<'a>(candidates: &[Candidate<'a>], now: Timestamp) -> Option<Candidate<'a>> {
    if candidates.iter().any(|alert| alert.is_for_taker) {
        return None;
    }
    let ended = candidates.iter().filter(|alert| alert.addressee.is_taker() && !alert.is_open);
    let latest = ended.max_by_key(|alert| alert.row.ended_at())?;
    let ended_at = latest.row.ended_at()?;
    if now.saturating_since(ended_at) < LATE_ANSWER { Some(*latest) } else { None }
}

/// What rule 2 takes instead: the newest firing alert that mentions nobody, if it is untaken and has begun since the
/// end of the taker's own. Taking it silences no page, because it pages nobody.
fn begun_after<'a>(ended: Candidate<'a>, candidates: &[Candidate<'a>]) -> Option<Candidate<'a>> {
    let firing = candidates.iter().filter(|alert| alert.is_open && alert.row.has_state);
    let for_nobody = firing.filter(|alert| alert.row.description.calls.is_empty());
    // Only the newest counts, so that a repeated `ack` takes no other. A sender's repeat does not make an alert newer.
    let newest = for_nobody.max_by_key(|alert| (alert.row.latest().episode, alert.recency()))?;
    let began_at = newest.row.latest().episode;
    if !newest.is_taken && ended.row.ended_at()? < began_at { Some(*newest) } else { None }
}

/// Rule 3: the taker's latest alert, which somebody has by now, or else the latest that they hold.
fn own_or_held<'a>(candidates: &[Candidate<'a>]) -> Option<Candidate<'a>> {
    let own = candidates.iter().filter(|alert| alert.is_for_taker || alert.is_held);
    own.max_by_key(|alert| (alert.is_for_taker, alert.recency())).copied()
}

fn addressee_of(row: &Row, names: &Audience, has_paged_taker: bool) -> Addressee {
    let mentions = row.description.calls.among(names);
    let calls_by_name = mentions.iter().any(|mention| mention.name.is_some());
    let calls_everybody = mentions.iter().any(|mention| mention.name.is_none());
    if calls_by_name || (calls_everybody && row.has_state) {
        Addressee::Taker
    } else if calls_everybody || row.description.calls.is_empty() {
        // Without a state, a call to everybody is usually an announcement.
        Addressee::Others
    } else if has_paged_taker {
        Addressee::TakerAsFallback
    } else {
        Addressee::Others
    }
}

impl Addressee {
    fn is_taker(self) -> bool {
        matches!(self, Self::Taker | Self::TakerAsFallback)
    }
}

impl Candidate<'_> {
    fn recency(&self) -> Recency {
        let post = self.row.latest();
        Recency { sent_at: post.stamp.sent_at, message: post.stamp.id, episode: post.episode }
    }

    fn priority(&self) -> Priority {
        Priority { has_state: self.row.has_state, recency: self.recency() }
    }
}
