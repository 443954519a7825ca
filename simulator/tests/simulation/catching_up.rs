//! Members that lack part of the history, over thin links and under load.

use std::time::Duration;

use group::Memory;
use simulator::invariants::catching_up::Backlog;
use simulator::sim::{Access, HostId, Identity, Load, Mutation, Rule, Start, Verdict, Who, World};

use crate::services::must_catch;

/// 1 Mbit/s, in bytes a second.
const MBIT: u64 = 125_000;

/// What a log entry takes on the wire beside its padding.
const ENTRY_OVERHEAD: u64 = 160;

const STEP: Duration = Duration::from_millis(50);

#[test]
fn a_voter_catches_up_while_the_leader_writes_long_messages() {
    Absence::default().must_be_made_up(1);
}

#[test]
fn a_voter_catches_up_while_the_leader_writes_short_messages() {
    Absence { bytes: 150, bandwidth: MBIT / 4, ..Absence::default() }.must_be_made_up(2);
}

#[test]
fn a_voter_catches_up_while_a_follower_writes_long_messages() {
    Absence { authors: &[1], bytes: 50_000, ..Absence::default() }.must_be_made_up(3);
}

#[test]
fn a_voter_catches_up_while_a_follower_writes_short_messages() {
    Absence { authors: &[1], bytes: 150, bandwidth: MBIT / 4, ..Absence::default() }.must_be_made_up(4);
}

#[test]
fn a_distant_voter_catches_up_under_load() {
    Absence { round_trip: Duration::from_millis(200), ..Absence::default() }.must_be_made_up(7);
}

#[test]
fn a_distant_voter_fills_a_faster_link_too() {
    let round_trip = Duration::from_millis(100);
    Absence { round_trip, bandwidth: 8 * MBIT, bytes: 30_000, ..Absence::default() }.must_be_made_up(8);
}

#[test]
fn a_member_without_a_vote_catches_up_under_load() {
    Absence { is_spare: true, authors: &[0, 1], bytes: 3_000, ..Absence::default() }.must_be_made_up(5);
}

#[test]
fn a_welcome_arrives_in_time_beside_live_messages() {
    Absence { authors: &[1], bytes: 20_000, bandwidth: MBIT / 3, ..Absence::default() }.must_be_made_up(6);
}

#[test]
fn the_first_seconds_after_a_return_do_not_waste_a_thin_link() {
    // These are the most wasteful loads. They need a margin to the limit of 1.5, or fresh seeds would fail by chance.
    let spare = Absence { is_spare: true, authors: &[0, 1], bandwidth: MBIT / 4, percent: 50, ..Absence::default() };
    for (seed, bytes) in [(65, 312), (1055, 2_000), (395, 30_000)] {
        let ratio = Absence { bytes, ..spare }.must_be_made_up(seed);
        assert!(ratio < 1.42, "seed {seed}: it received {ratio:.2} times what it lacked");
    }
}

#[test]
fn members_catch_up_under_any_load_that_their_links_can_carry() {
    for seed in testkit::seeds("SIM", 30, 10) {
        let pick = |choices: u64| (seed % choices) as usize;
        // The numbers of choices have no common factor, so the seeds go through all combinations.
        let bandwidth = [MBIT / 4, MBIT / 2, MBIT, 2 * MBIT, MBIT / 3][pick(5)];
        let absence = Absence {
            is_spare: pick(2) == 1,
            authors: [&[0][..], &[1], &[0, 1]][pick(3)],
            bandwidth,
            // A simulated disk stores only about a hundred single messages a second.
            bytes: [3_000, 1_000, 300, 30_000, 6_000, 2_000, 20_000][pick(7)].max(bandwidth / 100),
            percent: 80 - 3 * pick(11) as u64,
            ..Absence::default()
        };
        absence.must_be_made_up(seed);
    }
}

