//! The Debian package keeps the settings of its units, and the program runs under the released units and settings.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::net::UnixDatagram;
use std::path::Path;
use std::process::Command;
use std::thread;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::places::eventually;
use mesh_tests::{Outcome, PATIENCE, Process, ports, program, unique_group};

use crate::release::Release;

const UNIT: &str = "packaging/folkmoot@.service";
const JOB_UNIT: &str = "packaging/folkmoot-job@.service";
const SETTINGS: &str = "packaging/example.env";
const CONFFILES: &str = "packaging/debian/conffiles";

const JOB: &str = "sh job";

/// The directives that only describe the unit.
const PROSE: [&str; 2] = ["Description", "Documentation"];

/// The directives for which a further line adds to the earlier ones, and takes nothing from the member.
const LISTS: [&str; 5] = ["After", "Environment", "EnvironmentFile", "RestrictAddressFamilies", "Wants"];

/// The directives that a unit may gain, because they only grant. Any other, such as a further restriction, could stop
/// an installation that works.
const GRANTS: [&str; 1] = ["ReadWritePaths"];

/// The values of each directive, in order, by its section and name.
type Unit = BTreeMap<(String, String), Vec<String>>;

/// Returns the release with each of its units.
fn released_units() -> impl Iterator<Item = (Release, &'static str)> {
    [UNIT, JOB_UNIT].into_iter().map(|unit| (Release::latest(), unit))
}

fn read_unit(path: &Path) -> Unit {
    let (mut unit, mut section) = (Unit::new(), "");
    let text = fs::read_to_string(path).unwrap();
    for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.split_once('=') {
            Some((name, _)) if PROSE.contains(&name) => {}
            Some((name, value)) => unit.entry((section.into(), name.into())).or_default().push(value.into()),
            None => section = line,
        }
    }
    unit
}

/// Returns the variables that a settings file sets or suggests.
fn variables_in(path: &Path) -> Vec<String> {
    let text = fs::read_to_string(path).unwrap();
    let names = text.lines().filter_map(|line| Some(line.trim_start_matches('#').split_once('=')?.0));
    names.filter(|name| name.starts_with("FOLKMOOT_")).map(String::from).collect()
}

#[test]
fn the_units_keep_their_settings() {
    for (release, path) in released_units() {
        println!("comparing {path} with {release:?}");
        let current = read_unit(&program::root().join(path));
        let released = read_unit(&release.path(path));
        for (directive, values) in &released {
            let now = current.get(directive).map_or(&[][..], Vec::as_slice);
            let has_grown = LISTS.contains(&&*directive.1) && values.iter().all(|value| now.contains(value));
            assert!(now == values || has_grown, "{directive:?} was {values:?}, and is {now:?}");
        }
        for directive in current.keys().filter(|directive| !released.contains_key(directive)) {
            assert!(GRANTS.contains(&&*directive.1), "{directive:?} is new: list it in GRANTS if it breaks nothing");
        }
    }
}

#[test]
fn the_settings_file_keeps_its_place_and_its_variables() {
    let conffiles = fs::read_to_string(program::root().join(CONFFILES)).unwrap();
    let variables = variables_in(&program::root().join(SETTINGS));
    let release = Release::latest();
    for path in fs::read_to_string(release.path(CONFFILES)).unwrap().lines() {
        assert!(conffiles.lines().any(|line| line == path), "{path} is no longer a conffile");
    }
    for variable in variables_in(&release.path(SETTINGS)) {
        assert!(variables.contains(&variable), "{variable} is no longer in {SETTINGS}");
    }
}

