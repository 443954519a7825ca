//! Lets a group on one machine go on by itself after the loss of a majority that had no disks.
//!
//! Ada, Bob and Cy chat without data directories, and Ada and Bob are killed. Their votes are lost for good, because
//! each comes back as a new member. Cy has no quorum, and the network cannot tell her whether the two are dead or cut
//! off. On one machine the system can tell: each member locks a *presence file* while it runs (`own_file`).
//!
//! 1. While Cy has no quorum, she has her driver read the files. She finds that the missing voters are *gone*, which
//!    means that they have ended and had no disks, and that every other member is in reach (`roll_call`).
//! 2. If she leads, and that lasts for a second, she asks each of the others for the state of its log.
//! 3. If nobody has decided more than she has, she takes over, as if a person had typed `takeover`.
//! 4. Once the new history has begun, she tells everybody whom she has given up (`given_up`).
//!
//! The files also lead a member that starts again to its group (`start`). A group with fixed voters never takes over by
//! itself, and neither does one with a member on another machine. `docs/decisions/041-healing.md` has the reasons.

mod given_up;
mod own_file;
mod roll_call;
mod start;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use chat::Chat;
use group::layer::LayerInput;
use group::rpc::{Requester, Rpc};
use group::tags::TAG_ROLL_CALL;
use group::{Event, Group, Name, Now};
use history::Lineage;
use overlay::PeerId;
use tracing::info;

pub(crate) use self::given_up::GivenUp;
use self::own_file::OwnFile;
use self::roll_call::{Decision, Roll, RollCallReply, View};
pub use self::start::{fallbacks, is_port_reserved, unneeded};
use crate::output::{NetAction, Observation, Outbox, Output, PresenceAction};
pub use crate::presence::{ConfigPosition, Family, Found, PresenceFile};

/// How long the files must allow a takeover before it begins. A group that has lost exactly half of its voters often
/// removes them in the ordinary way meanwhile, and members that are killed together need only one takeover.
const HOLD: Duration = Duration::from_secs(1);

/// The pause between two readings of the files, while there is no quorum.
const READ_INTERVAL: Duration = Duration::from_millis(100);

/// The same while a takeover is out of the question, which may be so for days.
const SLOW_READ_INTERVAL: Duration = Duration::from_millis(500);

/// The longest time from a reading of the files to the takeover that rests on it. A leader that was paused in between
/// has to look again.
const ROLL_CALL_TIMEOUT: Duration = Duration::from_secs(1);

/// How long a takeover runs before another may begin. It waits for silent members for 2 s.
const TAKEOVER_TIMEOUT: Duration = Duration::from_secs(3);

/// One member's part in healing its group.
#[derive(Clone, Debug)]
pub(crate) struct Healing {
    /// `None` if the driver keeps no presence file.
    own: Option<OwnFile>,
    stage: Stage,
    /// The time since which every reading has allowed a takeover.
    complete_since: Option<Instant>,
    /// The members for which a takeover waits, unless the files cannot lead to one.
    absent: Option<Vec<Name>>,
    /// The members that the roll call has dialled since the quorum was lost.
    dialled: BTreeSet<PeerId>,
    rpc: Rpc<()>,
    given_up: GivenUp,
}

#[derive(Clone, Debug)]
enum Stage {
    /// There is a quorum, or the group cannot heal by itself.
    Idle,
    /// The next reading of the files is due at this time.
    Pausing { until: Instant },
    /// The driver was asked for the files at this time.
    Reading { since: Instant },
    /// The files have allowed a takeover, and the present members are being asked.
    Calling(Call),
    /// A takeover from this lineage has begun.
    TakingOver { from: Lineage<PeerId>, gone: Vec<Name>, until: Instant },
}

#[derive(Clone, Debug)]
struct Call {
    /// The files as they were found.
    found: Vec<Found>,
    deadline: Instant,
    answers: Vec<(PeerId, RollCallReply)>,
}

impl Healing {
    /// Creates the part for a member whose driver has written this file, if any.
    pub(crate) fn new(file: Option<PresenceFile>, seed: u64) -> Self {
        Self {
            own: file.map(OwnFile::new),
            stage: Stage::Idle,
            complete_since: None,
            absent: None,
            dialled: BTreeSet::new(),
            rpc: Rpc::new(TAG_ROLL_CALL, seed),
            given_up: GivenUp::default(),
        }
    }

    pub(crate) fn handle_event(&mut self, event: &Event) {
        if let Some(own) = &mut self.own {
            own.handle_event(event);
        }
    }

    /// Returns true if the input concerns nobody else.
    pub(crate) fn handle_input(&mut self, input: &LayerInput, group: &Group, outbox: &mut Outbox) -> bool {
        if let LayerInput::Envelope(from, TAG_ROLL_CALL, content) = input {
            if let Some((requester, ())) = Requester::read(*from, content) {
                requester.answer(&answer_of(group), outbox);
            }
            return true;
        }
        self.given_up.handle_input(input, group, outbox) || self.rpc.handle_input(input)
    }

