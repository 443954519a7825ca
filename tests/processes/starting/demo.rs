//! Joining the mesh of `scripts/spawn_mesh.sh` with nothing but its address.

use std::fs::{self, Permissions};
use std::net::TcpListener;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;
use std::thread;
use std::time::Duration;

use mesh_tests::places::eventually_within;
use mesh_tests::script::{self, Script, table};
use mesh_tests::{Network, Outcome, Process, ports, program};
use rustix::process::{Pid, Signal, kill_process};

use super::{User, assert_says, start};

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn with_the_lines_of_the_readme_alice_chats_on_after_the_leader_and_a_majority_are_killed() {
    follow_the_readme(Some(program::node()));
}

#[test]
#[ignore = "it builds another program in the place of the tests' own; `scripts/check build` runs it alone"]
fn the_lines_of_the_readme_build_the_program_only_once() {
    follow_the_readme(None);
}

/// Types the README's first screen. A `prebuilt` program takes the place of the one that cargo would build.
fn follow_the_readme(prebuilt: Option<&Path>) {
    let readme = fs::read_to_string(program::root().join("README.md")).expect("the README exists");
    let screen: Vec<_> = readme.lines().take(40).collect();
    let line = |start: &str| *screen.iter().find(|line| line.starts_with(start)).expect(start);
    line("cargo test --workspace");
    assert!(screen.concat().contains("node --name alice --port 8001 --leader localhost:8000"));
    // The lines name their ports, which only a network of its own is sure to have free.
    let Some(network) = Network::of(["laptop"]) else { return };
    let user = User::new();
    let typed = |line: &str| {
        let [ip, within @ ..] = network.within("laptop");
        let mut command = program::clean(ip);
        program::forget_package(command.env("CARGO_TERM_QUIET", "false"));
        command.args(within).args(["bash", "-c", line]).current_dir(program::root()).env("TMPDIR", user.home());
        command.envs(prebuilt.map(|program| ("MESH_NODE", program)));
        command
    };
    // Cargo may have to build, or wait for an editor's build.
    let until_built = |cargo: &Process| {
        let has_finished = || prebuilt.is_some() || !cargo.is_running() || cargo.stderr().concat().contains("Finished");
        eventually_within(Duration::from_secs(1_800), "the program is built", has_finished);
    };

    let mesh = script::start(&mut typed(&format!("exec {}", line("scripts/spawn_mesh.sh 5"))));
    until_built(&mesh);
    mesh.line("the table", |line| line.contains("Ctrl-C"));
    assert!(!mesh.stdout().concat().contains("is taken"));
    let peers = table(&mesh);
    assert_eq!(peers.iter().map(|peer| peer.port).collect::<Vec<_>>(), [8000, 8002, 8003, 8004, 8005]);
    let through_cargo = "cargo run -p node --";
    let node = if prebuilt.is_some() { r#""$MESH_NODE""# } else { through_cargo };
    let alice = start(&mut typed(&format!("exec {}", line(through_cargo).replace(through_cargo, node))));
    until_built(&alice);
    assert!(!alice.stderr().concat().contains("Compiling"), "{:?}", alice.stderr());
    alice.complaint("the notice", |line| line.contains("invitation that spawn_mesh.sh left"));
    alice.line("the leader", |line| line.contains("ada is now the leader"));
    assert!(typed(&line("kill").replace("PID", &peers[0].pid.to_string())).status().expect("bash runs").success());
    alice.line("the next leader", |line| line.contains("bob is now the leader"));
    let majority = peers[1..4].iter().map(|peer| peer.pid.to_string()).collect::<Vec<_>>().join(" ");
    assert!(typed(&line("kill -9 PID PID PID").replace("PID PID PID", &majority)).status().expect("bash").success());
    alice.line("the healing", |line| line.contains("so the group goes on without their vote"));
    mesh.line("the same", |line| line.contains("the group goes on without the votes"));
    alice.write(b"still here\n");
    let zoe = start(&mut typed(&format!("exec {node} --name zoe --leader localhost:8000")));
    zoe.line("her message", |line| line.contains("[alice] still here"));
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_script_says_when_the_readme_s_port_is_taken() {
    let Some(network) = Network::of(["laptop"]) else { return };
    let take_port = || {
        network.enter("laptop").unwrap();
        TcpListener::bind(("127.0.0.1", 8000)).unwrap()
    };
    let _taken = thread::scope(|scope| scope.spawn(take_port).join().unwrap());
    let user = User::new();
    let [ip, within @ ..] = network.within("laptop");
    let mut command = user.program(ip);
    command.args(within).arg(program::root().join("scripts/spawn_mesh.sh")).arg("1").env("MESH_NODE", program::node());
    let mesh = script::start(&mut command);
    let notice = mesh.line("the notice", |line| line.contains("Port 8000 is taken"));
    assert!(notice.contains("--leader localhost:8002"), "{notice}");
}

#[test]
fn the_invitation_is_only_for_its_user_and_for_members_without_a_group_of_their_own() {
    let user = User::new();
    let (_mesh, port) = spawn_mesh(&user, ports::free_row(2));
    let joining = format!("--name alice --port 0 --leader localhost:{port}");
    assert_says(&User::new().run(&joining), 4, "another secret");
    user.run("secret new secret");
    for option in ["--group default", "--secret-file secret", "--data-dir data"] {
        assert_says(&user.run(&format!("{joining} {option}")), 4, "another secret");
    }
    // The two terminals need not agree about this variable.
    let elsewhere = Outcome::of("alice", user.command(&joining).env("XDG_RUNTIME_DIR", user.home()));
    assert_says(&elsewhere, 0, "ada is now the leader");

    assert_eq!(fs::metadata(user.runtime()).unwrap().permissions().mode() & 0o777, 0o700);
    fs::set_permissions(user.runtime(), Permissions::from_mode(0o777)).unwrap();
    assert_says(&user.run(&joining), 4, "another secret");
}

#[test]
fn the_same_command_works_before_the_mesh_is_up_and_after_its_first_peer_has_died() {
    let user = User::new();
    let port = ports::free_row(2);
    let join = |name| user.start(&format!("--name {name} --port 0 --join-timeout 60 --leader localhost:{port}"));
    let until_led = |member: &Process| member.line("the leader", |line| line.contains("is now the leader"));
    let early = join("alice");
    early.complaint("its search", |line| line.contains("looking for"));
    let (mesh, _) = spawn_mesh(&user, port);
    until_led(&early);
    kill_process(Pid::from_raw(table(&mesh)[0].pid).unwrap(), Signal::KILL).unwrap();
    mesh.line("the loss", |line| line.contains("ada") && line.contains("lost"));
    until_led(&join("zoe"));
}

#[test]
fn a_stale_invitation_changes_nothing() {
    let user = User::new();
    let (mesh, port) = spawn_mesh(&user, ports::free_row(2));
    let folder = user.runtime().join(format!("mesh.{}", mesh.pid()));
    assert!(Command::new("cp").arg("-a").arg(&folder).arg(user.runtime().join("mesh.0")).status().unwrap().success());
    drop(mesh);
    assert!(!folder.exists());

    let founder = user.start(&format!("--name founder --port {port}"));
    founder.line("its start", |line| line.contains("are now the leader"));
    let joined = user.run(&format!("--name alice --port 0 --leader localhost:{port}"));
    assert_says(&joined, 0, "founder is now the leader");
    assert!(!joined.stderr.concat().contains("invitation"), "{joined:?}");
}

/// Starts a mesh of two, and returns it with the port of its leader.
fn spawn_mesh(user: &User, base_port: u16) -> (Script, u16) {
    let mut command = user.program(program::root().join("scripts/spawn_mesh.sh"));
    let mesh =
        script::start(command.args(["2", "--base-port", &base_port.to_string()]).env("MESH_NODE", program::node()));
    mesh.line("the table", |line| line.contains("Ctrl-C"));
    let port = table(&mesh)[0].port;
    (mesh, port)
}