#[test]
fn a_newcomer_gets_all_that_any_member_has_kept() {
    for seed in testkit::seeds("SIM", 60, 10) {
        let mut world = World::new(seed);
        let hosts = world.fix_voters(3);
        for host in &hosts {
            world.serve(*host, Identity::Lost, 0);
        }
        world.must_settle();
        write(&mut world, hosts[0], 60, 10);
        // From its restart on, this member deletes nothing, while the others go on trimming.
        let archivist = hosts[1 + seed as usize % 2];
        world.keep_whole_logs();
        world.crash(archivist);
        world.serve(archivist, Identity::Kept, 0);
        world.must_settle();
        write(&mut world, hosts[0], 60, 10);
        let base = world.stored_base(archivist);
        assert!(Some(0) < base && base < world.stored_base(hosts[0]), "seed {seed}: {base:?}");

        let newcomer = world.add_host();
        world.serve(newcomer, Identity::Lost, 0);
        world.must_settle();
        world.run(secs(2));
        assert_eq!(world.stored_base(newcomer), base, "seed {seed}");
    }
}

#[test]
fn a_voter_that_fetches_votes_again_as_soon_as_it_is_needed() {
    let (mut world, hosts) = three_voters(1);
    world.thin(hosts[2], MBIT / 4);
    // Pushed twice, these short messages would overfill the link.
    world.start_load(load(hosts[0], 300, MBIT / 4 * 6 / 10));
    world.run(secs(30));
    must_keep_up(&mut world, hosts[2], secs(1));
    world.crash(hosts[1]);
    let goal = confirmed(&world, hosts[0]) + 10;
    assert!(world.run_until(secs(3), STEP, |world| confirmed(world, hosts[0]) > goal).is_some());
    must_end_well(&mut world);
}

#[test]
fn entries_do_not_wait_for_an_author_whose_messages_reach_only_the_leader_in_time() {
    let (mut world, hosts) = three_voters(1);
    let author = world.add_host();
    world.serve(author, Identity::Lost, 0);
    world.must_settle();
    world.rule(Rule::new(Who::One(author), Who::But(vec![hosts[0]]), secs(0)..secs(9), Verdict::Throttle(2_000)));
    let before = confirmed(&world, hosts[0]);
    world.say(author, 10_000);
    assert!(world.run_until(5 * STEP, STEP, |world| confirmed(world, hosts[0]) > before).is_some());
    must_end_well(&mut world);
}

#[test]
fn a_backlog_comes_from_a_peer_with_a_fast_uplink() {
    for thin in [0, 1] {
        let (mut world, hosts) = three_voters(thin as u64);
        world.crash(hosts[2]);
        let bytes = write(&mut world, hosts[1], 300, 10_000);
        world.limit(Access::Uplink(hosts[thin]), MBIT / 2);
        world.serve(hosts[2], Identity::Kept, 1);
        must_catch_up(&mut world, hosts[2], Backlog { bytes, growth: 0, bandwidth: 10 * MBIT });
        must_end_well(&mut world);
    }
}

#[test]
fn a_thin_leader_does_not_repeat_what_a_follower_has_sent_to_all() {
    for bytes in [1_500, 6_000] {
        let (mut world, hosts) = three_voters(1);
        world.limit(Access::Uplink(hosts[0]), MBIT / 4);
        world.forget_counts();
        world.start_load(load(hosts[1], bytes, 24_000));
        must_keep_up(&mut world, hosts[2], secs(1));
        assert!(world.sent_by(hosts[0]) < world.sent_by(hosts[1]) / 3, "{:?}", world.counters());
        must_end_well(&mut world);
    }
}

