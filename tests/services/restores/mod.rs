//! A restore founds a new group, which keeps the members of the original out and names them.

use std::fs;

use mesh_tests::doctor;
use mesh_tests::places::eventually;
use rustix::process::Signal;
use serde_json::json;

use crate::hosts::Hosts;
use crate::trio::fails;

#[test]
fn an_old_voter_is_kept_out_and_named_until_it_follows_the_advice() {
    let mut hosts = Hosts::backed_up("abc");
    hosts.put('c', "mistake");
    hosts.succeed('c', "topic mistake");
    hosts.wipe("ab");
    hosts.restore('a', "backup.db");
    hosts.start("a", "abc");
    assert_eq!(hosts.finding('a', "foreign_members")["members"], json!(["c"]));
    hosts.assert_refuses(
        'a',
        "takeover a b c",
        &format!("before the restore are kept out (c at {})", hosts.address('c')),
    );

    hosts.start("b", "abc");
    hosts.member('b').complaint("its choice", |line| line.contains("joins the restored group of a at"));
    hosts.take_over("ab", "a b c");
    assert_eq!(hosts.get('b'), "saved");
    hosts.put('a', "new");

    // The second start comes while the first is still being refused.
    for _ in 0..2 {
        hosts.start("c", "abc");
        fails(hosts.member('c'), 4, "restored from a backup of this group: to join it, move this data directory aside");
    }
    hosts.wipe("c");
    hosts.start("c", "abc");
    assert_eq!(hosts.get('c'), "new");
    assert!(!hosts.succeed('a', "topic").contains("mistake"));
    eventually("nobody is named", || !hosts.run('a', "doctor").stdout.concat().contains("kept out"));
}

#[test]
fn an_application_host_that_is_locked_out_fails_the_cluster_until_it_is_let_in() {
    let mut hosts = restored_beside_an_observer();
    assert!(doctor::passes(&hosts.run('a', "doctor")));
    hosts.wipe("o");
    assert_eq!(hosts.run('a', "doctor --cluster").code, 1);
    start_observer(&mut hosts);
    eventually("doctor passes", || doctor::passes(&hosts.run('a', "doctor --cluster")));
}

#[test]
fn a_member_that_is_locked_out_can_be_removed_although_the_backup_does_not_know_it() {
    for is_by_id in [false, true] {
        let hosts = restored_beside_an_observer();
        let id = hosts.ask('o', "status")["id"].as_str().unwrap().to_owned();
        assert!(hosts.succeed('a', "doctor").contains(&format!("`folkmoot remove {id}`")));
        hosts.succeed('a', &format!("remove {}", if is_by_id { &id } else { "o" }));
        assert_eq!(hosts.ask('a', "status")["barred"][0]["id"], id);
        eventually("doctor passes", || doctor::passes(&hosts.run('a', "doctor --cluster")));
    }
}

#[test]
fn a_restored_host_without_a_quorum_does_not_fail_the_doctor_of_production() {
    let mut hosts = Hosts::backed_up("abc");
    hosts.restore('x', "backup.db");
    hosts.start("x", "a");
    hosts.finding('a', "foreign_members");
    eventually("doctor passes", || doctor::passes(&hosts.run('a', "doctor --cluster")));
}

#[test]
fn a_drill_beside_production_changes_nothing_and_fails_both_doctors() {
    let mut hosts = Hosts::backed_up("a");
    hosts.put('a', "live");
    hosts.restore('x', "backup.db");
    hosts.start("x", "a");
    hosts.take_over("x", "a");
    assert_eq!(hosts.get('x'), "saved");
    hosts.put('x', "drill");
    // Production hears of the drill's new vote at their next meeting, which a restart brings forward.
    hosts.start("x", "a");
    for (host, other) in [('a', "x"), ('x', "a")] {
        assert_eq!(hosts.finding(host, "second_group")["members"], json!([other]));
        assert_eq!(hosts.run(host, "doctor").code, 1);
    }

    // A member without a disk links the two, and joins neither while both answer.
    hosts.launch('d', &format!("--leader {} --leader {}", hosts.address('a'), hosts.address('x')));
    hosts.member('d').complaint("why it waits", |line| line.contains("joins none yet") && line.contains("of x at"));
    assert_eq!([hosts.get('a'), hosts.get('x')], ["live", "drill"]);
    hosts.wipe("x");
    eventually("it joins production", || hosts.run('d', "say hello").code == 0);
    eventually("production hears it", || hosts.succeed('a', "history").contains("hello"));
}

