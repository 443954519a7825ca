//! Accounts over HTTP and in the shell: their names, their links, and how they end.

#![cfg(test)]

use std::time::Instant;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::client::Client;
use mesh_tests::http::{EventStream, Visitor, exchange};
use mesh_tests::places::{eventually, until_merged};
use mesh_tests::{Cluster, PATIENCE, Peer};
use serde_json::{Value, json};

use crate::crew::{
    account, assert_refused, done, durable_mesh, durable_mesh_with, guest_url, holds, open_device, output_at, run_at,
};
use crate::mesh;

#[test]
fn a_removed_person_is_refused_on_every_device_and_by_the_closed_url_while_the_others_stay() {
    let mesh = durable_mesh(&["alice", "bob"]);
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let [ana, ben] = ["ana", "ben"].map(|name| account(alice, name));
    let url = guest_url(alice);
    let dora = url.join("dora");
    let phone = Visitor::with_link(done(&ana.at(bob), &json!({"do": "device"}))["url"].as_str().unwrap());
    let ending = [&ana, &phone].map(|device| open_device(device).0);
    let staying = [&ben.at(bob), &dora].map(|device| open_device(device).0);
    done(&ana, &json!({"do": "say", "text": "my last day"}));

    assert!(output_at(&mesh, "bob", "web close", 0).contains("nobody is signed out"));
    assert!(output_at(&mesh, "bob", "person remove ana", 0).contains("ana is signed out on every device"));
    alice.say("behind her back");
    ending.into_iter().for_each(|stream| assert_ends_without(stream, "behind her back"));
    for mut stream in staying {
        stream.hears("behind her back");
    }
    for peer in [alice, bob] {
        assert_shut_out(&ana.at(peer), "no_token");
        assert_shut_out(&phone.at(peer), "no_token");
        assert_shut_out(&url.at(peer), "closed");
        assert_signed_in(&[&ben, &dora], peer);
    }
    assert!(output_at(&mesh, "bob", "history", 0).contains("my last day"));

    output_at(&mesh, "alice", "web open", 0);
    guest_url(bob).join("emil");
    assert_signed_in(&[&account(bob, "ana")], alice);
    assert_shut_out(&ana, "no_token");
}

#[test]
fn removing_an_account_also_ends_its_owners_earlier_visit_as_a_guest() {
    let mut mesh = durable_mesh(&["alice"]);
    let removals = [("eli", "person remove eli"), ("fay", "remove fay")];
    let visits = removals.map(|(name, _)| guest_url(mesh.peer("alice")).join(name));
    // A restart ends the visits, but not their tokens.
    mesh.peer("alice").leave();
    mesh.join("alice");
    for ((name, removal), visit) in removals.into_iter().zip(visits) {
        account(mesh.peer("alice"), name);
        output_at(&mesh, "alice", removal, 0);
        assert_shut_out(&visit.at(mesh.peer("alice")), "no_token");
    }
}

#[test]
fn removing_an_account_deletes_its_files_only_when_asked_to() {
    let mesh = durable_mesh(&["alice", "bob"]);
    let share = |visitor: Visitor, text: &str| {
        let answer = visitor.request("PUT /files?name=runbook.txt", &[], text);
        let stored: Value = serde_json::from_str(&answer.body).unwrap();
        format!("fetch {} --output -", stored["file"]["id"].as_str().unwrap())
    };
    let alice = mesh.peer("alice");
    let [eli, fay] = ["eli", "fay"].map(|name| account(alice, name));
    let of_eli = share(eli.at(alice), "how to fail over");
    let of_fay = share(fay.at(alice), "how to restore");
    let of_guest = share(guest_url(alice).join("max"), "spam");

    let notice = output_at(&mesh, "alice", "remove eli", 0);
    assert_shut_out(&eli, "no_token");
    assert_eq!(output_at(&mesh, "alice", &of_eli, 0), "how to fail over");

    let advised = notice.split('`').find(|command| command.ends_with("--files")).expect("it says how to delete them");
    for (removal, fetch) in [(advised, of_eli), ("remove fay --files", of_fay), ("remove max", of_guest)] {
        assert!(output_at(&mesh, "alice", removal, 0).contains("are retracted"), "{removal}");
        eventually("the file is gone", || run_at(&mesh, "alice", &fetch).code == 1);
    }
    assert_shut_out(&fay, "no_token");
    assert!(output_at(&mesh, "alice", "remove bob --files", 1).contains("nobody was removed"));
    mesh.say_to_all("bob", "still a member");
}

