//! Decides what a peer does until it is a member: ask to join, found a group, or give up.
//!
//! Suppose that host c starts with the addresses of a and b as its seeds:
//!
//! - If it reaches a member, it gets the roster of members, which names the leader. It asks that leader for admission
//!   every heartbeat, until it is refused or gets the welcome, which admits it and brings the latest messages.
//! - If a and b are newcomers too, as when all three start together, they wait [`GO_ALONE_AFTER`] for a group to show
//!   itself. Then the [first of them](Precedence) founds it, and the others join. Those that may only join are passed
//!   over.
//! - If it reaches nobody, it gives up after the join timeout. It does not found a group, because a mistyped address
//!   would then silently make a second one.
//! - But if c is *returning*, with the log of an earlier membership on its disk, it goes on alone. Otherwise the first
//!   host to come back after a power cut could not start.
//!
//! A newcomer may also know *fallbacks*: other members of the group that it, or the member at a seed, was in before. It
//! dials them once every seed has failed, so c gets in although a and b are dead. A peer without any seed was the first
//! of its group. It founds one again, but only if no fallback answers, because its empty history could displace theirs.
//!
//! The join timeout is meant to catch a group that does not answer. So it starts again whenever there is a sign that
//! the group is merely slow. This module sends nothing itself: the caller carries out each [`Step`].
//!
//! Names are unique in a group. Members share them with users and guests, who run no member and chat through one, in a
//! browser or by its gateway port.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::{Address, DialError, Incarnation, PeerId, PeerInfo, Refusal};
use tracing::{info, warn};

use crate::group::settings::Settings;
use crate::name::Name;
use crate::roster::{Change, Roster, RosterVersion, UserId};

/// How long a peer waits for an existing group to show itself before it founds one, if it has reached only newcomers,
/// or is returning and has dialled all seeds in vain. A member that is slow to answer gets this time to prevent a
/// second group.
const GO_ALONE_AFTER: Duration = Duration::from_secs(2);

/// The larger the group, the less often a newcomer asks, so that a crowd does not starve the leader. Above this size
/// the interval stops growing, so that the newcomer still has several tries before it gives up.
const MAX_STRETCH_SIZE: usize = 100;

/// The longest wait for an answer from a member whose link is alive. The largest welcome needs that long at 8 kbit/s.
const MAX_WELCOME_TIME: Duration = Duration::from_secs(300);

/// Decides which of several newcomers founds their group: the greatest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Precedence {
    /// A disk may hold the group's history, which would give way to the empty one of any other founder.
    has_disk: bool,
    priority: u16,
    id: Reverse<PeerId>,
}

impl Precedence {
    fn of(peer: &PeerInfo) -> Self {
        Self { has_disk: peer.incarnation != Incarnation::only(peer.id), priority: peer.priority, id: Reverse(peer.id) }
    }
}

/// What a newcomer is to do next.
#[derive(Clone, Debug)]
pub(super) enum Step {
    /// Found a group, or go on alone with the stored one.
    Found,
    GiveUp,
    /// Dial these members, each for its id only.
    Seek(Vec<(PeerId, Address)>),
    /// Ask the leader, if one is known, for admission, and ask the other peers whether they have a newer roster.
    Ask {
        leader: Option<PeerId>,
        /// True to ask as a former member, for which the leader takes the name back from a gateway's user.
        as_former_member: bool,
    },
}

