//! A member of `examples/kv`, and a client for it.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::thread;

use crate::{PATIENCE, Process, program};

/// A running key-value store, killed when this is dropped.
#[derive(Debug)]
pub struct Kv(Process);

impl Kv {
    /// Starts a member on a port of loopback, with `home/name` as its data directory. It is not waited for.
    /// Without `founders`, it is the only voter, and founds its group at once.
    pub fn start(kv: &Path, home: &Path, name: &str, port: u16, founders: &[u16], keep_mib: u32) -> Self {
        let address = |port: &u16| format!("127.0.0.1:{port}");
        let mut command = program::clean(kv);
        command.current_dir(home).env("KV_KEEP_MIB", keep_mib.to_string());
        if founders.is_empty() {
            command.env("KV_VOTERS", "1");
        }
        command.args([name, name, &address(&port), &address(&0)]).args(founders.iter().map(address));
        Self(Process::spawn(name, &mut command))
    }

    /// The process underneath.
    pub fn process(&self) -> &Process {
        &self.0
    }

    /// Sends one request, and returns its answer.
    pub fn ask(&self, request: &str) -> String {
        self.ask_all(&[request.into()]).concat()
    }

    /// Sends requests that run concurrently, and returns their answers in order.
    ///
    /// # Panics
    ///
    /// The member does not serve or answer in time.
    pub fn ask_all(&self, requests: &[String]) -> Vec<String> {
        const SERVING: &str = "serving on ";
        let serving = self.0.line("its address", |line| line.starts_with(SERVING));
        let stream = TcpStream::connect(&serving[SERVING.len()..]).expect("the store accepts clients");
        // The store itself waits for a quorum, and then for its state.
        stream.set_read_timeout(Some(PATIENCE)).expect("a socket that is open takes its settings");
        thread::scope(|scope| {
            scope.spawn(|| (&stream).write_all((requests.join("\n") + "\n").as_bytes()));
            BufReader::new(&stream).lines().take(requests.len()).map(|line| line.expect("the store answers")).collect()
        })
    }
}