#[test]
fn no_typed_exit_ends_an_account() {
    let mesh = durable_mesh(&["alice"]);
    let ana = account(mesh.peer("alice"), "ana");
    for line in ["/exit", "@EXIT "] {
        assert_refused(&ana, &json!({"do": "type", "line": line}), "bad_command", "your account stays");
    }
    assert_signed_in(&[&ana], mesh.peer("alice"));
}

#[test]
fn the_person_commands_name_the_account_behind_a_nick() {
    let mesh = durable_mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let ben = account(alice, "ben");
    let _stream = open_device(&ben);
    done(&ben, &json!({"do": "nick", "name": "sam"}));

    let hint = output_at(&mesh, "alice", "person add sam", 1);
    assert!(hint.contains("the account ben") && !hint.contains("remove"), "{hint}");
    assert!(output_at(&mesh, "alice", "person renew sam", 1).contains("no account"));
    assert_signed_in(&[&ben], alice);

    assert!(output_at(&mesh, "alice", "person remove sam", 0).contains("the account ben"));
    assert_shut_out(&ben, "no_token");
}

#[test]
fn removing_a_member_or_an_account_says_how_to_end_the_other_of_that_name() {
    let mut mesh = durable_mesh(&["alice", "bob"]);
    let [eli, _] = ["eli", "fay"].map(|name| account(mesh.peer("alice"), name));
    mesh.join("eli");
    mesh.start(mesh.through_first("fay")).ready();
    mesh.all_linked();
    let follow = |removal: &str, remedy: &str| {
        let notice = output_at(&mesh, "alice", removal, 0);
        assert!(notice.contains(&format!("can still get in: `{remedy}`")), "{notice}");
        let notice = output_at(&mesh, "alice", remedy, 0);
        assert!(!notice.contains("can still get in"), "{notice}");
    };
    follow("person remove fay", &format!("remove {}", mesh.peer("fay").id()));
    assert_eq!(mesh.peer("fay").process().exit_code(), 7);
    follow("remove eli", "person remove eli");
    assert_shut_out(&eli, "no_token");
}

#[test]
fn a_removal_and_a_close_win_against_a_later_open_on_the_other_side() {
    let mut mesh = durable_mesh(&["alice", "bob"]);
    let [ana, ben] = ["ana", "ben"].map(|name| account(mesh.peer("alice"), name));
    let url = guest_url(mesh.peer("alice"));
    let dora = url.join("dora");
    output_at(&mesh, "alice", "web close", 0);

    // The two run in turn, so that neither hears what the other does.
    mesh.peer("bob").leave();
    for line in ["web open", "web close", "person remove ana"] {
        output_at(&mesh, "alice", line, 0);
    }
    mesh.peer("alice").leave();
    let bob = mesh.join("bob");
    assert_eq!(bob.ask(json!({"do": "web", "open": true}))["closed"], false);
    let emil = url.at(bob).join("emil");
    let (stream, _) = open_device(&ana.at(bob));

    mesh.join("alice");
    for peer in mesh.live() {
        let has_heard = || is_refused(&ana, peer) && is_refused(&url, peer) && !is_refused(&emil, peer);
        eventually("each has the other's changes", has_heard);
        assert_shut_out(&ana.at(peer), "no_token");
        assert_shut_out(&url.at(peer), "closed");
    }
    mesh.agree();
    mesh.say_to_all("alice", "behind her back");
    assert_ends_without(stream, "behind her back");
    assert_signed_in(&[&ben, &dora, &emil], mesh.peer("bob"));
}

#[test]
fn a_merge_of_two_histories_closes_both_urls_and_keeps_everybody_but_the_removed() {
    let mut mesh = mesh(&["alice"]);
    mesh.start(mesh.launch("bob").with("--web", 0)).ready();
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let urls = [alice, bob].map(guest_url);
    let [ana, ben, cy] = [(alice, "ana"), (alice, "ben"), (bob, "cy")].map(|(peer, name)| account(peer, name));
    done(&Visitor::owner(alice), &json!({"do": "person", "remove": "ana"}));
    done(&Visitor::owner(alice), &json!({"do": "web", "close": true}));
    alice.say("on one side");
    bob.say("on the other");

    mesh.start(mesh.through_first("carol").leader(bob.address()).with("--web", 0)).ready();
    mesh.agree();
    until_merged(&mesh, 2);
    for peer in mesh.live() {
        let has_heard = || is_refused(&urls[1], peer) && !is_refused(&ben, peer) && !is_refused(&cy, peer);
        eventually("it has the changes of both sides", has_heard);
        urls.iter().for_each(|url| assert_shut_out(&url.at(peer), "closed"));
        assert_shut_out(&ana.at(peer), "no_token");
        assert_signed_in(&[&ben, &cy], peer);
    }
}