/// The state of a peer on its way into a group.
#[derive(Clone, Debug)]
pub(super) struct Joining {
    me: PeerId,
    precedence: Precedence,
    heartbeat: Duration,
    /// The time at which the join timeout last started.
    began: Instant,
    /// The time at which the join timeout ends. It always moves together with `began`.
    deadline: Instant,
    /// The greatest sum so far of the members in the roster and the members reached. Its growth is a sign of progress.
    progress: usize,
    /// True while this peer may not join yet, and so does not time out either. That is so, for example, while the
    /// members of a group with a fixed number of voters have yet to agree on who founds it.
    is_waiting: bool,
    /// True if this peer has a history, and so goes on alone rather than not at all.
    is_returning: bool,
    /// True once a [wait](Self::wait) has ended, because this peer has founded a group or been offered one.
    has_group: bool,
    /// True if this peer never founds a group, and waits for one without a deadline.
    joins_only: bool,
    /// True if this peer was given no seed, and so founds a group if it finds none.
    is_first: bool,
    /// The seeds, and the fallbacks that have been dialled, each with the error of its last failed dial.
    attempts: BTreeMap<Address, Option<DialError>>,
    /// The fallbacks that have not been dialled yet.
    fallbacks: Vec<(PeerId, Address)>,
    /// The reached peers that are in no group either.
    newcomers: BTreeMap<PeerId, Precedence>,
    /// The reached peers that never found a group.
    non_founders: BTreeSet<PeerId>,
    /// The reached peers that are in a group, each with the time of its last answer.
    members: BTreeMap<PeerId, Instant>,
    /// The time since which this peer has reached some newcomers, and no member.
    only_newcomers_since: Option<Instant>,
    /// The newest roster that this peer has heard of. It names the leader to ask.
    roster: Option<Roster>,
    /// The next time to ask the leader.
    ask_at: Instant,
    /// The leader that was asked last.
    asked: Option<PeerId>,
    /// The leader that has last refused this peer's name because a user has it.
    refused_by: Option<PeerId>,
}

impl Joining {
    pub(super) fn new(settings: &Settings, joins_only: bool, now: Instant) -> Self {
        Self {
            me: settings.me.id,
            precedence: Precedence::of(&settings.me),
            heartbeat: settings.heartbeat,
            began: now,
            deadline: now + settings.join_timeout,
            progress: 0,
            is_waiting: false,
            is_returning: settings.disk.as_ref().is_some_and(|disk| !disk.log.is_empty()),
            has_group: false,
            joins_only,
            is_first: settings.seeds.is_empty() && !settings.fallbacks.is_empty() && !joins_only,
            attempts: settings.seeds.iter().map(|address| (address.clone(), None)).collect(),
            fallbacks: settings.fallbacks.clone(),
            newcomers: BTreeMap::new(),
            non_founders: BTreeSet::new(),
            members: BTreeMap::new(),
            only_newcomers_since: None,
            roster: None,
            ask_at: now,
            asked: None,
            refused_by: None,
        }
    }

    /// Returns the newest roster that this peer has heard of.
    pub(super) fn roster(&self) -> Option<&Roster> {
        self.roster.as_ref()
    }

    pub(super) fn version(&self) -> Option<RosterVersion> {
        self.roster.as_ref().map(|roster| roster.version)
    }

    pub(super) fn reaches_a_member(&self) -> bool {
        !self.members.is_empty()
    }

    /// Notes that a peer has said that it is in a group.
    pub(super) fn handle_member(&mut self, peer: PeerId, now: Instant) {
        self.newcomers.remove(&peer);
        self.members.insert(peer, now);
        self.only_newcomers_since = None;
    }

    /// Notes that a peer has said that it is in no group.
    pub(super) fn handle_newcomer(&mut self, peer: &PeerInfo, now: Instant) {
        // A member does not become a newcomer again while it stays reachable, so this is an outdated message.
        if self.members.contains_key(&peer.id) {
            return;
        }
        self.newcomers.insert(peer.id, Precedence::of(peer));
        if self.members.is_empty() {
            self.only_newcomers_since.get_or_insert(now);
        }
    }

    /// Notes that a peer has said that it never founds a group.
    pub(super) fn handle_joins_only(&mut self, peer: PeerId) {
        self.non_founders.insert(peer);
    }

    /// Notes that a peer is reachable. If it is the leader, this newcomer asks it at once.
    pub(super) fn handle_reachable(&mut self, peer: PeerId, now: Instant) {
        if self.leader() == Some(peer) {
            self.ask_at = now;
        }
    }

    /// Notes that a peer has become unreachable.
    pub(super) fn handle_lost(&mut self, peer: PeerId, now: Instant) {
        self.newcomers.remove(&peer);
        self.non_founders.remove(&peer);
        self.members.remove(&peer);
        if self.members.is_empty() && !self.newcomers.is_empty() {
            self.only_newcomers_since.get_or_insert(now);
        } else {
            self.only_newcomers_since = None;
        }
        // The lost peer may have been the only way to the roster's group. If the roster were kept, its version could
        // hide the lower one of a group that is still in reach. The remaining peers are asked again.
        self.roster = None;
    }