    /// Takes the files of the groups with this group's name, or `None` if some could not be read.
    pub(crate) fn handle_files(&mut self, found: Option<Vec<Found>>, group: &mut Group, outbox: &mut Outbox, now: Now) {
        let Stage::Reading { since } = self.stage else { return };
        let found = found.unwrap_or_default();
        let roll = self.check_files(&found, group);
        self.absent = absent_names(&roll, &found, group);
        match roll {
            Roll::Unprovable => {
                if self.is_needed(group)
                    && group.believes_to_lead()
                    && let Some(peer) = better_leader(&found, group)
                {
                    group.yield_to(peer, now);
                }
                self.start_over(now.instant + SLOW_READ_INTERVAL);
            }
            Roll::Incomplete { to_dial, .. } => {
                for (peer, address) in to_dial {
                    if group.believes_to_lead() && self.dialled.insert(peer) {
                        outbox.push_back(Output::Net(NetAction::Seek(peer, address)));
                    }
                }
                self.start_over(now.instant + SLOW_READ_INTERVAL);
            }
            Roll::Complete { present, .. } => {
                let held_until = *self.complete_since.get_or_insert(since) + HOLD;
                if now.instant < held_until || !group.believes_to_lead() {
                    self.stage = Stage::Pausing { until: now.instant + READ_INTERVAL };
                    return;
                }
                // A member that was paused a moment ago still counts as reachable, so each has to answer.
                let deadline = since + ROLL_CALL_TIMEOUT;
                for peer in present {
                    self.rpc.ask(peer, &(), (), deadline, outbox);
                }
                self.stage = Stage::Calling(Call { found, deadline, answers: Vec::new() });
            }
        }
    }

    pub(crate) fn is_idle(&self, chat: &Chat, group: &Group) -> bool {
        let Some(own) = &self.own else { return true };
        matches!(self.stage, Stage::Idle) && !self.is_needed(group) && self.rpc.is_idle() && own.is_current(chat, group)
    }

    /// Takes the next step, and returns true if there was one.
    pub(crate) fn poll(&mut self, chat: &mut Chat, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        let Some(own) = &mut self.own else { return false };
        if own.update(chat, group, now.wall) {
            outbox.push_back(Output::Presence(PresenceAction::Write(Box::new(own.file().clone()))));
            return true;
        }
        while let Some(ended) = self.rpc.poll(now.instant) {
            if let Stage::Calling(call) = &mut self.stage
                && let Some(answer) = ended.answer()
            {
                call.answers.push((ended.peer, answer));
            }
        }
        let log = group.history().log();
        match &self.stage {
            Stage::TakingOver { from, gone, .. } if log.history_id() != from.history_id() => {
                // Another member's history may have replaced this one meanwhile.
                if let Some(history) = log.history_id().filter(|history| history.by.0 == log.me()) {
                    self.given_up.announce(gone.clone(), history, log.lineage().shared(from), group, outbox);
                }
                self.stop();
            }
            Stage::TakingOver { until, .. } if now.instant < *until => return false,
            Stage::TakingOver { .. } => self.stop(),
            Stage::Idle if !self.is_needed(group) => return false,
            Stage::Idle => self.stage = Stage::Pausing { until: now.instant + READ_INTERVAL },
            Stage::Reading { .. } => return false,
            Stage::Pausing { .. } | Stage::Calling(_) if !self.is_needed(group) => self.stop(),
            Stage::Pausing { until } if now.instant < *until => return false,
            Stage::Pausing { .. } => {
                self.stage = Stage::Reading { since: now.instant };
                outbox.push_back(Output::Presence(PresenceAction::ReadAll));
            }
            Stage::Calling(_) if !self.rpc.is_idle() => return false,
            Stage::Calling(call) => {
                let call = call.clone();
                self.conclude(&call, chat, group, outbox, now);
            }
        }
        true
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        let due = match self.stage {
            Stage::Pausing { until } | Stage::TakingOver { until, .. } => Some(until),
            Stage::Idle | Stage::Reading { .. } | Stage::Calling(_) => None,
        };
        due.into_iter().chain(self.rpc.poll_timeout()).min()
    }

    /// Returns the members whose answer would let the group confirm messages again without a person. Returns `None` if
    /// there is a quorum, or if the presence files cannot bring it back.
    pub(crate) fn absent(&self) -> Option<&[Name]> {
        self.absent.as_deref()
    }

    pub(crate) fn given_up(&self) -> &GivenUp {
        &self.given_up
    }

