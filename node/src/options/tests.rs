//! Tests of the command line. It matches the interface, and each error is one line.

use std::time::Duration;

use folkmoot::{Address, Builder, Secret, SecretFile, Secrets};
use secure::Invitation;

use super::help::GROUPS;
use super::values::zoned;
use super::*;
use crate::settings::place::Place;
use crate::settings::{Admission, Wanted};

fn parsed(arguments: &str) -> Result<Parsed, Failure> {
    parse(["node"].into_iter().chain(arguments.split_whitespace()).map(OsString::from), [])
}

fn options(arguments: &str) -> Options {
    match parsed(arguments) {
        Ok(Parsed::Run(options)) => *options,
        Ok(_) => panic!("{arguments} starts no member"),
        Err(failure) => panic!("{failure}"),
    }
}

#[test]
fn what_is_not_said_is_as_the_interface_says() {
    let options = options("--name alice");
    assert_eq!(options.mode, Mode::Console);
    let Wanted { builder: Builder { config, .. }, control, page, .. } = options.wanted().unwrap();
    assert_eq!(page, None);
    assert_eq!(control, Place::Usual);
    assert_eq!(config.name.as_str(), "alice");
    assert_eq!((config.port, config.priority, config.insecure), (8000, 0, false));
    assert_eq!((config.bind, config.advertise, config.group.as_str()), ([127, 0, 0, 1].into(), None, "default"));
    assert!(config.leaders.is_empty() && config.data_dir.is_none() && config.gateway.is_none());
    assert_eq!(config.join_timeout, Duration::from_secs(10));
    assert_eq!((config.heartbeat, config.timeout), (Duration::from_millis(250), Duration::from_secs(1)));
}

#[test]
fn what_is_said_is_taken() {
    let options = options(
        "--name=bob --port 0 --leader localhost:8000 --leader [::1]:9 --bind 0.0.0.0 --advertise a.b:7 --group g \
         --priority 65535 --join-timeout 0.5 --data-dir d/e --gateway 9000 --insecure --heartbeat 20 --timeout 40 --json --headless \
         --control c.sock --web 8080 --web-bind 0.0.0.0 --insecure-web",
    );
    assert_eq!(options.mode, Mode::Json { events_only: true });
    let Wanted { builder: Builder { config, .. }, control, page, .. } = options.wanted().unwrap();
    let page = page.unwrap();
    assert_eq!((page.address, page.advertised), (([0, 0, 0, 0], 8080).into(), Some("a.b".into())));
    assert_eq!(control, Place::At("c.sock".into()));
    let leaders: Vec<&str> = config.leaders.iter().map(Address::as_str).collect();
    assert_eq!(leaders, ["localhost:8000", "[::1]:9"]);
    assert_eq!((config.port, config.priority, config.insecure), (0, 65535, true));
    assert_eq!(config.advertise.unwrap().as_str(), "a.b:7");
    assert_eq!(config.join_timeout, Duration::from_millis(500));
    assert_eq!(config.data_dir, Some("d/e".into()));
    assert_eq!(config.gateway, Some(9000));
    assert_eq!((config.heartbeat, config.timeout), (Duration::from_millis(20), Duration::from_millis(40)));
}

#[test]
fn what_is_wrong_is_said_on_one_line_with_the_option_and_the_value() {
    overlay::wording::use_options();
    for (arguments, says) in [
        ("--port eighty", "--port"),
        ("--port 65536", "65536"),
        ("--port -1", "`-1` is not a port"),
        ("--port", "--port"),
        ("--name --json", "--name"),
        ("--port 1 --port 2", "--port"),
        ("--leader 8000", "`8000` has no host"),
        ("--leader a:1 b:2", "b:2"),
        ("--bind localhost", "`localhost` is not an IP address"),
        ("--bind 0.0.0.0", "--insecure"),
        ("--advertise x:y", "--advertise"),
        ("--advertise x --port 0", "`x` has no port"),
        ("--log-mode 755", "`755` is not a mode"),
        ("--priority -1", "`-1` is not a priority"),
        ("--join-timeout soon", "`soon`"),
        ("--join-timeout inf", "`inf`"),
        ("--join-timeout -1", "`-1`"),
        ("--heartbeat 0", "`0`"),
        ("--heartbeat 1.5", "`1.5`"),
        ("--heartbeat 600", "600ms"),
        ("--gateway nine", "`nine` is not a port"),
        ("--gateway 9 --gateway-bind 0.0.0.0 --insecure", "--insecure-gateway"),
        ("--gateway 9 --gateway-bind 0.0.0.0 --insecure-gateway", "--gateway-token-file"),
        ("--gateway-token-file /dev/null", "fewer than 16"),
        ("--secret-file /dev/null", "no secret in the file"),
        ("--secret-file=", "an empty text"),
        ("secret", "see node secret --help"),
        ("secret drop x y", "not the id of a secret"),
        ("invite --data-dir d", "--secret-file"),
        ("--data-dir=", "--data-dir"),
        ("--data-dir", "--data-dir"),
        ("--data-dir a --data-dir b", "--data-dir"),
        ("--control=", "--control"),
        ("stray", "stray"),
        ("status stray", "stray"),
        ("say", "TEXT"),
        ("history all", "all"),
        ("history 0", "`0` is not a number of messages: write 1 or more"),
        ("leader --nonsense", "--nonsense"),
    ] {
        let Err(failure) = parsed(arguments) else { panic!("{arguments} is accepted") };
        let line = failure.to_string();
        assert_eq!(failure.code(), 2, "{arguments}: {line}");
        assert!(line.contains(says), "{arguments}: {line}");
        assert!(!line.contains('\n'), "{arguments}: {line}");
    }
}

