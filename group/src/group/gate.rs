//! Keeps a group with fixed voters apart from other groups, and from programs that are too old for it.
//!
//! Suppose that hosts a, b and c were founded with `--voters 3`. Host d has the same secret but another history, a
//! replicated log that does not continue theirs. Groups without fixed voters merge when they meet, and one history
//! loses. This group's locks rely on its history, so its members must not even hold an election with d. The gate
//! therefore *blocks* each newly reachable peer, which hides it from all other parts of this member, until the peer has
//! shown two things:
//!
//! - Its bootstrap state, which says what history it is bound to, names the same initial configuration. That lists the
//!   ids of the founders, and must be sealed, which it is once all of them have stored it.
//! - It understands the version of the group's rules, or level, to which this member is bound. Peers that read one log
//!   by different rules would disagree.
//!
//! A blank peer, which has no history, learns the initial configuration from this member's bootstrap state, stores it,
//! and then passes. A peer with another history, a *foreigner*, never will. It is *refused*: a [`DriverAction`] tells
//! the driver to deny it links for a while. So is a peer that is too old.
//!
//! All this applies while the member is *strict*: it insists on fixed voters, has an initial configuration, or has been
//! offered one. Any other member blocks only peers that are too old for its level, or whose hello names an outdated
//! release. A group that is restored from a backup gets a new initial configuration, so the hosts of the old group are
//! foreigners to it. Without fixed voters, it gets a new origin instead, which takes the place of the initial
//! configuration here, and makes its members strict.
//!
//! The gate also owns the parts whose messages pass while a peer is blocked. The child module `obstacles` decides what
//! this member does if it is the one that cannot get in. See `docs/decisions/021-initial-configuration.md` and
//! `024-levels.md`.

mod obstacles;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use overlay::{Address, LONGEST_REDIAL_PAUSE, PeerId, PeerInfo};
use tracing::warn;

use super::context::Context;
use super::layers::{UPGRADE_ADVICE, is_outdated, level_of};
use super::outbox::Outbox;
use super::peers::Path;
use super::resize::Resize;
use super::settings::Settings;
use super::upgrade::Upgrade;
use super::witness::Witness;
use crate::envelope::{Envelope, Hello, OBSERVER};
use crate::message::Message;
use crate::service::bootstrap::{Bootstrap, BootstrapState, GroupOnOffer};
use crate::service::foreigners::Foreigners;
use crate::service::level::Levels;
use crate::service::locked_out::LockedOut;
use crate::service::{DriverAction, Foreigner, InitialConfig, Level, Relation, Service};

/// The child module logs under this module's path, so that one filter selects all of the gate's events.
const LOG_TARGET: &str = module_path!();

/// The interval at which a blocked peer is asked for its bootstrap state. The question is repeated because a relay may
/// lose it, and because the bootstrap state changes while a group is founded.
const ASK_INTERVAL: Duration = Duration::from_millis(250);

/// The number of questions after which a peer that has not reported its bootstrap state or its level counts as too old
/// to do so. Old versions drop the messages that they do not know, so only their silence identifies them.
const MAX_UNANSWERED: u32 = 6;

/// How long a peer with another history gets no link. Then it is asked again, in case it was misjudged.
const REFUSAL: Duration = Duration::from_secs(30);

/// How long a peer that may be too old gets no link. This only has to end its present link. The
/// handshake refuses the next one, in a way that an old program can report as a matter of versions.
const OLDER_REFUSAL: Duration = Duration::from_secs(1);

/// The most peers that are refused at once, which bounds the memory. Further ones keep their links, but stay blocked.
const MAX_REFUSED: usize = 1_024;

