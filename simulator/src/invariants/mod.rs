//! The rules that must hold, whatever happens: one a file, each over plain data, so that a forged story can break it.
//!
//! A simulator checks the cheap rules after every step of a process, and the others now and then and at the end.
//!
//! | name | what holds | file |
//! | --- | --- | --- |
//! | agreement | any two members agree on every place that both have decided in one history | [`agreement`] |
//! | monotonicity | what is promised, accepted and decided never goes back | [`advance`] |
//! | log matching | one leader per ballot, and one log | [`ballots`] |
//! | leader completeness | what was decided is in every log established later, along descent | [`kept`] |
//! | stable confirmation | a line loses its place for a takeover or a meeting, never for a change of leader alone | [`causes`] |
//! | takeover agreement | two attempts of one history never decide different things | [`attempts`] |
//! | minimal rollback | a line loses its place only where the log changes | [`in_place`] |
//! | live history wins | a history is given up only for one that has a quorum | [`eligible`] |
//! | bounded histories | there are no more histories than foundations and takeovers | [`histories`] |
//! | single history | after the faults there is one history, if any can have a quorum | [`convergence`] |
//! | growing fences | a fence is no less than any that a member in reach had seen | [`fences`] |
//! | salvage | confirmed chat on a present member's disk ends up in the history | [`salvaged`] |
//! | durability | nothing leaves before what it says is on disk | [`durable`] |
//! | ordered display | a line is shown at most once, each author's in the order said | [`owners`] |
//! | exactly once | a line is confirmed once, each author's in the order said | [`once`] |
//! | delivery | a line is shown at every unpaused member that could reach a holder for 3 s without a break | [`spread`] |
//! | catching up | a member catches up while writes fill 80 % of its link, at 1.5 times the missing bytes at most | [`catching_up`] |
//! | convergence | after the faults: one leader, the highest rank or a worker of its priority; a full mesh; one roster; one log | [`convergence`] |
//! | single reconfiguration | at most one configuration is undecided | [`configs`] |
//! | proposal outcome | a proposal's state is the fold of the log; accepted means that the members did not change and all consented | [`proposals`] |
//! | bounded memory | tables and queues stay within their bounds | [`bounds`] |
//! | election cost | an uncontested election takes n - 1 messages | [`cost`] |
//! | coverage | the seldom things happen in the suite | [`coverage`] |
//! | consistent reachability | with no link state under way, reachability is symmetric and transitive | [`equivalence`] |
//! | deduplication | the exactly-once table is the fold of the log, with a snapshot or without | [`tables`] |
//! | reunion | members that could reach each other for 30 s are one group | [`reunion`] |
//! | exclusive lease | no two members of one history hold the lease at once | `sim/observer/mod.rs` |
//! | service guarantees | with fixed voters: single foundation, fixed quorum, exclusive job, guarded job, growing tokens, linearizable reads, state equivalence, safe saving, safe trimming | [`services`] |
//! | confined writes | with fixed voters, no history confirms a write that was made or confirmed in another | [`writes`] |
//! | merged chat | the history that wins gets all chat that its members have confirmed elsewhere | [`merged_chat`] |
//! | resting lead | the lead does not go back and forth between histories that meet | [`resting_lead`] |
//! | separate restores | no entry or fact passes between a restored group and any other | [`restores`] |
//! | growing epochs | epochs never go back | [`epochs`] |
//! | election safety | one leader per epoch | [`leaders`] |
//! | unique roster | names and ranks are unique among the admitted; a version of the roster is one roster | [`rosters`] |
//! | consistent events | what an owner is told adds up | [`owners`] |
//! | authenticity | what is shown is what was said, by whom it was said and to whom | [`authors`] |
//! | private delivery | a private message is shown once or not, and its sender told the truth | [`privates`] |
//! | final retraction | a process that knows of a retraction never shows the message, and all learn of it | [`retractions`] |
//! | facts first | a process shows no older message that its peers knew to be retracted, and no earlier one after a live one | [`retractions`] |
//! | no repeats | a process shows one of the messages with the same key | [`retractions`] |
//! | final revocation | a process that has refused a token never admits it again | [`revocations`] |
//! | lasting revocation | a revocation that is reported as stored is on a disk | [`verdicts`] |
//! | revocation wins | at rest no token is admitted that was issued without knowing of a replacement of the URL | [`revocations`] |
//! | removals first | a member that knows of a removal passes no chat to one that does not | [`removals`] |
//! | owned names | no user keeps a member with a disk from returning, and no guest gets its name meanwhile | [`names`] |
//! | freed space | guests cannot fill the mailbox, and a removed guest's files and waiting messages go | [`space`] |
//! | shared guests | at rest all members admit the same tokens, including all that nobody revoked | [`revocations`] |
//! | waiting message | it goes to its recipient alone, is never lost with a disk, and waits only while they are away | [`mailbox`] |
//! | accounts | deliberate revival, final removal, two disks, trusted holders, readable page | [`accounts`] |
//! | people | reserved name, settled home, private record, lasting message, paged call | [`people`] |
//! | paging | same alerts, exact acknowledgement, paged alert, ordered pages | [`paging`] |
//! | rooms | partitioned history, silent facts, surviving text | [`rooms`] |
//! | erasure | timely erasure, final erasure, unsent secret | [`erasure`] |
//! | archive | unchanged lines, kept lines, filled holes | [`archive`] |
//! | running work, staying work | work runs on a member that can do it, and stays there unless another has a higher priority | [`work`] |
//! | visible work | every member says where work runs, or why it has stalled | [`work`] |
//! | safe rollout | a member is ready only when it could vote | [`work`] |
//! | slow is not stopped | while a quorum's writes finish within five timeouts, entries are confirmed and the job runs | `sim/world/slowness.rs` |
//! | undisturbed work | neither an equally slow member nor an unproven one interrupts the job | `sim/world/slowness.rs` |
//! | named culprit | every member names the disk or link that stays slow | `sim/world/slowness.rs` |
//! | single runner | one claim of a key wins in 30 days, unless it withdraws | [`claims`] |
//! | honest verdicts | at level 2 nobody is told of a running key whose claim has not won | [`claims`] |
//! | recorded runs | at rest a key is held only by a claim that won, with the real end of its run | [`claims`] |
//! | spent key, true success | without kills, a key is used up and a caller exits with 0 only if the command began | [`cron`] |
//! | recorded miss | at rest every member lists exactly the runs that nobody started | [`cron`] |
//! | settled work | slowness that follows the job moves it only once | `sim/world/slowness.rs` |
//! | lasting session | an outage ends no session whose client keeps trying to renew it | `sim/world/locks.rs` |
//! | exclusive lock | two holders of a name never run at once, and their tokens grow | [`locks`] |
//! | lasting lock | a change of leader that takes less than half the TTL ends no lock | [`locks`] |
//! | resumed lock | a holder that outlives its member keeps its token | [`locks`] |
//! | revoked lock | nobody renews or resumes a revoked hold | [`locks`] |
//! | fair share | at level 3, one name's sessions do not get another lock refused | [`locks`] |
//! | timely expiry | no session ends before its time, and an abandoned one does end | [`locks`] |
//! | no late write | a write that was answered with an error never replaces a newer one | [`locks`] |
//! | surviving alert | an alert that was answered with `ok` outlives its poster | [`alerts`] |
//! | true verdict | `voters N` succeeds only with N voters, and a refusal changes nothing | [`voters`] |
//! | full roll call | no leader takes over by itself while a running member of its history is out of reach | [`healing`] |
//! | a person's word | on request, a leader gives up voters only while somebody's `remove --lost` waits | [`lost`] |
//! | regained copies | at rest a file is at three members, or at all that have room | [`copies`] |
//! | true answers | a page of the history is complete for the range that it speaks for, or says that it is not | [`answers`] |
//! | timely answers | every request is answered within 5 s | [`requests`] |
//! | quiescence | at rest little is sent, and nobody is busy with its timers | [`rest`] |

