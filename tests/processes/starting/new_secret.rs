//! `folkmoot open --new-secret` and `--rejoin`.

use std::fs;

use mesh_tests::places::{eventually, history, place_of, until_voters};
use mesh_tests::{Cluster, Launch, PATIENCE, doctor};
use rexpect::session::spawn_command;

use super::{OFFLINE, User, assert_says, invited};
use crate::fronts::screen::Screen;

#[test]
fn a_laptop_that_missed_two_secrets_rejoins_through_a_newcomer_without_a_quorum() {
    let [ana, ben, dan, eve] = [(); 4].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let founder = ana.open(mesh.launch("ana"));
    let first = mesh.start(founder.clone().switch("--new")).ready().text("invitation");
    let ticket = ana.run("invite --once").stdout.concat();
    let joined = mesh.start(invited(&ben, mesh.launch("ben"), &first));
    let id = joined.id();
    place_of(joined, &joined.say("before"));
    joined.leave();
    assert_says(&founder.clone().switch("--new-secret").run(), 6, "is already open");
    mesh.peer("ana").leave();
    assert_says(&founder.clone().switch("--new-secret").run(), 0, "signs out all guests and accounts");
    let third = mesh.start(founder.switch("--new-secret")).ready().text("invitation");
    for outdated in [&first, &ticket] {
        assert_eq!(invited(&eve, mesh.launch("eve"), outdated).run().code, 4);
    }
    mesh.start(invited(&dan, mesh.launch("dan"), &third)).hears("before");
    mesh.peer("ana").kill();
    mesh.peer("dan").wait("no quorum", |event| event.is("quorum") && event["held"] == false);
    mesh.peer("dan").say("meanwhile");

    let rejoin = invited(&ben, mesh.launch("ben"), &dan.run("invite --once").stdout.concat()).switch("--rejoin");
    let back = mesh.start(rejoin.clone());
    assert_eq!(back.id(), id);
    back.hears("before");
    back.hears("meanwhile");
    back.kill();
    assert_says(&rejoin.run(), 0, "already rejoined");
    assert_says(&invited(&ben, mesh.launch("ben"), &first).switch("--rejoin").run(), 2, "has an old secret");
    mesh.start(ben.open(mesh.launch("ben"))).say("after");
    mesh.peer("dan").hears("after");
}

#[test]
fn a_terminal_shows_the_new_invitation_last_and_speaks_plainly_about_the_one_who_is_left_out() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let founder = ana.open(mesh.launch("ana"));
    let invitation = mesh.start(founder.clone().switch("--new")).ready().text("invitation");
    let left_out = mesh.start(invited(&ben, mesh.launch("ben"), &invitation));
    let ids: Vec<_> = (0..40).map(|number| left_out.say(&format!("chatter {number}"))).collect();
    until_voters(&mesh, 2);
    place_of(mesh.peer("ana"), &ids[39]);
    mesh.peer("ana").leave();

    // Ben's member goes on, and refuses the new secret.
    let mut terminal = Screen::open(&founder.leader(mesh.peer("ben").address()).switch("--new-secret"));
    let screen = terminal.until_shows("folkinvite");
    assert!(screen.find("chatter 39") < screen.find("--rejoin"), "{screen}");
    terminal.enter("/clear\r/remove ben");
    let screen = terminal.until_shows("ben is removed, and has not been here since the secret changed");
    assert!(!screen.contains("--new-secret") && !screen.contains("@allow"), "{screen}");
}

#[test]
fn a_terminal_shows_a_warning_as_a_notice() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let founder = ana.open(mesh.launch("ana"));
    let invitation = mesh.start(founder.clone().switch("--new")).ready().text("invitation");
    mesh.start(invited(&ben, mesh.launch("ben"), &invitation)).ready();
    mesh.peer("ana").leave();
    let mut terminal = Screen::open(&founder.leader(mesh.peer("ben").address()).switch("--new-secret"));
    assert!(!terminal.until_shows("**going on without the member at").contains("WARN"));
}

