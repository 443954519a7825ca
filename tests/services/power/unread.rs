//! A private message that a terminal has acknowledged survives a loss of power.

use mesh_tests::{Cluster, PATIENCE, program};
use rexpect::process::signal::SIGKILL;
use rexpect::session::spawn_command;
use serde_json::json;

use super::disk::Disk;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_delivered_private_message_is_shown_again_after_a_loss_of_power() {
    let mesh = Cluster::of(["ana"]);
    let home = tempfile::tempdir().unwrap();
    let disk = Disk::new(home.path().join("ben"));
    let launch = mesh.through_first("ben").with("--data-dir", home.path().join("ben/data").display());
    let open = || {
        let mut command = disk.command(program::node());
        command.args(launch.command().get_args()).env("TERM", "xterm").env("NO_COLOR", "1");
        spawn_command(command, Some(PATIENCE.as_millis() as u64)).unwrap()
    };
    let mut ben = open();
    ben.exp_string("ben> ").unwrap();
    // From here on, no write of the log syncs the message by chance.
    mesh_tests::places::until_voters(&mesh, 2);
    let sent = mesh.peer("ana").ask(json!({"do": "msg", "to": "ben", "text": "under the mat"}));
    ben.process.kill(SIGKILL).unwrap();
    assert_eq!(sent["delivered"], true);

    disk.lose_power(&mut |_| false);
    open().exp_string("[ana -> you] under the mat").unwrap();
}
