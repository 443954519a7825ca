//! Tests that a group knows when it is at rest, and that the check of its skipped steps can fail.

use election::Willingness;

use super::*;
use crate::group::engine::Progress;

/// Returns a lone founder whose outputs are all taken, and the time.
fn founder_at_rest() -> (Group, Now) {
    let mut net = Net::new();
    let founder = net.founder_and(&[])[0];
    let mut group = net.minds[&founder].group.clone();
    while group.poll_output().is_some() {}
    (group, net.now)
}

#[test]
fn the_polls_of_the_layers_above_leave_a_group_at_rest() {
    let (mut group, now) = founder_at_rest();
    group.steer(Willingness::Preempts, true, now);
    while group.poll_driver_action().is_some() || group.poll_layer_input().is_some() {}
    while group.poll_output().is_some() {}
    assert_eq!(group.engine.progress(), Progress::Flushed);

    assert!(group.poll_layer_input().is_none() && group.poll_driver_action().is_none());
    assert!(group.poll_displaced().is_none() && group.poll_upgrade_record().is_none() && !group.poll_disk_probe());
    assert!(!group.steer(Willingness::Preempts, true, now) && !group.delay_handover(false, now));
    group.explain_handover(|_| None);
    group.set_machine_blocked(false);
    assert_eq!(group.engine.progress(), Progress::Flushed);
}

#[test]
fn a_command_ends_the_rest_until_its_outputs_are_taken() {
    let (mut group, now) = founder_at_rest();
    group.append(7, Bytes::from_static(b"entry"), now).unwrap();
    assert_eq!(group.engine.progress(), Progress::Changed);
    assert!(group.poll_output().is_some());
    while group.poll_output().is_some() {}
    assert_eq!(group.engine.progress(), Progress::Flushed);
}

#[test]
#[cfg(debug_assertions)]
#[should_panic(expected = "the group has skipped some work")]
fn a_change_that_bypasses_the_tracking_is_found() {
    let (mut group, now) = founder_at_rest();
    group.engine.take(|engine| {
        let author = engine.cx.timeline.run();
        engine.cx.timeline.say(author, &Body::Entry { kind: 7, bytes: Bytes::new() }, now).unwrap();
        None::<()>
    });
    group.poll_output();
}
