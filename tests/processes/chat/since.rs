//! `export --since` and `--until` skip the rest of the history without losing a message.

#![cfg(test)]

use mesh_tests::Cluster;
use mesh_tests::places::{place_of, until_merged};
use serde_json::Value;

#[test]
fn an_export_since_a_time_equals_a_filtered_export_although_a_merge_has_mixed_the_times() {
    let mut mesh = Cluster::durable(&[]);
    for name in ["alice", "bob"] {
        let launch = mesh.launch(name).with("--control", mesh.path(&format!("{name}.sock")).display());
        mesh.start(launch.with("--data-dir", mesh.path(name).display())).ready();
    }
    for number in 0..6 {
        let peer = mesh.live()[number % 2];
        place_of(peer, &peer.say(&number.to_string()));
    }
    // She has no disk, so she answers from memory.
    mesh.start(mesh.diskless("carol")).ready();
    until_merged(&mesh, 6);
    for name in ["alice", "bob", "carol"] {
        let export = |bounds: &[&str]| -> Vec<Value> {
            let output = mesh.output(name, &[&["export", "--format", "jsonl"], bounds].concat());
            output.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
        };
        let all = export(&[]);
        let times: Vec<_> = all.iter().map(|entry| entry["sent_at"].as_str().unwrap()).collect();
        assert!(!times.is_sorted(), "{times:?}");
        for since in times.iter().copied().chain(["2000-01-01T00:00Z", "2200-01-01T00:00Z"]) {
            let wanted: Vec<_> = all.iter().filter(|entry| entry["sent_at"].as_str() >= Some(since)).cloned().collect();
            assert_eq!(export(&["--since", since]), wanted, "{name} since {since}");
            let others: Vec<_> = all.iter().filter(|entry| !wanted.contains(entry)).cloned().collect();
            assert_eq!(export(&["--until", since]), others, "{name} until {since}");
        }
    }
}
