//! Jobs under random faults: they never overlap, their tokens only grow, and a healthy one soon runs again.

pub(crate) mod journal;

use std::cell::RefCell;
use std::io::{self, Write as _};
use std::os::unix::fs::symlink;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc;
use std::time::{Duration, Instant};
use std::{fs, thread};

use mesh_tests::places::eventually_within;
use mesh_tests::{Seed, program};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use rustix::process::Signal;
use serde_json::{Value, json};

use self::journal::{JOB, JOB_CHECK, Run};
use crate::faults::{self, Fleet, Service, Site, Start};

/// The most groups that suffer side by side. They mostly wait, but more would starve their supervisors on two cores.
const MAX_GROUPS: usize = 6;

/// The time within which a healthy job must run after a fault: the promised 45 s, the longest timeout, lease and
/// stopping time, and two broken hosts' time to a verdict.
const BOUND: Duration = Duration::from_millis(45_000 + 1_500 + 1_500 + 800 + 2 * 3_000);

/// A fault of the work, which leaves all members running.
#[derive(Clone, Copy, Debug)]
enum Trouble {
    /// The job dies once.
    Crash,
    /// The job stands still, which only its check notices.
    Hang,
    /// The job dies, and fails at each start on its host.
    Fail,
    /// The job dies, and its program is gone from its host.
    Uninstall,
    /// The job dies, and fails at each start on all hosts for a moment.
    Outage,
    /// The host's check fails.
    Sicken,
}

struct Jobs<'a> {
    site: &'a Site,
    killed: RefCell<Vec<Run>>,
}

impl<'a> Jobs<'a> {
    fn install(site: &'a Site) -> Self {
        for host in site.hosts {
            fs::create_dir(site.path(&format!("{host}.bin"))).unwrap();
            symlink("/bin/sh", site.path(&format!("{host}.bin/sh"))).unwrap();
        }
        Self { site, killed: RefCell::default() }
    }

    fn ask(&self, host: &str, command: &str) -> Value {
        self.site.home.query(host, command)
    }

    /// Returns the job that works outside the `spared` hosts, once it has passed its check under the current lease.
    fn healthy(&self, spared: &[&str]) -> Option<Run> {
        let run = journal::latest(self.site.home.dir()).filter(|run| !spared.contains(&&*run.host) && run.works())?;
        let (leader, status) = (self.ask(&run.host, "leader"), self.ask(&run.host, "status"));
        let has_passed = status["work"]["at"] == run.host && status["work"]["why"].is_null();
        (leader["lease"] == true && leader["fence"] == run.fence && has_passed).then_some(run)
    }

    /// Waits for a healthy job that is `wanted`.
    fn until_healthy(&self, wanted: impl Fn(&Run) -> bool) -> Run {
        let found = RefCell::new(None);
        eventually_within(BOUND, "a healthy job runs", || {
            found.replace(self.healthy(&[]).filter(&wanted));
            found.borrow().is_some()
        });
        found.take().unwrap()
    }

    fn kill_at(&self, hosts: &[&str]) {
        let run = journal::latest(self.site.home.dir()).filter(|run| hosts.contains(&&*run.host));
        self.killed.borrow_mut().extend(run.filter(|run| run.signal(Signal::KILL)));
    }

    /// Troubles the running job or its host, and sometimes a second host, until a healthy job runs in spite of that.
    fn suffer(&self, dice: &mut SmallRng) {
        use Trouble::{Crash, Fail, Hang, Outage, Sicken, Uninstall};
        let trouble = [Crash, Hang, Fail, Uninstall, Outage, Sicken][dice.random_range(0..6)];
        let (run, hosts) = (self.until_healthy(|_| true), self.site.hosts);
        let mut victims = vec![&*run.host];
        let second = Some(hosts[dice.random_range(0..hosts.len())])
            .filter(|_| dice.random_bool(0.4) && matches!(trouble, Fail | Uninstall | Sicken));
        victims.extend(second.filter(|host| *host != run.host));
        let moment = Duration::from_millis(dice.random_range(500..5_000));
        println!("{trouble:?} at {victims:?} of {}", hosts.len());
        let files = |suffix| victims.iter().map(move |host| self.site.path(&format!("{host}.{suffix}")));
        let until_moved = |kills: bool| {
            eventually_within(BOUND, &format!("a healthy job runs after {trouble:?} at {victims:?}"), || {
                self.kill_at(if kills { &victims } else { &[] });
                self.healthy(&victims).is_some()
            });
        };
        match trouble {
            Crash => {
                self.kill_at(&[&run.host]);
                self.until_healthy(|next| *next != run);
            }
            Hang => {
                run.signal(Signal::STOP);
                self.until_healthy(|next| *next != run);
            }
            Fail | Sicken => {
                let suffix = if matches!(trouble, Fail) { "broken" } else { "sick" };
                files(suffix).for_each(|file| fs::write(file, "").unwrap());
                until_moved(matches!(trouble, Fail));
                files(suffix).for_each(|file| fs::remove_file(file).unwrap());
            }
            Uninstall => {
                files("bin/sh").for_each(|file| fs::remove_file(file).unwrap());
                until_moved(true);
                files("bin/sh").for_each(|file| symlink("/bin/sh", file).unwrap());
            }
            Outage => {
                let (file, began) = (self.site.path("database.down"), Instant::now());
                fs::write(&file, "").unwrap();
                eventually_within(BOUND, "the outage is over", || {
                    self.kill_at(hosts);
                    moment <= began.elapsed()
                });
                fs::remove_file(file).unwrap();
            }
        }
    }
}