#[test]
fn a_member_without_a_vote_receives_a_long_message_once_or_fetches_it_if_its_author_is_slow() {
    let (mut world, hosts) = three_voters(1);
    let spare = world.add_host();
    world.serve(spare, Identity::Lost, 0);
    world.must_settle();
    for author in [hosts[0], hosts[1]] {
        world.forget_counts();
        let bytes = write(&mut world, author, 30, 10_000);
        assert_eq!(confirmed(&world, spare), confirmed(&world, hosts[0]));
        assert!(world.received_by(spare) < bytes * 5 / 4, "{:?}", world.counters());
    }
    world.rule(Rule::new(Who::One(hosts[1]), Who::One(spare), secs(0)..secs(9), Verdict::Lose(1.0)));
    write(&mut world, hosts[1], 1, 10_000);
    assert!(reaches_the_others(&mut world, spare, secs(1)));
    must_end_well(&mut world);
}

#[test]
fn a_member_without_a_disk_gets_from_a_disk_what_the_leader_has_forgotten() {
    for seed in 0..testkit::rounds(4) {
        let mut world = World::new(seed);
        world.set_memory(Memory { entries: 50, snapshot: 20 });
        let hosts = world.group_of(2);
        world.give_disks(1.0);
        join(&mut world, &hosts);
        world.run(secs(5));
        world.rules(Rule::around(hosts[1], secs(0)..secs(5), &Verdict::Lose(1.0)));
        write(&mut world, hosts[0], 300, 10);
        must_end_well(&mut world);
        assert_eq!(
            world.group(hosts[1]).map(|group| group.history().log().snapshot_installs()),
            Some(0),
            "seed {seed}"
        );
    }
}

#[test]
fn a_merge_sends_each_history_once_while_the_winner_is_heard() {
    for bandwidth in [2 * MBIT, MBIT / 2] {
        let mut world = World::new(bandwidth);
        world.give_disks(1.0);
        let winner = world.group_of(2)[0];
        let loser = join(&mut world, &[]);
        world.run(secs(3));
        let missing = write(&mut world, winner, 1_100, 2_000);
        write(&mut world, loser, 1_000, 2_000);
        let last_before = world.say(winner, 10).expect("the author has room");
        let hearer = world.group(loser).expect("the loser runs").me().id;
        let goal = confirmed(&world, winner) + 1_001;
        world.thin(loser, bandwidth);
        world.forget_counts();
        join(&mut world, &[winner, loser]);
        let deadline = world.elapsed() + secs(3 * missing / bandwidth);
        let mut said = 0;
        while confirmed(&world, loser) < goal + said {
            world.run(secs(1));
            must_be_heard(&mut world, winner, loser, secs(13));
            assert!(world.invariants().spread.was_shown(last_before, hearer), "{bandwidth} B/s: no recap");
            said += 1;
            assert!(world.elapsed() < deadline, "{bandwidth} B/s: {:?}", world.counters());
        }
        println!("lacked {missing} bytes, received {}, sent {}", world.received_by(loser), world.sent_by(loser));
        let traffic = world.received_by(loser).max(world.sent_by(loser));
        assert!(traffic <= missing * 3 / 2, "{bandwidth} B/s: {:?}", world.counters());
        must_end_well(&mut world);
    }
}

/// The switch to the winner's history is over at once, and fetching the rest of it takes seconds. If that counts as
/// falling behind a second time, the loser holds back its displaced messages for a minute while anybody is chatting.
#[test]
fn the_losers_messages_return_soon_after_a_merge_although_the_chat_goes_on() {
    let mut world = World::new(1);
    world.give_disks(1.0);
    let winner = world.group_of(2)[0];
    let loser = join(&mut world, &[]);
    world.run(secs(3));
    write(&mut world, winner, 1_100, 2_000);
    write(&mut world, loser, 50, 100);
    join(&mut world, &[winner, loser]);
    let history_id = |world: &World, host| world.group(host).expect("it runs").history().log().history_id();
    let has_switched = |world: &World| history_id(world, loser) == history_id(world, winner);
    world.run_until(secs(10), Duration::from_millis(1), has_switched).expect("the loser switches");
    world.thin(loser, 8 * MBIT);
    for _ in 0..80 {
        world.say(winner, 10).expect("the author has room");
        world.run(Duration::from_millis(250));
    }
    let group = world.group(loser).expect("the loser runs");
    assert!(!group.history().is_behind() && !group.is_salvaging());
    must_end_well(&mut world);
}

