//! Fixed workloads for five members, whose instructions `scripts/bench --instructions` counts.

mod clock;
mod cluster;
mod driver;
mod inboxes;

use std::process::ExitCode;
use std::time::Duration;

use bytes::Bytes;
use services::keyspace::{Condition, Operation};

use crate::cluster::{Cluster, Kind};
use crate::inboxes::Input;

/// The size of a message's text, and of a key's value.
const PAYLOAD_BYTES: usize = 64;

/// The time from one message or write to the next.
const INTERVAL: Duration = Duration::from_millis(1);

/// The writes take turns among so many keys, so that the keyspace stops growing.
const KEYS: u64 = 100;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [workload, count] = &arguments[..] else { return usage() };
    let Ok(count) = count.parse::<u32>() else { return usage() };
    match workload.as_str() {
        "message" => send_messages(count.into()),
        "key" => write_keys(count.into()),
        "idle" => stay_idle(count.into()),
        _ => return usage(),
    }
    ExitCode::SUCCESS
}

fn usage() -> ExitCode {
    eprintln!("usage: instructions message|key|idle COUNT");
    ExitCode::from(2)
}

fn send_messages(count: u64) {
    let mut cluster = Cluster::form(Kind::Chat);
    let author = cluster.follower();
    let text = "x".repeat(PAYLOAD_BYTES);
    for _ in 0..count {
        cluster.push(author, Input::Say(text.clone()));
        cluster.run_for(INTERVAL);
    }
    for tally in cluster.finish() {
        assert_eq!(tally.delivered, count, "every member delivers every message");
        assert_eq!(tally.confirmed, count, "every member confirms every message");
    }
}

fn write_keys(count: u64) {
    let mut cluster = Cluster::form(Kind::Keyspace);
    let writer = cluster.follower();
    let keys: Vec<String> = (0..KEYS).map(|number| format!("key/{number:03}")).collect();
    for (number, key) in (1..=count).zip(keys.into_iter().cycle()) {
        let mut value = vec![0; PAYLOAD_BYTES];
        value[..size_of::<u64>()].copy_from_slice(&number.to_be_bytes());
        let put = Operation::Put { key, value: Bytes::from(value), flags: 0, condition: Condition::Always };
        cluster.push(writer, Input::Write(number, Box::new(put)));
        cluster.run_for(INTERVAL);
        assert_eq!(cluster.tally(writer).written, number, "each write is answered before the next");
    }
    cluster.finish();
}

fn stay_idle(seconds: u64) {
    let mut cluster = Cluster::form(Kind::Chat);
    cluster.run_for(Duration::from_secs(seconds));
    cluster.finish();
}

#[test]
fn every_workload_gets_its_work_done() {
    send_messages(200);
    write_keys(200);
    stay_idle(10);
}