#[test]
fn doctor_tells_a_laptop_with_the_quorum_that_it_has_missed_a_new_secret() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    mesh.start(invited(&ben, mesh.launch("ben"), &invitation)).ready();
    until_voters(&mesh, 2);
    mesh.peer("ana").leave();
    until_voters(&mesh, 1);
    mesh.peer("ben").leave();
    mesh.start(ana.open(mesh.launch("ana")).switch("--new-secret")).ready();
    let behind = mesh.start(ben.open(mesh.launch("ben")));
    behind.ready();
    place_of(behind, &behind.say("anybody here?"));
    eventually("doctor names the remedy", || ben.run("doctor").stdout.concat().contains("--rejoin"));
}

#[test]
fn doctor_tells_a_laptop_that_stayed_open_that_it_has_missed_a_new_secret() {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    mesh.start(invited(&ben, mesh.launch("ben"), &invitation)).ready();
    until_voters(&mesh, 2);
    mesh.peer("ben").leave();
    until_voters(&mesh, 1);
    mesh.start(ben.open(mesh.launch("ben")).switch("--new-secret")).ready();
    eventually("doctor names the remedy", || ana.run("doctor").stdout.concat().contains("--rejoin"));
}

#[test]
fn a_newcomer_cannot_follow_a_straggler_back_to_a_secret_from_before_it_joined() {
    let [ana, ben, eve] = [(); 3].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let old = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    let straggler = mesh.start(invited(&ben, mesh.launch("ben"), &old));
    place_of(straggler, &straggler.say("before"));
    straggler.leave();
    mesh.peer("ana").leave();
    // As after a restore, no file tells of the former secret.
    fs::remove_file(ana.saved(mesh.group()).join("secret")).unwrap();
    let new = mesh.start(ana.open(mesh.launch("ana")).switch("--new-secret")).ready().text("invitation");
    mesh.peer("ana").say("after");
    // The topic travels with the other facts, so its arrival shows that they are in.
    assert_eq!(ana.run("topic rotated").code, 0);
    mesh.start(invited(&eve, mesh.launch("eve"), &new)).hears("after");
    eventually("eve has the facts", || eve.run("topic").stdout.concat().contains("rotated"));
    mesh.peer("eve").leave();
    mesh.peer("ana").leave();

    mesh.start(ben.open(mesh.launch("ben"))).ready();
    for command in ["invite", "invite --once"] {
        let backwards = invited(&eve, mesh.launch("eve"), &ben.run(command).stdout.concat()).switch("--rejoin");
        assert_says(&backwards.run(), 2, "an older secret than yours");
    }
    assert_eq!(mesh.peer("ben").count(|event| event["text"] == "after"), 0);
    mesh.peer("ben").leave();
    mesh.start(eve.open(mesh.launch("eve"))).ready();
    mesh.start(invited(&ben, mesh.launch("ben"), &eve.run("invite").stdout.concat()).switch("--rejoin")).hears("after");
}

#[test]
fn doctor_names_an_account_that_two_laptops_have_renewed_without_meeting() {
    renew_at_two_laptops(&["person renew eli"]);
}

#[test]
fn doctor_names_such_an_account_even_if_one_of_its_links_has_lapsed() {
    renew_at_two_laptops(&["web new", "person renew eli"]);
}

fn renew_at_two_laptops(second_laptops_commands: &[&str]) {
    let [ana, ben] = [(); 2].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let invitation =
        mesh.start(ana.open(mesh.launch("ana").with("--web", 0)).switch("--new")).ready().text("invitation");
    mesh.start(invited(&ben, mesh.launch("ben").with("--web", 0), &invitation)).ready();
    assert_eq!(ana.run("person add eli").code, 0);
    eventually("ben knows eli", || ben.run("person list").stdout.concat().contains("eli"));
    mesh.peer("ben").leave();
    assert_eq!(ana.run("person renew eli").code, 0);
    mesh.peer("ana").leave();
    mesh.start(ben.open(mesh.launch("ben").with("--web", 0))).ready();
    for command in second_laptops_commands {
        assert_eq!(ben.run(command).code, 0);
    }

    mesh.start(ana.open(mesh.launch("ana").with("--web", 0))).ready();
    let is_reported = || ana.run("doctor --json").stdout.concat().contains("duplicate_accounts");
    eventually("doctor reports the two links", is_reported);
    assert_eq!(ana.run("person renew eli").code, 0);
    assert!(!is_reported());
}