impl Service for Jobs<'_> {
    fn complete(&self, command: &mut Command, &Start { host, priority, timeout_ms }: &Start, dice: &mut SmallRng) {
        let (bind, stop_after) = (self.site.network.address(host), ["0.1", "0.3", "0.8"][dice.random_range(0..3)]);
        let options = format!(
            "run --on-leader --voters {} --name {host} --data-dir {host} --control {host}.sock --secret-file secret \
             --bind {bind} --port 8000 --priority {priority} --timeout {timeout_ms} --stop-after {stop_after} \
             --restart on-failure --check-interval 0.5",
            self.site.hosts.len()
        );
        command.arg(program::node()).args(options.split(' '));
        command.args(["--host-check", &format!("[ ! -e {host}.sick ]"), "--job-check", JOB_CHECK]);
        command.args(self.site.hosts.iter().map(|host| format!("--leader={}", self.site.address(host))));
        let manner = ["obeys", "forks", "ignores"][dice.random_range(0..3)];
        command.args(["--", &format!("{host}.bin/sh"), "-c", JOB, manner]);
    }

    fn leader(&self, spared: Option<&str>) -> Option<&'static str> {
        let run = self.healthy(spared.as_slice())?;
        self.site.hosts.iter().copied().find(|host| *host == run.host)
    }

    fn misses_nobody(&self, host: &str) -> bool {
        let status = self.ask(host, "status");
        status["quorum"] == true && status["missing"] == json!([])
    }

    fn bound(&self) -> Duration {
        BOUND
    }
}

/// Inflicts faults on one group as long as any are `left`, and returns its times without a job.
fn endure(site: &Site, mut dice: SmallRng, left: &AtomicUsize) -> Vec<Duration> {
    let jobs = Jobs::install(site);
    let mut fleet = Fleet::start(site, &jobs, SmallRng::from_rng(&mut dice));
    thread::scope(|scope| {
        let (watching, end) = mpsc::channel();
        let watcher = scope.spawn(move || journal::gaps(site.home.dir(), &end));
        while left.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |left| left.checked_sub(1)).is_ok() {
            if dice.random_bool(0.5) {
                fleet.suffer();
            } else {
                jobs.suffer(&mut dice);
                fleet.until_whole();
            }
            journal::check(site.home.dir(), &jobs.killed.borrow());
        }
        drop(watching);
        watcher.join().unwrap()
    })
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn jobs_never_overlap_their_tokens_only_grow_and_a_healthy_one_runs_after_each_fault() {
    let (seed, count) = (Seed::from_env("SERVICE_SEED").number(), faults::count(1));
    println!("SERVICE_SEED={seed}");
    let sites = (0..(count / 10).clamp(2, MAX_GROUPS)).map(|group| Site::of([3, 5][group % 2]));
    let Some(sites) = sites.collect::<Option<Vec<_>>>() else { return };
    let left = &AtomicUsize::new(count);
    let mut gaps: Vec<_> = thread::scope(|scope| {
        let dice = (0..).map(|group| SmallRng::seed_from_u64(seed.wrapping_add(group)));
        let groups: Vec<_> =
            sites.iter().zip(dice).map(|(site, dice)| scope.spawn(move || endure(site, dice, left))).collect();
        groups.into_iter().flat_map(|group| group.join().unwrap()).collect()
    });
    gaps.sort();
    if let Some((median, worst)) = gaps.get(gaps.len() / 2).zip(gaps.last()) {
        // Unlike `eprintln!`, this also shows when the test passes.
        let line =
            format!("{count} faults left {} times without a job: median {median:.1?}, worst {worst:.1?}", gaps.len());
        writeln!(io::stderr(), "{line}").unwrap();
    }
}
