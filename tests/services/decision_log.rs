//! What an operator can tell from the members' `-v` logs alone, and what must never be in them.

use mesh_tests::places::eventually;
use mesh_tests::{Process, ports};
use serde_json::{Value, json};

use crate::locks::http::Api;
use crate::trio::Trio;

/// Works at every member but carol, where it fails and repeats its input.
const PAGER: &str = r#"test "$FOLKMOOT_NAME" != carol || { cat >&2; exit 3; } # pager-password"#;

#[test]
fn the_log_tells_who_was_paged_and_who_may_post_without_private_text_or_tokens() {
    let trio = Trio::new();
    let members = trio.found(&["-v", "--web", "0", "--notify", PAGER]);
    let [_, bob, carol] = &members;
    let call = ask(&trio, &json!({"do": "say", "text": "@bob the disk is full"}));
    logs(bob, &[r#"a page is delivered to="bob" from="alice""#, text(&call, "message")]);
    ask(&trio, &json!({"do": "msg", "to": "carol", "text": "between ourselves"}));
    logs(carol, &["a page has failed", r#"to="carol""#]);

    let hook = ask(&trio, &json!({"do": "hook", "new": "prom"}));
    let account = ask(&trio, &json!({"do": "person", "add": "ana"}));
    logs(bob, &[r#"a hook is created hook="prom" by="alice""#]);
    logs(bob, &[r#"an account is added name="ana""#]);
    ask(&trio, &json!({"do": "hook", "revoke": "prom"}));
    for member in &members {
        logs(member, &[r#"a hook is revoked hook="prom""#]);
        omits(member, &["between ourselves", "pager-password", text(&hook, "token"), text(&account, "token")]);
    }
    omits(carol, &["a page is delivered"]);
}

#[test]
fn the_detailed_log_of_a_headless_member_has_no_private_text() {
    let trio = Trio::new();
    let start =
        |at| Process::spawn("member", &mut trio.command(at, &["--headless", "-vv", "--web", "0", "--voters", "3"]));
    let members = [0, 1, 2].map(start);
    trio.until_leads(0);
    eventually("bob is here", || trio.status(0)["members"] == 3);
    ask(&trio, &json!({"do": "msg", "to": "bob", "text": "between ourselves", "keep": true}));
    logs(&members[1], &["a private message"]);
    for member in &members {
        omits(member, &["between ourselves"]);
    }
}

#[test]
fn the_log_tells_who_held_a_lock_and_a_restart_does_not_tell_it_again() {
    let trio = Trio::new();
    let api = Api(ports::free());
    let start = || {
        let alice =
            Process::spawn("alice", &mut trio.solo(&["--json", "-v", "--web", "0", "--consul", &api.0.to_string()]));
        eventually("locks have begun", || trio.status(0)["locks"]["begun"] == true);
        alice
    };
    let run = |words: &[&str]| {
        Process::spawn(
            "holder",
            trio.shell(0, words).args(["--", "sh", "-c", "echo $FOLKMOOT_FENCE; read code; exit $code"]),
        )
    };
    let alice = start();
    let session = api.session(r#"{"Name":"db\nforged","TTL":"1s"}"#);
    ask(&trio, &json!({"do": "hook", "new": "prom"}));
    let first = run(&["lock", "deploy"]);
    logs(&alice, &["a lock is granted"]);
    let second = run(&["lock", "deploy"]);
    logs(&alice, &[r#"a caller waits for a lock lock="deploy""#]);
    for holder in [first, second] {
        let fence = holder.line("with its token", |line| line.len() == 96);
        logs(&alice, &[r#"a lock is granted lock="deploy" holder="alice""#, &fence]);
        holder.write(b"0\n");
        logs(&alice, &["a lock is released", &fence]);
    }
    let _once = Process::spawn("once", trio.shell(0, &["run", "--once", "backup"]).args(["--", "sh", "-c", "exit 3"]));
    logs(&alice, &[r#"a run has finished key="backup" code=3"#]);
    logs(&alice, &[r#"a session has expired session="db\nforged""#]);
    omits(&alice, &[&session]);

    alice.close_stdin();
    assert_eq!(alice.exit_code(), 0);
    let alice = start();
    let _holder = run(&["lock", "later"]);
    logs(&alice, &[r#"a lock is granted lock="later""#]);
    omits(&alice, &["deploy", "a hook is created"]);
}

#[test]
fn the_log_tells_why_a_job_moved() {
    let trio = Trio::new();
    let job = ["sh", "-c", r#"test "$FOLKMOOT_NAME" != alice || exit 7; exec sleep 600"#];
    let [alice, bob, _carol] = [0, 1, 2].map(|at| trio.start_job(at, &["-v", "--restart", "on-failure"], &job));
    logs(&alice, &["the work has failed", "its job ended with 7"]);
    logs(&alice, &["another member can do the work, so this one hands over", "bob", "its job ended with 7"]);
    logs(&bob, &[r#"the lease is granted holder="bob""#]);
    logs(&bob, &["the command runs"]);
}

#[test]
fn even_the_default_log_tells_of_joining_leading_and_starting_the_job() {
    let trio = Trio::new();
    let [alice, bob, _carol] = [0, 1, 2].map(|at| trio.start_job(at, &[], &["sleep", "600"]));
    logs(&alice, &[&format!("joined the group {} as alice", trio.group)]);
    logs(&alice, &["leader: alice (this member)"]);
    logs(&alice, &["starts the job"]);
    logs(&bob, &["work: on alice"]);
    omits(&alice, &["the lease is granted"]);
}

/// Returns alice's answer to a command.
fn ask(trio: &Trio, command: &Value) -> Value {
    trio.connect(0).ask(command).unwrap()
}

fn text<'a>(answer: &'a Value, field: &str) -> &'a str {
    answer[field].as_str().unwrap_or_else(|| panic!("no {field} in {answer}"))
}

/// Waits for a line with all these parts.
fn logs(member: &Process, parts: &[&str]) {
    member.complaint(&format!("with {parts:?}"), |line| parts.iter().all(|part| line.contains(part)));
}

fn omits(member: &Process, texts: &[&str]) {
    for line in member.stderr() {
        assert!(!texts.iter().any(|text| line.contains(text)), "{line}");
    }
}
