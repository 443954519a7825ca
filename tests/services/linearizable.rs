//! `examples/kv` under random faults, judged by the Wing-Gong-Lowe linearizability checker of `todc-utils`.

use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::os::fd::AsFd as _;
use std::process::Command;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use mesh_tests::places::eventually;
use mesh_tests::{Seed, program};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use todc_utils::{Action, History, Specification, WGLChecker};

use crate::faults::{self, Fleet, Service, Site, Start};

/// The time after which a client gives up on a request, whose outcome is then unknown.
const CLIENT_TIMEOUT: Duration = Duration::from_millis(700);

/// The pause between a client's requests. It leaves the members enough of a small machine to keep their deadlines.
const THINKING: Duration = Duration::from_millis(10);

/// The number of requests after which the clients go on to the next key, which keeps the checker's search short.
const PER_KEY: u64 = 200;

/// The longest search for one key. The problem is NP-complete, and a test must fail rather than hang.
const MAX_STEPS: u32 = 1_000_000;

thread_local!(static STEPS_LEFT: Cell<u32> = const { Cell::new(0) });

/// A request about one key, with its answer if that is known.
#[derive(Clone, Debug)]
struct Exchange {
    words: Vec<String>,
    answer: Option<String>,
    called: Duration,
    returned: Duration,
}

impl Exchange {
    /// Returns the value that the answer shows the key to have had.
    fn found(&self) -> Option<&str> {
        match (&self.words[2..], self.answer.as_deref()?) {
            ([old, _], "ok") => Some(old),
            (_, answer) => answer.split(' ').nth(1),
        }
    }
}

struct Register;

impl Specification for Register {
    type State = String;
    type Operation = Exchange;

    fn init() -> String {
        "-".into()
    }

    fn apply(Exchange { words, answer, .. }: &Exchange, value: &String) -> (bool, String) {
        let left = STEPS_LEFT.get().checked_sub(1).expect("the checker's search is too long");
        STEPS_LEFT.set(left);
        let (expected, next) = match &words[2..] {
            [] => (format!("value {value}"), value),
            [old, _] if old != value => (format!("mismatch {value}"), value),
            [.., new] => ("ok".into(), new),
        };
        (answer.as_ref() == Some(&expected), next.clone())
    }
}

/// Checks the exchanges about one key, in which no two writes have the same value.
///
/// A write without an answer may take effect at any later time, or never, and each such write would double the search.
/// But if a client found its value, it succeeded before that client's answer. If none did, it may as well never have
/// happened.
fn is_linearizable(exchanges: &[Exchange]) -> bool {
    let settled = exchanges.iter().filter_map(|exchange| {
        if exchange.answer.is_some() {
            return Some(exchange.clone());
        }
        let written = exchange.words[2..].last()?;
        let found =
            exchanges.iter().filter(|other| other.found() == Some(written)).map(|other| other.returned).min()?;
        Some(Exchange { answer: Some("ok".into()), returned: found.max(exchange.called), ..exchange.clone() })
    });
    let mut actions = Vec::new();
    for (client, exchange) in settled.enumerate() {
        actions.push((exchange.called, client, Action::Call(exchange.clone())));
        actions.push((exchange.returned, client, Action::Response(exchange)));
    }
    actions.sort_by_key(|(time, ..)| *time);
    let actions: Vec<_> = actions.into_iter().map(|(_, client, action)| (client, action)).collect();
    STEPS_LEFT.set(MAX_STEPS);
    actions.is_empty() || WGLChecker::<Register>::is_linearizable(History::from_actions(actions))
}

struct Store<'a> {
    site: &'a Site,
    began: Instant,
    requests: AtomicU64,
    history: Mutex<Vec<Exchange>>,
    is_over: AtomicBool,
}