#[test]
fn an_account_cannot_have_a_name_that_is_taken_or_invalid() {
    let mesh = durable_mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    account(mesh.peer("alice"), "ana");
    owner.user("dora");
    for (name, code, reason) in [
        ("ana", "name_in_use", "has an account already"),
        ("ANA", "name_in_use", "has an account already"),
        ("alice", "name_in_use", "is in use"),
        ("dora", "name_in_use", "person remove dora"),
        ("all", "bad_name", "means everyone"),
        ("prom[hook]", "bad_name", "a hook"),
        ("two words", "bad_name", "white space"),
        ("bell\u{7}", "bad_name", "is refused"),
        (&"x".repeat(300), "bad_name", "is refused"),
    ] {
        assert_refused(&owner, &json!({"do": "person", "add": name}), code, reason);
    }
    assert_refused(&owner, &json!({"do": "person", "remove": "alice"}), "unknown_member", "person list");
    assert_refused(&owner, &json!({"do": "person", "add": "ben", "remove": "ana"}), "bad_command", "one of");
    assert_refused(&owner, &json!({"do": "web", "close": true, "new": true}), "bad_command", "exclude");
    assert!(output_at(&mesh, "alice", "person add ana", 1).contains("has an account already"));
    assert!(output_at(&mesh, "alice", "person add", 2).contains("NAME"));

    let listed = done(&owner, &json!({"do": "person"}));
    let people = listed["people"].as_array().unwrap().iter();
    let rows: Vec<_> = people.map(|person| json!([person["name"], person["role"], person["here"]])).collect();
    assert_eq!(rows, [json!(["ana", "account", false]), json!(["dora", "guest", true])]);
}

#[test]
fn guests_and_gateway_clients_are_refused_a_reserved_name_until_its_account_is_removed() {
    let mesh = durable_mesh_with(&["alice", "bob"], |launch, _| launch.with("--gateway", 0));
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let ana = account(alice, "ana");
    let dora = guest_url(bob).join("dora");
    let assert_reserved = || {
        for name in ["ana", "Ana"] {
            assert_refused(&guest_url(bob), &json!({"do": "join", "name": name}), "name_in_use", name);
            assert_refused(&dora, &json!({"do": "nick", "name": name}), "name_in_use", name);
            assert!(!Client::connect(bob).ask_to_join(name));
        }
    };
    assert_reserved();
    let (mut stream, _) = open_device(&ana);
    done(&ana, &json!({"do": "nick", "name": "annie"}));
    assert_reserved();
    done(&dora, &json!({"do": "msg", "to": "ana", "text": "whatever your nick", "keep": true}));
    stream.until("the private message", |event| event["text"] == "whatever your nick");

    output_at(&mesh, "alice", "web new", 0);
    assert_refused(&guest_url(bob), &json!({"do": "join", "name": "ana"}), "name_in_use", "ana");
    assert!(!Client::connect(bob).ask_to_join("ana"), "a lapsed account keeps its name");

    output_at(&mesh, "alice", "person remove ana", 0);
    assert!(Client::connect(bob).ask_to_join("ana"));
}

#[test]
fn a_private_message_to_a_name_of_two_accounts_is_refused_with_the_remedy() {
    let mut mesh = durable_mesh(&["alice", "bob"]);
    // The two run in turn, so that neither hears what the other does.
    mesh.peer("bob").leave();
    account(mesh.peer("alice"), "ana");
    mesh.peer("alice").leave();
    account(mesh.join("bob"), "ana");
    mesh.join("alice");
    eventually("alice knows both", || output_at(&mesh, "alice", "person list", 0).matches("ana ").count() == 2);
    for line in ["msg ana psst", "msg --keep ana psst"] {
        assert!(output_at(&mesh, "alice", line, 1).contains("run `person renew ana`"), "{line}");
    }
    output_at(&mesh, "alice", "person renew ana", 0);
    output_at(&mesh, "alice", "msg --keep ana psst", 0);
}