pub mod accounts;
pub mod advance;
pub mod agreement;
pub mod alerts;
pub mod answers;
pub mod archive;
pub mod attempts;
pub mod authors;
mod awaited;
pub mod ballots;
pub mod bounds;
pub mod catching_up;
pub mod causes;
pub mod claims;
pub mod configs;
pub mod convergence;
pub mod copies;
pub mod cost;
pub mod coverage;
pub mod cron;
pub mod durable;
pub mod eligible;
pub mod epochs;
pub mod equivalence;
pub mod erasure;
pub mod fences;
mod floor;
#[cfg(test)]
mod forged;
pub mod healing;
pub mod histories;
pub mod in_place;
pub mod kept;
pub mod leaders;
pub mod locks;
pub mod logs;
pub mod lost;
pub mod mailbox;
pub mod merged_chat;
pub mod names;
pub mod once;
mod outputs;
pub mod owners;
pub mod paging;
pub mod people;
pub mod privates;
pub mod proposals;
pub mod removals;
pub mod requests;
pub mod rest;
pub mod resting_lead;
pub mod restores;
pub mod retractions;
pub mod reunion;
pub mod revocations;
pub mod rooms;
pub mod rosters;
pub mod salvaged;
pub mod services;
pub mod space;
pub mod spread;
pub mod tables;
pub mod verdicts;
pub mod voters;
pub mod work;
pub mod writes;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::{Duration, Instant};