#[test]
fn a_newcomer_hears_people_while_it_catches_up_beside_a_heavy_writer() {
    let (mut world, hosts) = three_voters(1);
    write(&mut world, hosts[0], 1_000, 2_000);
    let newcomer = world.add_host();
    world.thin(newcomer, MBIT);
    world.serve(newcomer, Identity::Lost, 0);
    world.run(secs(4));
    world.start_load(load(hosts[0], 5_000, MBIT * 7 / 10));
    for _ in 0..3 {
        must_be_heard(&mut world, hosts[1], newcomer, secs(7));
    }
    must_catch_up(&mut world, newcomer, Backlog { bytes: 2_000_000, growth: MBIT * 7 / 10, bandwidth: MBIT });
    must_end_well(&mut world);
}

#[test]
fn a_member_that_joins_or_returns_says_which_of_its_answers_lack_messages() {
    for identity in [Identity::Lost, Identity::Kept] {
        must_catch("true answers", Mutation::SilentHole, |mutation| {
            let (mut world, hosts) = three_voters(1);
            mutation.into_iter().for_each(|mutation| world.mutate(mutation));
            let member = world.add_host();
            world.serve(member, Identity::Lost, 0);
            world.must_settle();
            write(&mut world, hosts[0], 20, 500);
            world.crash(member);
            let bytes = write(&mut world, hosts[0], 600, 500);
            world.thin(member, MBIT / 2);
            world.serve(member, identity, 0);
            must_catch_up(&mut world, member, Backlog { bytes: 2 * bytes, growth: 0, bandwidth: MBIT / 2 });
            assert_eq!(world.hole(member), None);
        });
    }
}

#[test]
fn a_member_that_was_cut_off_knows_that_it_lacks_the_end_of_the_history() {
    let (mut world, hosts) = three_voters(1);
    world.rules(Rule::split(&hosts[..2], &hosts[2..], secs(0)..secs(9)));
    write(&mut world, hosts[0], 600, 500);
    world.thin(hosts[2], MBIT / 2);
    world.run_until(secs(30), STEP, |world| world.hole(hosts[2]).is_some()).expect("it notices its backlog");
    world.run_until(secs(30), STEP, |world| world.hole(hosts[2]).is_none()).expect("it catches up");
    assert_eq!(confirmed(&world, hosts[2]), confirmed(&world, hosts[0]));
}

/// A member with a thin link is down for six seconds, while others write.
#[derive(Debug)]
struct Absence {
    is_spare: bool,
    /// The voters that write. The leader is number 0.
    authors: &'static [usize],
    bytes: u64,
    bandwidth: u64,
    /// The share of the bandwidth that the writes fill.
    percent: u64,
    round_trip: Duration,
}

impl Default for Absence {
    fn default() -> Self {
        Self { is_spare: false, authors: &[0], bytes: 13_750, bandwidth: MBIT, percent: 80, round_trip: Duration::ZERO }
    }
}

impl Absence {
    /// Returns how many bytes the member received for each that it lacked.
    fn must_be_made_up(&self, seed: u64) -> f64 {
        println!("{self:?}");
        let (mut world, hosts) = three_voters(seed);
        let member = if self.is_spare { world.add_host() } else { hosts[2] };
        world.serve(member, Identity::Lost, 0);
        world.must_settle();
        world.thin(member, self.bandwidth);
        if !self.round_trip.is_zero() {
            world.rules(Rule::around(member, secs(0)..secs(600), &Verdict::Far(self.round_trip / 2)));
        }
        world.crash(member);
        let growth = self.bandwidth * self.percent / 100;
        for author in self.authors {
            world.start_load(load(hosts[*author], self.bytes, growth / self.authors.len() as u64));
        }
        world.run(secs(6));
        world.serve(member, Identity::Kept, 0);
        // With a fifth of the link to spare, what is written during one round trip takes five to make up.
        let lag = secs(1) + self.round_trip * 5;
        let backlog = Backlog { bytes: 6 * growth, growth, bandwidth: self.bandwidth };
        let ratio = must_come_within(&mut world, member, lag, backlog);
        must_keep_up(&mut world, member, secs(5));
        must_end_well(&mut world);
        ratio
    }
}