#[test]
fn a_name_is_required_and_one_that_is_none_is_refused() {
    assert_eq!(options("--json").wanted().err().unwrap().code(), 2);
    assert_eq!(options("--name=@bob").wanted().err().unwrap().code(), 3);
    assert_eq!(options("--name=").wanted().err().unwrap().code(), 3);
}

#[test]
fn help_and_version_are_told_and_every_option_is_in_the_help() {
    for asked in ["--help", "join --help"] {
        let Ok(Parsed::Told(help)) = parsed(asked) else { panic!("{asked}") };
        for option in [
            "name",
            "port",
            "leader",
            "bind",
            "advertise",
            "group",
            "priority",
            "join-timeout",
            "data-dir",
            "gateway",
            "insecure",
            "heartbeat",
            "timeout",
            "json",
            "headless",
            "control",
            "no-color",
            "verbose",
            "secret-file",
            "invite-file",
            "gateway-bind",
            "gateway-token-file",
            "insecure-gateway",
        ] {
            assert!(help.contains(&format!("--{option}")), "{option}");
        }
        assert!(help.lines().all(|line| line.chars().count() <= HELP_WIDTH), "{help}");
    }
    let Ok(Parsed::Told(version)) = parsed("--version") else { panic!() };
    assert_eq!(version, concat!("node ", env!("CARGO_PKG_VERSION")));
}

#[test]
fn the_options_stand_in_groups_below_their_headings() {
    let Ok(Parsed::Told(help)) = parsed("--help") else { panic!() };
    for (heading, first) in GROUPS {
        let below = help.split_once(&format!("\n\n{heading}:\n")).and_then(|(_, below)| below.lines().next());
        assert!(below.is_some_and(|option| option.contains(first)), "{heading}: {help}");
    }
    assert!(!help.contains("OPTIONS:\n"), "{help}");
}

#[test]
fn every_v_asks_for_more_diagnostics() {
    let verbosity = |line: &str| options(line).verbosity;
    assert_eq!([verbosity(""), verbosity("-v"), verbosity("-vv"), verbosity("-v --verbose")], [0, 1, 2, 2]);
}

#[test]
fn an_argument_that_is_not_utf_8_is_refused() {
    use std::os::unix::ffi::OsStringExt as _;
    let arguments = ["node".into(), "--name".into(), OsString::from_vec(vec![0xff])];
    let Err(failure) = parse(arguments, []) else { panic!() };
    assert!(failure.code() == 2 && !failure.to_string().contains('\n'));
}

#[test]
fn whoever_names_no_port_and_no_address_may_listen_on_any() {
    let any_port = |line: &str| options(line).wanted().unwrap().builder.config.any_port;
    assert!(any_port("--name=bob --leader=localhost:8000"));
    assert!(!any_port("--name=bob --leader=localhost:8000 --port=8000"));
    assert!(!any_port("--name=bob --leader=localhost:8000 --advertise=bob.example:8000"));
}

