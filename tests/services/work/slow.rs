//! Job hosts whose disks turn slow or hang.

use std::fs::File;

use mesh_tests::http::{Visitor, exchange};
use mesh_tests::places::eventually;
use mesh_tests::{Process, ports};
use rustix::process::Signal;
use serde_json::json;

use crate::preload::SLOW_DISK;
use crate::trio::{NAMES, Trio};

struct Hosts {
    members: [Process; 3],
    trio: Trio,
    pages: [u16; 3],
}

impl Hosts {
    fn start() -> Self {
        let trio = Trio::new();
        let pages = [(); 3].map(|()| ports::free());
        let members = [0, 1, 2].map(|at| {
            let mut command =
                trio.command(at, &["run", "--on-leader", "--voters", "3", "--web", &pages[at].to_string()]);
            command.env("LD_PRELOAD", &*SLOW_DISK).env("SYNC_TIME", format!("{at}.sync"));
            Process::spawn(NAMES[at], command.args(["--", "sh", "-c", "echo $FOLKMOOT_NAME >>starts; exec sleep 600"]))
        });
        trio.until_works(0);
        let hosts = Self { members, trio, pages };
        eventually("the job has begun", || hosts.starts().ends_with("alice\n"));
        hosts
    }

    fn set_sync_time(&self, at: usize, ms: u64) {
        File::create(self.trio.path(&format!("{at}.sync"))).unwrap().set_len(ms).unwrap();
    }

    fn say(&self) {
        self.trio.connect(2).ask(&json!({"do": "say", "text": "hello"})).unwrap();
    }

    fn get(&self, at: usize, path: &str) -> String {
        exchange(self.pages[at], format!("GET {path} HTTP/1.0\r\n\r\n").as_bytes()).body
    }

    fn starts(&self) -> String {
        self.trio.home.read("starts")
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_slow_leader_of_a_quiet_group_makes_way_is_named_everywhere_and_returns_once_it_is_well() {
    let hosts = Hosts::start();
    hosts.set_sync_time(0, 1_300);
    hosts.say();
    hosts.trio.until_works(1);
    for at in 0..3 {
        eventually("the disk is named", || hosts.trio.finding(at, "slow_disk")["members"] == json!(["alice"]));
    }
    let metrics = hosts.get(2, "/metrics");
    let delays = metrics.lines().filter(|line| line.starts_with("folkmoot_bottleneck_seconds"));
    let named: Vec<_> = delays.filter(|line| !line.ends_with(" 0.0")).collect();
    let labels = format!(r#"peer={},kind="disk""#, hosts.trio.status(0)["id"]);
    assert!(matches!(named[..], [line] if line.contains(&labels)), "{metrics}");
    hosts.set_sync_time(0, 0);
    eventually("the job is back", || hosts.starts().ends_with("bob\nalice\n"));
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_job_runs_on_while_all_disks_are_slow_and_moves_when_one_hangs() {
    let hosts = Hosts::start();
    let starts = hosts.starts();
    (0..3).for_each(|at| hosts.set_sync_time(at, 1_200));
    for _ in 0..6 {
        let confirmed = || hosts.trio.status(2)["confirmed"].as_u64();
        let before = confirmed();
        hosts.say();
        eventually("the message is confirmed", || confirmed() > before);
    }
    assert_eq!(hosts.starts(), starts);
    hosts.set_sync_time(0, 600_000);
    eventually("alice says why she is not ready", || hosts.get(0, "/ready").contains("disk does not work"));
    hosts.trio.until_works(1);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_backup_gives_up_on_a_hung_disk_and_works_once_that_recovers() {
    let hosts = Hosts::start();
    hosts.set_sync_time(1, 600_000);
    let mut command = hosts.trio.shell(1, &["backup", "backup.db"]);
    let backup = Process::spawn("backup", &mut command);
    eventually("it gives up", || backup.stderr().concat().contains("back up another member"));
    assert_eq!(backup.exit_code(), 1);

    hosts.set_sync_time(1, 0);
    eventually("the disk works", || hosts.trio.status(1)["disk"]["fit"] == true);
    assert_eq!(Process::spawn("backup", &mut command).exit_code(), 0);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_host_that_stops_hands_all_its_private_messages_to_a_slow_standby() {
    let hosts = Hosts::start();
    let account = hosts.trio.ask(2, &["person", "add", "ana", "--json"]).stdout.concat();
    let account: serde_json::Value = serde_json::from_str(&account).unwrap();
    (0..2).for_each(|at| hosts.set_sync_time(at, 2_000));
    let texts = ["one", "two", "three"];
    for text in texts {
        assert_eq!(hosts.trio.ask(2, &["msg", "--keep", "ana", text]).code, 0);
    }
    hosts.members[2].signal(Signal::TERM);
    assert_eq!(hosts.members[2].exit_code(), 0);

    (0..2).for_each(|at| hosts.set_sync_time(at, 0));
    let link = format!("http://localhost:{}/#{}", hosts.pages[0], account["token"].as_str().unwrap());
    let mut tab = Visitor::with_link(&link).follow_as_device();
    for text in texts {
        assert_eq!(tab.until(text, |event| event["event"] == "private").1["text"], text);
    }
}

#[test]
fn messages_that_say_has_accepted_on_a_busy_disk_survive_a_crash() {
    let trio = Trio::new();
    let start = || {
        let mut command = trio.solo(&["--headless"]);
        let member = Process::spawn("alice", command.env("LD_PRELOAD", &*SLOW_DISK).env("SYNC_TIME", "sync"));
        eventually("it has a quorum", || trio.status(0)["quorum"] == true);
        member
    };
    let member = start();
    File::create(trio.path("sync")).unwrap().set_len(1_000).unwrap();
    for text in ["the deploy has begun", "the deploy has failed"] {
        assert_eq!(trio.ask(0, &["say", text]).code, 0);
    }
    assert!(member.signal(Signal::KILL));
    drop(member);
    File::create(trio.path("sync")).unwrap();
    let _member = start();
    eventually("the history has both", || trio.ask(0, &["history"]).stdout.concat().matches("the deploy").count() == 2);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_change_that_was_acknowledged_on_slow_disks_survives_a_crash_of_all_members() {
    let trio = Trio::new();
    let members = [0, 1, 2].map(|at| {
        let mut command = trio.command(at, &["--json", "--voters", "3"]);
        Process::spawn(NAMES[at], command.env("LD_PRELOAD", &*SLOW_DISK).env("SYNC_TIME", "sync"))
    });
    trio.until_leads(0);
    eventually("all can vote", || trio.status(0)["missing"] == json!([]));
    File::create(trio.path("sync")).unwrap().set_len(3_000).unwrap();
    // The change queues up behind the sync of this message.
    assert_eq!(trio.connect(0).ask(&json!({"do": "say", "text": "hello"})).unwrap()["event"], "reply");
    let reply = trio.connect(0).ask(&json!({"do": "topic", "text": "durable"})).unwrap();
    assert_eq!(reply["event"], "reply");
    assert!(members.iter().all(|member| member.signal(Signal::KILL)));
    drop(members);
    let _members = trio.found(&[]);
    assert!(trio.ask(0, &["topic"]).stdout.concat().contains("durable"));
}