use group::{Event, Group, Proposal, ProposalState};
use history::{HistoryId, Index};
use overlay::{Incarnation, Overlay, PeerId};

use self::convergence::Stand;
pub use self::coverage::Coverage;

/// The outcome for a rule: an error says how it is broken.
pub type Verdict = Result<(), String>;

/// The history of a log, or `None` while the log is blank.
pub type History = Option<HistoryId<PeerId>>;

/// The longest time for an answer: five seconds, and the lateness of timers.
const ANSWERED: Duration = Duration::from_millis(5100);

/// One process after a step.
#[derive(Clone, Copy, Debug)]
pub struct Look<'a> {
    /// The number of the process, of all that ever ran.
    pub run: u32,
    /// Its state machine.
    pub group: &'a Group,
    /// Its view of all links.
    pub overlay: &'a Overlay,
}

/// All that must hold of one world.
#[derive(Debug, Default)]
pub struct Invariants {
    /// Chat that was cut from a log.
    pub salvaged: salvaged::Salvaged,
    /// Named locks, sessions and keys.
    pub locks: locks::Locks,
    /// Open alerts and their pages.
    pub paging: paging::Paging,
    /// Accounts, devices and pages.
    pub people: people::People,
    /// The links of accounts.
    pub accounts: accounts::Accounts,
    /// Removed members.
    pub removals: removals::Removals,
    /// Rooms and edits.
    pub rooms: rooms::Rooms,
    /// Texts that must leave the disks.
    pub erasure: erasure::Erasure,
    /// Lines that must stay on them.
    pub archive: archive::Archive,
    /// Epochs never go back.
    pub epochs: epochs::Epochs,
    /// One leader per epoch.
    pub leaders: leaders::Leaders,
    /// One roster per version, with unique names.
    pub rosters: rosters::Rosters,
    /// Reports to owners.
    pub owners: owners::Owners,
    /// Lines.
    pub spread: spread::Spread,
    /// Authors of lines.
    pub authors: authors::Authors,
    /// Private messages.
    pub privates: privates::Privates,
    /// Proposals, and what programs do as leaders.
    pub proposals: proposals::Proposals,
    /// Requests.
    pub requests: requests::Requests,
    /// Timers.
    pub rest: rest::Rest,
    /// Logs.
    pub logs: logs::Logs,
    /// Exactly-once tables.
    pub tables: tables::Tables,
    /// Lines that owners were told are confirmed.
    pub once: once::Once,
    /// Places that owners were told, and those before.
    pub in_place: in_place::InPlace,
    /// The number of times that each process told its owner that a line lost its place.
    pub unconfirmed: BTreeMap<u32, u32>,
    /// Fixed voters, jobs and replicated state.
    pub services: services::Services,
    /// Retractions and repeats.
    pub retractions: retractions::Retractions,
    /// Guests' tokens.
    pub revocations: revocations::Revocations,
    /// The answers to callers.
    pub verdicts: verdicts::Verdicts,
    /// Waiting messages.
    pub mailbox: mailbox::Mailbox,
    /// The events that each process holds back until it has its peers' facts.
    pub held: BTreeMap<u32, VecDeque<Event>>,
    /// The names of members with disks.
    pub names: names::Names,
    /// The space that guests take.
    pub space: space::Space,
    /// Keys that run once.
    pub claims: claims::Claims,
    /// The callers of `run --once`.
    pub cron: cron::Cron,
    /// Hooks' alerts.
    pub alerts: alerts::Alerts,
    /// Requests for a number of voters.
    pub voters: voters::Voters,
    /// Requests to give up lost members.
    pub lost: lost::Lost,
    /// Takeovers that nobody has asked for.
    pub healing: healing::Healing,
    /// The copies of files.
    pub copies: copies::Copies,
    /// Fences.
    pub fences: fences::Fences,
    /// The history to which each write belongs.
    pub writes: writes::Writes,
    /// The chat that must survive a merge.
    pub merged_chat: merged_chat::MergedChat,
    /// Changes of leader while histories meet.
    pub resting_lead: resting_lead::RestingLead,
    /// Restored groups.
    pub restores: restores::Restores,
    /// The histories that services have been seen in.
    begun: BTreeSet<History>,
    /// The processes that lead, and are of a history that another is to stand before.
    outranked: BTreeSet<u32>,
    /// True if anybody's log has its beginning no longer in memory.
    forgets: bool,
    /// True if a log gave way to that of another history, and no longer had in memory all that it had confirmed: what
    /// an author said there first may be lost, and then what it says next waits for that for ever.
    pub gave_way: bool,
    /// Events that happen seldom.
    pub coverage: Coverage,
}

