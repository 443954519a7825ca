//! `folkmoot open` on one machine.

use std::fs;
use std::net::TcpListener;

use mesh_tests::http::Hook;
use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::{Cluster, Outcome, PATIENCE, Peer};
use rexpect::session::spawn_command;
use serde_json::json;

use super::{OFFLINE, User, assert_says};

#[test]
fn two_people_answer_the_questions_once_and_chat() {
    let users = [User::new(), User::new()];
    let open = |user: &User| {
        let mut command = user.command(&format!("open crew {OFFLINE}"));
        command.env("TERM", "xterm").env("NO_COLOR", "1");
        spawn_command(command, Some(PATIENCE.as_millis() as u64)).unwrap()
    };
    let mut ana = open(&users[0]);
    for (question, answer) in [("Your name: ", "ana b"), ("Your name: ", "ana"), ("Enter to create crew", "")] {
        ana.exp_string(question).unwrap();
        ana.send_line(answer).unwrap();
    }
    let (_, invitation) = ana.exp_regex(r"folkinvite1\S+\s").unwrap();

    let mut ben = open(&users[1]);
    let pasted = format!("\n**anybody with this line can join:**\n{}", invitation.trim());
    for (question, answer) in [("Your name: ", "ben"), ("Paste an", &invitation[..40]), ("Paste an", &pasted)] {
        ben.exp_string(question).unwrap();
        ben.send_line(answer).unwrap();
    }
    ben.exp_string("joined the group crew").unwrap();
    ben.exp_string("ben> ").unwrap();
    ben.send_line("hello, ana").unwrap();
    ana.exp_string("[ben] hello, ana").unwrap();
    ben.send_line("@exit").unwrap();
    ben.exp_eof().unwrap();

    let mut ben = open(&users[1]);
    ben.exp_string("resumed the group crew").unwrap();
    ben.exp_string("[ben] hello, ana").unwrap();
    ben.exp_string("ben> ").unwrap();
    ben.send_line("@exit").unwrap();
    ben.exp_eof().unwrap();

    fs::remove_file(users[1].saved("crew").join("secret")).unwrap();
    let mut ben = open(&users[1]);
    ben.exp_string("paste the invitation").unwrap();
    ben.send_line(invitation.trim()).unwrap();
    ben.exp_string("resumed the group crew").unwrap();
}

#[test]
fn it_keeps_its_identity_and_ports_and_moves_only_from_taken_ones() {
    let user = User::new();
    let mut mesh = Cluster::empty();
    let launch = user.open(mesh.launch("ana"));
    let visit = |ana: &Peer| {
        let page = ana.ready().text("web");
        let web_port: u16 = page.split([':', '/']).nth(4).unwrap().parse().unwrap();
        ana.leave();
        (ana.id(), [ana.port(), web_port])
    };
    let [port, web_port] = [(); 2].map(|()| mesh_tests::ports::free());
    let (id, ports) = visit(mesh.start(launch.clone().switch("--new").port(port).with("--web", web_port)));
    assert_eq!(visit(mesh.start(launch.clone())), (id.clone(), [port, web_port]));

    let _taken = ports.map(|port| TcpListener::bind(("127.0.0.1", port)).unwrap());
    assert_says(&launch.clone().with("--web", web_port).run(), 5, "choose another --web");
    let (same_id, moved) = visit(mesh.start(launch));
    assert!(same_id == id && moved.iter().all(|port| !ports.contains(port)));
}