/// Decides which reachable peers the other parts of this member may see.
#[derive(Clone, Debug)]
pub(super) struct Gate {
    /// This member's bootstrap state and those of its peers, from which it founds or adopts an initial configuration.
    pub(super) bootstrap: Bootstrap,
    /// The level to which this member is bound, and the levels that its peers understand.
    pub(super) upgrade: Upgrade,
    /// The group's number of voters, and whether it fits the number that this member was started with.
    pub(super) resize: Resize,
    /// The counts of commits by which voters notice that one of their disks has gone back to an earlier state.
    pub(super) witness: Witness,
    /// The members of other groups that this one has met lately, so that it can name them.
    pub(super) foreigners: Foreigners,
    /// The members from before the restore that this one has refused, however long ago.
    pub(super) locked_out: LockedOut,
    /// True for an observer, a member that never votes, that is somebody's laptop and not an application's host.
    pub(super) is_laptop: bool,
    /// How long the application's work may go on after its lease (the leader's permission to work), once the voters are
    /// fixed.
    pub(super) stopping: Duration,
    /// The reachable peers that the other parts do not see.
    blocked: BTreeMap<PeerId, BlockedPeer>,
    /// The reachable peers of releases that are too old. They are blocked too, and are asked nothing.
    outdated: BTreeMap<PeerId, Foreigner>,
    /// The reachable peers whose links were closed, each with the time of that.
    dropped: BTreeMap<PeerId, Instant>,
    /// The time of the next round of questions to the blocked peers.
    ask_at: Option<Instant>,
    /// The peers that are to get no links, each with the time at which that ends.
    refused_until: BTreeMap<PeerId, Instant>,
    /// True if a refused peer may still have a link, which the driver must be told to close.
    has_links_to_close: bool,
    /// The addresses at which this restored member has logged a refusal, so that each is logged once.
    warned_addresses: BTreeSet<Address>,
    /// The addresses of the other members of this member's own group, as of its last run.
    member_addresses: Vec<Address>,
    /// How long a blank member waits for the addresses that it was given, after the first offer of an initial
    /// configuration.
    choice_timeout: Duration,
    /// The end of that wait, once it has begun.
    choose_by: Option<Instant>,
    /// The time until which this member listens for spares before it founds a group with one voter.
    listens_until: Option<Instant>,
    actions: VecDeque<DriverAction>,
}

/// A reachable peer that the other parts do not see.
#[derive(Clone, Debug)]
pub(super) struct BlockedPeer {
    pub(super) info: PeerInfo,
    pub(super) path: Path,
    /// How often it has been asked for its bootstrap state over its present link.
    questions: u32,
}

/// Whether the receiver of a bootstrap state is to send its own in return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reply {
    Wanted,
    Unwanted,
}

impl Gate {
    /// Creates the gate. A driver that passes no [`Service`] cannot store an initial configuration, so its voters are
    /// never fixed.
    pub(super) fn new(settings: &Settings, service: Option<&Service>, now: Instant) -> Self {
        let is_blank = settings.disk.as_ref().is_none_or(|disk| disk.log.is_empty());
        // A member without a history insists on the number of voters that it was given (`Blank`), or else joins a group
        // of either kind (`Open`). A history without an initial configuration has no fixed voters.
        let bootstrap_state = match service {
            Some(Service { initial_config: Some(initial_config), .. }) => BootstrapState::Bound(initial_config.clone()),
            Some(Service { voters, .. }) if is_blank => voters.map_or(BootstrapState::Open, BootstrapState::Blank),
            _ => BootstrapState::Unfixed,
        };
        let is_blank_with_voters = matches!(bootstrap_state, BootstrapState::Blank(_));
        let level = service.map(|service| service.level).unwrap_or_default();
        let listens = listens_for_spares(&bootstrap_state, &settings.seeds, &settings.me.address);
        // The timeout allows for the dial that follows a spare's longest pause.
        let listens_until = if listens { Some(now + LONGEST_REDIAL_PAUSE + settings.timeout) } else { None };
        let mut bootstrap = Bootstrap::new(settings.me.id, bootstrap_state);
        bootstrap.set_listening(listens);
        if is_blank && service.is_some_and(|service| service.joins_only) {
            bootstrap.join_only();
        }
        Self {
            bootstrap,
            upgrade: Upgrade::new(level),
            resize: Resize::new(service.and_then(|service| service.voters), is_blank_with_voters),
            witness: Witness::new(settings),
            foreigners: Foreigners::default(),
            locked_out: LockedOut::default(),
            is_laptop: service.is_some_and(|service| service.is_observer && !service.is_application_host),
            stopping: service.map(|service| service.stopping).unwrap_or_default(),
            blocked: BTreeMap::new(),
            outdated: BTreeMap::new(),
            dropped: BTreeMap::new(),
            ask_at: None,
            refused_until: BTreeMap::new(),
            has_links_to_close: false,
            warned_addresses: BTreeSet::new(),
            member_addresses: service.map(|service| service.member_addresses.clone()).unwrap_or_default(),
            choice_timeout: settings.timeout,
            choose_by: None,
            listens_until,
            actions: VecDeque::new(),
        }
    }

    /// Returns this member's initial configuration, once it is sealed and stored.
    pub(super) fn initial_config(&self) -> Option<&InitialConfig> {
        self.bootstrap.bootstrap_state().sealed()
    }