    /// Notes that a dial to a seed has failed.
    pub(super) fn handle_failure(&mut self, address: Address, error: DialError) {
        self.attempts.insert(address, Some(error));
    }

    /// Adopts a roster if it is the newest so far, and returns true if it is.
    pub(super) fn handle_roster(&mut self, roster: Roster, now: Instant) -> bool {
        let is_newer = self.version().is_none_or(|mine| roster.version > mine);
        if is_newer {
            self.roster = Some(roster);
            self.ask_if_leader_is_new(now);
        }
        is_newer
    }

    /// Applies a change to the roster. Returns false, and does nothing, if it does not fit the version at hand.
    pub(super) fn handle_change(&mut self, change: &Change, now: Instant) -> bool {
        let is_applied = self.roster.as_mut().is_some_and(|roster| roster.follow(change));
        if is_applied {
            self.ask_if_leader_is_new(now);
        }
        is_applied
    }

    /// Returns true if this peer goes on asking although the leader says that its name is in use. It does if it has
    /// been a member before, unless another member has the name. A guest must not be able to keep a host out.
    pub(super) fn insists_on(&self, name: &Name) -> bool {
        let was_last_holder = |roster: &Roster| roster.register().last_holder(name.as_str()) == Some(self.me);
        let was_member = self.is_returning || self.roster.as_ref().is_some_and(was_last_holder);
        was_member && !self.holder_of(name).is_some_and(UserId::is_member)
    }

    /// Handles a refusal of a name on which this peer [insists](Self::insists_on).
    ///
    /// This peer asks as a former member from here on, which makes the leader rename the user who has the name.
    pub(super) fn handle_name_in_use(&mut self, name: &Name, now: Instant) {
        // This peer's roster is behind the leader's, so the holder may yet be a member. The next refusal decides.
        if self.holder_of(name).is_none() {
            return;
        }
        self.refused_by = self.asked;
        self.restart_timeout(now);
    }

    /// Returns the seeds, each with the error of its last failed dial.
    pub(super) fn attempts(&self) -> Vec<(Address, Option<DialError>)> {
        self.attempts.clone().into_iter().collect()
    }

    /// Returns true if the join timeout has ended.
    pub(super) fn is_overdue(&self, now: Instant) -> bool {
        self.deadline <= now
    }

    /// Takes the place of [`next_step`](Self::next_step) while this peer may not join. It still wakes every heartbeat.
    pub(super) fn wait(&mut self, now: Instant) {
        self.is_waiting = true;
        if self.ask_at <= now {
            self.ask_at = now + self.heartbeat;
        }
    }

    /// Ends a [wait](Self::wait), and gives this peer its whole time to join again. It may have gained a history
    /// meanwhile, by founding a group with fixed voters.
    pub(super) fn begin_anew(&mut self, has_history: bool, now: Instant) {
        self.restart_timeout(now);
        self.ask_at = now;
        self.is_returning = has_history;
        self.has_group = true;
        self.is_waiting = false;
        // Dials may have failed only because the others were not up yet. If those errors counted, this peer would soon
        // go on alone.
        for error in self.attempts.values_mut() {
            error.take_if(|error| !error.is_final());
        }
    }

    /// Returns the step that is due, if any.
    pub(super) fn next_step(&mut self, now: Instant) -> Option<Step> {
        self.extend_timeout(now);
        // A seed that answers decides which group this peer joins. Dialling the fallbacks beside it could merge two.
        if !self.fallbacks.is_empty() && self.has_every_seed_failed() && !self.reaches_a_member() {
            let fallbacks = std::mem::take(&mut self.fallbacks);
            self.attempts.extend(fallbacks.iter().map(|(_, address)| (address.clone(), None)));
            return Some(Step::Seek(fallbacks));
        }
        if self.has_lost_its_group(now) {
            info!("no member of the earlier group answers: this member starts a new one");
            return Some(Step::Found);
        }
        // This comes before giving up, because a returning member goes on alone where a new one would give up.
        if self.goes_on_alone(now) {
            info!("nobody answers: this member goes on alone");
            self.warn_of_unusable_seeds();
            return Some(Step::Found);
        }
        if self.has_failed(now) {
            return Some(Step::GiveUp);
        }
        if self.founds_at().is_some_and(|due| due <= now) {
            info!("no group answers: this member starts one");
            return Some(Step::Found);
        }
        if now < self.ask_at {
            return None;
        }
        let size = self.roster.as_ref().map_or(0, |roster| roster.members().count());
        self.ask_at = now + overlay::stretch(self.heartbeat, size.min(MAX_STRETCH_SIZE));
        self.asked = self.leader();
        // A former member whose name another member has is renamed instead of refused. So this peer asks as one only
        // after this very leader has refused it because of a user.
        let as_former_member = self.asked.is_some() && self.refused_by == self.asked;
        Some(Step::Ask { leader: self.asked, as_former_member })
    }

