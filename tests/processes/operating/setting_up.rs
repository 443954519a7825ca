//! `folkmoot init` and `folkmoot check`.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Home, Outcome, PATIENCE, ports, program};

fn files(home: &Home) -> Vec<String> {
    let mut names: Vec<_> =
        fs::read_dir(home).into_iter().flatten().flatten().map(|file| file.file_name().display().to_string()).collect();
    names.sort();
    names
}

#[test]
fn the_settings_of_init_start_a_group_and_are_never_overwritten() {
    let (home, port, mut mesh) = (Home::new(), ports::free(), Cluster::empty());
    let written = home.run(&format!("init ops localhost --port {port}"));
    assert!(written.stdout.iter().any(|line| line.trim() == "sudo systemctl enable --now folkmoot@ops"), "{written:?}");
    let read = |name: &str| fs::read_to_string(home.path(name)).unwrap();
    let (secret, settings) = (read("ops.secret"), read("ops.env"));
    assert_eq!(fs::metadata(home.path("ops.secret")).unwrap().permissions().mode() & 0o777, 0o600);

    let here = settings.replace("/etc/folkmoot", &home.dir().to_string_lossy()).replace("0.0.0.0", "127.0.0.1");
    let launch = mesh.launch("alice").no_port().with("--data-dir", home.path("data").display());
    let variables = here.lines().filter_map(|line| line.split_once('='));
    let alice = mesh.start(variables.fold(launch, |launch, (name, value)| launch.env(name, value)));
    eventually("it is ready", || alice.events().iter().any(|event| event.is("ready")));
    assert_eq!(alice.address(), format!("127.0.0.1:{port}"));
    mesh_tests::places::place_of(alice, &alice.say("founded"));

    assert_eq!(home.run("init ops a b c").code, 2);
    assert_eq!((read("ops.secret"), read("ops.env")), (secret, settings));
    fs::remove_file(home.path("ops.secret")).unwrap();
    assert_eq!(home.run("init ops a b c").code, 2);
    assert_eq!(files(&home), ["data", "ops.env"]);
}

#[test]
fn init_refuses_what_could_not_work_and_writes_nothing() {
    let home = Home::new();
    for (arguments, words) in [
        ("init", "name the group"),
        ("init ops", "name the hosts"),
        ("init ops a b", "not by 2"),
        ("init ops a b A", "twice"),
        ("init ../ops a", "cannot name"),
        ("init ops a;reboot", "a;reboot"),
        ("init ops localhost b c", "another machine"),
        ("init ops 10.0.0.300", "10.0.0.300"),
        ("init example a", "package"),
        ("init ops a:9000", "--port"),
        ("init ops a --port 80", "1024"),
        ("init ops a --web 8000", "--web"),
        ("init ops a --dir missing", "No such file"),
    ] {
        let outcome = home.run(arguments);
        assert!(outcome.code == 2 && outcome.stderr.concat().contains(words), "{arguments}: {outcome:?}");
    }
    assert_eq!(files(&home), [""; 0]);
}

#[test]
fn init_warns_of_hosts_whose_members_would_share_a_name() {
    for (hosts, is_warned) in [
        ("db.a.example web.a.example DB.b.example", true),
        ("a.db.example b.db.example c.db.example", false),
        ("192.0.2.1 192.0.2.2 192.0.2.3", false),
    ] {
        let outcome = Home::new().run(&format!("init ops {hosts}"));
        assert_eq!((outcome.code, outcome.stderr.concat().contains("FOLKMOOT_NAME")), (0, is_warned), "{outcome:?}");
    }
}

#[test]
fn on_a_terminal_init_asks_until_the_answers_are_valid() -> Result<(), rexpect::error::Error> {
    let home = Home::new();
    let init = home.node(["init"]);
    let mut terminal = rexpect::session::spawn_command(init, Some(PATIENCE.as_millis() as u64))?;
    for (question, answer) in
        [("group", "on call"), ("cannot name", "ops"), ("hosts", "a, b"), ("not by 2", "a, b, fd00::1")]
    {
        terminal.exp_string(question)?;
        terminal.send_line(answer)?;
    }
    terminal.exp_string("scp -p ops.env ops.secret [fd00::1]:")?;
    let settings = fs::read_to_string(home.path("ops.env")).unwrap();
    assert!(settings.contains("BIND=::\n") && settings.contains("LEADER=a:8000,b:8000,[fd00::1]:8000\n"), "{settings}");
    Ok(())
}