    /// Returns true if this member has a group, and its voters are not fixed.
    pub(super) fn is_unfixed(&self) -> bool {
        self.bootstrap.bootstrap_state().origin().is_some()
    }

    /// Returns what identifies this member's group: its initial configuration, or its origin in that form.
    pub(super) fn group(&self) -> Option<&InitialConfig> {
        self.bootstrap.bootstrap_state().group()
    }

    /// Returns true while this member may neither join nor found a group. Either it needs an initial configuration and
    /// has none, or its group is not known ever to have had the number of voters that it was started with.
    pub(super) fn is_closed(&self) -> bool {
        (self.bootstrap.is_strict() && self.group().is_none()) || self.resize.mismatch().is_some()
    }

    /// Returns true if the other parts may see a peer.
    pub(super) fn accepts(&self, peer: PeerId) -> bool {
        self.bootstrap.accepts(peer) && self.upgrade.accepts(peer)
    }

    pub(super) fn is_blocked(&self, peer: PeerId) -> bool {
        self.blocked.contains_key(&peer) || self.outdated.contains_key(&peer)
    }

    pub(super) fn blocked_peer(&self, peer: PeerId) -> Option<&PeerInfo> {
        self.blocked.get(&peer).map(|peer| &peer.info)
    }

    /// Blocks a reachable peer, and begins to ask it for its bootstrap state.
    pub(super) fn block(&mut self, info: PeerInfo, path: Path, cx: &mut Context) {
        self.foreigners.handle_reachable(&info);
        self.send_bootstrap_state(vec![info.id], Reply::Wanted, &mut cx.outbox);
        self.ask_at.get_or_insert(cx.now.instant + ASK_INTERVAL);
        self.blocked.insert(info.id, BlockedPeer { info, path, questions: 0 });
    }

    /// Blocks a peer of a release that is too old, until it becomes unreachable. It may then come back upgraded.
    pub(super) fn block_outdated(&mut self, peer: PeerId, who: Foreigner) {
        self.outdated.insert(peer, who);
    }

    pub(super) fn outdated(&self) -> impl Iterator<Item = &Foreigner> {
        self.outdated.values()
    }

    /// Has the link to a peer closed, without refusing the next one. Returns false if that was done within `interval`,
    /// as it can be for a peer that others relay.
    pub(super) fn drop_link(&mut self, peer: PeerId, interval: Duration, now: Instant) -> bool {
        if self.dropped.get(&peer).is_some_and(|at| now < *at + interval) {
            return false;
        }
        self.dropped.insert(peer, now);
        self.actions.push_back(DriverAction::Disconnect(peer));
        true
    }

    /// Notes that a blocked peer is reached another way.
    pub(super) fn handle_path(&mut self, peer: PeerId, path: Path) {
        if let Some(blocked) = self.blocked.get_mut(&peer) {
            blocked.path = path;
            // The earlier questions may have been lost on the old path, so they say nothing about the peer's version.
            blocked.questions = 0;
        }
    }

    /// Forgets what a peer has reported. Returns true if it was blocked, so that the other parts need not be told.
    pub(super) fn handle_unreachable(&mut self, peer: PeerId) -> bool {
        self.bootstrap.handle_unreachable(peer);
        self.upgrade.handle_unreachable(peer);
        self.dropped.remove(&peer);
        self.blocked.remove(&peer).is_some() || self.outdated.remove(&peer).is_some()
    }

    /// Handles the bootstrap state of a reachable peer, and sends this member's in return if the peer wants that.
    pub(super) fn handle_bootstrap_state(
        &mut self,
        from: &PeerInfo,
        bootstrap_state: BootstrapState,
        reply: Reply,
        cx: &mut Context,
    ) {
        if reply == Reply::Wanted {
            self.send_bootstrap_state(vec![from.id], Reply::Unwanted, &mut cx.outbox);
        }
        if self.bootstrap.is_foreign(&bootstrap_state) {
            self.refuse_foreigner(from, &bootstrap_state, cx);
        } else if !self.upgrade.accepts(from.id) {
            self.refuse_older(from, cx.now.instant);
        }
        self.bootstrap.handle_report(from.id, bootstrap_state);
    }

    /// Notes that the initial configuration of a [`DriverAction::Store`] is on disk. Only then does it become the
    /// bootstrap state that peers are told, because a founder that forgot it in a crash could bind itself to a second
    /// one.
    pub(super) fn handle_stored(&mut self, outbox: &mut Outbox) {
        self.bootstrap.handle_stored();
        self.send_bootstrap_state(self.blocked.keys().copied().collect(), Reply::Wanted, outbox);
    }

