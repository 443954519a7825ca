//! Clients of `examples/kv` that record their requests for the checker.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use mesh_tests::places::eventually_within;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

use super::checker::{Exchange, is_linearizable};
use crate::faults::RECOVERY;

/// The time after which a client gives up on a request, whose outcome is then unknown.
const CLIENT_TIMEOUT: Duration = Duration::from_millis(700);

/// The usual pause between requests. It leaves the members enough of a small machine to keep their deadlines.
const THINKING: Duration = Duration::from_millis(10);

/// The number of requests after which the clients go on to the next key, which keeps the checker's search short.
const PER_KEY: u64 = 200;

/// Sends a request to a host's member, and returns its answer.
type Ask<'a> = dyn Fn(&str, &str) -> io::Result<String> + Sync + 'a;

pub(crate) struct Clients<'a> {
    ask: Box<Ask<'a>>,
    /// The pause between a client's requests.
    pub(crate) thinking: Duration,
    began: Instant,
    requests: AtomicU64,
    history: Mutex<Vec<Exchange>>,
    is_over: AtomicBool,
}

/// Sends one request, and returns its answer.
pub(crate) fn ask(mut stream: TcpStream, line: &str, timeout: Duration) -> io::Result<String> {
    stream.set_read_timeout(Some(timeout))?;
    stream.write_all(format!("{line}\n").as_bytes())?;
    BufReader::new(stream).lines().next().unwrap_or(Err(io::ErrorKind::UnexpectedEof.into()))
}

impl<'a> Clients<'a> {
    pub(crate) fn new(connect: impl Fn(&str) -> io::Result<TcpStream> + Sync + 'a) -> Self {
        Self::asking(move |host, line| {
            let Ok(stream) = connect(host) else { return Ok("error: not applied".into()) };
            ask(stream, line, CLIENT_TIMEOUT)
        })
    }

    /// Returns clients of another store, for which `ask` translates the requests and answers.
    pub(crate) fn asking(ask: impl Fn(&str, &str) -> io::Result<String> + Sync + 'a) -> Self {
        let (requests, history, is_over) = Default::default();
        Self { ask: Box::new(ask), thinking: THINKING, began: Instant::now(), requests, history, is_over }
    }

    /// Runs a client at each host until `story` has been told and they have had each kind of answer. They read with the
    /// request `read`.
    pub(crate) fn run(&self, hosts: &[&str], read: &str, mut dice: SmallRng, story: impl FnOnce()) {
        struct End<'a>(&'a AtomicBool);
        impl Drop for End<'_> {
            fn drop(&mut self) {
                self.0.store(true, Ordering::Relaxed);
            }
        }
        thread::scope(|scope| {
            let _end = End(&self.is_over);
            for (host, dice) in hosts.iter().map(|host| (host, SmallRng::from_rng(&mut dice))) {
                scope.spawn(move || self.be_client(host, read, dice));
            }
            story();
            // On a busy machine, most requests outlast the clients' timeout, so a short story may yield few answers.
            eventually_within(RECOVERY, "the clients have had each kind of answer", || self.is_varied());
        });
    }

    /// Returns the keys of all recorded requests.
    pub(crate) fn keys(&self) -> BTreeSet<String> {
        self.history.lock().unwrap().iter().map(|exchange| exchange.words[1].clone()).collect()
    }

    /// Returns true if the history has each kind of answer, without which it would prove little.
    fn is_varied(&self) -> bool {
        let history = self.history.lock().unwrap();
        let answers = || history.iter().filter_map(|exchange| exchange.answer.as_ref());
        ["ok", "mismatch", "value"].iter().all(|kind| answers().any(|answer| answer.starts_with(kind)))
    }

    /// Sends one request to a host's member, without recording it.
    pub(super) fn ask(&self, host: &str, line: &str) -> io::Result<String> {
        (self.ask)(host, line)
    }

    /// Sends a request, and records it unless it is known to have had no effect.
    pub(crate) fn record(&self, host: &str, line: &str) -> Option<String> {
        let (called, told) = (self.began.elapsed(), self.ask(host, line).unwrap_or("error".into()));
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        let answer = (!told.starts_with("error")).then(|| told.clone());
        if !told.starts_with("error: not applied") {
            let returned = self.began.elapsed();
            self.history.lock().unwrap().push(Exchange { words, answer: answer.clone(), called, returned });
        }
        answer
    }

    /// Sets a key that nobody writes again, so that no later write hides its loss. Returns true if that succeeds.
    pub(crate) fn write_a_new_key(&self, host: &str) -> bool {
        self.record(host, &format!("set once{} 1", self.requests.fetch_add(1, Ordering::Relaxed))).is_some()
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
            thread::sleep(self.thinking);
        }
    }

    /// Returns the first key whose history is not linearizable.
    pub(crate) fn objection(&self) -> Option<String> {
        assert!(self.is_varied());
        let (mut by_key, mut answers) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, usize>::new());
        for exchange in self.history.lock().unwrap().drain(..) {
            let kind = exchange.answer.as_deref().map_or("unknown", |answer| answer.split(' ').next().unwrap());
            *answers.entry(kind.to_owned()).or_default() += 1;
            by_key.entry(exchange.words[1].clone()).or_default().push(exchange);
        }
        println!("answers: {answers:?}");
        by_key.into_iter().find_map(|(key, exchanges)| (!is_linearizable(&exchanges)).then_some(key))
    }
}
