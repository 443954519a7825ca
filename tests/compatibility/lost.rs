//! `remove NAME --lost` beside a member of 0.1.3, which would take it for a plain `remove`.

use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Outcome, program};
use serde_json::json;

use crate::release::V0_1_3;

#[test]
#[ignore = "it needs an earlier release; `scripts/compatibility --all` runs it"]
fn under_an_older_leader_it_names_the_command_to_type_there() {
    let directory = tempfile::tempdir().unwrap();
    let socket = directory.path().join("ben.sock");
    let mut mesh = Cluster::of(["cy"]);
    mesh.start(mesh.through_first("ben").using(&V0_1_3.node()).with("--control", socket.display())).ready();
    until_voters(&mesh, 2);
    mesh.peer("cy").kill();
    assert_eq!(mesh.agree().name, "ben");
    mesh.start(mesh.launch("ana").leader(mesh.peer("ben").address())).ready();
    let ana = mesh.peer("ana");
    eventually("cy is awaited", || ana.ask(json!({"do": "status"}))["missing"] == json!(["cy"]));
    let waiting = ana.say("anybody?");
    let at_ben = |line: &str| Outcome::of(line, program::command(line.split(' ')).arg("--control").arg(&socket));

    let refused = at_ben("remove cy --lost");
    assert!(refused.code != 0 && refused.stderr.concat().contains("0.1.4"), "{refused:?}");

    let command = json!({"do": "remove", "name": "cy", "lost": true});
    let partly = ana.ask(command.clone());
    assert_eq!(partly["code"], "not_leader", "{partly:?}");
    assert!(partly.text("message").contains("at ben, type @takeover or run `folkmoot takeover cy`"), "{partly:?}");
    assert_eq!(at_ben("takeover cy").code, 0);
    place_of(ana, &waiting);
    assert!(ana.ask(command).is("reply"));
}