impl Invariants {
    /// A process has started.
    pub fn started(&mut self, run: u32, id: PeerId, now: Instant) {
        self.owners.started(run, id);
        self.spread.note_started(run, id, now);
    }

    /// It starts from a disk that has all the writes of an earlier process.
    pub fn inherit(&mut self, run: u32, earlier: u32) {
        self.retractions.inherit(run, earlier);
        self.revocations.inherit(run, earlier);
        self.mailbox.inherit(run, earlier);
    }

    /// It has ended.
    pub fn ended(&mut self, run: u32, now: Instant) {
        self.alerts.ended(run);
        self.rooms.ended(run);
        self.owners.ended(run);
        self.in_place.ended(run);
        self.logs.causes.ended(run);
        self.fences.ended(run);
        self.logs.eligible.ended(run, now);
        self.tables.ended(run);
        self.once.ended(run);
        self.proposals.ended(run);
        self.privates.ended(run);
        self.requests.ended(run);
        self.spread.note_ended(run);
    }

    /// It is stopped, or goes on.
    pub fn paused(&mut self, run: u32, paused: bool, now: Instant) {
        self.privates.paused(run, paused);
        self.requests.paused(run, paused);
        self.logs.eligible.paused(run, paused, now);
        self.spread.note_paused(run, paused, now);
    }

    /// Somebody comes to the gateway of a peer, in this run of it.
    pub fn note_user(&mut self, user: PeerId, home: PeerId, run: Incarnation) {
        self.rosters.note_user(user, run);
        self.owners.note_user(user, home);
    }

    /// Notes the history of a process with fixed voters, before anything that it does there.
    pub fn note_history(&mut self, history: History) {
        if self.begun.insert(history) {
            self.services.note_begun(history);
            self.locks.note_begun(history);
        }
    }