/// Runs until a member has all that was confirmed a second earlier.
fn must_catch_up(world: &mut World, member: HostId, backlog: Backlog) {
    must_come_within(world, member, secs(1), backlog);
}

fn must_come_within(world: &mut World, member: HostId, lag: Duration, backlog: Backlog) -> f64 {
    world.forget_counts();
    let began = world.elapsed();
    let mut took = None;
    while took.is_none() && world.elapsed() - began < backlog.deadline() {
        took = reaches_the_others(world, member, lag).then(|| world.elapsed() - began);
    }
    let received = world.received_by(member);
    backlog.check(took, received).unwrap_or_else(|what| world.fail(&what));
    let ratio = received as f64 / backlog.missing_after(world.elapsed() - began);
    println!("caught up after {took:?} with {ratio:.2} times what was missing: {backlog:?}");
    ratio
}

/// Checks for 20 s that a member never trails the others by more than `lag`.
fn must_keep_up(world: &mut World, member: HostId, lag: Duration) {
    let end = world.elapsed() + secs(20);
    while world.elapsed() < end {
        world.run(STEP);
        if !reaches_the_others(world, member, lag) {
            world.fail(&format!("{member} has fallen behind by more than {lag:?}"));
        }
    }
}

fn reaches_the_others(world: &mut World, member: HostId, limit: Duration) -> bool {
    let goal = world.running().into_iter().map(|host| confirmed(world, host)).max();
    world.run_until(limit, STEP, |world| Some(confirmed(world, member)) >= goal).is_some()
}

fn must_be_heard(world: &mut World, author: HostId, hearer: HostId, limit: Duration) {
    let message = world.say(author, 10).expect("the author has room");
    let hearer = world.group(hearer).expect("the hearer runs").me().id;
    if world.run_until(limit, STEP, |world| world.invariants().spread.was_shown(message, hearer)).is_none() {
        world.fail(&format!("{message} was not shown within {limit:?}"));
    }
}

fn must_end_well(world: &mut World) {
    world.stop_loads();
    world.peace();
    world.must_settle();
    world.all_heard().unwrap_or_else(|what| world.fail(&what));
}

/// Starts three fixed voters, of which the first leads.
fn three_voters(seed: u64) -> (World, Vec<HostId>) {
    let mut world = World::new(seed);
    world.keep_whole_logs();
    let hosts = world.fix_voters(3);
    for (host, priority) in hosts.iter().zip([3, 2, 1]) {
        world.serve(*host, Identity::Lost, priority);
    }
    world.must_settle();
    (world, hosts)
}

fn join(world: &mut World, via: &[HostId]) -> HostId {
    let host = world.add_host();
    world.start(&Start::joining(host, via));
    host
}

/// Writes messages in quick succession, and returns their size in the log.
fn write(world: &mut World, author: HostId, count: u64, bytes: u64) -> u64 {
    for _ in 0..count {
        world.say(author, bytes as usize).expect("the author has room");
        world.run(Duration::from_millis(12));
    }
    world.run(secs(1));
    count * (bytes + ENTRY_OVERHEAD)
}

/// Returns the load that adds `growth` bytes a second to the log.
fn load(host: HostId, bytes: u64, growth: u64) -> Load {
    Load { host, bytes: bytes as usize, every: Duration::from_micros((bytes + ENTRY_OVERHEAD) * 1_000_000 / growth) }
}

fn confirmed(world: &World, host: HostId) -> u64 {
    world.group(host).map_or(0, |group| group.history().log().decided())
}

fn secs(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}
