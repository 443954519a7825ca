//! Hooks' alerts and the topic, through deaths and partitions.

use chat::AlertError;
use simulator::sim::{Identity, Rule};

use super::{for_, group_with_disks, ms, must_end_well, secs};

#[test]
fn the_successor_of_a_dead_poster_recognises_the_copies_of_its_last_alert() {
    let (mut world, mut hosts) = group_with_disks(1, 3);
    hosts.sort_by_key(|host| world.group(*host).unwrap().me().id);
    world.serve_pages();
    let hook = world.create_hook(hosts[2], "prom");
    world.run(ms(100));
    let first = world.post_alert(hosts[0], hook, "down").unwrap();
    world.run(ms(100));
    world.crash(hosts[0]);
    world.run(secs(3));
    assert_eq!(world.post_alert(hosts[2], hook, "down"), Ok(first));
    world.run(secs(27));
    assert_ne!(world.post_alert(hosts[2], hook, "down").unwrap(), first);
    must_end_well(&mut world);
}

#[test]
fn an_alert_that_fires_again_is_not_lost_to_a_partition_or_a_restart() {
    let (mut world, hosts) = group_with_disks(2, 3);
    let hook = world.create_hook(hosts[0], "prom");
    world.run(ms(100));
    world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(6))));
    world.run(secs(3));
    let mut posted = vec![world.post_alert(hosts[2], hook, "down").unwrap()];
    world.run(secs(1));
    posted.push(world.post_alert(hosts[0], hook, "up").unwrap());
    world.run_until(secs(20), ms(100), |world| world.elapsed() > secs(20) && world.agreed().is_ok()).unwrap();
    // The first alert has arrived here last, although it is not the previous one.
    posted.push(world.post_alert(hosts[0], hook, "down").unwrap());
    posted.push(world.post_alert(hosts[0], hook, "up").unwrap());
    world.run(ms(100));
    world.restart(hosts[1], Identity::Kept, ms(100));
    world.run(secs(3));
    posted.push(world.post_alert(hosts[1], hook, "down").unwrap());
    must_end_well(&mut world);
    assert_eq!(posted.iter().collect::<std::collections::BTreeSet<_>>().len(), 5);
    assert_eq!(world.coverage().hidden, 0);
}

#[test]
fn a_member_without_a_quorum_does_not_refuse_a_hook_for_good_and_a_revocation_reaches_it() {
    let (mut world, hosts) = group_with_disks(3, 3);
    let old = world.create_hook(hosts[0], "old");
    world.run(ms(100));
    world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(60))));
    world.run(secs(3));
    let new = world.create_hook(hosts[0], "new");
    world.revoke_hook(hosts[0], "old");
    assert_eq!(world.post_alert(hosts[2], new, "down"), Err(AlertError::Unsure));
    must_end_well(&mut world);
    world.must_settle_layers();
    assert_eq!(world.post_alert(hosts[2], old, "down"), Err(AlertError::Unknown));
    assert!(world.post_alert(hosts[2], new, "down").is_ok());
}

#[test]
fn the_latest_topic_survives_a_takeover_and_the_merge_and_a_slow_clock_can_replace_it() {
    let (mut world, hosts) = group_with_disks(4, 3);
    world.rules(Rule::split(&hosts[..2], &hosts[2..], for_(secs(60))));
    world.run(secs(3));
    ["one", "two"].into_iter().for_each(|text| world.set_topic(hosts[0], text));
    world.run(secs(1));
    assert!(world.takeover(hosts[2]));
    world.set_topic(hosts[2], "latest");
    must_end_well(&mut world);
    world.must_settle_layers();
    assert!(hosts.iter().all(|host| world.topic(*host) == Some("latest")));
    world.jump_clock(hosts[1], -3_600_000);
    world.set_topic(hosts[1], "slow");
    world.run(secs(1));
    assert!(hosts.iter().all(|host| world.topic(*host) == Some("slow")));
}
