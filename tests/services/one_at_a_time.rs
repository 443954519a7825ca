//! Jobs under random faults: they never overlap, and their tokens only grow.

use std::process::Command;
use std::{fs, thread};

use mesh_tests::{Seed, program};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};

use crate::faults::{self, Fleet, Service, Site, Start};

/// The number of groups that suffer side by side.
const GROUPS: usize = 4;

/// A job. Each of its processes holds the lock until it ends, so a job that cannot get it has met another.
const JOB: &str = r#"
exec 9>>lock
flock --nonblock 9 || echo "overlap" >>journal
echo "$FOLKMOOT_FENCE $FOLKMOOT_NAME" >>journal
case $0 in
  forks) setsid sh -c 'trap "" TERM; exec sleep 600' & ;;
  ignores) trap '' TERM ;;
esac
exec sleep 600"#;

struct Jobs<'a>(&'a Site);

impl Jobs<'_> {
    fn ask(&self, host: &str, command: &str) -> Value {
        let mut asking = program::clean(program::node());
        let output = asking.args([command, "--json", "--control"]).arg(self.0.path(&format!("{host}.sock"))).output();
        serde_json::from_slice(&output.unwrap().stdout).unwrap_or_default()
    }

    fn journal(&self) -> Vec<String> {
        fs::read_to_string(self.0.path("journal")).unwrap_or_default().lines().map(str::to_owned).collect()
    }
}

impl Service for Jobs<'_> {
    fn complete(&self, command: &mut Command, &Start { host, priority, timeout_ms }: &Start, dice: &mut SmallRng) {
        let (bind, stop_after) = (self.0.network.address(host), ["0.1", "0.3", "0.8"][dice.random_range(0..3)]);
        let options = format!(
            "run --on-leader --voters 3 --name {host} --data-dir {host} --control {host}.sock --secret-file secret \
             --bind {bind} --port 8000 --priority {priority} --timeout {timeout_ms} --stop-after {stop_after}"
        );
        command.arg(program::node()).args(options.split(' '));
        command.args(self.0.hosts.iter().map(|host| format!("--leader={}", self.0.address(host))));
        command.args(["--", "sh", "-c", JOB, ["obeys", "forks", "ignores"][dice.random_range(0..3)]]);
    }

    fn leader(&self, spared: Option<&str>) -> Option<&'static str> {
        let last = self.journal().pop()?;
        let (fence, name) = last.split_once(' ')?;
        let host = self.0.hosts.iter().find(|host| **host == name && spared != Some(name))?;
        let leader = self.ask(host, "leader");
        (leader["lease"] == true && leader["fence"] == fence).then_some(host)
    }

    fn misses_nobody(&self, host: &str) -> bool {
        let status = self.ask(host, "status");
        status["quorum"] == true && status["missing"] == json!([])
    }
}

#[test]
fn jobs_never_overlap_and_their_tokens_only_grow() {
    let seed = Seed::from_env("SERVICE_SEED").number();
    println!("SERVICE_SEED={seed}");
    let suffer = |group: u64| {
        let Some(site) = Site::of(3) else { return };
        let jobs = Jobs(&site);
        let mut fleet = Fleet::start(&site, &jobs, SmallRng::seed_from_u64(seed.wrapping_add(group)));
        for _ in 0..faults::count(GROUPS) {
            fleet.suffer();
            let journal = jobs.journal();
            assert!(!journal.contains(&"overlap".into()), "two jobs ran at once: {journal:#?}");
            assert!(journal.is_sorted_by(|earlier, later| earlier[..96] < later[..96]), "{journal:#?}");
        }
        println!("{} jobs ran in {} faults", jobs.journal().len(), faults::count(GROUPS));
    };
    thread::scope(|scope| (0..GROUPS as u64).for_each(|group| drop(scope.spawn(move || suffer(group)))));
}
