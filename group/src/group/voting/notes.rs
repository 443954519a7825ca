//! The *notes* that a leader adds to the log, so that all members agree on proposals and on the record of leaders.
//!
//! All members must consent to a proposal, and each member computes its outcome from the log alone. But the log knows
//! neither who the members are nor what time it is, and members see both differently. So the leader writes its own view
//! into the log. Suppose that Ana proposes something to Ben and Cy:
//!
//! - The leader notes the electors, who are the members of that moment: Ana, Ben and Cy.
//! - If Cy leaves or somebody joins before all have consented, it notes that change, which ends the proposal.
//! - If the proposal is still open after a day, it notes that it has expired.
//!
//! A new leader also notes that it leads and why, so that every member shows the same reason.
//!
//! A note may be lost with its leader. So whoever leads works out what the confirmed log lacks, and appends that once
//! under each of its ballots. A note that ends up there twice does no harm.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use history::{Ballot, MessageId};
use overlay::PeerId;
use tracing::warn;

use crate::event::LeftReason;
use crate::group::context::Context;
use crate::group::members::Members;
use crate::leaders::{self, Leaders, Led};
use crate::name::Name;
use crate::proposals::{Change, NOTE, Note, OPEN_FOR, Open, Proposals};

/// The most dropped members that a leader remembers while a proposal is open, which bounds the memory. Further ones
/// count as failed.
const MAX_DROPPED: usize = 1_024;

