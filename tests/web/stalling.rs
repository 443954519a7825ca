//! Work that runs or has stalled, as people, load balancers and Prometheus see it.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::os::unix::net::UnixStream;

use mesh_tests::http::exchange;
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Home, PATIENCE, Process, ports};
use serde_json::{Value, json};

use crate::browsing::{DESK, PHONE, join, open};

/// Returns the value of the first sample that has this name after `folkmoot_`, and this text in its labels.
fn sample(metrics: &str, name: &str, label: &str) -> Option<f64> {
    let rests = metrics.lines().filter_map(|line| line.strip_prefix("folkmoot_")?.strip_prefix(name));
    let mut samples = rests.filter(|rest| rest.starts_with(['{', ' ']) && rest.contains(label));
    samples.next()?.rsplit(' ').next()?.parse().ok()
}

#[test]
fn a_barred_host_is_ready_but_does_not_lead_and_its_job_is_reported_as_stalled() {
    let (home, mesh, port) = (Home::new(), Cluster::empty(), ports::free());
    let mut command = home.node(["run", "--on-leader", "--name", "alice", "--group", mesh.group()]);
    command.args(["--voters", "1", "--data-dir", "data", "--port", "0", "--web", &port.to_string()]);
    command.args(["--host-check", "test -e fit", "--check-interval", "0.5", "--", "sleep", "1000"]);
    let _alice = Process::spawn("alice", &mut command);
    eventually("the page is served", || TcpStream::connect(("127.0.0.1", port)).is_ok());
    let get = |path: &str| exchange(port, format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes());
    let value = |name, label| sample(&get("/metrics").body, name, label);
    let flags = || ["ready", "work_expected", "work_running", "work_here", "work_stalled"].map(|name| value(name, ""));
    let states = || ["barred", "eligible"].map(|state| value("work_member_state", state));
    let answers = || ["/health", "/ready", "/leader"].map(|path| get(path).status);

    eventually("the job has stalled", || value("work_stalled", "") == Some(1.0));
    assert_eq!(flags(), [1.0, 1.0, 0.0, 0.0, 1.0].map(Some));
    assert_eq!((states(), answers()), ([Some(1.0), Some(0.0)], [200, 200, 503]));
    assert!(value("work_down_seconds", "") >= Some(15.0));
    assert_eq!(value("work_start_time_seconds", ""), None);

    fs::write(home.path("fit"), "").unwrap();
    eventually("the job runs", || flags() == [1.0, 1.0, 1.0, 1.0, 0.0].map(Some));
    assert_eq!((states(), answers()), ([Some(0.0), Some(1.0)], [200, 200, 200]));
    let counts = ["work_down_seconds", "work_restarts_total", "work_commands"].map(|name| value(name, ""));
    assert_eq!(counts, [0.0, 0.0, 1.0].map(Some));
    assert!(value("work_start_time_seconds", "").is_some());
}

#[test]
fn the_page_shows_where_the_work_runs_and_why_it_has_stalled() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let control = home.path("control");
    let launch = mesh.launch("alice").with("--web", 0).with("--voters", 1).with("--control", control.display());
    let alice = mesh.start(launch.with("--data-dir", home.path("data").display()));
    let Some(desk) = open(alice, DESK) else { return };
    let phone = join(alice, "dora", PHONE).expect("there is a browser");
    assert_eq!(desk.run("return document.querySelector('#work').checkVisibility()"), false);

    let program = UnixStream::connect(control).unwrap();
    program.set_read_timeout(Some(PATIENCE)).unwrap();
    let mut lines = BufReader::new(&program).lines().map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    let mut ask = |command: Value| {
        writeln!(&program, "{command}").unwrap();
        assert_eq!(lines.find(|line| line["event"] != "guard").unwrap()["event"], "reply");
    };
    ask(json!({"do": "lead"}));
    desk.shows("The work runs on alice since");
    desk.until("document.querySelector('#work time') && document.querySelector('#trouble').hidden");

    let failure = json!({"do": "release", "failed": "<img src=x>"});
    for _ in 0..2 {
        ask(failure.clone());
        ask(json!({"do": "lead"}));
    }
    ask(failure.clone());
    writeln!(&program, "{}", json!({"do": "lead"})).unwrap();
    desk.shows("alice is resting\n3 restarts · its work failed (<img src=x>)");
    // The attempt after the first rest fails too, and the second rest outlasts the time until a stall.
    writeln!(&program, "{failure}\n{}", json!({"do": "lead"})).unwrap();
    eventually("the work has stalled", || alice.ask(json!({"do": "status"}))["work"]["stalled"] == true);
    for browser in [&desk, &phone] {
        browser.shows("The work has stalled: alice is resting: its work failed (<img src=x>)");
        assert_eq!(browser.run("return document.querySelectorAll('img').length"), 0);
    }

    eventually("the work runs", || alice.ask(json!({"do": "status"}))["work"]["at"] == "alice");
    desk.shows("The work runs on alice since");
    phone.until("document.querySelector('#trouble').hidden");
}
