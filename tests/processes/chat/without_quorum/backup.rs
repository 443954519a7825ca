//! Backups of unconfirmed messages.

use std::fs;

use mesh_tests::places::{eventually, history};
use mesh_tests::{Outcome, PATIENCE, program};
use rexpect::session::spawn_command;
use serde_json::{Value, json};

use super::{minority, must, texts};

#[test]
fn a_backup_restores_the_unconfirmed_chat_and_its_files_but_no_proposal() {
    let mut crew = minority();
    let ana = crew.mesh.peer("ana");
    fs::write(crew.path("notes"), "some notes").unwrap();
    let sent = must(ana, json!({"do": "send", "path": crew.path("notes")}));
    let unconfirmed = || ana.ask(json!({"do": "status"}))["unconfirmed"].as_u64();
    let before = unconfirmed();
    ana.tell(json!({"do": "propose", "text": "a stale proposal"}));
    eventually("the proposal waits", || unconfirmed() > before);
    must(ana, json!({"do": "reply", "message": sent["message"], "text": "after the proposal"}));
    crew.output("ana", &["backup", "copy.db", "--files", "saved"]);
    let command = crew.command("ana", &["backup", "second.db"]);
    let screen = spawn_command(command, PATIENCE.as_millis().try_into().ok()).unwrap().exp_eof().unwrap();
    assert!(screen.contains("members who are away") && !screen.contains("not ready"), "{screen}");
    let said = texts(&must(ana, json!({"do": "history"})));
    ana.kill();
    assert!(!String::from_utf8_lossy(&fs::read(crew.path("copy.db")).unwrap()).contains("a stale proposal"));

    let mut restore = program::clean(program::node());
    restore.args("restore copy.db --files saved --data-dir eve --json".split(' ')).current_dir(&crew.home);
    let restored = Outcome::of("restore", &mut restore);
    assert_eq!(restored.code, 0, "{restored:?}");
    assert_eq!(serde_json::from_str::<Value>(&restored.stdout[0]).unwrap()["messages"], 3);
    let output = crew.path("fetched");
    let eve = crew.start("eve");
    eventually("the takeover begins", || eve.ask(json!({"do": "takeover", "lost": ["ana", "ben", "cy"]})).is("reply"));
    eventually("all are confirmed", || history(eve).len() == 3);
    assert_eq!(texts(&must(eve, json!({"do": "history"}))), said);
    assert_eq!(history(eve)[2]["reply_to"], sent["message"]);
    assert_eq!(must(eve, json!({"do": "proposals"}))["proposals"], json!([]));
    must(eve, json!({"do": "fetch", "file": sent["file"]["id"], "output": output}));
    assert_eq!(fs::read_to_string(output).unwrap(), "some notes");
}
