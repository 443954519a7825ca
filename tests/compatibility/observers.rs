//! A laptop that opens the group of a release, which knows nothing of observers.

use mesh_tests::places::{eventually, place_of};
use mesh_tests::{Cluster, write_private};
use node::{Secret, SecretFile, Secrets};
use serde_json::json;

use crate::release::V0_1_2;

#[test]
fn a_released_leader_gives_a_laptop_no_seat_and_does_not_miss_its_locks() {
    for (release, locks) in V0_1_2.and_later().flat_map(|release| [(release, 0), (release, 1)]) {
        let [data, home] = [(); 2].map(|()| tempfile::tempdir().unwrap());
        SecretFile::create(data.path().join("secret"), Secrets::new(Secret::random())).unwrap();
        let mut mesh = Cluster::empty();
        let server = mesh.launch("server").using(&release.node()).env("FOLKMOOT_LOCKS", locks);
        let server = mesh.start(server.with("--voters", 1).with("--data-dir", data.path().display()));
        eventually("it is at level 2", || server.ask(json!({"do": "status"}))["level"] == 2);
        let invitation = home.path().join("invitation");
        write_private(&invitation, server.ask(json!({"do": "invite"})).text("invitation"));
        let laptop = mesh.launch("ana").opening_in(home.path()).with("--invite-file", invitation.display());
        let ana = mesh.start(laptop.with("--bind", "127.0.0.1").switch("--discover=false"));
        // The second message follows whatever the laptop reports once it has the log.
        for text in ["one", "two"] {
            place_of(ana, &ana.say(text));
        }

        let server = mesh.peer("server");
        let refusal = server.ask(json!({"do": "voters", "count": 3}));
        assert!(refusal.text("message").contains("start 2 more"), "{refusal:?}");
        let diagnosis = server.ask(json!({"do": "doctor"}));
        let mut kinds = diagnosis["findings"].as_array().unwrap().iter().map(|finding| &finding["kind"]);
        assert!(kinds.all(|kind| kind == "mixed_versions" || kind == "slow_disk"), "{diagnosis:?}");
        // A sole voter that leaves would pass its seat to a spare.
        server.leave();
        let news = mesh.peer("ana").wait("no quorum", |event| event.is("quorum") && event["held"] == false);
        assert_eq!(news["missing"], json!(["server"]));
    }
}