    /// Returns the next time at which a step may be due.
    pub(super) fn poll_timeout(&self) -> Instant {
        if self.is_waiting {
            return self.ask_at;
        }
        let due = self.deadline.min(self.ask_at);
        self.founds_at().map_or(due, |founds_at| due.min(founds_at))
    }

    fn leader(&self) -> Option<PeerId> {
        self.roster.as_ref().map(Roster::leader)
    }

    fn holder_of(&self, name: &Name) -> Option<UserId> {
        self.roster.as_ref()?.holder(name.as_str())
    }

    /// Asks at once if the roster names another leader than was asked last. Other changes are no reason to ask ahead of
    /// time, because there are many of them while a crowd joins.
    fn ask_if_leader_is_new(&mut self, now: Instant) {
        if self.asked != self.leader() {
            self.ask_at = now;
        }
    }

    /// Starts the whole join timeout again. Its length is the time from `began` to `deadline`.
    fn restart_timeout(&mut self, now: Instant) {
        self.deadline = now + (self.deadline - self.began);
        self.began = now;
    }

    /// Moves the deadline for each delay that does not mean that the group fails to answer.
    fn extend_timeout(&mut self, now: Instant) {
        // A call that is more than a heartbeat late shows that this process was suspended. That time does not count.
        let pause = now.saturating_duration_since(self.ask_at + self.heartbeat);
        self.began += pause;
        self.deadline += pause;
        self.ask_at += pause;

        // When a hundred members start at once, the leader needs longer than the timeout to admit them all. Waiting
        // while the group grows cannot go on for ever, because its size is limited. A peer that only joins has no real
        // deadline, and one that seems to be receiving its welcome should not give up in the middle of it.
        let progress = self.roster.as_ref().map_or(0, |roster| roster.members().count() + self.members.len());
        let needs_longer = self.is_overdue(now) && (self.joins_only || self.may_be_receiving(now));
        if progress > self.progress || needs_longer {
            self.progress = self.progress.max(progress);
            self.restart_timeout(now);
        }
    }

    /// Returns true if a long message, such as the welcome, seems to be on its way over a slow link. A member answers
    /// every heartbeat, so if one is silent although its link is alive, its answers are queued behind something. The
    /// caller reports dead links by `handle_lost`, so all `members` are alive.
    fn may_be_receiving(&self, now: Instant) -> bool {
        let telling_silence = self.heartbeat * 2..MAX_WELCOME_TIME;
        self.members.values().any(|answered_at| telling_silence.contains(&(now - *answered_at)))
    }

    /// Returns the time at which this peer founds a group for the newcomers that it reaches, if nothing changes.
    fn founds_at(&self) -> Option<Instant> {
        if self.joins_only {
            return None;
        }
        let since = self.only_newcomers_since?;
        // Only one of them should found, so all apply the same rule. If that chose a peer that never founds, such as an
        // observer, the others would wait for it until they give up.
        let mut rivals = self.newcomers.iter().filter(|(peer, _)| !self.non_founders.contains(peer));
        let ranks_highest = rivals.all(|(_, theirs)| self.precedence > *theirs);
        if ranks_highest { Some(since + GO_ALONE_AFTER) } else { None }
    }