#[test]
fn after_a_takeover_the_others_rejoin_but_the_lost_laptop_cannot() {
    let [ana, ben, cy] = [(); 3].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let old = mesh.start(cy.open(mesh.launch("cy")).switch("--new")).ready().text("invitation");
    let away = mesh.start(invited(&ben, mesh.launch("ben"), &old));
    place_of(away, &away.say("before"));
    away.leave();
    let left = mesh.start(invited(&ana, mesh.launch("ana"), &old));
    place_of(left, &left.say("meanwhile"));
    mesh.peer("cy").kill();
    mesh.peer("ana").wait("no quorum", |event| event.is("quorum") && event["held"] == false);
    assert_says(&ana.run("remove cy --lost"), 0, "--new-secret");
    mesh.peer("ana").leave();
    let new = mesh.start(ana.open(mesh.launch("ana")).switch("--new-secret")).ready().text("invitation");

    let back = mesh.start(invited(&ben, mesh.launch("ben"), &new).switch("--rejoin"));
    back.hears("meanwhile");
    place_of(back, &back.say("after"));
    assert_says(&invited(&cy, mesh.launch("cy"), &new).switch("--rejoin").run(), 7, "removed this member");
}

#[test]
fn a_laptop_follows_its_restored_group_although_the_secret_is_the_same() {
    let [ana, ben] = [User::new(), User::new()];
    let mut mesh = Cluster::empty();
    let old = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    let joined = mesh.start(invited(&ben, mesh.launch("ben"), &old));
    let old_id = joined.id();
    place_of(joined, &joined.say("before"));
    joined.leave();
    let saved = ana.saved(mesh.group());
    let backup = mesh.path("backup.db");
    assert_eq!(ana.run(&format!("backup {}", backup.display())).code, 0);
    mesh.peer("ana").leave();
    let secret = fs::read(saved.join("secret")).unwrap();
    fs::remove_dir_all(&saved).unwrap();
    mesh.home().output(&format!("restore backup.db --data-dir {}", saved.display()));
    let secret_file = ana.receive(&String::from_utf8(secret).unwrap());
    mesh.start(ana.open(mesh.launch("ana")).with("--secret-file", secret_file)).ready();
    eventually("doctor asks for a takeover", || {
        let report = ana.run("doctor");
        report.code == 1 && report.stdout.concat().contains("type `@takeover`")
    });
    eventually("the takeover", || ana.run("takeover ana").code == 0);
    let new = ana.run("invite").stdout.concat();

    let back = mesh.start(invited(&ben, mesh.launch("ben"), &new).switch("--rejoin"));
    assert_ne!(back.id(), old_id);
    back.hears("before");
    place_of(back, &back.say("after"));
    back.process().complaint("where the old history is", |line| line.contains("your earlier history is kept in"));

    // From here on, a laptop that is away is no fault.
    until_voters(&mesh, 2);
    mesh.peer("ana").kill();
    mesh.peer("ben").wait("no quorum", |event| event.is("quorum") && event["held"] == false);
    eventually("doctor is content", || doctor::passes(&ben.run("doctor")));
}

#[test]
fn a_wrong_invitation_changes_nothing_in_either_group() {
    let [ana, eve] = [User::new(), User::new()];
    let mut mesh = Cluster::empty();
    let launch = mesh.launch("ana");
    for option in ["--rejoin", "--new-secret"] {
        assert_says(&ana.open(launch.clone()).switch(option).run(), 2, "there is no saved group");
    }
    let founder = mesh.start(ana.open(launch.clone()).switch("--new"));
    let own = founder.ready().text("invitation");
    place_of(founder, &founder.say("ours"));
    founder.leave();
    let foreign = mesh.start(eve.open(mesh.launch("eve")).switch("--new")).ready().text("invitation");
    let saved = ana.saved(mesh.group());
    let files = || ["secret", "identity", "open.json"].map(|name| fs::read(saved.join(name)).unwrap());
    let before = files();
    let stranger = mesh.peer("eve");
    place_of(stranger, &stranger.say("theirs"));

    let rejoin = |invitation: &str| invited(&ana, launch.clone(), invitation).switch("--rejoin");
    assert_says(&ana.open(launch.clone()).switch("--rejoin").run(), 2, "give --invite-file");
    assert_says(&rejoin(&foreign[..60]).run(), 2, "copy the whole line");
    assert_says(&rejoin(&own).with("--join-timeout", "500ms").run(), 2, "the secret that you already have");
    assert_says(&rejoin(&format!("**paste this:**\n{foreign}\neve> ")).run(), 2, "another group named");
    assert_eq!(history(stranger).len(), 1);
    assert_eq!(stranger.count(|event| event["name"] == "ana" || event["text"] == "ours"), 0);
    stranger.leave();
    assert_says(&rejoin(&foreign).with("--join-timeout", "500ms").run(), 4, "while a member is running");
    assert_eq!(files(), before);

    let resumed = mesh.start(ana.open(launch).env("FOLKMOOT_NEW_SECRET", 1));
    resumed.hears("ours");
    assert_eq!(history(resumed).len(), 1);
    assert_eq!(files()[0], before[0]);
}

