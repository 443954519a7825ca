//! Servers in a network of their own, each with the files that `folkmoot init ops` has written, and a job.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::process::Command;

use mesh_tests::places::eventually;
use mesh_tests::{Home, Network, Outcome, Process, program};
use serde_json::Value;

pub(super) const FOUNDERS: [&str; 3] = ["alpha", "beta", "gamma"];

const HOSTS: [&str; 5] = ["alpha", "beta", "gamma", "spare", "extra"];

/// The job holds a lock on a file that all hosts share, so a start that cannot get it has met another job.
const JOB: &str = r#"exec 9>>../lock; flock --nonblock 9 || echo "$FOLKMOOT_NAME" >>../overlaps; exec sleep 600"#;

pub(super) struct Servers {
    members: BTreeMap<String, Process>,
    pub(super) network: Network,
    home: Home,
}

impl Servers {
    /// Returns hosts on which nothing runs yet, or `None` where no network can be made.
    pub(super) fn new() -> Option<Self> {
        let servers = Self { members: BTreeMap::new(), network: Network::of(HOSTS)?, home: Home::new() };
        let mut init = servers.home.node(["init", "ops"]);
        init.args(FOUNDERS.map(|host| servers.network.address(host)));
        assert_eq!(Outcome::of("init", &mut init).code, 0);
        for host in HOSTS {
            fs::create_dir(servers.path(host)).unwrap();
            for file in ["ops.env", "ops.secret"] {
                fs::copy(servers.path(file), servers.path(host).join(file)).unwrap();
            }
            // The guide's members run the job from this file.
            let script = servers.path(host).join("job.sh");
            fs::write(&script, format!("#!/bin/sh\n{JOB}\n")).unwrap();
            fs::set_permissions(script, fs::Permissions::from_mode(0o755)).unwrap();
        }
        Some(servers)
    }

    /// Returns three founders that run the job, and have run the once-key `first`.
    pub(super) fn with_job() -> Option<Self> {
        let mut servers = Self::new()?;
        servers.start(&FOUNDERS);
        servers.must_work(&FOUNDERS);
        servers.run_once(&FOUNDERS, "first");
        Some(servers)
    }

    /// Starts or restarts members with the job.
    pub(super) fn start(&mut self, hosts: &[&str]) {
        self.start_with(hosts, "");
    }

    pub(super) fn start_with(&mut self, hosts: &[&str], further: &str) {
        for host in hosts {
            // A loaded machine must not look like an outage.
            let options = "--restart always --timeout 2s --announce --config ops.env";
            self.launch(host, &format!("folkmoot run --on-leader {options} {further} -- sh -c '{JOB}'"));
        }
    }

    /// Runs a member's command line in the background.
    pub(super) fn launch(&mut self, host: &str, line: &str) {
        self.members.remove(host);
        let member = Process::spawn(host, &mut self.shell(host, &line.replacen("folkmoot", r#"exec "$0""#, 1)));
        self.members.insert(host.into(), member);
    }

    pub(super) fn switch_off(&mut self, hosts: &[&str]) {
        for host in hosts {
            self.members.remove(*host);
        }
    }

    /// Switches hosts off, and loses their data directories.
    pub(super) fn wipe(&mut self, hosts: &[&str]) {
        self.switch_off(hosts);
        for host in hosts {
            fs::remove_dir_all(self.path(host).join("ops.data")).unwrap();
        }
    }

    pub(super) fn member(&self, host: &str) -> &Process {
        &self.members[host]
    }

    /// Runs a line of shell on a host.
    pub(super) fn type_at(&self, host: &str, line: &str) -> Outcome {
        Outcome::of(line, &mut self.shell(host, line))
    }

    /// Runs a subcommand at a host's member.
    pub(super) fn ask(&self, host: &str, words: &str) -> Outcome {
        self.type_at(host, &format!("folkmoot {words} --config ops.env"))
    }

    /// Repeats a subcommand until it prints `text`, and returns all that it has printed then.
    #[track_caller]
    pub(super) fn until_says(&self, host: &str, words: &str, text: &str) -> String {
        let said = std::cell::RefCell::new(String::new());
        eventually(&format!("`{words}` on {host} says {text:?}"), || {
            let outcome = self.ask(host, words);
            said.replace([outcome.stdout, outcome.stderr].concat().join("\n"));
            said.borrow().contains(text)
        });
        said.take()
    }

    /// Returns a member's status, or null if it does not answer.
    pub(super) fn status(&self, host: &str) -> Value {
        // `folkmoot init ops` names the socket after the group, and each host has a folder of its own.
        self.home.query(&format!("{host}/ops"), "status")
    }

    #[track_caller]
    pub(super) fn until(&self, what: &str, is_so: impl Fn() -> bool) {
        eventually(what, is_so);
    }

    /// Waits until these hosts have a quorum, and agree that one of them runs the job.
    #[track_caller]
    pub(super) fn must_work(&self, hosts: &[&str]) {
        self.until("the job runs", || {
            let statuses: Vec<_> = hosts.iter().map(|host| self.status(host)).collect();
            let worker = &statuses[0]["work"]["at"];
            let agrees = |status: &Value| status["quorum"] == true && status["work"]["at"] == *worker;
            hosts.iter().any(|host| worker == host) && statuses.iter().all(agrees)
        });
    }

    /// Has each host's cron ask for a once-key.
    #[track_caller]
    pub(super) fn run_once(&self, hosts: &[&str], key: &str) {
        for host in hosts {
            let outcome = self.try_once(host, key, "--wait 15s");
            assert_eq!(outcome.code, 0, "{outcome:?}");
        }
    }

    pub(super) fn try_once(&self, host: &str, key: &str, options: &str) -> Outcome {
        self.type_at(host, &format!("folkmoot run --once {key} {options} --config ops.env -- echo {key} >>../runs"))
    }

    /// Returns the once-keys that have run, in order.
    pub(super) fn runs(&self) -> Vec<String> {
        self.home.read("runs").lines().map(String::from).collect()
    }

    /// Returns the hosts that have started the job beside a running one.
    pub(super) fn overlaps(&self) -> String {
        self.home.read("overlaps")
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.home.path(name)
    }

    fn shell(&self, host: &str, line: &str) -> Command {
        let [ip, arguments @ ..] = self.network.within(host);
        let mut command = program::clean(ip);
        command.args(arguments).args(["sh", "-ec", &format!("folkmoot() {{ \"$0\" \"$@\"; }}\n{line}")]);
        command.arg(program::node()).current_dir(self.path(host)).env("FOLKMOOT_NAME", host);
        // Each host has a runtime directory of its own, in which its member links its socket.
        command.env("TMPDIR", self.path(host));
        command
    }
}
