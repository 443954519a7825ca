//! What a member tells a service manager and its journal.

use std::fs::{self, File};
use std::os::unix::fs::MetadataExt as _;
use std::os::unix::net::UnixDatagram;

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Home, PATIENCE, Process, ports, program};
use rustix::process::Signal;

#[test]
fn a_service_reports_its_leader_quorum_and_work_and_survives_a_reload() {
    let (home, ports, mut mesh) = (Home::new(), [(); 3].map(|()| ports::free()), Cluster::empty());
    let launch = |mesh: &Cluster, name: &str, at: usize| {
        let launch = ports.iter().fold(mesh.launch(name), |launch, port| launch.leader(format!("127.0.0.1:{port}")));
        launch.port(ports[at]).with("--voters", 3).with("--data-dir", home.path(name).display())
    };
    let (manager, journal) = (home.path("notify"), home.path("journal"));
    let (notices, stream) =
        (UnixDatagram::bind(&manager).unwrap(), File::create(&journal).unwrap().metadata().unwrap());
    notices.set_read_timeout(Some(PATIENCE)).unwrap();
    let mut service = home.command("sh");
    service.args(["-c", r#"exec "$0" run --on-leader "$@" -- sleep 600 2>>journal"#]).arg(program::node());
    service.args(launch(&mesh, "alice", 0).with("--priority", 1).command().get_args());
    service.env("NOTIFY_SOCKET", manager).env("JOURNAL_STREAM", format!("{}:{}", stream.dev(), stream.ino()));
    let service = Process::spawn("alice", &mut service);
    let reports = |parts: &[&str]| loop {
        let mut notice = [0; 1024];
        let length = notices.recv(&mut notice).unwrap_or_else(|_| panic!("no status has {parts:?}"));
        if parts.iter().all(|part| String::from_utf8_lossy(&notice[..length]).contains(part)) {
            return;
        }
    };
    let logs = |start: &str| {
        eventually(start, || fs::read_to_string(&journal).unwrap().lines().any(|line| line.starts_with(start)));
    };

    mesh.start(launch(&mesh, "bob", 1));
    mesh.start(launch(&mesh, "carol", 2));
    reports(&["STATUS=", "leader: alice (this member); quorum: yes; work: on alice"]);
    logs("<5>work: on alice");
    service.signal(Signal::HUP);
    logs("reading the secret");
    ["bob", "carol"].iter().for_each(|name| mesh.peer(name).kill());
    reports(&["quorum: no: ", "bob", "cannot be reached", "work: nowhere"]);
    logs("<4>quorum: no: ");
    mesh.start(launch(&mesh, "bob", 1));
    reports(&["quorum: yes, though carol cannot be reached; work: on alice"]);
    logs("<5>quorum: yes, though carol");
    service.signal(Signal::TERM);
    reports(&["STATUS=left the group"]);
}

#[test]
fn a_new_member_with_the_name_of_a_lost_voter_is_not_called_unreachable() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let path = |name: &str| home.path(name).display().to_string();
    let ask = |arguments: &[&str]| {
        mesh_tests::Outcome::of("node", program::command(arguments).args(["--control", &path("control")]))
    };
    let start = |mesh: &mut Cluster, directory| {
        mesh.start(mesh.launch("alice").with("--data-dir", path(directory)).with("--control", path("control"))).ready();
    };
    start(&mut mesh, "old");
    mesh.start(mesh.through_first("bob").with("--data-dir", path("bob"))).ready();
    mesh_tests::places::until_voters(&mesh, 2);
    fs::create_dir(path("new")).unwrap();
    assert_eq!(ask(&["backup", &path("new/history.db")]).code, 0);
    mesh.live().iter().for_each(|peer| peer.kill());
    start(&mut mesh, "new");
    let status = ask(&["status"]).stdout.join("\n");
    assert!(status.contains("no: bob cannot be reached, and alice came back with a new data directory"), "{status}");
    let diagnosis = ask(&["doctor"]).stdout.join("\n");
    assert!(diagnosis.contains("(alice: in reach, but with a new data directory"), "{diagnosis}");
}