#[test]
fn a_chosen_name_survives_a_kill() {
    let user = User::new();
    let mut mesh = Cluster::empty();
    let ben = mesh.start(user.open(mesh.launch("bne")).switch("--new"));
    assert!(ben.ask(json!({"do": "nick", "name": "ben"})).is("reply"));
    assert!(ben.ask(json!({"do": "nick", "name": "b n"})).is("error"));
    ben.kill();
    assert_says(&user.run(&format!("open {} --json {OFFLINE}", mesh.group())), 0, r#""name":"ben""#);
}

#[test]
fn the_original_name_pages_after_a_nick_and_reopening_until_another_name_is_given() {
    let user = User::new();
    let mut mesh = Cluster::empty();
    let carol = mesh.start(user.open(mesh.launch("carol")).switch("--new"));
    for nick in ["carrie", "caro"] {
        assert!(carol.ask(json!({"do": "nick", "name": nick})).is("reply"));
    }
    carol.leave();
    for (run, (name, is_paged)) in [("caro", true), ("caro", true), ("dora", false)].into_iter().enumerate() {
        let paged = user.home().join(format!("paged-{run}"));
        let launch = user.open(mesh.launch(name)).with("--web", 0).with("--notify", r#"cat >>"$PAGED""#);
        let laptop = mesh.start(launch.env("PAGED", paged.display()));
        let hook = Hook::create(laptop, &format!("monitor-{run}"));
        let calls = [format!("@carol disk {run}"), format!("@{name} switch {run}")];
        for call in &calls {
            assert_eq!(hook.post(laptop, call).status, 200);
        }
        let has = |call: &str| fs::read_to_string(&paged).is_ok_and(|pages| pages.contains(call));
        eventually("only the right names page", || has(&calls[1]) && has(&calls[0]) == is_paged);
        laptop.leave();
    }
}

#[test]
fn commands_find_it_whatever_their_runtime_directory() {
    let user = User::new();
    let mut mesh = Cluster::empty();
    let data = user.home().join("long".repeat(30));
    let launch = user.open(mesh.launch("ana")).env("XDG_DATA_HOME", data.display());
    let ana = mesh.start(launch.env("XDG_RUNTIME_DIR", user.home().display()).switch("--new"));
    let group = ana.ready().text("group");
    assert!(data.join("folkmoot").join(&group).join("secret").exists());
    let say = |text: &str, runtime| {
        let mut command = user.command(&format!("say {text}"));
        Outcome::of("say", command.env("XDG_DATA_HOME", &data).env("XDG_RUNTIME_DIR", runtime))
    };
    for (text, runtime) in [("same", user.home()), ("none", "".as_ref())] {
        assert_eq!(say(text, runtime).code, 0);
        ana.hears(text);
    }
    ana.leave();
    assert_says(&say("late", user.home()), 4, &format!("folkmoot open {group}"));
}

#[test]
fn a_mistake_gets_a_clear_error_and_leaves_nothing_behind() {
    let user = User::new();
    user.receive("not an invitation");
    for (arguments, words) in [
        ("open a/b --new --name ana", "cannot name a saved group"),
        ("open .. --new --name ana", "cannot name a saved group"),
        ("open --new --name ana", "name the group"),
        ("open crew --name ana", "add --new"),
        ("open crew --new", "--name is missing"),
        ("open crew --new --name ana --insecure", "always has a secret"),
        ("open crew --new --name ana --invite-file invitation", "cannot be used with"),
        ("open crew --name ana --invite-file invitation", "invitation"),
    ] {
        assert_says(&user.run(arguments), 2, words);
    }
    let mut homeless = user.command("open crew --new --name ana");
    assert_says(&Outcome::of("open", homeless.env("HOME", user.home().join("gone"))), 2, "no home directory");
    assert_says(&Outcome::of("open", homeless.env_remove("HOME")), 2, "no home directory");
    assert_eq!(fs::read_dir(user.home()).unwrap().count(), 1);
}

#[test]
fn nothing_overwrites_a_saved_group() {
    let [user, stranger] = [User::new(), User::new()];
    let mut mesh = Cluster::empty();
    let saved = user.saved(mesh.group());
    let foreign = mesh.start(stranger.open(mesh.launch("eve")).switch("--new")).ready().text("invitation");
    let launch = user.open(mesh.launch("ana"));
    let ana = mesh.start(launch.clone().switch("--new"));
    place_of(ana, &ana.say("kept"));
    let files = || ["secret", "identity", "open.json"].map(|name| fs::read(saved.join(name)).unwrap());
    let before = files();

    assert_says(&launch.run(), 6, "is already open");
    assert_says(&user.run("history"), 0, "kept");
    ana.leave();
    assert_says(&launch.clone().switch("--new").run(), 2, "already exists");
    assert_says(&launch.clone().with("--invite-file", user.receive(&foreign)).run(), 2, "may be to another");
    assert_says(&user.run("open other --name ana --invite-file invitation"), 2, "the invitation is to the group");
    assert_eq!(files(), before);

    fs::rename(saved.join("secret"), saved.join("aside")).unwrap();
    assert_says(&launch.run(), 2, "has lost its secret");
    fs::rename(saved.join("aside"), saved.join("secret")).unwrap();
    fs::write(saved.join("open.json"), "{").unwrap();
    assert_says(&launch.run(), 6, "delete that file");
    fs::remove_file(saved.join("open.json")).unwrap();
    mesh.start(launch).hears("kept");
}

#[test]
fn a_one_time_invitation_serves_its_first_user_again_and_nobody_else() {
    let [ana, ben, eve] = [(); 3].map(|()| User::new());
    let mut mesh = Cluster::empty();
    mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready();
    let invitation = ana.run("invite --once").stdout.concat();
    let invited = |user: &User, name| user.open(mesh.launch(name)).with("--invite-file", user.receive(&invitation));

    assert_says(&invited(&ben, "ana").run(), 3, "is refused");
    assert_says(&invited(&ben, "ben").switch("--locks").run(), 2, "needs a group with fixed voters");
    assert_says(&invited(&ben, "ben").run(), 0, "joined the group");
    assert_says(&invited(&ben, "ben").run(), 0, "resumed the group");
    assert_says(&invited(&eve, "eve").run(), 4, "used this invitation already");
    assert_says(&eve.open(mesh.launch("eve")).run(), 2, "there is no saved group");
}

#[test]
fn an_interrupted_join_is_never_taken_for_a_new_group() {
    let [ana, ben] = [User::new(), User::new()];
    let mut mesh = Cluster::empty();
    let invitation = mesh.start(ana.open(mesh.launch("ana")).switch("--new")).ready().text("invitation");
    let launch = ben.open(mesh.launch("ben"));
    let invited = launch.clone().with("--invite-file", ben.receive(&invitation));
    let joined = mesh.start(invited.clone());
    place_of(joined, &joined.say("hello"));
    joined.leave();
    mesh.peer("ana").leave();
    // This is what a kill leaves between the admission and the saving of the secret.
    let saved = ben.saved(mesh.group());
    let profile = fs::read_to_string(saved.join("open.json")).unwrap();
    fs::write(saved.join("open.json"), profile.replace(r#""is_pending": false"#, r#""is_pending": true"#)).unwrap();
    fs::remove_file(saved.join("secret")).unwrap();

    assert_says(&launch.switch("--new").run(), 2, "already exists");
    assert_says(&invited.run(), 0, "nobody else is here yet");
}

#[test]
fn a_group_that_has_lost_its_secret_takes_a_new_one_only_from_its_own_members() {
    let [ana, ben, eve] = [(); 3].map(|()| User::new());
    let mut mesh = Cluster::empty();
    let launch = ana.open(mesh.launch("ana"));
    let own = mesh.start(launch.clone().switch("--new")).ready().text("invitation");
    mesh.start(ben.open(mesh.launch("ben")).with("--invite-file", ben.receive(&own))).ready();
    place_of(mesh.peer("ben"), &mesh.peer("ana").say("salaries"));
    mesh.peer("ana").leave();
    let saved = ana.saved(mesh.group());
    fs::remove_file(saved.join("secret")).unwrap();
    let profile = fs::read(saved.join("open.json")).unwrap();
    let invited = |invitation: &str| launch.clone().with("--invite-file", ana.receive(invitation));

    let foreign = mesh.start(eve.open(mesh.launch("eve")).switch("--new")).ready().text("invitation");
    place_of(mesh.peer("eve"), &mesh.peer("eve").say("our own"));
    assert_says(&invited(&foreign).run(), 2, "is to another group named");
    assert_eq!(history(mesh.peer("eve")).len(), 1);
    mesh.peer("eve").leave();
    assert_says(&invited(&foreign).with("--join-timeout", 1).run(), 4, "nothing has changed");
    assert!(!saved.join("secret").exists());
    assert_eq!(fs::read(saved.join("open.json")).unwrap(), profile);

    // A script may give the same invitation at every start, even when nobody else is online.
    let fresh = ben.run("invite --once").stdout.concat();
    let back = mesh.start(invited(&fresh));
    back.hears("salaries");
    back.leave();
    mesh.peer("ben").leave();
    assert_says(&invited(&fresh).run(), 0, "resumed the group");
}

#[test]
fn a_command_for_a_closed_group_says_how_to_open_it() {
    let ana = User::new();
    assert_says(&ana.run(&format!("open crew --new --name ana {OFFLINE}")), 0, "crew");
    assert_says(&ana.run("history"), 4, "run `folkmoot open crew` first");

    assert_says(&ana.run(&format!("open family --new --name ana {OFFLINE}")), 0, "family");
    assert_says(&ana.run("history"), 4, "none of your groups is open (crew, family)");
    assert_says(&ana.run("history --group family"), 4, "run `folkmoot open family` first");
}