#[test]
fn the_501st_account_is_refused_until_another_is_removed() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    for number in 0..500 {
        account(alice, &format!("person{number}"));
    }
    assert_refused(&Visitor::owner(alice), &json!({"do": "person", "add": "ana"}), "quota", "500 accounts");
    done(&Visitor::owner(alice), &json!({"do": "person", "remove": "person7"}));
    assert_signed_in(&[&account(alice, "ana")], alice);
}

#[test]
fn web_new_names_the_accounts_that_it_ends_and_doctor_does_until_each_is_renewed_or_removed() {
    let mesh = durable_mesh(&["alice", "bob"]);
    let ended = ["ana", "ben"].map(|name| account(mesh.peer("alice"), name));
    output_at(&mesh, "alice", "web close", 0);
    assert!(output_at(&mesh, "alice", "web new", 0).contains("the accounts of ana, ben are signed out"));
    ended.iter().for_each(|visitor| assert_shut_out(visitor, "no_token"));
    assert_shut_out(&guest_url(mesh.peer("bob")), "closed");

    let lapsed = || {
        let mut lines = run_at(&mesh, "bob", "doctor").stdout.into_iter();
        lines.find_map(|line| Some(line.strip_prefix("these accounts cannot")?.rsplit_once(": ")?.1.to_owned()))
    };
    eventually("doctor names both", || lapsed().as_deref() == Some("ana, ben"));
    assert_eq!(output_at(&mesh, "bob", "person list", 0).matches("lapsed: confirm or renew").count(), 2);
    // A namesake would get her private messages.
    assert!(output_at(&mesh, "alice", "person add ana", 1).contains("has an account already"));
    assert!(output_at(&mesh, "alice", "msg ana psst", 1).contains("ana cannot sign in"));
    output_at(&mesh, "alice", "person renew ana", 0);
    eventually("doctor names the other", || lapsed().as_deref() == Some("ben"));
    output_at(&mesh, "alice", "person remove ben", 0);
    eventually("doctor names nobody", || lapsed().is_none());
}

#[test]
fn links_that_are_issued_right_after_a_change_of_the_secret_outlast_the_old_one() {
    let home = tempfile::tempdir().unwrap();
    let mut file = SecretFile::create(home.path().join("secret"), Secrets::new(Secret::random())).unwrap();
    let mesh = durable_mesh_with(&["alice"], |launch, _| launch.with("--secret-file", file.path().display()));
    let alice = mesh.peer("alice");
    let new_url = || Visitor::with_link(&alice.ask(json!({"do": "web", "new": true})).text("link"));
    let ways: [&dyn Fn() -> Visitor; 3] =
        [&|| account(alice, "ben"), &|| guest_url(alice).join("cy"), &|| new_url().join("dora")];
    let mut earlier = account(alice, "ana");
    for sign_in in ways {
        file.write(Secrets::new(Secret::random())).unwrap();
        let visitor = sign_in();
        let secret = file.secrets().first().id().to_string();
        eventually("the new secret is in use", || output_at(&mesh, "alice", "status", 0).contains(&secret));
        assert!(alice.ask(json!({"do": "web"})).is("reply"));
        assert_shut_out(&earlier, "no_token");
        assert_signed_in(&[&visitor], alice);
        earlier = visitor;
    }
}

#[test]
fn the_token_of_an_account_is_in_no_log_data_directory_or_backup() {
    let mesh = durable_mesh_with(&["alice", "bob"], |launch, home| {
        let logs = home.join(format!("{}-logs", launch.name()));
        launch.with("--log-dir", logs.display()).env("RUST_LOG", "trace")
    });
    let members = ["alice", "bob"].map(|name| mesh.peer(name));
    let printed = output_at(&mesh, "alice", "person add ana", 0);
    let ana = Visitor::with_link(printed.lines().find(|line| line.starts_with("http")).unwrap());
    let typed = done(&Visitor::owner(members[1]), &json!({"do": "type", "line": "@person add ben"}));
    let people = [ana, Visitor::with_link(typed["url"].as_str().unwrap()), account(members[0], "cy")];
    for person in &people {
        let _streams = members.map(|peer| open_device(&person.at(peer)));
        for peer in members {
            done(&person.at(peer), &json!({"do": "device"}));
            assert_signed_in(&[person], peer);
        }
    }
    output_at(&mesh, "bob", "person remove ana", 0);
    assert_shut_out(&people[0], "no_token");
    output_at(&mesh, "alice", "backup backup.db", 0);
    let listed = output_at(&mesh, "alice", "person list --json", 0);

    members.iter().for_each(|peer| peer.leave());
    let logged = members.map(|peer| peer.process().stderr().concat()).concat();
    assert!(logged.contains("TRACE") && holds(&mesh.path(""), b"still here"));
    for token in people.iter().map(Visitor::token) {
        assert!(!logged.contains(token) && !listed.contains(token));
        assert!(!holds(&mesh.path(""), token.as_bytes()));
        assert!(!holds(&mesh.path(""), &u128::from_str_radix(token, 16).unwrap().to_be_bytes()));
    }
}

