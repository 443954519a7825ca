//! Backups of unconfirmed messages.

use std::fs;

use mesh_tests::PATIENCE;
use mesh_tests::places::{eventually, history};
use rexpect::session::spawn_command;
use serde_json::{Value, json};

use super::{minority, must, texts};

#[test]
fn a_backup_restores_the_unconfirmed_chat_and_its_files_but_no_proposal() {
    let mut mesh = minority();
    let ana = mesh.peer("ana");
    fs::write(mesh.path("notes"), "some notes").unwrap();
    let sent = must(ana, json!({"do": "send", "path": mesh.path("notes")}));
    let unconfirmed = || ana.ask(json!({"do": "status"}))["unconfirmed"].as_u64();
    let before = unconfirmed();
    ana.tell(json!({"do": "propose", "text": "a stale proposal"}));
    eventually("the proposal waits", || unconfirmed() > before);
    must(ana, json!({"do": "reply", "message": sent["message"], "text": "after the proposal"}));
    mesh.output("ana", &["backup", "copy.db", "--files", "saved"]);
    let command = mesh.shell("ana", &["backup", "second.db"]);
    let screen = spawn_command(command, PATIENCE.as_millis().try_into().ok()).unwrap().exp_eof().unwrap();
    assert!(screen.contains("members who are away") && !screen.contains("not ready"), "{screen}");
    let said = texts(&must(ana, json!({"do": "history"})));
    ana.kill();
    assert!(!String::from_utf8_lossy(&fs::read(mesh.path("copy.db")).unwrap()).contains("a stale proposal"));

    let restored = mesh.home().run("restore copy.db --files saved --data-dir eve --json");
    assert_eq!(restored.code, 0, "{restored:?}");
    assert_eq!(serde_json::from_str::<Value>(&restored.stdout[0]).unwrap()["messages"], 3);
    let output = mesh.path("fetched");
    let eve = mesh.join("eve");
    eventually("the takeover begins", || eve.ask(json!({"do": "takeover", "lost": ["ana", "ben", "cy"]})).is("reply"));
    eventually("all are confirmed", || history(eve).len() == 3);
    assert_eq!(texts(&must(eve, json!({"do": "history"}))), said);
    assert_eq!(history(eve)[2]["reply_to"], sent["message"]);
    assert_eq!(must(eve, json!({"do": "proposals"}))["proposals"], json!([]));
    must(eve, json!({"do": "fetch", "file": sent["file"]["id"], "output": output}));
    assert_eq!(fs::read_to_string(output).unwrap(), "some notes");
}