    /// Does the work that is due. Returns the next peer that may pass, which then is not blocked any more.
    pub(super) fn poll_unblocked(&mut self, cx: &mut Context) -> Option<BlockedPeer> {
        let now = cx.now.instant;
        self.advance_bootstrap(now);
        let is_round_due = self.ask_at.is_some_and(|at| at <= now);

        let refused_before = self.refused_until.len();
        self.refused_until.retain(|_, until| now < *until);
        let has_any_expired = self.refused_until.len() < refused_before;
        // Links are closed only with the next round, so that the peer first gets this member's bootstrap state and
        // learns why.
        let must_close_links = is_round_due && self.has_links_to_close;
        // Only a strict member denies links. The action replaces the driver's whole set of refused peers, so one is
        // also due when a refusal has expired.
        if self.bootstrap.is_strict() && (has_any_expired || must_close_links) {
            self.has_links_to_close = false;
            self.actions.push_back(DriverAction::Refuse(self.refused_until.keys().copied().collect()));
        }

        if is_round_due {
            self.ask_at = if self.blocked.is_empty() { None } else { Some(now + ASK_INTERVAL) };
            for blocked in self.blocked.values_mut() {
                blocked.questions = blocked.questions.saturating_add(1);
            }
            self.send_bootstrap_state(self.blocked.keys().copied().collect(), Reply::Wanted, &mut cx.outbox);
        }
        let accepted = self.blocked.keys().copied().find(|peer| self.accepts(*peer))?;
        self.blocked.remove(&accepted)
    }

    /// Returns true once after this member has become bound to a higher level. The driver is then told to refuse older
    /// programs, and the `admitted` peers are told of the level, so that the leader records it in the log.
    pub(super) fn poll_bound(&mut self, admitted: impl Iterator<Item = PeerId>, outbox: &mut Outbox) -> bool {
        let has_risen = self.upgrade.poll_bound();
        if has_risen {
            self.actions.push_back(DriverAction::Require(self.upgrade.own().bound));
            self.send_levels(admitted.collect(), outbox);
        }
        has_risen
    }

    /// Returns the next action for the driver.
    pub(super) fn poll_driver_action(&mut self) -> Option<DriverAction> {
        self.actions.pop_front().or_else(|| self.witness.poll_driver_action())
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.ask_at
    }

    /// Tells peers the number of voters, and then which levels this member understands and is bound to.
    pub(super) fn send_levels(&self, to: Vec<PeerId>, outbox: &mut Outbox) {
        self.send_counts(to.clone(), outbox);
        let own = self.upgrade.own();
        // A leader of 0.1.6 would answer any bound with a note, which must not get into a log without fixed voters.
        let (told, spared): (Vec<_>, Vec<_>) =
            to.into_iter().partition(|peer| !self.is_unfixed() || self.upgrade.accepts(*peer));
        outbox.multicast(told, Message::Envelope(Envelope::Levels(own)));
        outbox.multicast(spared, Message::Envelope(Envelope::Levels(Levels { bound: Level::ONE, ..own })));
    }

    /// Takes the version in a reachable peer's hello. Without fixed voters, peers do not report their levels unasked.
    pub(super) fn handle_version(&mut self, from: PeerId, version: &str) {
        if self.initial_config().is_none() && !is_outdated(version) {
            self.upgrade.handle_report(from, Levels { understood: level_of(version), bound: Level::ONE });
        }
    }

    /// Tells peers the group's number of voters, unless the initial configuration already says all about it.
    pub(super) fn send_counts(&self, to: Vec<PeerId>, outbox: &mut Outbox) {
        if let Some(counts) = self.resize.announcement() {
            outbox.multicast(to, Message::Envelope(Envelope::Counts(counts)));
        }
    }

    /// Sends this member's bootstrap state. That may open the receiver's gate, so all that it must know by then is sent
    /// first.
    fn send_bootstrap_state(&self, to: Vec<PeerId>, reply: Reply, outbox: &mut Outbox) {
        // A peer whose disk has gone back to an earlier state must learn that before it forms a quorum with this one.
        for peer in &to {
            self.witness.testify(*peer, outbox);
        }
        self.send_levels(to.clone(), outbox);
        let own = self.bootstrap.bootstrap_state().clone();
        if matches!(own, BootstrapState::Restored(_)) && reply == Reply::Wanted {
            // A member of 0.1.6 cannot read this bootstrap state, and would never answer. So the question follows in
            // the bootstrap state of a blank member, which the others ignore after the true one.
            outbox.multicast(to.clone(), Message::Envelope(Envelope::BootstrapState(own, false)));
            outbox.multicast(to, Message::Envelope(Envelope::BootstrapState(BootstrapState::Open, true)));
        } else {
            outbox.multicast(to, Message::Envelope(Envelope::BootstrapState(own, reply == Reply::Wanted)));
        }
    }

