//! `folkmoot open` among fixed voters.

use mesh_tests::places::place_of;
use mesh_tests::{Cluster, side_by_side};
use serde_json::json;

use super::{User, assert_says};

#[test]
fn a_laptop_chats_among_fixed_voters_but_is_no_spare() {
    side_by_side([("0", "0"), ("1", "0"), ("1", "1")], |(locks, own_locks)| {
        let [host, user] = [User::new(), User::new()];
        let mut mesh = Cluster::empty();
        host.run("secret new secret");
        let server = mesh.launch("server").with("--voters", 1).with("--data-dir", host.home().display());
        let server = server.with("--control", host.home().join("control").display()).env("FOLKMOOT_LOCKS", locks);
        mesh.start(server).ready();
        let invitation = user.receive(&host.run("invite --control control").stdout.concat());
        let ana = mesh.start(
            user.open(mesh.launch("ana"))
                .with("--invite-file", invitation)
                .with("--timeout", 2000)
                .env("FOLKMOOT_LOCKS", own_locks),
        );
        place_of(ana, &ana.say("hello"));

        assert_eq!(user.run("lock a -- true").code == 0, own_locks == "1");
        for command in ["step-down", "step-down ana"] {
            assert_says(&host.run(&format!("{command} --control control")), 1, "only an observer");
        }
        let refusal = mesh.peer("server").ask(json!({"do": "voters", "count": 3}));
        assert!(refusal.text("message").contains("2 more"), "{refusal:?}");
        let diagnosis = mesh.peer("server").ask(json!({"do": "doctor"}));
        // A busy machine's disk is not the laptop's doing.
        assert!(
            diagnosis["findings"].as_array().unwrap().iter().all(|found| found["kind"] == "slow_disk"),
            "{diagnosis:?}"
        );
        mesh.peer("server").leave();
        let news = mesh.peer("ana").wait("no quorum", |event| event.is("quorum") && event["held"] == false);
        assert_eq!(news["missing"], json!(["server"]));
    });
}