fn check(settings: impl AsRef<[u8]>, options: &str) -> (i32, Vec<String>) {
    let home = Home::new();
    fs::write(home.path("ops.env"), settings).expect("the directory is ours");
    let outcome = home.run(format!("check ops.env {options}").trim());
    (outcome.code, outcome.stderr)
}

#[test]
fn check_names_each_mistake_with_its_line() {
    let lines = [
        ("\u{feff}FOLKMOOT_BIND=0.0.0.0", "error: systemd ignores this line, because it begins with a byte order mark"),
        ("export FOLKMOOT_VOTERS=3", "error: systemd ignores this line, because it begins with `export`"),
        ("FOLKMOOT_PORT=eighty", "error: the variable FOLKMOOT_PORT is wrong"),
        ("FOLKMOOT_SECRET_FILE=/nonexistent", "error: cannot use /nonexistent"),
        ("FOLKMOOT_RESTART=sometimes", "error: the variable FOLKMOOT_RESTART is wrong"),
        (
            "FOLKMOOT_LOG_DIR=~/logs",
            "error: nothing expands the ~ in `~/logs`: write the whole path; version 0.1.6 used /~/logs,",
        ),
        ("FOLKMOOT_NAME=$HOSTNAME", "warning: systemd expands neither"),
        ("FOLKMOOT_JOB=/nonexistent", "warning: the job's program"),
        ("FOLKMOOT_VOTER=3", "warning: FOLKMOOT_VOTER is ignored"),
        ("WEB=8080", "warning: WEB is ignored: write FOLKMOOT_WEB"),
        ("FOLKMOOT_DATA_DIR=/home/ops/data", "warning: the service does not see /home"),
    ];
    let settings = lines.map(|(line, _)| line).join("\r\n");
    let (code, said) = check(&settings, "");
    assert_eq!((code, said.len()), (2, lines.len()), "{said:?}");
    for (number, (said, (_, expected))) in said.iter().zip(lines).enumerate() {
        assert!(said.starts_with(&format!("ops.env:{}: {expected}", number + 1)), "{said}");
    }
    assert_eq!(check(&settings, "--syntax").1.len(), 4);
}

#[test]
fn check_passes_the_example_and_finds_settings_that_do_not_fit_each_other() {
    let example = fs::read_to_string(Path::new(program::root()).join("packaging/example.env")).unwrap();
    assert_eq!(check(example + "RUST_LOG=info\nFOLKMOOT_LEADER=localhost,\n", ""), (0, vec![]));
    for (settings, code, words) in [
        (&b"FOLKMOOT_BIND=0.0.0.0"[..], 2, "secret"),
        (b"FOLKMOOT_LEADER=alpha", 2, "loopback"),
        (b"FOLKMOOT_VOTERS=2", 2, "1, 3, 5 or 7"),
        (b"FOLKMOOT_JOB=true", 2, "needs FOLKMOOT_VOTERS"),
        (b"FOLKMOOT_WEB=8080\nFOLKMOOT_WEB_CERT=/nonexistent\nFOLKMOOT_WEB_KEY=/nonexistent", 2, "/nonexistent"),
        (b"# caf\xe9\nFOLKMOOT_PORT=8001\nFOLKMOOT_PORT=8002", 1, "line 2"),
        (b"FOLKMOOT_NOTIFY=caf\xe9", 2, "UTF-8"),
        (b"FOLKMOOT_WEB=8000", 2, "a port each"),
        (b"\xff\xfeF\0", 2, "UTF-8"),
    ] {
        let (found, said) = check(settings, "");
        assert!(found == code && said.len() == 1 && said[0].contains(words), "{found}: {said:?}");
    }
}

#[test]
fn check_warns_of_a_job_that_needs_a_shell() {
    let of = |job: &str| check(format!("FOLKMOOT_VOTERS=1\nFOLKMOOT_JOB=/bin/sh {job}"), "");
    for job in ["prepare && work", "'a b' | work", "work >>log", "work 2>&1", "prepare; work", "work &"] {
        let (code, said) = of(job);
        assert!(code == 1 && said.concat().contains("without a shell"), "{job}: {said:?}");
    }
    for job in ["-c 'prepare && work >log'", "work \"Bob's > Ann's\"", "work a=1&b=2"] {
        assert_eq!(of(job), (0, vec![]), "{job}");
    }
}

