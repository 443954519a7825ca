//! Prometheus with the files of `examples/monitoring`.

use std::collections::BTreeSet;
use std::fs;
use std::process::{Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use mesh_tests::http::{Visitor, exchange};
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, PATIENCE, Process, ports, program};
use serde_json::Value;

use crate::has;

const POLL: Duration = Duration::from_millis(100);

/// The names on which dashboards and alerts of others depend.
const METRICS: [&str; 41] = [
    "folkmoot_info",
    "folkmoot_is_leader",
    "folkmoot_has_leader",
    "folkmoot_epoch",
    "folkmoot_leader_changes_total",
    "folkmoot_leaderless_seconds_total",
    "folkmoot_election_duration_seconds_count",
    "folkmoot_members",
    "folkmoot_links",
    "folkmoot_link_rtt_seconds",
    "folkmoot_link_bytes_total",
    "folkmoot_link_ended_total",
    "folkmoot_queue_bytes",
    "folkmoot_quorum_held",
    "folkmoot_voters",
    "folkmoot_voters_missing",
    "folkmoot_confirmed_index",
    "folkmoot_unconfirmed_lines",
    "folkmoot_confirm_duration_seconds_bucket",
    "folkmoot_disk_sync_duration_seconds_bucket",
    "folkmoot_disk_sync_duration_seconds_sum",
    "folkmoot_lines_total",
    "folkmoot_events_lagged_total",
    "folkmoot_disk_fit",
    "folkmoot_clients",
    "folkmoot_pager_failing",
    "folkmoot_lapsed_accounts",
    "folkmoot_ready",
    "folkmoot_work_expected",
    "folkmoot_work_running",
    "folkmoot_work_here",
    "folkmoot_work_stalled",
    "folkmoot_work_down_seconds",
    "folkmoot_work_commands",
    "process_start_time_seconds",
    "process_cpu_seconds_total",
    "process_resident_memory_bytes",
    "process_open_fds",
    "process_max_fds",
    "folkmoot_confirm_duration_seconds_sum",
    "folkmoot_election_duration_seconds_bucket",
];

#[test]
fn the_metrics_are_as_prometheus_wants_them() {
    let home = tempfile::tempdir().unwrap();
    let mut mesh = Cluster::empty();
    for name in ["alice", "bob", "carol"] {
        let data_dir = home.path().join(name);
        let launch = mesh.through_first(name).with("--web", 0).with("--data-dir", data_dir.display());
        mesh.start(launch).ready();
    }
    mesh.agree();
    mesh.peer("carol").kill();
    mesh.agree();
    let alice = Visitor::owner(mesh.peer("alice"));
    mesh.say_to_all("bob", "Hi");
    eventually("the round trip is known", || alice.get("/metrics").body.contains("\nfolkmoot_link_rtt_seconds{"));
    let metrics = alice.get("/metrics");
    assert!(metrics.head.contains("content-type: text/plain; version=0.0.4"), "{}", metrics.head);
    for name in METRICS {
        let has = |line: &str| line.strip_prefix(name).is_some_and(|rest| rest.starts_with(['{', ' ']));
        assert!(metrics.body.lines().any(has), "{name}: {}", metrics.body);
    }
    assert!(metrics.body.contains("peer=\"bob\""));
    let strange = exchange(alice.port(), b"GET /metrics HTTP/1.0\r\n\r\n");
    assert!(strange.status == 200 && !strange.body.contains("bob"), "{}", strange.body);
    if !has("promtool", "prometheus") {
        return;
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(file.path(), metrics.body).unwrap();
    let mut check = Command::new("promtool");
    let output = check.args(["check", "metrics"]).stdin(Stdio::from(file.reopen().unwrap())).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

#[test]
fn the_alerts_are_valid_and_ring_when_they_should() {
    if !has("promtool", "prometheus") {
        return;
    }
    let folder = program::root().join("examples/monitoring");
    for words in [["check", "config", "prometheus.yml"], ["test", "rules", "rules_test.yml"]] {
        let output = Command::new("promtool").current_dir(&folder).args(words).output().unwrap();
        let said = [output.stdout, output.stderr].concat();
        assert!(output.status.success(), "{words:?}: {}", String::from_utf8_lossy(&said));
    }
}

#[test]
fn every_panel_of_the_dashboard_shows_something() {
    if !has("prometheus", "prometheus") {
        return;
    }
    let (home, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    for name in ["alice", "bob"] {
        let launch = mesh.through_first(name).with("--web", 0).with("--data-dir", home.path().join(name).display());
        mesh.start(launch.with("--voters", 1).with("--host-check", "true")).ready();
    }
    mesh.agree();
    mesh.say_to_all("alice", "Hi");
    let folder = program::root().join("examples/monitoring");
    let mut config = fs::read_to_string(folder.join("prometheus.yml")).unwrap().replace("5s", "1s");
    for (number, peer) in mesh.peers().iter().enumerate() {
        let machine = format!("192.168.1.1{}:8080", number + 1);
        config = config.replace(&machine, &format!("localhost:{}", Visitor::owner(peer).port()));
    }
    fs::write(home.path().join("prometheus.yml"), config).unwrap();
    fs::copy(folder.join("rules.yml"), home.path().join("rules.yml")).unwrap();
    let port = ports::free();
    let mut command = Command::new("prometheus");
    command.current_dir(home.path()).args(["--config.file=prometheus.yml", "--storage.tsdb.path=data"]);
    command.arg(format!("--web.listen-address=127.0.0.1:{port}"));
    let _prometheus = Process::spawn("prometheus", &mut command);
    let dashboard: Value = serde_json::from_str(&fs::read_to_string(folder.join("dashboard.json")).unwrap()).unwrap();
    let mut silent: BTreeSet<_> = queries(&dashboard).map(|query| query.replace("$group", ".*")).collect();
    assert!(silent.len() > 10, "{silent:?}");
    let began = Instant::now();
    while !silent.is_empty() {
        assert!(began.elapsed() < PATIENCE, "no values within {PATIENCE:?}: {silent:#?}");
        thread::sleep(POLL);
        silent.retain(|query| !has_value(port, query));
    }
}

fn queries(dashboard: &Value) -> impl Iterator<Item = String> {
    let panels = dashboard["panels"].as_array().into_iter().flatten();
    let targets = panels.flat_map(|panel| panel["targets"].as_array().into_iter().flatten());
    targets.filter_map(|target| target["expr"].as_str().map(ToOwned::to_owned))
}

/// Asks Prometheus, which may have to start first.
fn has_value(port: u16, query: &str) -> bool {
    if std::net::TcpStream::connect(("127.0.0.1", port)).is_err() {
        return false;
    }
    let query: String = query.bytes().map(|byte| format!("%{byte:02x}")).collect();
    let request = format!("GET /api/v1/query?query={query} HTTP/1.0\r\nHost: localhost\r\n\r\n");
    let answer = exchange(port, request.as_bytes());
    let reply: Value = serde_json::from_str(&answer.body).unwrap_or_default();
    assert_ne!(reply["status"], "error", "{reply}");
    reply["data"]["result"].as_array().is_some_and(|values| !values.is_empty())
}