#[test]
fn with_a_secret_a_member_may_listen_anywhere_and_its_data_directory_may_have_the_file() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("secret");
    let file = SecretFile::create(&path, Secrets::new(Secret::random())).unwrap();
    for way in [format!("--secret-file {}", path.display()), format!("--data-dir {}", folder.path().display())] {
        let wanted = options(&format!("--name al --bind 0.0.0.0 --advertise al:1 {way}")).wanted().unwrap();
        assert_eq!(wanted.builder.config.secrets.first().id(), file.secrets().first().id());
        assert!(matches!(wanted.admission, Admission::SecretFile(_)), "{way}");
    }
}

#[test]
fn hangup_makes_only_a_headless_member_with_a_file_read_it_again() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("secret");
    SecretFile::create(&path, Secrets::new(Secret::random())).unwrap();
    let with_file = format!("--secret-file {}", path.display());
    for (line, reads) in [("--headless", true), ("--json --headless", true), ("--json", false), ("", false)] {
        assert_eq!(options(&format!("{line} {with_file}")).reads_on_hangup(), reads, "{line}");
        assert!(!options(line).reads_on_hangup());
    }
}

#[test]
fn an_invitation_brings_group_secret_and_addresses() {
    let addresses: Vec<Address> = vec!["alice.example:8000".parse().unwrap()];
    let invitation = Invitation::new("ops", Secret::random(), folkmoot::PeerId::random(), addresses.clone()).unwrap();
    let mut invited = options("join --name bob");
    assert_eq!(invited.invitation.take(), Some(InvitationAt::Stdin));
    invited.check_group(&invitation).unwrap();
    invited.accept(invitation.clone());
    let config = invited.wanted().unwrap().builder.config;
    assert_eq!((config.group.as_str(), config.leaders), ("ops", addresses));
    assert_eq!(config.secrets.first().id(), invitation.secret().id());
    let why = options("join --name bob --group dev").check_group(&invitation).unwrap_err().to_string();
    assert!(why.contains("to the group `ops`"), "{why}");
}

#[test]
fn a_member_that_starts_again_with_its_invitation_has_no_use_for_it() {
    let folder = tempfile::tempdir().unwrap();
    let addresses: Vec<Address> = vec!["alice.example:8000".parse().unwrap()];
    let invitation = Invitation::new("ops", Secret::random(), None, addresses.clone()).unwrap();
    let admitted = |line: &str| {
        let mut invited = options(&format!("{line} --name bob --invite-file i --data-dir {}", folder.path().display()));
        assert!(invited.invitation.take().is_some());
        invited.accept(invitation.clone());
        invited.wanted().unwrap()
    };
    let saved = SecretFile::create(folder.path().join("secret"), Secrets::new(Secret::random())).unwrap();
    assert!(matches!(admitted("").admission, Admission::Invitation(_)), "no member has started there yet");
    std::fs::write(folder.path().join("identity"), "").unwrap();
    let Wanted { admission, builder: Builder { config, .. }, .. } = admitted("");
    assert!(matches!(admission, Admission::SecretFile(_)));
    assert_eq!(config.secrets.first().id(), saved.secrets().first().id());
    assert_eq!((config.group.as_str(), config.leaders), ("ops", addresses));
    assert!(matches!(admitted("join").admission, Admission::Invitation(_)), "the person wants to join anew");
}

#[test]
fn a_link_local_address_names_its_interface() {
    let ip: std::net::IpAddr = "fe80::1".parse().unwrap();
    assert_eq!(zoned("fe80::1%1").unwrap(), (ip, 1));
    assert_eq!(zoned("fe80::1").unwrap(), (ip, 0));
    assert!(zoned("fe80::1%nowhere").unwrap_err().contains("no interface `nowhere`"));
    assert!(zoned("example%1").is_err());
}

#[test]
fn a_command_for_a_running_member_takes_its_options_on_both_sides_of_its_words() {
    for line in ["say --member bob --json Hi all", "say Hi all --json --member bob"] {
        let Ok(Parsed::Ask(Asking { target, json: true, question: Question::Command { name: "say", fields, .. } })) =
            parsed(line)
        else {
            panic!("{line}")
        };
        assert_eq!((target.member.as_deref(), fields["text"].as_str()), (Some("bob"), Some("Hi all")));
    }
    for line in ["--control a.sock leader --json", "leader --json --control=a.sock", "--json --control=a.sock leader"] {
        let Ok(Parsed::Ask(Asking { target, json: true, .. })) = parsed(line) else { panic!("{line}") };
        assert_eq!(target.control, "a.sock".parse().unwrap(), "{line}");
    }
    assert!(matches!(parsed("--control a.sock --name bob"), Ok(Parsed::Run(_))));
    let Err(wrong) = parsed("leeder") else { panic!() };
    assert!(wrong.to_string().contains("`leeder` is neither a command"), "{wrong}");
    let Ok(Parsed::Ask(asking)) = parsed("leader --check") else { panic!() };
    assert!(matches!(asking.question, Question::Command { name: "leader", check: true, .. }));
}