    /// Has the driver store the initial configuration or origin that this member founds or adopts, once there is one.
    fn advance_bootstrap(&mut self, now: Instant) {
        // This needs no timer, because a member that may not join yet wakes every heartbeat.
        self.bootstrap.set_listening(self.listens_until.is_some_and(|until| now < until));
        // The first offer may come from a host that a restore has left behind. So the addresses that the operator gave
        // get time to answer, but not for ever, since one of them may be down.
        if self.bootstrap.is_choosing() {
            let choose_by = *self.choose_by.get_or_insert(now + self.choice_timeout);
            if choose_by <= now {
                self.bootstrap.stop_waiting();
            }
        }
        let Some(bootstrap_state) = self.bootstrap.poll_store() else { return };
        let groups = self.bootstrap.groups_on_offer();
        if groups.len() > 1
            && let Some(chosen) = groups.iter().find(|group| Some(group.initial_config) == bootstrap_state.group())
        {
            warn!("several groups answer, and this new member joins {}", self.describe_offer(chosen));
        }
        // A founder that seals its bootstrap vote founds the group, and has no way back to an earlier release to lose.
        if let Some(initial_config) = bootstrap_state.sealed()
            && matches!(self.bootstrap.bootstrap_state(), BootstrapState::Bound(_))
        {
            self.upgrade
                .found(initial_config.founders().iter().copied().filter(|founder| *founder != self.bootstrap.me()));
        }
        match bootstrap_state {
            BootstrapState::Bound(initial_config) => self.actions.push_back(DriverAction::Store(initial_config)),
            unfixed => self.actions.extend(unfixed.origin().cloned().map(DriverAction::StoreOrigin)),
        }
    }

    /// Names a group for the operator, by those of its members that offer its initial configuration.
    fn describe_offer(&self, group: &GroupOnOffer) -> String {
        let GroupOnOffer { initial_config, peers } = group;
        let known = peers.iter().filter_map(|peer| self.blocked_peer(*peer));
        let mut members: Vec<_> = known.map(|peer| Foreigner::from(peer).to_string()).collect();
        members.sort();
        format!(
            "the {} of {}",
            if initial_config.is_restored() { "restored group" } else { "group" },
            members.join(", ")
        )
    }

    /// Refuses a peer that has shown another history, and remembers its group if that is of the same kind.
    fn refuse_foreigner(&mut self, peer: &PeerInfo, bootstrap_state: &BootstrapState, cx: &mut Context) {
        let is_newly_refused = self.refuse(peer.id, REFUSAL, cx.now.instant);
        // A peer that restarts during its refusal gets a link again, which must be closed too.
        self.has_links_to_close |= self.blocked.get(&peer.id).is_some_and(|blocked| blocked.path == Path::Direct);
        let who = Foreigner::from(peer);
        let has_fixed_voters = self.initial_config().is_some();
        let is_same_kind = has_fixed_voters == bootstrap_state.sealed().is_some();
        if !is_same_kind {
            if is_newly_refused {
                warn!("{who} has another history, which a group with --voters refuses");
            }
            return;
        }
        // A peer is a foreigner only if both have a group.
        let Some(own) = self.bootstrap.bootstrap_state().group() else { return };
        let Some(theirs) = bootstrap_state.group() else { return };
        let voters = self.bootstrap.counts_of(peer.id).map_or(theirs.founders().len(), |counts| counts.current.get());
        let is_first_meeting = self.foreigners.meet(peer, theirs, has_fixed_voters.then_some(voters), cx.now.instant);
        if is_first_meeting && is_newly_refused {
            warn!("{who} is kept out, because it belongs to {}", own.relation_of(theirs));
        }
        if own.relation_of(theirs) == Relation::Original {
            self.locked_out.handle_refused(peer, cx.now.instant);
        }
        if !has_fixed_voters {
            return;
        }
        // The peer counts this group's voters, to tell whether both groups may be running the job that only one leader
        // should run. In a hello to a foreigner, the observer bit means that the sender has no vote.
        let log = cx.timeline.history().log();
        let features = if log.voters().contains(&log.me()) { 0 } else { OBSERVER };
        let hello = Hello { version: env!("CARGO_PKG_VERSION").into(), features };
        cx.outbox.send(peer.id, Message::Envelope(Envelope::Hello(hello)));
    }

