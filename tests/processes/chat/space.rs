//! The space for files is bounded for each guest, shown, and freed again.

#![cfg(test)]

use mesh_tests::client::Client;
use mesh_tests::http::Visitor;
use mesh_tests::places::{eventually, place_of, until_voters};
use mesh_tests::{Cluster, Launch, ports, unique_group};
use serde_json::json;

use super::hosting::{admit_guest, host_launch, start_host, start_hosts, until_files};
use super::visiting::{file_of, upload};

/// Returns the content of a file of so many KiB.
fn kib(letter: &str, size: usize) -> String {
    letter.repeat(size << 10)
}

#[test]
fn each_guest_has_a_quota_of_their_own_which_a_retraction_frees() {
    let mut mesh = Cluster::durable(&[]);
    ["alice", "bob"].iter().for_each(|name| _ = start_host(&mut mesh, name, &["--guest-quota=40KiB"]));
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let dora = admit_guest(&mesh, "alice", "dora");
    let first = upload(&dora, "name=first", &kib("a", 24));
    place_of(bob, first["message"].as_str().unwrap());
    for peer in [alice, bob] {
        let refused = upload(&dora.at(peer), "name=second", &kib("b", 24));
        assert!(refused["code"] == "quota" && refused["message"].as_str().unwrap().contains("retract"), "{refused}");
    }
    file_of(&upload(&admit_guest(&mesh, "alice", "emil"), "name=other", &kib("c", 40)));
    file_of(&upload(&Visitor::owner(alice), "name=large", &kib("d", 80)));
    dora.act(&json!({"do": "retract", "message": first["message"]}).to_string());
    file_of(&upload(&dora, "name=second", &kib("b", 24)));
}

#[test]
fn a_file_that_keep_has_deleted_frees_the_quota_of_its_guest_even_after_a_restart() {
    let (mut mesh, options) = (Cluster::durable(&[]), ["--guest-quota=40KiB", "--voters=1", "--keep=1s"]);
    start_host(&mut mesh, "alice", &options);
    let dora = admit_guest(&mesh, "alice", "dora");
    let first = upload(&dora, "name=first", &kib("a", 24));
    let marker = mesh.path("alice").join("files").join(format!("{}.expired", file_of(&first)));
    eventually("the file is deleted", || {
        mesh.peer("alice").say("filler");
        marker.exists()
    });
    mesh.leave("alice");
    let alice = start_host(&mut mesh, "alice", &options);
    place_of(alice, &alice.say("back again"));
    file_of(&upload(&dora.at(alice), "name=second", &kib("b", 24)));
}

#[test]
fn an_upload_that_gets_no_message_frees_its_space_at_all_members() {
    let mesh = start_hosts(&["alice", "bob", "carol"]);
    let (alice, dora) = (mesh.peer("alice"), admit_guest(&mesh, "carol", "dora"));
    mesh.leave("carol");
    // The file is stored and copied before its guest turns out to have lost their name.
    let mut namesake = Client::connect(alice);
    assert!(namesake.ask_to_join("dora"));
    assert_eq!(upload(&dora.at(alice), "name=notes", "notes")["code"], "name_in_use");
    ["alice", "bob"].iter().for_each(|name| until_files(&mesh, name, &[]));
}

#[test]
fn an_upload_replies_only_to_a_known_message() {
    let mesh = start_hosts(&["alice"]);
    let (alice, dora) = (mesh.peer("alice"), admit_guest(&mesh, "alice", "dora"));
    let question = alice.say("who has the notes?");
    assert_eq!(upload(&dora, &format!("name=notes&reply_to={question}99"), "notes")["code"], "unknown_message");
    until_files(&mesh, "alice", &[]);
    file_of(&upload(&dora, &format!("name=notes&reply_to={question}"), "notes"));
    assert_eq!(alice.hears("file: notes (5 B)")["reply_to"], question);
}