impl Store<'_> {
    /// Sends one request to a host's member, from that host.
    fn ask(&self, host: &str, line: &str) -> io::Result<String> {
        let connect = || {
            move_into_link_name_space(
                File::open(self.site.network.file(host))?.as_fd(),
                Some(LinkNameSpaceType::Network),
            )?;
            TcpStream::connect("127.0.0.1:7000")
        };
        let Ok(mut stream) = thread::scope(|scope| scope.spawn(connect).join().unwrap()) else {
            return Ok("error: not applied".into());
        };
        stream.set_read_timeout(Some(CLIENT_TIMEOUT))?;
        stream.write_all(format!("{line}\n").as_bytes())?;
        BufReader::new(stream).lines().next().unwrap_or(Err(io::ErrorKind::UnexpectedEof.into()))
    }

    /// Sends a request, and records it unless it is known to have had no effect.
    fn record(&self, host: &str, line: &str) -> Option<String> {
        let (called, told) = (self.began.elapsed(), self.ask(host, line).unwrap_or("error".into()));
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let answer = (!told.starts_with("error")).then(|| told.clone());
        if !told.starts_with("error: not applied") {
            let returned = self.began.elapsed();
            self.history.lock().unwrap().push(Exchange { words, answer: answer.clone(), called, returned });
        }
        answer
    }

    fn be_client(&self, host: &str, read: &str, mut dice: SmallRng) {
        let mut seen = "-".to_owned();
        while !self.is_over.load(Ordering::Relaxed) {
            let number = self.requests.fetch_add(1, Ordering::Relaxed);
            // Now and then an old key shows whether anything was lost.
            let key = if dice.random_bool(0.05) { dice.random_range(0..=number / PER_KEY) } else { number / PER_KEY };
            let line = match dice.random_range(0..5) {
                0 => format!("set k{key} {number}"),
                1 => format!("cas k{key} {seen} {number}"),
                _ => format!("{read} k{key}"),
            };
            seen = self
                .record(host, &line)
                .and_then(|answer| Some(answer.strip_prefix("value ")?.to_owned()))
                .unwrap_or(seen);
            thread::sleep(THINKING);
        }
    }

    /// Returns the first key whose history is not linearizable.
    fn objection(&self) -> Option<String> {
        let (mut by_key, mut answers) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, usize>::new());
        for exchange in self.history.lock().unwrap().drain(..) {
            let kind = exchange.answer.as_deref().map_or("unknown", |answer| answer.split(' ').next().unwrap());
            *answers.entry(kind.to_owned()).or_default() += 1;
            by_key.entry(exchange.words[1].clone()).or_default().push(exchange);
        }
        println!("answers: {answers:?}");
        assert!(["ok", "mismatch", "value"].iter().all(|kind| answers.contains_key(*kind)));
        by_key.into_iter().find_map(|(key, exchanges)| (!is_linearizable(&exchanges)).then_some(key))
    }
}

impl Service for Store<'_> {
    fn complete(&self, command: &mut Command, &Start { host, priority, timeout_ms }: &Start, _: &mut SmallRng) {
        // The shell keeps the member's lines about its leader for `leader`.
        command.args(["sh", "-c", r#"exec "$0" "$@" >"$1.out""#]).arg(program::example("kv"));
        command.args([host, host, &self.site.address(host), "127.0.0.1:7000"]);
        command.args(self.site.hosts.iter().map(|host| self.site.address(host)));
        command.env("KV_SECRET_FILE", "secret").env("KV_KEEP_MIB", "1");
        command.env("KV_PRIORITY", priority.to_string()).env("KV_TIMEOUT_MS", timeout_ms.to_string());
    }

    fn leader(&self, spared: Option<&str>) -> Option<&'static str> {
        let says_so = |host: &&str| {
            let told = std::fs::read_to_string(self.site.path(&format!("{host}.out"))).unwrap_or_default();
            told.ends_with(&format!("{host} leads\n"))
                && self.ask(host, "set probe 1").is_ok_and(|answer| answer == "ok")
        };
        self.site.hosts.iter().copied().filter(|host| spared != Some(host)).find(says_so)
    }

    fn misses_nobody(&self, host: &str) -> bool {
        ["set probe 1", "missing"].map(|line| self.ask(host, line).unwrap_or_default()) == ["ok", "0"]
    }
}