#[test]
fn links_use_the_shared_name_which_each_member_accepts_while_pages_keep_their_own_urls() {
    let mesh = durable_mesh_with(&["alice", "bob"], |launch, _| launch.with("--web-name", "Chat.example"));
    let [alice, bob] = ["alice", "bob"].map(|name| mesh.peer(name));
    let link = alice.ask(json!({"do": "person", "add": "ana"})).text("url");
    let ana = Visitor::with_link(&link);
    let bookmark = format!("http://chat.example:{}/#", Visitor::owner(alice).port());
    assert_eq!(link, bookmark.clone() + ana.token());
    assert_eq!(done(&ana, &json!({"do": "device"}))["url"], link);
    assert!(alice.ask(json!({"do": "web"})).text("link").starts_with(&bookmark));
    let (_, pages) = ana.follow_as_device().until("both pages", |event| event["pages"][1].is_object());
    assert!(!pages.to_string().contains("chat.example"), "{pages}");

    let status = |peer: &Peer, host: &str, origin: &str| {
        let port = ana.at(peer).port();
        let request = format!(
            "POST /do HTTP/1.0\r\nHost: {host}:{port}\r\nOrigin: http://{origin}:{port}\r\nAuthorization: Bearer {}\r\n\
             Content-Type: application/json\r\nContent-Length: 15\r\n\r\n{{\"do\":\"whoami\"}}",
            ana.token()
        );
        exchange(port, request.as_bytes()).status
    };
    assert_eq!(status(alice, "chat.example", "chat.example"), 200);
    alice.kill();
    assert_eq!(status(bob, "chat.example", "chat.example"), 200);
    assert_eq!(status(bob, "other.example", "other.example"), 421);
    assert_eq!(status(bob, "chat.example", "other.example"), 403);
}

#[test]
fn a_shared_name_is_a_bare_dns_name_and_needs_a_page() {
    let launch = Cluster::empty().launch("alice");
    let named = |name| (launch.clone().with("--web", 0).with("--web-name", name), "only a DNS name");
    let unserved = (launch.clone().with("--web-name", "chat.example"), "add --web");
    for (launch, reason) in [named("https://chat.example"), named("chat.example:80"), named("*.example"), unserved] {
        let outcome = launch.run();
        assert!(outcome.code == 2 && outcome.stderr.concat().contains(reason), "{outcome:?}");
    }
}

pub(crate) fn is_refused(visitor: &Visitor, peer: &Peer) -> bool {
    visitor.at(peer).get("/files/none").status == 401
}

#[track_caller]
pub(crate) fn assert_shut_out(visitor: &Visitor, code: &str) {
    for route in ["POST /do", "GET /events", "PUT /files?name=notes", "GET /files/0"] {
        let answer = visitor.request(route, &["Content-Type: application/json"], r#"{"do":"join","name":"back"}"#);
        let has_code = answer.head.contains(&format!("folkmoot-refusal: {code}"));
        assert!(answer.status == 401 && has_code, "{route}: {answer:?}");
    }
}

#[track_caller]
pub(crate) fn assert_signed_in(people: &[&Visitor], peer: &Peer) {
    for person in people {
        done(&person.at(peer), &json!({"do": "say", "text": "still here"}));
    }
}

fn assert_ends_without(mut stream: EventStream, text: &str) {
    let began = Instant::now();
    while let Some((_, event)) = stream.next_event() {
        assert!(event["text"] != text && began.elapsed() < PATIENCE, "the stream goes on: {event}");
    }
}