    /// Returns true if the group lacks a quorum that the presence files might bring back.
    fn is_needed(&self, group: &Group) -> bool {
        let is_on_one_machine = self.own.as_ref().is_some_and(|own| !own.file().is_networked);
        !group.has_quorum() && is_on_one_machine && group.initial_config().is_none() && group.is_member()
    }

    fn check_files(&self, found: &[Found], group: &Group) -> Roll {
        let Some(own) = &self.own else { return Roll::Unprovable };
        // Only the leader can take over, and one without a file runs an older release or a program of its own.
        let lacks_file = |peer: PeerId| found.iter().all(|it| it.file.id != peer);
        if !self.is_needed(group) || group.leader().is_some_and(|leader| lacks_file(leader.id)) {
            return Roll::Unprovable;
        }
        let view = View {
            own: own.file(),
            missing_voters: group.voter_view().awaited().voters.iter().map(|voter| voter.id).collect(),
            reachable: group.reachable().collect(),
            removed: group.register().barred().map(|barred| barred.id).collect(),
        };
        roll_call::check_files(&view, found)
    }

    /// Acts on the answers to a roll call.
    fn conclude(&mut self, call: &Call, chat: &mut Chat, group: &mut Group, outbox: &mut Outbox, now: Now) {
        self.stage = Stage::Pausing { until: now.instant + READ_INTERVAL };
        // The voters and the members in reach may have changed while the answers were on their way.
        let Roll::Complete { gone, present } = self.check_files(&call.found, group) else { return };
        let has_answered = |peer: &PeerId| call.answers.iter().any(|(from, _)| from == peer);
        // A member whose history is about to give way to another must not make it the later one.
        let may_lead = group.believes_to_lead() && !group.is_leaving() && group.history().log().stands();
        if !may_lead || call.deadline < now.instant || !present.iter().all(has_answered) {
            return;
        }
        match roll_call::check_answers(&answer_of(group), &call.answers) {
            Decision::TakeOver => self.take_over(&gone, chat, group, outbox, now),
            Decision::YieldTo(peer) => group.yield_to(peer, now),
            Decision::Wait => {}
        }
    }

    fn take_over(&mut self, gone: &[PeerId], chat: &mut Chat, group: &mut Group, outbox: &mut Outbox, now: Now) {
        let missing: Vec<_> = group.missing_voters().iter().map(|name| name.as_str().to_owned()).collect();
        let gone = gone.iter().map(|voter| group.name_of(*voter)).collect();
        let from = group.history().log().lineage().clone();
        if group.takeover(&missing, now).is_err() {
            return;
        }
        info!(?missing, "taking over from voters that have ended");
        chat.handle_takeover(now);
        outbox.push_back(Output::Observation(Observation::HealingBegun));
        self.stage = Stage::TakingOver { from, gone, until: now.instant + TAKEOVER_TIMEOUT };
    }

    /// Begins the [`HOLD`] anew, with a reading at this time.
    fn start_over(&mut self, read_at: Instant) {
        self.complete_since = None;
        self.stage = Stage::Pausing { until: read_at };
    }

    fn stop(&mut self) {
        self.stage = Stage::Idle;
        self.complete_since = None;
        self.absent = None;
        self.dialled.clear();
    }
}

/// Reads any bytes as a presence file, and as each message of healing.
pub fn fuzz(bytes: &[u8]) {
    let _ = overlay::decode::<PresenceFile>(bytes);
    let _ = overlay::decode::<RollCallReply>(bytes);
    let _ = overlay::decode::<given_up::Announcement>(bytes);
}

fn answer_of(group: &Group) -> RollCallReply {
    let log = group.history().log();
    RollCallReply {
        leader: group.leader().map(|leader| leader.id),
        lineage: log.lineage().clone(),
        decided: log.decided(),
    }
}

/// Returns the member to which this leader should yield. Only those with presence files can heal the group.
fn better_leader(found: &[Found], group: &Group) -> Option<PeerId> {
    let mut others = Vec::new();
    for peer in found.iter().map(|it| it.file.id) {
        if let Some(theirs) = group.history().log().log_status_of(peer) {
            others
                .push((peer, RollCallReply { leader: None, lineage: theirs.lineage.clone(), decided: theirs.decided }));
        }
    }
    roll_call::better_leader(&answer_of(group), &others)
}

/// Returns the names of those for whom a takeover waits. This member may know some of them only from their files.
fn absent_names(roll: &Roll, found: &[Found], group: &Group) -> Option<Vec<Name>> {
    let absent = match roll {
        Roll::Unprovable => return None,
        Roll::Incomplete { absent, .. } => absent.as_slice(),
        Roll::Complete { .. } => &[],
    };
    let files = found.iter().filter(|it| absent.contains(&it.file.id));
    let mut names: Vec<Name> =
        files.map(|it| it.file.name.parse().unwrap_or_else(|_| group.name_of(it.file.id))).collect();
    names.sort_by_key(Name::key);
    Some(names)
}
