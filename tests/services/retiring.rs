//! An operator who retires hosts keeps the shared files, or is told what is at stake.

use std::fs;

use mesh_tests::doctor;
use mesh_tests::http::attempt;
use mesh_tests::places::eventually;
use mesh_tests::ports;
use rustix::process::Signal;

use crate::hosts::Hosts;
use crate::trio::fails;

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_spares_of_a_shrunk_group_can_go_once_no_file_is_at_risk() {
    let mut hosts = Hosts::backed_up("abc");
    hosts.start("x", "abc");
    await_health(&hosts, 'x');
    // Each voter lacks about a third of them.
    let files: Vec<_> = (0..24).map(|number| send(&hosts, 'x', &format!("file {number}"))).collect();
    hosts.succeed('a', "voters 1");
    let leader = || "abc".chars().find(|host| hosts.run(*host, "leader --check").code == 0);
    eventually("the voter leads", || leader().is_some());
    let voter = leader().unwrap();
    // Beside its spares, a sole voter always has the finding `quorum_at_risk`.
    let is_at_risk = || hosts.run(voter, "doctor --json").stdout.concat().contains("files_at_risk");
    eventually("no file is at risk", || !is_at_risk());
    hosts.wipe(&"abcx".replace(voter, ""));
    for (number, file) in files.iter().enumerate() {
        assert_eq!(hosts.succeed(voter, &format!("fetch {file} --output -")), format!("file {number}"));
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_refused_file_with_one_copy_fails_only_the_doctor_of_the_cluster() {
    for quota in ["1KiB", "0"] {
        let mut hosts = Hosts::backed_up("abc");
        limit(&mut hosts, 'b', quota);
        limit(&mut hosts, 'c', quota);
        await_health(&hosts, 'b');
        send(&hosts, 'a', &"large".repeat(1000));
        hosts.finding('b', "files_at_risk");
        for host in ['a', 'b'] {
            assert!(!hosts.succeed(host, "doctor").contains("healthy"));
            assert_eq!(hosts.run(host, "doctor --cluster").code, 1);
        }
    }
}

#[test]
fn a_refused_file_with_two_copies_is_advice() {
    let mut hosts = Hosts::backed_up("abc");
    limit(&mut hosts, 'b', "1KiB");
    await_health(&hosts, 'b');
    send(&hosts, 'a', &"large".repeat(1000));
    hosts.finding('b', "refused_files");
    await_health(&hosts, 'b');
}

#[test]
fn a_removal_has_the_lost_copy_replaced() {
    let mut hosts = Hosts::backed_up("a");
    join(&mut hosts, 'b', "1MiB");
    let file = send(&hosts, 'a', "minutes");
    join(&mut hosts, 'c', "1MiB");
    assert!(!hosts.succeed('c', "remove b").contains("only copy"));
    eventually("c has a copy", || hosts.path(&format!("c/files/{file}")).exists());
}

#[test]
fn removing_the_last_holder_of_a_file_says_how_to_get_it_back() {
    let mut hosts = Hosts::backed_up("a");
    hosts.launch('a', "--voters 1 --data-dir a --locks --file-quota 0");
    await_chat(&hosts, 'a');
    join(&mut hosts, 'b', "1MiB");
    let file = send(&hosts, 'b', "minutes");
    let reply = hosts.succeed('a', "remove b");
    assert!(reply.contains("the only copy in reach of 1 shared file"), "{reply}");
    fails(hosts.member('b'), 7, "removed");

    let id = reply.split(' ').skip_while(|word| !word.ends_with("allow")).nth(1).unwrap();
    hosts.succeed('a', &format!("allow {id}"));
    join(&mut hosts, 'b', "1MiB");
    assert_eq!(hosts.succeed('a', &format!("fetch {file} --output -")), "minutes");
}

#[test]
fn a_group_that_was_founded_again_fails_doctor() {
    let mut hosts = Hosts::backed_up("a");
    hosts.start("x", "");
    hosts.put('x', "second");
    hosts.start("a", "ax");
    let found = hosts.finding('x', "second_group");
    assert!(found["problem"].as_str().unwrap().contains("jobs can run twice"), "{found}");
    assert!(found["remedy"].as_str().unwrap().contains("in --leader"), "{found}");
    assert_eq!(hosts.run('x', "doctor").code, 1);
}

#[test]
fn a_replacement_without_locks_is_not_ready() {
    let mut hosts = Hosts::backed_up("abc");
    hosts.wipe("c");
    let page = ports::free();
    let options = format!("--voters 3 --data-dir c --leader {} --web {page}", hosts.address('a'));
    let ready = || attempt(page, b"GET /ready HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    hosts.launch('c', &options);
    eventually("it says why", || ready().is_ok_and(|answer| answer.status == 503 && answer.body.contains("--locks")));
    hosts.launch('c', &format!("{options} --locks"));
    eventually("it is ready", || ready().is_ok_and(|answer| answer.status == 200));
    hosts.wipe("b");
    hosts.put('a', "with the new voter");
}

#[test]
fn a_sole_voter_is_advised_to_list_its_spare() {
    let mut hosts = Hosts::backed_up("a");
    join(&mut hosts, 'b', "1GiB");
    let found = hosts.finding('a', "outdated_voters");
    assert!(found["problem"].as_str().unwrap().contains("a would found an empty group"), "{found}");
    eventually("b says so too", || hosts.run('b', "doctor").stdout.concat().contains("a would found an empty group"));
}

#[test]
fn a_rotation_waits_for_an_absent_voter_even_if_a_removed_one_had_its_name() {
    let mut hosts = Hosts::backed_up("abc");
    let shows = |hosts: &Hosts, text: &str| eventually(text, || hosts.succeed('a', "status").contains(text));
    hosts.wipe("c");
    shows(&hosts, "unknown for c");
    hosts.succeed('a', "remove c");
    shows(&hosts, "which all members accept");
    hosts.start("c", "abc");
    await_health(&hosts, 'a');
    hosts.wipe("c");
    shows(&hosts, "unknown for c");
}

#[test]
fn a_sole_voter_warns_if_it_leaves_before_a_spare_has_its_seat() {
    let mut hosts = Hosts::backed_up("a");
    // The long timeout keeps the paused spare in reach.
    hosts.start_with("ab", "a", &["--timeout=20000"]);
    // This advice shows that the voter knows its spare.
    hosts.finding('a', "outdated_voters");
    assert!(hosts.member('b').stop());
    assert!(hosts.member('a').signal(Signal::TERM));
    hosts.member('a').complaint("about its seat", |line| line.contains("before a spare has taken"));
    assert_eq!(hosts.member('a').exit_code(), 0);
}

#[test]
fn founders_that_list_each_other_are_not_advised_to_after_a_shrink() {
    let hosts = Hosts::backed_up("abc");
    eventually("the group shrinks", || hosts.run('a', "voters 1").code == 0);
    let report = hosts.run('a', "doctor").stdout.concat();
    assert!(!report.is_empty() && !report.contains("lists no other member"), "{report}");
}

/// Starts a spare beside the sole voter `a`.
fn join(hosts: &mut Hosts, host: char, quota: &str) {
    let leader = hosts.address('a');
    hosts.launch(host, &format!("--voters 1 --data-dir {host} --locks --leader {leader} --file-quota {quota}"));
    await_chat(hosts, host);
}

/// Restarts one of three voters with a quota.
fn limit(hosts: &mut Hosts, host: char, quota: &str) {
    let leader = hosts.address('a');
    hosts.launch(host, &format!("--voters 3 --data-dir {host} --locks --leader {leader} --file-quota {quota}"));
    await_chat(hosts, host);
}

fn await_chat(hosts: &Hosts, host: char) {
    eventually("it chats", || hosts.run(host, "say hello").code == 0);
}

fn await_health(hosts: &Hosts, host: char) {
    eventually("doctor passes", || doctor::passes(&hosts.run(host, "doctor --cluster")));
}

/// Shares a file of one line, and returns its id.
fn send(hosts: &Hosts, host: char, line: &str) -> String {
    fs::write(hosts.path("shared"), format!("{line}\n")).unwrap();
    hosts.succeed(host, "send shared")
}