#[test]
fn every_command_may_follow_the_options_that_choose_a_member() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    home.run("secret new secret");
    let path = |name| home.path(name).display().to_string();
    mesh.start(mesh.launch("alice").with("--secret-file", path("secret")).with("--control", path("control"))).ready();
    assert!(home.run("--control control invite --once").stdout.concat().starts_with("folkinvite1"));
    for command in ["invite", "join", "run", "init", "check"] {
        let help = home.run(&format!("help {command}"));
        assert_eq!((help.code, help.stdout), (0, home.run(&format!("{command} --help")).stdout));
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_command_finds_the_service_and_never_guesses_between_two() {
    let script = r#"mount -t tmpfs none /run; mkdir /run/folkmoot; unset FOLKMOOT_CONTROL XDG_RUNTIME_DIR
        export TMPDIR=/run
        start() {
          "$0" --name a --port 0 --headless --group $1 --control /run/folkmoot/$1/control &
          until "$0" status --group $1 >/dev/null 2>&1; do sleep 0.1; done
        }
        "$0" status; start one; "$0" status | grep ^group
        start two; kill -STOP $!; "$0" say hello; echo $?"#;
    let unshare = |script| {
        let mut command = program::clean("unshare");
        Outcome::of("unshare", command.args(["-mpf", "--kill-child", "sh", "-c", script]).arg(program::node()))
    };
    if unshare("true").code != 0 {
        return testkit::skip("namespaces need root");
    }
    let Outcome { stdout, stderr, .. } = unshare(script);
    assert!(stdout[0].ends_with(" one") && stdout[1] == "2", "{stdout:?} {stderr:?}");
    assert!(stderr[0].contains("systemctl status") && stderr.concat().contains("services of one, two"), "{stderr:?}");
}

#[test]
fn check_warns_of_a_pager_or_a_check_that_cannot_run() {
    for option in ["NOTIFY", "HOST_CHECK", "JOB_CHECK"] {
        for (command, words) in [
            ("/nonexistent --loud", "cannot run"),
            ("/etc/passwd", "cannot run"),
            ("/home/al/page", "does not see /home"),
        ] {
            let (_, said) = check(format!("FOLKMOOT_VOTERS=1\nFOLKMOOT_{option}={command}"), "");
            assert!(said.iter().any(|line| line.contains(":2: warning") && line.contains(words)), "{said:?}");
        }
    }
    for command in ["/bin/sh -c true", "/bin/true;true", "cd /srv && ./page", "/opt/$TEAM/page"] {
        assert_eq!(check(format!("FOLKMOOT_NOTIFY={command}"), ""), (0, vec![]));
    }
}

#[test]
fn check_refuses_a_bare_m_that_would_keep_data_for_only_minutes() {
    for (limit, code) in
        [("KEEP=100m", 2), ("KEEP=100min", 0), ("KEEP=1h30m", 0), ("KEEP=100mb", 0), ("FILE_EXPIRY=30m", 2)]
    {
        for options in ["", "--values"] {
            let (found, said) = check(format!("FOLKMOOT_VOTERS=1\nFOLKMOOT_{limit}"), options);
            assert!(found == code && said.iter().all(|line| line.contains(":2: error")), "{limit}: {said:?}");
        }
    }
}

#[test]
fn check_accepts_what_init_has_just_written() {
    for arguments in ["ops 127.0.0.1", "ops alpha beta gamma --web 8080 --locks"] {
        let home = Home::new();
        home.output(&format!("init {arguments}"));
        for command in ["check ops.env", "check --config ops.env"] {
            assert_eq!(home.output(command), "ops.env has no mistakes");
        }
        fs::remove_file(home.path("ops.secret")).unwrap();
        assert_eq!(home.run("check ops.env").code, 2);
    }
}

#[test]
fn settings_that_a_drop_in_completes_pass_the_check_of_their_values() {
    let incomplete = "FOLKMOOT_BIND=0.0.0.0\nFOLKMOOT_ALLOW_FILE=/nonexistent\nJOB_DIR=~/reports\nTITLE=“Daily”";
    assert_eq!(check(incomplete, "--values"), (0, vec![]));
    assert_eq!(check(incomplete, "").0, 2);
}