#[test]
fn after_a_stray_enter_the_pasted_invitation_is_not_posted_and_leads_to_the_right_group() {
    let [ana, ben] = [User::new(), User::new()];
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    let group = mesh.group();
    let open = |option: &str| {
        let mut command = ben.command(&format!("open {group} {OFFLINE} {option}"));
        command.env("TERM", "xterm").env("NO_COLOR", "1");
        spawn_command(command, Some(PATIENCE.as_millis() as u64)).unwrap()
    };
    let mut stray = open("--name=ben");
    stray.exp_string("Enter to create").unwrap();
    stray.send_line("").unwrap();
    stray.exp_string("(only on this machine)").unwrap();
    let secret = fs::read_to_string(ben.saved(group).join("secret")).unwrap();
    let advice = format!("`folkmoot open {group} --rejoin`");
    for (line, answer) in [
        (invitation.as_str(), advice.as_str()),
        (&invitation[..60], "this is an invitation"),
        (&invitation[60..], "more of that invitation"),
        (secret.lines().last().unwrap(), "this is a secret"),
    ] {
        stray.send_line(line).unwrap();
        stray.exp_string(answer).unwrap();
    }
    stray.send_line("what does folkinvite1 mean?").unwrap();
    eventually("the question is posted", || ben.run("history").stdout.concat().contains("mean?"));
    assert!(!ben.run("history").stdout.concat().contains(&invitation[20..40]));
    stray.send_line("@exit").unwrap();
    stray.exp_eof().unwrap();

    let rejoin = |answer| {
        let mut terminal = open("--rejoin");
        terminal.exp_string("Paste an invitation").unwrap();
        terminal.send_line(&invitation).unwrap();
        terminal.exp_string("[y/N]").unwrap();
        terminal.send_line(answer).unwrap();
        terminal
    };
    assert!(rejoin("").exp_eof().unwrap().contains("stays as it is"));
    let mut joined = rejoin("y");
    joined.exp_string("ben> ").unwrap();
    joined.send_line("hello").unwrap();
    mesh.peer("ana").hears("hello");
    assert_eq!(mesh.peer("ana").count(|event| event.is("message")), 1);
    let aside = Launch::new("aside", &format!("{group}.old"));
    mesh.start(ben.open(aside)).hears("what does folkinvite1 mean?");
}

#[test]
fn an_observer_follows_fixed_voters_to_their_new_secret_but_cannot_make_one() {
    let [host, ana] = [User::new(), User::new()];
    let mut mesh = Cluster::empty();
    let server = mesh.launch("server").with("--voters", 1).with("--data-dir", host.home().display());
    let server = server.with("--control", host.home().join("control").display());
    let invitation = || host.run("invite --control control").stdout.concat();
    host.run("secret new secret");
    mesh.start(server.clone()).ready();
    let observer = mesh.start(invited(&ana, mesh.launch("ana"), &invitation()));
    let id = observer.id();
    place_of(observer, &observer.say("before"));
    observer.leave();
    assert_says(&ana.open(mesh.launch("ana")).switch("--new-secret").run(), 2, "has fixed voters");

    mesh.peer("server").leave();
    fs::remove_file(host.home().join("secret")).unwrap();
    host.run("secret new secret");
    mesh.start(server).ready();
    let observer = mesh.start(invited(&ana, mesh.launch("ana"), &invitation()).switch("--rejoin"));
    assert_eq!(observer.id(), id);
    place_of(observer, &observer.say("after"));
}