/// The notes that are on their way, and what the next ones need.
#[derive(Clone, Debug, Default)]
pub(super) struct Notes {
    /// The time at which this member first saw each open proposal. Members' wall clocks differ, so the leader measures
    /// the day from this, although a change of leader can then extend it.
    open_since: BTreeMap<MessageId, Instant>,
    /// The notes about proposals that this leader has appended under the ballot `noted_under`.
    noted: BTreeSet<Noted>,
    noted_under: Option<Ballot<PeerId>>,
    /// The ballot under which this leader has noted that it leads.
    led_under: Option<Ballot<PeerId>>,
    /// The reasons why the leader dropped members, while a proposal is open.
    dropped: BTreeMap<PeerId, LeftReason>,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Noted {
    proposal: MessageId,
    kind: Kind,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Kind {
    /// The electors in the note. If the members change before it is confirmed, a second note with the new ones has to
    /// follow at once, so that no vote counts against a stale list.
    Electors(Vec<PeerId>),
    Changed,
    Expired,
}

impl Notes {
    /// Remembers why the leader has dropped a member, so that a note can say whether it has left or failed.
    pub(super) fn handle_dropped(&mut self, peer: PeerId, why: LeftReason, proposals: &Proposals) {
        if self.dropped.len() < MAX_DROPPED && !proposals.open_ones().is_empty() {
            self.dropped.insert(peer, why);
        }
    }

    /// Starts the clock of each proposal that has opened, and forgets all about those that have ended.
    pub(super) fn handle_proposals(&mut self, proposals: &Proposals, now: Instant) {
        let open: BTreeSet<_> = proposals.open_ones().iter().map(Open::id).collect();
        self.open_since.retain(|id, _| open.contains(id));
        self.noted.retain(|noted| open.contains(&noted.proposal));
        if open.is_empty() {
            self.dropped.clear();
        }
        for id in open {
            self.open_since.entry(id).or_insert(now);
        }
    }

    /// Notes in the log that this member leads, unless the record of `leaders` has that already. That record lists the
    /// past leaders, each with the reason why it came to lead.
    pub(super) fn put_leader(&mut self, leaders: &Leaders, members: &Members, cx: &mut Context) {
        // Winning the election is not enough. This member must also have taken charge of the roster, which is the list
        // of members, and have a ballot that a quorum has promised.
        let Some(leader) = members.leader().filter(|leader| leader.me && members.leads()) else { return };
        let Some(ballot) = cx.timeline.history().log().established() else { return };
        // The note is either on its way under this ballot, or confirmed and so in the record.
        if self.led_under == Some(ballot) || leaders.reason(leader).is_some() {
            return;
        }
        // The member that founds the group writes no note, since its messages begin the log. Its successor puts it on
        // record as `former`.
        let former = members.former_leader().map(|former| Led::from(&leaders::first(former)));
        if leaders.is_empty() && former.is_none() {
            return;
        }
        let note = leaders::Note { former, leader: leader.into() };
        let body = overlay::encode(&note).expect("two names and two reasons fit a message");
        let is_appended = cx.timeline.history_mut().note(leaders::NOTE, body.into(), cx.now.instant);
        if is_appended {
            self.led_under = Some(ballot);
        }
    }

    /// Appends the notes that the open proposals need, if this member leads.
    ///
    /// This must be called in the same step as a change of the members, and before a new leader appends any vote.
    /// Otherwise the last consent could get into the log ahead of the note that should have ended the proposal.
    pub(super) fn put(&mut self, proposals: &Proposals, members: &Members, cx: &mut Context) {
        if proposals.open_ones().is_empty() || !members.leads() {
            return;
        }
        let Some(ballot) = cx.timeline.history().log().established() else { return };
        let Some(roster) = members.roster() else { return };
        // Each member has a `home` in the roster, which also lists the users that chat through it. Those do not vote.
        let listed: Vec<_> = roster.by_seniority().into_iter().map(|(peer, home)| (peer, &home.own.name)).collect();
        if self.noted_under != Some(ballot) {
            // Another leader may have dropped the unconfirmed notes of the earlier ballot.
            self.noted_under = Some(ballot);
            self.noted.clear();
        }
        for open in proposals.open_ones() {
            let Some((kind, note)) = self.due(open, &listed, cx.now.instant) else { continue };
            let noted = Noted { proposal: open.id(), kind };
            if self.noted.contains(&noted) {
                continue;
            }
            let body = overlay::encode(&note).expect("a roster fits a message, and so does who is in it");
            let is_appended = cx.timeline.history_mut().note(NOTE, body.into(), cx.now.instant);
            if is_appended {
                self.noted.insert(noted);
            } else {
                warn!(proposal = %open.id(), "there is no room for a note");
            }
        }
    }

    /// Returns the note that an open proposal needs, and its kind. `members` are the members at this moment.
    fn due(&self, open: &Open, members: &[(PeerId, &Name)], now: Instant) -> Option<(Kind, Note)> {
        let proposal = open.id();
        if self.open_since.get(&proposal).is_some_and(|since| *since + OPEN_FOR <= now) {
            return Some((Kind::Expired, Note::Expired { proposal }));
        }
        let Some(electors) = open.electors() else {
            let kind = Kind::Electors(members.iter().map(|(peer, _)| *peer).collect());
            let electors = members.iter().map(|(peer, name)| (*peer, Name::clone(name))).collect();
            return Some((kind, Note::Electors { proposal, electors }));
        };

        // Any change of the members ends the proposal, so the first one that is found is enough.
        let member_ids: BTreeSet<_> = members.iter().map(|(peer, _)| *peer).collect();
        if let Some(&(peer, name)) = electors.iter().find(|(peer, _)| !member_ids.contains(peer)) {
            // If an earlier leader has dropped the member, this one does not know why.
            let why = self.dropped.get(&peer).copied().unwrap_or(LeftReason::Failed);
            return Some((Kind::Changed, Note::Changed { proposal, what: why.into(), peer, name: name.clone() }));
        }
        let elector_ids: BTreeSet<_> = electors.iter().map(|(peer, _)| *peer).collect();
        let &(peer, name) = members.iter().find(|(peer, _)| !elector_ids.contains(peer))?;
        Some((Kind::Changed, Note::Changed { proposal, what: Change::Joined, peer, name: name.clone() }))
    }
}
