//! Random schedules: whatever happens to a group, it comes to rest as one.
//!
//! Some seeds are the same each time, some come from the clock and were never played before. `SIM_SEEDS` is how many of
//! the former are played, and `SIM_FRESH` how many of the latter. `SIM_SEED` is the first of the only ones that are
//! played, by itself the only one. `SIM_TRACE=1` writes out what happens as it does, `SIM_TRACE=2` what each message
//! says, too. `SIM_PEERS` sets the number of peers, which is otherwise between three and nine.

use std::collections::BTreeMap;
use std::panic::catch_unwind;
use std::time::Duration;

use simulator::invariants::{Coverage, rest};
use simulator::sim::{Act, HostId, Plan, Start, Whom, World};

/// The default number of seeds that are the same in each run.
const SEEDS: u64 = 300;

/// The default number of fresh seeds, which nobody has played before.
const FRESH: u64 = 100;

/// The least number of seeds among which each kind of event must happen.
const ENOUGH: usize = 2000;

/// The longest time for which a line waits for the one before it, and some more for it to arrive.
const HOLD: Duration = Duration::from_secs(6);

/// The longest time for which a member asks for the removal of another, and some more.
const REQUEST: Duration = Duration::from_secs(6);

const REPLAY: &str = "cargo test --workspace --test simulation random -- --nocapture";

#[test]
fn whatever_happens_a_group_comes_to_rest_as_one() {
    let seeds = testkit::seeds("SIM", SEEDS, FRESH);
    let outcomes = testkit::play(&seeds, |seed| {
        // At once: a campaign may take hours.
        played(seed).inspect_err(|story| print!("{}", in_short(seed, story)))
    });
    let (mut coverage, mut failures) = (Coverage::default(), BTreeMap::new());
    for (seed, outcome) in seeds.iter().zip(outcomes) {
        match outcome {
            Ok(covered) => coverage += covered,
            Err(story) => _ = failures.insert(*seed, story),
        }
    }
    if let Some((seed, story)) = failures.first_key_value() {
        let all: String = failures.iter().map(|(seed, story)| in_short(*seed, story)).collect();
        let count = (failures.len(), seeds.len());
        panic!("{story}\n{} of {} seeds failed:\n{all}\nto replay: SIM_SEED={seed} {REPLAY}", count.0, count.1);
    }
    println!("{} seeds: {coverage:?}", seeds.len());
    if seeds.len() >= ENOUGH {
        coverage.check().unwrap();
    }
}

/// Three lose a disk's report on a relay. In the next two, the lead changes when only one member has heard of a
/// removal. Then some lines arrive after the news that the rest of their session is lost. In the last, a peer that
/// never answers must not use up all comparisons of the log.
#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn rare_schedules_come_to_rest() {
    for seed in [901_003_014, 901_003_759, 901_017_151, 901_006_988, 908_008_678, 908_008_133, 909_010_665] {
        played(seed).unwrap();
    }
}

/// The leader welcomes a newcomer in the very step in which it gives up its history.
#[test]
fn a_welcome_describes_one_history() {
    played(1_798_600_034_210).unwrap();
}

/// The leader has passed over the last lines of a dead author. A follower that never saw them must be told so.
#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn lines_that_only_the_leader_knows_to_be_lost_are_reported() {
    played(910_008_945).unwrap();
}

/// A member with a disk is shown a line late, because it first looks for a peer with more than a snapshot.
#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn the_search_for_old_entries_may_delay_a_line() {
    played(910_009_189).unwrap();
}

/// A revocation is still spreading when the faults end (the first two), a recipient is renamed while a waiting message is
/// under way (the next two), and the only holder of a message drops it along with a gap.
#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn rare_schedules_with_the_chat_come_to_rest() {
    for seed in [942_002_218, 942_005_818, 942_003_371, 942_006_198, 942_001_804] {
        played(seed).unwrap();
    }
}

/// Hellos are lost, so that two members would never exchange facts, and the only holder of a revocation leaves while it
/// spreads.
#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn rare_schedules_with_guests_come_to_rest() {
    for seed in [1_798_320_006_567, 1_798_320_009_092, 1_798_320_008_396] {
        played(seed).unwrap();
    }
}

/// A member that is far behind loses the answer to its fetch. A member on probation finds no quorum to try its links
/// against. A voter's complaint about the leader's link outlives the congestion.
#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn members_recover_promptly_once_a_slow_spell_is_over() {
    for seed in [1_798_600_016_218, 1_798_600_017_933, 1_798_600_018_921] {
        played(seed).unwrap();
    }
}

/// A failure in a line.
fn in_short(seed: u64, story: &str) -> String {
    format!("SIM_SEED={seed}: {}\n", story.trim_end().lines().last().unwrap_or_default())
}

/// Plays a seed. What it covered, or the story of its failure.
fn played(seed: u64) -> Result<Coverage, String> {
    catch_unwind(|| play(seed)).map_err(|panic| match panic.downcast::<String>() {
        Ok(story) => *story,
        Err(_) => "it panicked as printed above".into(),
    })
}

fn play(seed: u64) -> Coverage {
    let plan = match std::env::var("SIM_PEERS") {
        Ok(peers) => {
            let peers = peers.parse().expect("SIM_PEERS is a number");
            Plan::random_among(peers..=peers, seed)
        }
        Err(_) => Plan::random(seed),
    };
    let mut world = World::new(seed);
    world.fail_quietly();
    world.play(&plan);
    world.peace();
    if plan.steps.iter().any(|(_, act)| matches!(act, Act::Remove(..))) {
        world.run(REQUEST);
    }
    world.must_settle();
    newcomer(&mut world, &plan);
    world.must_settle_layers();
    world.forget_counts();
    let everybody = world.running();
    for host in &everybody {
        world.say(*host, 10);
        world.ask(*host);
    }
    let unanswered = world.invariants().requests.answers.1;
    let undelivered = world.invariants().privates.undelivered;
    world.users_talk();
    let seconds = world.must_settle().as_secs() + 5;
    let sent = world.counters().messages.values().sum();
    must(&world, rest::check(sent, everybody.len(), seconds));
    if world.invariants().requests.answers.1 != unanswered {
        world.fail("a request without an answer in peace");
    }
    if world.invariants().privates.undelivered != undelivered {
        world.fail("a private message that is not delivered in peace");
    }
    // A line that follows one which nobody has any more is held for five seconds, wherever it came last.
    world.run_until(HOLD, Duration::from_millis(100), |world| world.all_heard().is_ok());
    must(&world, world.all_heard());
    let is_waiting =
        |host: &HostId| world.group(*host).is_some_and(|group| group.fence().is_some()) && !world.holds_lease(*host);
    if let Some(host) = everybody.into_iter().find(is_waiting) {
        world.fail(&format!("{host} leads in peace and has no lease"));
    }
    world.coverage()
}

/// Somebody joins through any one member, under a name that nobody has.
fn newcomer(world: &mut World, plan: &Plan) {
    let member = world.running().into_iter().find(|host| world.group(*host).is_some_and(|group| group.is_member()));
    let Some(member) = member else { return };
    let host = HostId::at(plan.hosts - 1);
    world.perform(&Act::Start(Start { name: Some("newcomer".into()), ..Start::joining(host, &[member]) }));
    world.run(Duration::from_secs(3));
    if !world.group(host).is_some_and(|group| group.is_member()) {
        world.fail("a newcomer is not admitted within seconds");
    }
    world.perform(&Act::Say(Whom::At(host), 10));
}

fn must(world: &World, holds: Result<(), String>) {
    if let Err(what) = holds {
        world.fail(&what);
    }
}
