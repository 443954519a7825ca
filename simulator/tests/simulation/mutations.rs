//! Every rule that is switched off is noticed. (That each checker sees a forged story is tested beside it.)

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use overlay::PeerId;
use simulator::invariants::cost;
use simulator::sim::{HostId, Identity, Mutation, Rule, TIMEOUT, World};

const SECOND: Duration = Duration::from_secs(1);

/// Returns the complaint of an invariant about a group of five that lives with a rule switched off.
fn noticed(mutation: impl FnOnce(&World) -> Mutation, story: impl FnOnce(&mut World)) -> String {
    let mut world = World::new(1);
    world.fail_quietly();
    world.give_disks(1.0);
    world.group_of(5);
    let mutation = mutation(&world);
    world.mutate(mutation);
    let failure = catch_unwind(AssertUnwindSafe(|| story(&mut world))).expect_err("nobody notices");
    let story = failure.downcast::<String>().expect("the story of a failure");
    story.trim_end().lines().last().unwrap_or_default().to_owned()
}

#[test]
fn one_sided_edges_are_noticed_by_consistent_reachability() {
    let what = noticed(
        |world| Mutation::OneSidedEdges(world.running()[2]),
        |world| {
            let hosts = world.running();
            world.rules(Rule::split(&hosts[..1], &hosts[1..], Duration::ZERO..SECOND * 30));
            world.run(SECOND * 20);
        },
    );
    assert!(what.contains("reach"), "{what}");
}

#[test]
fn a_missing_check_of_the_incarnation_is_noticed_by_the_owners() {
    let what = noticed(
        |_| Mutation::SameIncarnation,
        |world| {
            let (hosts, before) = (world.running(), world.commotion());
            world.restart_after_power_cut(hosts[3], Identity::Kept, Duration::from_millis(100));
            world.run(SECOND * 12);
            world.must_settle();
            if world.commotion()[&hosts[1]].0 == before[&hosts[1]].0 {
                world.fail("nobody was told of its end");
            }
        },
    );
    assert!(what.contains("nobody was told"), "{what}");
}

#[test]
fn a_missing_self_suspicion_is_noticed() {
    let what = noticed(
        |_| Mutation::Unsuspecting,
        |world| {
            let hosts = world.running();
            world.pause(hosts[0]);
            world.run(TIMEOUT * 2);
            world.resume(hosts[0]);
            if world.group(hosts[0]).is_some_and(|group| group.believes_to_lead()) {
                world.fail("who was stopped leads on");
            }
        },
    );
    assert!(what.contains("leads on"), "{what}");
}

#[test]
fn an_acknowledgement_before_the_disk_has_it_is_noticed_by_durability() {
    let what = noticed(
        |_| Mutation::NoFsync,
        |world| {
            world.run(SECOND * 20);
            let hosts = world.running();
            world.say(hosts[0], 10);
            world.run(Duration::from_millis(1));
            world.restart_after_power_cut(hosts[0], Identity::Kept, SECOND);
            world.run(SECOND * 12);
        },
    );
    assert!(what.contains("not on its disk"), "{what}");
}

#[test]
fn digests_that_are_not_exchanged_are_noticed_by_delivery() {
    let what = noticed(
        |_| Mutation::Swallow("Digest"),
        |world| {
            let hosts = world.running();
            // All five vote, and the two that are left cannot confirm: what is said comes by no log.
            world.run(SECOND * 20);
            hosts[2..].iter().for_each(|host| world.crash(*host));
            world.rules(Rule::split(&hosts[..1], &hosts[1..2], Duration::ZERO..SECOND * 4));
            world.run(SECOND * 2);
            world.say(hosts[0], 10);
            world.run(SECOND * 30);
        },
    );
    assert!(what.contains("was not shown line"), "{what}");
}

#[test]
fn heartbeats_that_are_not_sent_are_noticed_by_convergence() {
    let what = noticed(
        |_| Mutation::Swallow("Heartbeat"),
        |world| {
            world.run(SECOND * 10);
            world.must_settle();
        },
    );
    assert!(what.contains("no rest") || what.contains("moved"), "{what}");
}

#[test]
fn rosters_that_do_not_follow_are_noticed_by_convergence() {
    let what = noticed(
        |_| Mutation::Swallow("Roster"),
        |world| {
            let hosts = world.running();
            world.mutate(Mutation::Swallow("Change"));
            world.crash(hosts[4]);
            world.must_settle();
        },
    );
    assert!(what.contains("no rest"), "{what}");
}

#[test]
fn a_claim_that_is_told_twice_is_noticed_by_election_cost() {
    let what = noticed(
        |_| Mutation::Double("Coordinator"),
        |world| {
            world.run(SECOND * 2);
            world.forget_counts();
            world.crash(world.running()[0]);
            world.settle();
            if let Err(what) = cost::check(&world.counters().messages, 4) {
                world.fail(&what);
            }
        },
    );
    assert!(what.contains("uncontested"), "{what}");
}

/// A group of which the second has a gateway, and that gateway a user.
fn with_user(world: &mut World) -> (HostId, PeerId) {
    let hosts = world.running();
    world.admit_user_as(hosts[1], "dora");
    world.run(SECOND);
    world.users()[0]
}

#[test]
fn a_users_line_in_its_hosts_name_is_noticed_by_the_authors() {
    let what = noticed(
        |_| Mutation::HostSpeaks,
        |world| {
            let dora = with_user(world);
            world.say_as(dora, 10);
            world.run(SECOND);
        },
    );
    assert!(what.contains("was said"), "{what}");
}

#[test]
fn a_user_that_took_something_unbeknown_to_its_host_is_noticed_by_the_privates() {
    let what = noticed(
        |_| Mutation::Unacknowledged,
        |world| {
            with_user(world);
            world.msg_to(world.running()[0], "dora");
            world.run(SECOND * 3);
        },
    );
    assert!(what.contains("is shown twice"), "{what}");
}

#[test]
fn answers_to_requests_that_are_not_sent_are_noticed() {
    let mut world = World::new(1);
    let hosts = world.group_of(5);
    world.mutate(Mutation::Swallow("Response"));
    world.ask(hosts[4]);
    world.run(SECOND * 6);
    assert_eq!(world.invariants().requests.answers, (0, 1));
}