/// This plays systemd's part, with a temporary directory for the root. `tests/release` checks the sandbox.
#[test]
fn the_program_runs_under_the_released_units_and_settings() {
    for (release, path) in released_units() {
        println!("running {path} of {release:?}");
        let root = tempfile::tempdir().unwrap();
        let group = unique_group();
        let unit = read_unit(&release.path(path));
        let service = |name: &str| &unit[&("[Service]".into(), name.into())];
        let inside = |path: &str| root.path().join(path.replace("%i", &group));
        fs::create_dir_all(inside("var/lib").join(service("StateDirectory")[0].replace("%i", &group))).unwrap();
        fs::create_dir_all(inside("run").join(service("RuntimeDirectory")[0].replace("%i", &group))).unwrap();
        let mut command = command_of(&service("ExecStart")[0], &group);
        command.current_dir(&root);
        fs::write(inside("job"), "touch started && exec sleep 600").unwrap();
        for (variable, value) in service("Environment").iter().filter_map(|line| line.split_once('=')) {
            let value = value.replace("%i", &group).replace("%l", "alpha");
            command.env(variable, value.strip_prefix('/').map_or(value.clone().into(), inside));
        }

        let (port, web) = (ports::free(), ports::free());
        let secret = SecretFile::create(inside("secret"), Secrets::new(Secret::random())).unwrap();
        create_certificate(root.path());
        let values = BTreeMap::from([
            ("FOLKMOOT_BIND", "127.0.0.1".to_owned()),
            ("FOLKMOOT_SECRET_FILE", secret.path().display().to_string()),
            ("FOLKMOOT_LEADER", format!("127.0.0.1:{port}")),
            ("FOLKMOOT_VOTERS", "1".to_owned()),
            ("FOLKMOOT_WEB", web.to_string()),
            ("FOLKMOOT_WEB_BIND", "127.0.0.1".to_owned()),
            ("FOLKMOOT_WEB_CERT", "web.crt".to_owned()),
            ("FOLKMOOT_WEB_KEY", "web.key".to_owned()),
            ("FOLKMOOT_WEB_NAME", "localhost".to_owned()),
            ("FOLKMOOT_HOST_CHECK", "test -e job".to_owned()),
            ("FOLKMOOT_JOB", JOB.to_owned()),
            ("FOLKMOOT_NOTIFY", "true".to_owned()),
            ("FOLKMOOT_NOTIFY_PERSON", "true".to_owned()),
            ("FOLKMOOT_NOTIFY_REPEAT", "5min".to_owned()),
            ("FOLKMOOT_NOTIFY_FALLBACK", "ana".to_owned()),
        ]);
        command.envs(variables_in(&release.path(SETTINGS)).iter().map(|variable| (variable, &values[&**variable])));
        let systemd = UnixDatagram::bind(inside("notify")).unwrap();
        command.env("FOLKMOOT_PORT", port.to_string()).env("NOTIFY_SOCKET", inside("notify"));
        let member = Process::start_unread("alpha", command.env("WATCHDOG_USEC", "1000000"));
        member.close_stdin();
        ["READY=1", "WATCHDOG=1"].iter().for_each(|state| until_notified(&systemd, state));
        // The socket holds only ten messages, and the member would wait for room. This ends once it has gone silent.
        thread::spawn(move || while systemd.recv(&mut [0; 1024]).is_ok() {});

        let leads = format!("--silent --fail --noproxy * --cacert web.crt https://localhost:{web}/leader");
        eventually("alpha leads", || {
            Outcome::of("curl", Command::new("curl").args(leads.split(' ')).current_dir(&root)).code == 0
        });
        if path == JOB_UNIT {
            eventually("the job runs", || inside("started").exists());
        }
        let mut ask = program::clean(program::node());
        let status =
            Outcome::of("status", ask.args(["status", "--json", "--control"]).arg(inside("run/folkmoot/%i/control")));
        let status: serde_json::Value = serde_json::from_str(&status.stdout.concat()).expect("the socket answers");
        assert!(status["name"] == "alpha" && status["group"] == group && status["fixed_voters"] == 1, "{status}");
        assert!(status["secrets"][0].is_object() && inside("var/lib/folkmoot/%i/history.db").exists(), "{status}");
        // Both units get the same settings here, but only one of them runs the job.
        let mut ignored = member.stderr();
        ignored.retain(|line| line.contains("FOLKMOOT_"));
        assert!(ignored.iter().all(|line| line.contains("FOLKMOOT_JOB is set")), "a variable is ignored");
        assert_eq!(ignored.len(), usize::from(path != JOB_UNIT), "{ignored:?}");
        member.signal(rustix::process::Signal::TERM);
        // The unit for jobs passes on the code of a job that SIGTERM has ended.
        assert_eq!(member.exit_code(), if path == JOB_UNIT { 143 } else { 0 });
    }
}

/// Returns the command of an `ExecStart`, with the current versions of the files that the package installs.
fn command_of(exec_start: &str, group: &str) -> Command {
    let line = exec_start.replace("%n", &format!("folkmoot@{group}.service")).replace("$FOLKMOOT_JOB", JOB);
    let mut words = line.split(' ').map(|word| match word {
        "/usr/bin/folkmoot" => program::node().into(),
        "/usr/libexec/folkmoot/service" => program::root().join("packaging/libexec/service"),
        argument => argument.into(),
    });
    let mut command = program::clean(words.next().unwrap());
    command.args(words).env("INVOCATION_ID", group);
    command
}

fn create_certificate(directory: &Path) {
    let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=localhost \
                   -addext subjectAltName=DNS:localhost -out web.crt -keyout web.key";
    let outcome = Outcome::of("openssl", Command::new("openssl").args(request.split(' ')).current_dir(directory));
    assert_eq!(outcome.code, 0, "{outcome:?}");
}

fn until_notified(systemd: &UnixDatagram, state: &str) {
    systemd.set_read_timeout(Some(PATIENCE)).unwrap();
    eventually(state, || {
        let mut message = [0; 1024];
        let length = systemd.recv(&mut message).unwrap_or_else(|error| panic!("no {state}: {error}"));
        String::from_utf8_lossy(&message[..length]).lines().any(|line| line == state)
    });
}