#[test]
fn hosts_with_the_same_backup_form_one_group_whose_backup_founds_another() {
    let mut hosts = Hosts::backed_up("abc");
    hosts.wipe("abc");
    hosts.restore('a', "backup.db");
    fs::create_dir(hosts.path("b")).unwrap();
    fs::copy(hosts.path("backup.db"), hosts.path("b/history.db")).unwrap();
    hosts.start("ab", "abc");
    eventually("a backup needs no takeover", || hosts.run('a', "backup second.db --stale").code == 0);
    hosts.take_over("ab", "a b c");
    assert_eq!(hosts.get('b'), "saved");

    hosts.restore('c', "second.db");
    hosts.start("c", "abc");
    assert_eq!(hosts.finding('c', "second_group")["members"], json!(["a", "b"]));
}

#[test]
fn an_open_laptop_is_told_to_rejoin_and_keeps_its_old_chat_to_itself() {
    let mut hosts = Hosts::backed_up("a");
    fs::copy(hosts.path("secret"), hosts.path("invitation")).unwrap();
    fs::write(hosts.path("invitation"), hosts.succeed('a', "invite")).unwrap();
    hosts.open('l', "--data-dir l --invite-file invitation");
    eventually("the laptop chats", || hosts.run('l', "say afterwards").code == 0);
    hosts.put('a', "mistake");
    hosts.open('l', "--data-dir l --invite-file invitation --rejoin");
    fails(hosts.member('l'), 2, "leave out --rejoin");
    hosts.open('l', "--data-dir l --invite-file invitation");
    eventually("the laptop is back", || hosts.run('l', "say again").code == 0);

    hosts.wipe("a");
    hosts.restore('a', "backup.db");
    hosts.start("a", "a");
    hosts.take_over("a", "a");
    assert_eq!(hosts.finding('a', "foreign_members")["members"], json!(["l"]));
    hosts.finding('l', "left_behind");
    hosts.assert_refuses('l', "takeover a", &format!("`folkmoot open {} --rejoin`", hosts.group));

    fs::write(hosts.path("invitation"), hosts.succeed('a', "invite")).unwrap();
    hosts.open('l', "--data-dir l --invite-file invitation --rejoin");
    eventually("the laptop has rejoined", || hosts.run('l', "say rejoined").code == 0);
    hosts.open('o', "--data-dir l.old");
    eventually("the old chat can be exported", || hosts.run('o', "export").stdout.concat().contains("afterwards"));
    let history = hosts.succeed('a', "history");
    assert!(history.contains("rejoined") && !history.contains("afterwards"), "{history}");
    assert_eq!(hosts.get('a'), "saved");
}

#[test]
fn a_member_that_its_restored_group_no_longer_allows_exits() {
    let mut hosts = Hosts::backed_up("a");
    hosts.wipe("a");
    hosts.restore('a', "backup.db");
    hosts.start("a", "a");
    hosts.take_over("a", "a");
    hosts.start("b", "a");
    assert_eq!(hosts.get('b'), "saved");
    // If b outlived a, it would drop a from its roster, and could not tell it from a member of the original.
    assert!(hosts.member('b').signal(Signal::TERM));
    assert_eq!(hosts.member('b').exit_code(), 0);
    fs::write(hosts.path("allowed"), "01890a5d-ac96-874b-bcce-b302099a8057\n").unwrap();
    hosts.launch('a', "--data-dir a --locks --allow-file allowed --join-timeout 1");
    eventually("it is back", || hosts.run('a', "leader --check").code == 0);
    hosts.start("b", "a");
    fails(hosts.member('b'), 4, "a list of allowed ids");
}

/// Restores the only voter `a` from a backup that is older than the observer `o`, and waits until it names that host.
fn restored_beside_an_observer() -> Hosts {
    let mut hosts = Hosts::backed_up("a");
    start_observer(&mut hosts);
    hosts.wipe("a");
    hosts.restore('a', "backup.db");
    hosts.start("a", "a");
    hosts.take_over("a", "a");
    eventually("o is locked out", || hosts.ask('a', "doctor")["elsewhere"][0]["kind"] == "locked_out");
    assert_eq!(hosts.ask('a', "doctor")["elsewhere"][0]["host"], "o");
    hosts
}

fn start_observer(hosts: &mut Hosts) {
    hosts.launch('o', &format!("--observer --voters 1 --data-dir o --leader {}", hosts.address('a')));
    eventually("the observer is in the group", || hosts.run('o', "run --once start -- true").code == 0);
}