/// Runs a client at each member while `story` is told, and returns the first key that is not linearizable.
fn objection(site: &Site, read: &str, story: impl FnOnce(&mut Fleet<'_, Store<'_>>, &Store<'_>)) -> Option<String> {
    struct End<'a>(&'a AtomicBool);
    impl Drop for End<'_> {
        fn drop(&mut self) {
            self.0.store(true, Ordering::Relaxed);
        }
    }
    let seed = Seed::from_env("SERVICE_SEED");
    println!("SERVICE_SEED={}", seed.number());
    let (requests, history, is_over) = Default::default();
    let (store, mut dice) = (&Store { site, began: Instant::now(), requests, history, is_over }, seed.generator());
    let mut fleet = Fleet::start(site, store, SmallRng::from_rng(&mut dice));
    thread::scope(|scope| {
        let _end = End(&store.is_over);
        for (host, dice) in site.hosts.iter().map(|host| (host, SmallRng::from_rng(&mut dice))) {
            scope.spawn(move || store.be_client(host, read, dice));
        }
        story(&mut fleet, store);
    });
    for key in 0..=store.requests.load(Ordering::Relaxed) / PER_KEY {
        site.hosts.iter().for_each(|host| drop(store.record(host, &format!("get k{key}"))));
    }
    store.objection()
}

fn suffer(fleet: &mut Fleet<'_, Store<'_>>, store: &Store<'_>) {
    (0..faults::count(4)).for_each(|_| fleet.suffer());
    read_at_a_deposed_leader(fleet, store, "get");
}

#[test]
fn three_members_are_linearizable() {
    let Some(site) = Site::of(3) else { return };
    assert_eq!(objection(&site, "get", suffer), None);
}

#[test]
fn five_members_are_linearizable() {
    let Some(site) = Site::of(5) else { return };
    assert_eq!(objection(&site, "get", suffer), None);
}

/// Cuts the leader off, and reads a key there after its successor has changed it.
fn read_at_a_deposed_leader(fleet: &Fleet<'_, Store<'_>>, store: &Store<'_>, read: &str) {
    let write = |host, line| eventually(line, || store.record(host, line).is_some());
    let deposed = fleet.leader(None);
    write(deposed, "set cut 1");
    fleet.cut_off(deposed);
    write(fleet.leader(Some(deposed)), "set cut 2");
    store.record(deposed, &format!("{read} cut"));
    store.site.network.mend();
}

#[test]
fn the_checker_objects_to_local_reads() {
    let Some(site) = Site::of(3) else { return };
    assert!(objection(&site, "peek", |fleet, store| read_at_a_deposed_leader(fleet, store, "peek")).is_some());
}

/// Returns exchanges that follow one another, each a request and its answer.
fn in_turn(script: impl IntoIterator<Item = (String, Option<&'static str>)>) -> Vec<Exchange> {
    let exchange = |(turn, (request, answer)): (u64, (String, Option<&str>))| Exchange {
        words: request.split(' ').map(str::to_owned).collect(),
        answer: answer.map(str::to_owned),
        called: Duration::from_secs(2 * turn),
        returned: Duration::from_secs(2 * turn + 1),
    };
    (0..).zip(script).map(exchange).collect()
}

#[test]
fn many_writes_without_an_answer_are_judged_rightly_and_in_time() {
    let judge = |answers: [&'static str; 2]| {
        let unanswered = (1..=100).map(|value| (format!("set k {value}"), None));
        let reads = answers.map(|answer| ("get k".into(), Some(answer)));
        is_linearizable(&in_turn(unanswered.chain(reads).chain([("set k 101".into(), None)])))
    };
    assert!(judge(["value -", "value -"]));
    assert!(judge(["value -", "value 50"]));
    assert!(judge(["value 60", "value 50"]));
    assert!(!judge(["value 50", "value -"]));
    assert!(!judge(["value -", "value 101"]));
    assert!(!judge(["value -", "value 102"]));
}
