//! A thousand clients that send as fast as they may.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::thread;
use std::time::{Duration, Instant};

use mesh_tests::Heartbeats;
use mesh_tests::client::{DIRECT, JOIN, LIST, MESSAGE, frame};

use super::mesh;

const CLIENTS: usize = 1_000;

/// The time for which they send.
const SPAN: Duration = Duration::from_secs(4);

/// The silence after which the others elect another leader.
const TIMEOUT: Duration = Duration::from_secs(1);

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_leaders_heartbeats_go_on_whatever_a_thousand_clients_send() {
    let floods = [
        ("lists", true, frame(LIST, b"")),
        ("lines", true, frame(MESSAGE, b"hello")),
        ("private lines", true, frame(DIRECT, b"user1 psst")),
        ("names that are taken", false, frame(JOIN, b"alice")),
    ];
    let silences = floods.map(|(what, joined, request)| {
        let mesh = mesh(&["alice"]);
        let alice = mesh.peer("alice");
        let heartbeats = Heartbeats::of(mesh.group(), &alice.address());
        let connect = |number| Flooder::connect(alice.gateway(), joined.then(|| format!("user{number}")), &request);
        let mut clients: Vec<_> = (0..CLIENTS).map(connect).collect();
        flood(&mut clients);
        (what, heartbeats.longest())
    });
    for (what, longest) in silences {
        assert!(longest < SPAN, "no heartbeat came during a flood of {what}");
        testkit::timing(&format!("longest gap between heartbeats in a flood of {what}"), longest, TIMEOUT);
    }
}

/// Lets all clients send and read for a while.
fn flood(clients: &mut [Flooder]) {
    let began = Instant::now();
    while began.elapsed() < SPAN {
        let moved: usize = clients.iter_mut().map(Flooder::go_on).sum();
        if moved == 0 {
            thread::sleep(Duration::from_millis(1));
        }
    }
}

/// A client that sends one request again and again, and forgets what it reads.
struct Flooder {
    stream: TcpStream,
    requests: Vec<u8>,
    /// The number of bytes of them that are sent.
    sent: usize,
}

impl Flooder {
    fn connect(port: u16, name: Option<String>, request: &[u8]) -> Self {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("the gateway accepts connections");
        let join = name.map(|name| frame(JOIN, name.as_bytes())).unwrap_or_default();
        stream.write_all(&join).expect("a new connection takes a few bytes");
        stream.set_nonblocking(true).expect("a socket that is open takes its settings");
        Self { stream, requests: request.repeat(100), sent: 0 }
    }

    /// Sends and reads as much as it can at once. Returns the number of bytes.
    fn go_on(&mut self) -> usize {
        let sent = moved(self.stream.write(&self.requests[self.sent..]));
        self.sent = (self.sent + sent) % self.requests.len();
        let mut buffer = [0; 1 << 16];
        let read = std::iter::repeat_with(|| moved(self.stream.read(&mut buffer))).take_while(|read| *read > 0);
        sent + read.sum::<usize>()
    }
}

fn moved(outcome: std::io::Result<usize>) -> usize {
    match outcome {
        Ok(moved) => moved,
        Err(error) if error.kind() == ErrorKind::WouldBlock => 0,
        Err(error) => panic!("the gateway ended a connection: {error}"),
    }
}