    /// Returns true if this is a returning member that has reached no group in time, and goes on with what it has.
    fn goes_on_alone(&self, now: Instant) -> bool {
        // A member that is turned away knows that its group is running, and must not lead a second one beside it.
        if !self.is_returning || self.reaches_a_member() || self.is_turned_away() {
            return false;
        }
        // It need not wait for the whole timeout if every seed has failed and no newcomer is in reach.
        let is_nobody_there = self.newcomers.is_empty() && self.has_every_seed_failed();
        self.is_overdue(now) || (is_nobody_there && self.began + GO_ALONE_AFTER <= now)
    }

    /// Returns true if this is the first member of a group, started again, and none of the others can be found.
    fn has_lost_its_group(&self, now: Instant) -> bool {
        if !self.is_first || self.reaches_a_member() || self.is_turned_away() {
            return false;
        }
        // A member that does not answer may only be paused or cut off, so it gets the whole timeout.
        let is_not_there = |error: &Option<DialError>| match error {
            Some(DialError::NobodyThere | DialError::Refused(Refusal::Unexpected)) => true,
            Some(other) => other.is_final(),
            None => false,
        };
        self.is_overdue(now) || self.attempts.values().all(is_not_there)
    }

    /// Returns true if the time is up, or if nobody is in reach and further dials are useless.
    fn has_failed(&self, now: Instant) -> bool {
        let reaches_nobody = self.newcomers.is_empty() && self.members.is_empty();
        // A refusal ends even a returning member, but only once no seed is left that might still let it in.
        let is_unwelcome = self.has_every_seed_failed() && self.is_turned_away();
        // Errors such as a wrong secret end a new peer at once. A returning member goes on alone instead. And a peer that
        // was offered its group by a spare that has dialled it needs no seed.
        let is_final = |error: &Option<DialError>| error.as_ref().is_some_and(DialError::is_final);
        let has_no_usable_seed = !self.is_returning && !self.has_group && self.attempts.values().all(is_final);
        self.is_overdue(now) || (reaches_nobody && (is_unwelcome || has_no_usable_seed))
    }

    fn has_every_seed_failed(&self) -> bool {
        self.attempts.values().all(Option::is_some)
    }

    /// Returns true if a seed refuses this very peer, as removed or as missing from its list of allowed ids.
    fn is_turned_away(&self) -> bool {
        let refuses =
            |error: &DialError| matches!(error, DialError::Barred { .. } | DialError::Refused(Refusal::NotAllowed));
        self.attempts.values().flatten().any(refuses)
    }

    /// Warns of each seed at which something answers with which this member cannot link, since its group may be there.
    fn warn_of_unusable_seeds(&self) {
        for (address, error) in &self.attempts {
            let Some(error) = error else { continue };
            // The first release hangs up on another version without a refusal, which looks as if it were no peer.
            let is_unusable = error.is_final() || matches!(error, DialError::NoPeer(_));
            // All hosts may share one list of seeds, so it is no mistake that one leads to this member itself.
            if is_unusable && *error != DialError::Refused(Refusal::Oneself) {
                warn!("going on without the member at {address}: {error}");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;
    use crate::timestamp::Timestamp;

    #[test]
    fn the_time_to_join_counts_from_the_last_sign_of_progress() {
        let (start, second, peer) = (testkit::start(), Duration::from_secs(1), |n| PeerId::new(Uuid::from_u128(n)));
        let address: Address = "localhost:1".parse().unwrap();
        let settings = Settings {
            seeds: vec![address.clone()],
            me: PeerInfo {
                id: peer(99),
                incarnation: Incarnation::only(peer(99)),
                name: "a".into(),
                address,
                priority: 0,
            },
            name: "a".parse().unwrap(),
            fallbacks: Vec::new(),
            join_timeout: second * 10,
            heartbeat: second,
            timeout: second,
            seed: 0,
            memory: Default::default(),
            disk: None,
        };
        let mut joining = Joining::new(&settings, false, start);
        let epoch = election::Epoch { counter: 1, leader: peer(0) };
        joining.handle_roster(Roster::new(epoch, Timestamp::from_millis(0), Default::default()), start);
        let gives_up = |at: &u32| {
            // It reaches a further member each second, up to the thirtieth.
            (1..=(*at).min(30)).for_each(|nth| joining.handle_member(peer(nth.into()), start + second * *at));
            matches!(joining.next_step(start + second * *at), Some(Step::GiveUp))
        };
        assert_eq!((1..100).find(gives_up), Some(40));
    }
}
