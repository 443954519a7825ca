//! Hosts that share a secret and a group's name, whichever history they have. Each is named by a letter.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::places::eventually;
use mesh_tests::{Home, Outcome, Process, ports, unique_group};
use serde_json::Value;

use crate::locks::http::Api;

pub(crate) struct Hosts {
    members: BTreeMap<char, Process>,
    ports: BTreeMap<char, u16>,
    apis: BTreeMap<char, Api>,
    voters: usize,
    home: Home,
    pub(crate) group: String,
}

impl Hosts {
    /// Founds a group whose key reads `saved`, and writes `backup.db`.
    pub(crate) fn backed_up(founders: &str) -> Self {
        let mut hosts = Self {
            members: BTreeMap::new(),
            ports: "abcdlox".chars().map(|host| (host, ports::free())).collect(),
            apis: "abcx".chars().map(|host| (host, Api(ports::free()))).collect(),
            voters: founders.len(),
            home: Home::new(),
            group: unique_group(),
        };
        SecretFile::create(hosts.path("secret"), Secrets::new(Secret::random())).unwrap();
        // A sole founder that has a `--leader` would first listen for spares.
        hosts.start(founders, if founders.len() == 1 { "" } else { founders });
        hosts.put('a', "saved");
        founders.chars().for_each(|host| assert_eq!(hosts.get(host), "saved"));
        hosts.succeed('a', "backup backup.db");
        hosts
    }

    /// Starts or restarts servers, with the `listed` hosts in `--leader`.
    pub(crate) fn start(&mut self, hosts: &str, listed: &str) {
        self.start_with(hosts, listed, &[]);
    }

    pub(crate) fn start_with(&mut self, hosts: &str, listed: &str, further: &[&str]) {
        let mut options: Vec<_> = listed.chars().map(|host| format!("--leader {}", self.address(host))).collect();
        options.extend(further.iter().map(ToString::to_string));
        for host in hosts.chars() {
            let api = self.apis[&host].0;
            self.launch(
                host,
                &format!("--voters {} --data-dir {host} --consul {api} {}", self.voters, options.join(" ")),
            );
        }
    }

    pub(crate) fn launch(&mut self, host: char, options: &str) {
        self.replace(host, &format!("--group {} --secret-file secret {options}", self.group));
    }

    pub(crate) fn open(&mut self, host: char, options: &str) {
        self.replace(host, &format!("open {} --discover=false {options}", self.group));
    }

    fn replace(&mut self, host: char, words: &str) {
        self.members.remove(&host);
        let port = self.ports[&host];
        let line = format!("{words} --headless --name {host} --bind 127.0.0.1 --port {port} --control {host}.sock");
        self.members.insert(host, Process::spawn(&host.to_string(), &mut self.home.node(line.split_whitespace())));
    }

    pub(crate) fn wipe(&mut self, hosts: &str) {
        for host in hosts.chars() {
            self.members.remove(&host);
            fs::remove_dir_all(self.path(&host.to_string())).unwrap();
        }
    }

    pub(crate) fn restore(&self, host: char, backup: &str) {
        self.home.output(&format!("restore {backup} --data-dir {host}"));
    }

    pub(crate) fn take_over(&self, hosts: &str, lost: &str) {
        let line = format!("takeover {lost}");
        eventually("the takeover begins", || hosts.chars().any(|host| self.run(host, &line).code == 0));
    }

    pub(crate) fn put(&self, host: char, value: &str) {
        eventually("the key is set", || self.is_up(host) && self.apis[&host].call("PUT kv/key", value).status == 200);
    }

    pub(crate) fn get(&self, host: char) -> String {
        let read = || self.apis[&host].call("GET kv/key?raw", "");
        eventually("the key can be read", || self.is_up(host) && read().status == 200);
        read().body
    }

    /// Waits until `doctor` has a finding of this kind.
    pub(crate) fn finding(&self, host: char, kind: &str) -> Value {
        let find = || self.ask(host, "doctor")["findings"].as_array()?.iter().find(|it| it["kind"] == kind).cloned();
        eventually(&format!("{host} reports {kind}"), || find().is_some());
        find().unwrap()
    }

    pub(crate) fn run(&self, host: char, line: &str) -> Outcome {
        Outcome::of(line, self.home.node(line.split(' ')).env("FOLKMOOT_CONTROL", format!("{host}.sock")))
    }

    pub(crate) fn succeed(&self, host: char, line: &str) -> String {
        self.run(host, line).expect_success(line)
    }

    pub(crate) fn assert_refuses(&self, host: char, line: &str, why: &str) {
        let outcome = self.run(host, line);
        assert!(outcome.code == 1 && outcome.stderr.concat().contains(why), "{line}: {outcome:?}");
    }

    pub(crate) fn member(&self, host: char) -> &Process {
        &self.members[&host]
    }

    pub(crate) fn address(&self, host: char) -> String {
        format!("127.0.0.1:{}", self.ports[&host])
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.home.path(name)
    }

    fn is_up(&self, host: char) -> bool {
        self.ask(host, "status")["id"].is_string()
    }

    pub(crate) fn ask(&self, host: char, command: &str) -> Value {
        self.home.query(&host.to_string(), command)
    }
}