#[test]
fn the_help_of_commands_fits_a_terminal() {
    for line in ["help", "help status", "leader -h"] {
        let Ok(Parsed::Told(help)) = parsed(line) else { panic!("{line}") };
        assert!(help.lines().all(|line| line.chars().count() <= HELP_WIDTH), "{help}");
        assert!(help.contains("--member") && help.contains("--control"), "{help}");
    }
}

#[test]
fn variables_for_a_member_do_not_concern_an_invitation_that_asks_none() {
    let parse = |line: &str| {
        let arguments = ["node", "invite"].into_iter().chain(line.split_whitespace()).map(OsString::from);
        parse(
            arguments,
            [("FOLKMOOT_CONTROL", "a.sock"), ("FOLKMOOT_DATA_DIR", "alice")]
                .map(|(name, value)| (name.into(), value.into())),
        )
    };
    let Parsed::Invite(invited) = parse("--secret-file s --advertise a:1").unwrap() else { panic!() };
    assert_eq!(invited.control, None);
    let Parsed::Invite(invited) = parse("--once").unwrap() else { panic!() };
    assert!(invited.control.is_some() && invited.data_dir.is_none());
}

#[test]
fn discovery_takes_a_truth_value_or_an_interface() {
    let interface =
        |value| options(&format!("--name al --discover={value}")).wanted.discovery.map(|found| found.interface);
    assert_eq!(["false", "true", "eth0"].map(interface), [None, Some(None), Some(Some("eth0".into()))]);
}

#[test]
fn a_command_in_a_job_reaches_the_group_or_member_that_it_names() {
    let socket = |line: &str| {
        let of_job = [("FOLKMOOT_CONTROL", "a.sock"), ("FOLKMOOT_GROUP", "ops"), ("FOLKMOOT_NAME", "alice")];
        let arguments = ["node"].into_iter().chain(line.split_whitespace()).map(OsString::from);
        match parse(arguments, of_job.map(|(name, value)| (name.into(), value.into()))).unwrap() {
            Parsed::Ask(Asking { target, .. })
            | Parsed::Lock(Locked { target, .. })
            | Parsed::Once(Once { target, .. }) => target.control,
            Parsed::Run(options) => options.wanted().unwrap().control,
            _ => panic!("{line}"),
        }
    };
    for line in [
        "say --group crew hi",
        "--member bob status",
        "lock x --group crew -- true",
        "run --once x --group crew -- true",
    ] {
        assert_eq!(socket(line), Place::Usual, "{line}");
    }
    for line in [
        "status",
        "status --group ops --member ALICE",
        "status --group crew --control a.sock",
        "--headless --group crew",
    ] {
        assert_eq!(socket(line), Place::At("a.sock".into()), "{line}");
    }
}

#[test]
fn a_bare_m_is_refused_where_it_would_delete_data() {
    for option in ["--keep", "--file-expiry"] {
        let refusal = |limit: &str| {
            let failure = parsed(&format!("--name al --voters 1 --data-dir al {option} {limit}")).err();
            failure.map(|failure| failure.line())
        };
        for (limit, minutes) in [("6m", "6min"), ("0.5m", "0.5min"), ("0,5m", "0,5min")] {
            assert!(refusal(limit).is_some_and(|line| line.contains(option) && line.contains(minutes)), "{limit}");
        }
        assert_eq!([refusal("6min"), refusal("1h30m")], [None, None]);
    }
}

#[test]
fn no_path_of_a_member_may_begin_with_what_only_a_shell_expands() {
    let files = ["secret", "invite", "allow", "gateway-token", "consul-token"].map(|name| format!("{name}-file"));
    for option in ["data-dir", "log-dir", "web-cert", "web-key", "control"].map(String::from).iter().chain(&files) {
        for path in ["~/a", "$HOME/a"] {
            let line = parsed(&format!("--name al --{option}={path}")).err().expect(option).line();
            let used = std::path::absolute(path).unwrap();
            assert!(line.contains(&format!("0.1.6 used {}", used.display())), "{line}");
        }
    }
    options("--name al --data-dir ./~ --log-dir a$b --notify ~/bin/page");
    assert!(parsed("send ~$report.docx").is_ok());
}
