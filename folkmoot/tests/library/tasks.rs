//! An application's tasks run beside its member.

use std::sync::mpsc;
use std::time::Duration;

use folkmoot::{Config, Node, runtime};

#[test]
fn a_spawned_task_can_block_on_its_member() {
    let (alice, _events) = runtime::block_on(Node::start(Config::new("alice".parse().unwrap()))).unwrap();
    let (done, outcome) = mpsc::channel();
    runtime::spawn(async move {
        runtime::block_on(runtime::sleep(Duration::from_millis(1)));
        done.send(runtime::block_on(alice.say("hello"))).unwrap();
    });
    outcome.recv_timeout(Duration::from_secs(30)).expect("the member answers").unwrap();
}