#[test]
fn files_lists_the_largest_first_with_their_messages_and_only_for_members() {
    let mesh = start_hosts(&["alice"]);
    let (alice, dora) = (mesh.peer("alice"), admit_guest(&mesh, "alice", "dora"));
    let small = upload(&Visitor::owner(alice), "name=small.txt", &kib("a", 20));
    let large = upload(&dora, "name=large.txt", &kib("b", 30));
    let space = alice.ask(json!({"do": "files"}));
    assert_eq!((&space["used"], &space["quota"]), (&json!(50 << 10), &json!(2_u64 << 30)));
    for (at, sent, author) in [(0, large, "dora"), (1, small, "alice")] {
        let (file, message) = (&space["files"][at], &space["files"][at]["messages"][0]);
        assert_eq!((&file["id"], &file["size"]), (&sent["file"]["id"], &sent["file"]["size"]));
        assert_eq!((&message["id"], &message["from"]), (&sent["message"], &json!(author)));
    }
    let shown = mesh.output("alice", &["files"]);
    assert!(shown.find("large.txt").unwrap() < shown.find("small.txt").unwrap() && shown.contains("dora"), "{shown}");
    assert_eq!(dora.act(r#"{"do":"files"}"#)["code"], "bad_command");
}

#[test]
fn doctor_and_metrics_warn_from_four_fifths_of_the_file_quota_until_the_remedy_is_applied() {
    let mut mesh = Cluster::durable(&[]);
    let owner = Visitor::owner(start_host(&mut mesh, "alice", &["--file-quota=100KiB"]));
    let check = |ratio: &str, warns: bool| {
        let line = format!(r#"folkmoot_limit_used_ratio{{group="{}",limit="files"}} {ratio}"#, mesh.group());
        eventually(&line, || owner.get("/metrics").body.lines().any(|metric| metric == line));
        let findings = mesh.run("alice", &["doctor"]).stdout.join(" ");
        assert_eq!(findings.contains("80 %") && findings.contains("--file-expiry"), warns, "{findings}");
    };
    upload(&owner, "name=first", &kib("a", 60));
    check("0.6", false);
    let second = upload(&owner, "name=second", &kib("b", 20));
    check("0.8", true);
    mesh.output("alice", &["retract", second["message"].as_str().unwrap()]);
    check("0.6", false);
}

#[test]
fn discard_frees_the_space_at_one_member_and_the_file_stays_available() {
    let mesh = start_hosts(&["alice", "bob"]);
    let sent = upload(&Visitor::owner(mesh.peer("alice")), "name=notes", "notes");
    mesh.output("bob", &["discard", file_of(&sent)]);
    until_files(&mesh, "bob", &[]);
    assert_eq!(mesh.peer("bob").ask(json!({"do": "discard", "file": file_of(&sent)}))["code"], "unknown_file");
    assert_eq!(Visitor::owner(mesh.peer("bob")).get(&format!("/files/{}", file_of(&sent))).body, "notes");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_file_expires_at_one_member_only_and_no_repair_brings_it_back_after_a_restart() {
    let mut mesh = start_hosts(&["alice"]);
    start_host(&mut mesh, "bob", &["--file-expiry=1s"]);
    mesh.all_linked();
    let sent = upload(&Visitor::owner(mesh.peer("alice")), "name=notes", "notes");
    assert_eq!(sent["copies"], 2);
    until_files(&mesh, "bob", &[]);
    mesh.leave("bob");
    // Without the option, a copy that came back would stay.
    ["bob", "carol"].iter().for_each(|name| _ = mesh.join(name));
    let copy = mesh.path("carol").join("files").join(file_of(&sent));
    eventually("the repair reaches carol", || copy.exists());
    assert_eq!(mesh.peer("bob").ask(json!({"do": "files"}))["used"], 0);
    until_files(&mesh, "alice", &[file_of(&sent)]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_voter_that_returns_by_snapshot_keeps_its_older_messages_and_files_until_they_expire() {
    let (mut mesh, ports) = (Cluster::durable(&[]), [(); 3].map(|()| ports::free()));
    let voters = [("alice", "1s"), ("bob", "1s"), ("carol", "1h")];
    let launches = [0, 1, 2].map(|at| {
        let launch = host_launch(&mesh, voters[at].0).port(ports[at]).with("--priority", 3 - at).with("--voters", 3);
        ports.map(|port| format!("127.0.0.1:{port}")).iter().fold(launch, Launch::leader)
    });
    for (launch, (_, keep)) in launches.iter().zip(voters) {
        mesh.start(launch.clone().with("--keep", keep));
    }
    until_voters(&mesh, 3);
    mesh.all_linked();
    let [alice, bob, carol] = voters.map(|(name, _)| mesh.peer(name));
    let sent = upload(&Visitor::owner(alice), "name=notes", "notes");
    place_of(carol, sent["message"].as_str().unwrap());
    until_files(&mesh, "carol", &[file_of(&sent)]);
    // A backup waits until her disk has marked the message as confirmed.
    mesh.output("carol", &["backup", "backup.db"]);
    carol.kill();
    let missed = place_of(alice, &alice.say("carol misses this"));
    eventually("the others have cut their logs", || {
        alice.say("filler");
        [alice, bob].iter().all(|peer| peer.ask(json!({"do": "history", "from": 1}))["first"].as_u64() > Some(missed))
    });
    let carol = mesh.start(launches[2].clone().with("--keep", "1h"));
    carol.wait("a snapshot", |event| event.is("missed"));
    assert!(mesh.output("carol", &["export"]).contains("notes"));
    assert_eq!(mesh.output("carol", &["fetch", file_of(&sent), "--output", "-"]), "notes");
    assert!(mesh.output("carol", &["backup", "later.db", "--files", "saved"]).contains("1 verified"));

    mesh.peer("carol").kill();
    mesh.start(launches[2].clone().with("--keep", "1s")).ready();
    let copy = mesh.path("carol").join("files").join(file_of(&sent));
    eventually("carol's copy is deleted", || !copy.exists());
    eventually("her message is deleted", || !mesh.output("carol", &["export"]).contains("notes"));
}

#[test]
fn a_bad_guest_quota_or_file_expiry_ends_with_2_and_names_the_option() {
    let quotas = ["", "much", "-1", "5d"].map(|value| ("--guest-quota", value));
    let ages = ["", "soon", "0s", "500ms", "1M", "5MiB"].map(|value| ("--file-expiry", value));
    for (option, value) in quotas.into_iter().chain(ages) {
        let outcome = Launch::new("alice", &unique_group()).switch(&format!("{option}={value}")).run();
        assert!(outcome.code == 2 && outcome.stderr.concat().contains(option), "{option}={value}: {outcome:?}");
    }
}

#[test]
fn a_file_whose_only_copy_is_discarded_while_it_is_sent_is_not_announced() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, "notes").unwrap();
    let mut mesh = Cluster::empty();
    for name in ["alice", "bob"] {
        mesh.start(mesh.through_first(name).with("--timeout", "10m")).ready();
    }
    mesh.say_to_all("bob", "here");
    let alice = mesh.peer("alice");
    // The upload waits for bob until he is killed.
    mesh.peer("bob").stop();
    alice.tell(json!({"do": "send", "path": file.path(), "ref": "send"}));
    let held = || alice.ask(json!({"do": "files"}))["files"][0]["id"].clone();
    eventually("the file is stored", || held().is_string());
    assert!(alice.ask(json!({"do": "discard", "file": held()})).is("reply"));
    mesh.peer("bob").kill();
    assert_eq!(alice.wait("the outcome", |event| event["ref"] == "send")["code"], "unknown_file");
}