    /// Looks at a process after a step.
    ///
    /// # Errors
    ///
    /// Some rule does not hold.
    pub fn look(&mut self, look: &Look<'_>, now: Instant) -> Verdict {
        let Look { run, group, overlay } = *look;
        let (id, epoch) = (group.me().id, group.newest_epoch());
        self.epochs.note(run, epoch)?;
        self.retractions.note_omitted(run, 0);
        self.leaders.note(run, id, epoch.filter(|_| group.believes_to_lead()))?;
        if let Some(version) = group.roster_version()
            && self.rosters.is_news(run, version)
        {
            let users: Vec<_> = group.roster_users().collect();
            self.rosters.note(run, version, &group.roster().collect::<Vec<_>>(), &users)?;
        }
        bounds::check(&group.sizes(), overlay.known())?;
        self.look_for_snapshot_installs(run, group, now);
        let log = group.history().log();
        self.logs.look(run, log, &mut self.coverage, now)?;
        self.writes.look(run, group)?;
        if log.fixed_voters().is_some() && log.meets_others() {
            self.resting_lead.note(run, group.believes_to_lead(), now)?;
        }
        self.fences.note_seen(run, log.seen(), now);
        let decided_hash = |index: Index| log.hash_at(index.number()).filter(|_| index.number() <= log.decided());
        self.in_place.look(run, log.history_id(), decided_hash);
        self.look_for_hand_overs(run, group);
        self.forgets |= log.first_in_memory() > 1;
        // Whoever accepted a takeover does not drop that for a snapshot of the history before, unless a leader of that
        // shows itself.
        // A member with a disk also puts a snapshot off, for a bounded time, while somebody may have the entries.
        if self.forgets && (log.meets_others() || log.accepted_history() != log.history_id() || log.seeks_source(now)) {
            self.spread.note_apart(run, now);
        }
        if let Some(history_id) = log.history_id() {
            self.tables.note(run, (history_id, log.decided()), log.applied())?;
        }
        self.proposals.look(run, group)?;
        if group.is_member() {
            self.spread.note_member(run, now);
        }
        Ok(())
    }

    /// Looks whether a process went on from a snapshot, or began its log anew: before its owner hears of anything that
    /// follows.
    pub fn look_for_snapshot_installs(&mut self, run: u32, group: &Group, now: Instant) {
        if !self.once.installed_snapshot(run, group.history().log().snapshot_installs()) {
            return;
        }
        self.spread.note_snapshot_install(run);
        self.in_place.installed_snapshot(run, now);
        let before = self.logs.advance.last(run).history_id;
        self.gave_way |= before.is_some() && before != group.history().log().history_id();
        let open = |proposal: &Proposal| proposal.state == ProposalState::Open;
        let from_snapshot = group.history().log().first_in_memory() > 1;
        self.coverage.snapshots += u64::from(from_snapshot);
        let proposals = group.proposals().into_iter().filter(|_| from_snapshot);
        let (open, decided): (Vec<_>, Vec<_>) = proposals.partition(open);
        self.coverage.snapshots_with_open += u64::from(!open.is_empty());
        self.coverage.snapshots_with_proposals += u64::from(!decided.is_empty());
    }

    /// A leader of a history that another is to stand before hands the lead over.
    fn look_for_hand_overs(&mut self, run: u32, group: &Group) {
        if group.believes_to_lead() {
            match group.history().log().stands() {
                true => self.outranked.remove(&run),
                false => self.outranked.insert(run),
            };
        } else if self.outranked.remove(&run) {
            self.coverage.hand_overs += 1;
        }
    }

    /// Checks that every question was answered in time.
    ///
    /// # Errors
    ///
    /// A question was not.
    pub fn check_answers(&self, now: Instant) -> Verdict {
        self.privates.check(now)?;
        self.requests.check(now)
    }

    /// Checks that the reports to the owners add up to the truth.
    ///
    /// # Errors
    ///
    /// Some report does not.
    pub fn told_what_is(&self, stands: &[Stand]) -> Verdict {
        stands.iter().try_for_each(|stand| self.owners.check(stand))
    }
}