    /// Takes the hello of a blocked peer.
    pub(super) fn handle_hello(&mut self, from: PeerId, hello: &Hello) {
        // A member of another group says whether it votes there, by the observer bit. From the number of such voters,
        // this member can tell its operator whether both groups may be running the job that only one leader should run.
        self.foreigners.handle_role(from, hello.features & OBSERVER == 0);
        // A newcomer of that release would wait in vain, and cannot say why.
        if hello.version == "0.1.6"
            && matches!(self.bootstrap.bootstrap_state(), BootstrapState::Restored(_))
            && let Some(peer) = self.blocked_peer(from).map(Foreigner::from)
            && self.is_first_warning_of(&peer.address)
        {
            warn!("{peer} runs version 0.1.6, which cannot join a restored group: upgrade that member");
        }
    }

    /// Returns true once for each address.
    fn is_first_warning_of(&mut self, address: &Address) -> bool {
        self.warned_addresses.len() < MAX_REFUSED && self.warned_addresses.insert(address.clone())
    }

    /// Refuses a peer that is not known to understand this member's level, once it has had enough chances to say so.
    fn refuse_older(&mut self, peer: &PeerInfo, now: Instant) {
        let Some(blocked) = self.blocked.get(&peer.id).filter(|it| it.questions >= MAX_UNANSWERED) else { return };
        // Since 0.1.2, a member reports its levels just before its bootstrap state. A relay can lose or delay that
        // report, so only on a direct link does its absence prove an old version.
        let is_version_known = blocked.path == Path::Direct || self.upgrade.has_report_of(peer.id);
        let is_newly_refused = self.refuse(peer.id, OLDER_REFUSAL, now);
        // A member that is not strict denies no links, and leaves it to the handshake to refuse the next one.
        if is_newly_refused && !self.bootstrap.is_strict() {
            self.actions.push_back(DriverAction::Disconnect(peer.id));
        }
        if is_newly_refused && is_version_known {
            let who = Foreigner::from(peer);
            if self.upgrade.understood_by(peer.id) < Level::THREE {
                warn!("{who} is refused, because it runs version 0.1.2 or older, and {UPGRADE_ADVICE}");
            } else {
                warn!("{who} is refused, because this group's level needs version 0.2.0: upgrade that member");
            }
        }
    }

    /// Denies a peer its links for a time, counted from now. Returns true if that begins a refusal.
    fn refuse(&mut self, peer: PeerId, time: Duration, now: Instant) -> bool {
        if self.refused_until.len() >= MAX_REFUSED {
            return false;
        }
        let is_new = self.refused_until.insert(peer, now + time).is_none();
        if is_new {
            self.blocked.entry(peer).and_modify(|blocked| blocked.questions = 0);
            // The link ends a whole interval from now, so that the peer has time to hear why.
            self.has_links_to_close = true;
            self.ask_at = Some(now + ASK_INTERVAL);
        }
        is_new
    }
}

/// Returns true if a member listens for the spares of an earlier group before it founds one.
///
/// With one voter, no other founder can tell it that its disk was emptied while a spare went on with the group. Both
/// would then run the job. A member that is on loopback and has no seed is most likely a trial, and starts at once.
fn listens_for_spares(bootstrap_state: &BootstrapState, seeds: &[Address], own: &Address) -> bool {
    let is_sole_founder = matches!(bootstrap_state, BootstrapState::Blank(voters) if voters.get() == 1);
    is_sole_founder && (!seeds.is_empty() || !own.is_local())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_blank_sole_founder_with_a_seed_or_an_address_beyond_loopback_listens() {
        let blank = |voters: usize| BootstrapState::Blank(voters.try_into().unwrap());
        let loopback: Address = "127.0.0.1:8000".parse().unwrap();
        let outside: Address = "10.0.0.1:8000".parse().unwrap();
        let seeds = [loopback.clone()];
        assert!(listens_for_spares(&blank(1), &seeds, &loopback));
        assert!(listens_for_spares(&blank(1), &[], &outside));
        assert!(!listens_for_spares(&blank(1), &[], &loopback));
        assert!(!listens_for_spares(&blank(3), &seeds, &outside));
        assert!(!listens_for_spares(&BootstrapState::Open, &seeds, &outside));
    }
}
