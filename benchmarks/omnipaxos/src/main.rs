//! A member of the benchmarks that orders its messages with OmniPaxos, in memory and without encryption.

#[path = "../../src"]
#[expect(dead_code, reason = "the benchmark's own members use the rest")]
mod bench {
    pub mod clock;
    pub mod contract;
    pub mod report;
    pub mod tally;
}
mod confirmations;
mod mesh;

use std::error::Error;
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};
use std::{env, io, process, thread};

use omnipaxos::messages::Message;
use omnipaxos::storage::NoSnapshot;
use omnipaxos::util::LogEntry;
use omnipaxos::{ClusterConfig, OmniPaxos, OmniPaxosConfig, ServerConfig};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};

use crate::bench::clock::now_ns;
use crate::bench::contract::{Go, Header, Kind, Place};
use crate::bench::report::Report;
use crate::bench::tally::Tally;
use crate::confirmations::Confirmations;
use crate::mesh::Mesh;

/// An election times out after five ticks, which is 50 ms.
const TICK: Duration = Duration::from_millis(10);
const ELECTION_TICKS: u64 = 5;

/// The tick while entries flow, which gives Folkmoot's timeout of 1 s. Heartbeats queue behind entries, and a change of
/// leader drops those that are undecided, so a flood would never arrive whole.
const BUSY_TICK: Duration = Duration::from_millis(200);

/// The most inputs, and the most appends, between two rounds of writes.
const BATCH: usize = 512;

/// The most entries of this member that are not decided yet, unless the order names a number.
const WINDOW: u32 = 4_096;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Entry {
    author: u16,
    #[serde(with = "serde_bytes")]
    bytes: Vec<u8>,
}

impl omnipaxos::storage::Entry for Entry {
    type Snapshot = NoSnapshot;
}

enum Input {
    Message(Message<Entry>),
    Order(Go),
}

struct Member {
    id: u16,
    paxos: OmniPaxos<Entry, MemoryStorage<Entry>>,
    leader: Option<u64>,
    delivered: usize,
    tally: Tally,
    phase: Option<Phase>,
    in_flight: u32,
    confirmations: Option<Confirmations>,
}

/// The messages that this member is sending.
struct Phase {
    order: Go,
    began: u64,
    sent: u32,
}

fn main() -> Result<(), Box<dyn Error>> {
    let Place { id, count, base_port, data_dir } = Place::of(env::args().skip(1))?;
    if data_dir.is_some() {
        // Decisions in memory must not stand beside those that others sync to a disk.
        println!("{}", Report::Diskless);
        io::copy(&mut io::stdin(), &mut io::sink())?;
        return Ok(());
    }
    let (mesh, (messages, inputs)) = (Mesh::connect(id, count, base_port)?, mpsc::channel());
    let orders = messages.clone();
    mesh.listen(move |message| drop(messages.send(Input::Message(message))))?;
    thread::spawn(move || {
        let given = io::stdin().lines().map_while(|line| line.ok()?.parse::<Go>().ok());
        let known = given.filter(|order| matches!(order.kind, Kind::CastFlood | Kind::CastPaced | Kind::Append));
        known.for_each(|order| drop(orders.send(Input::Order(order))));
        process::exit(0)
    });
    // OmniPaxos counts its servers from 1.
    let config = OmniPaxosConfig {
        cluster_config: ClusterConfig {
            configuration_id: 1,
            nodes: (1..=count.into()).collect(),
            flexible_quorum: None,
        },
        server_config: ServerConfig {
            pid: u64::from(id) + 1,
            election_tick_timeout: ELECTION_TICKS,
            ..Default::default()
        },
    };
    let paxos = config.build(MemoryStorage::default())?;
    println!("{}", Report::Ready);
    Member {
        id,
        paxos,
        leader: None,
        delivered: 0,
        tally: Tally::default(),
        phase: None,
        in_flight: 0,
        confirmations: None,
    }
    .run(mesh, &inputs)
}

impl Member {
    fn run(mut self, mut mesh: Mesh, inputs: &Receiver<Input>) -> Result<(), Box<dyn Error>> {
        let (mut tick_at, mut outgoing) = (Instant::now() + TICK, Vec::new());
        let mut delivered_at_tick = 0;
        loop {
            let wait = tick_at.saturating_duration_since(Instant::now()).min(self.time_to_append());
            for input in inputs.recv_timeout(wait).into_iter().chain(inputs.try_iter()).take(BATCH) {
                match input {
                    Input::Message(message) => self.paxos.handle_incoming(message),
                    Input::Order(order) => self.begin(order),
                }
            }
            if tick_at <= Instant::now() {
                let is_busy = self.in_flight > 0 || delivered_at_tick < self.delivered;
                delivered_at_tick = self.delivered;
                tick_at = Instant::now() + if is_busy { BUSY_TICK } else { TICK };
                self.tick();
                if self.confirmations.as_ref().is_some_and(Confirmations::is_stuck) {
                    return Err("an entry was never decided".into());
                }
            }
            for _ in 0..BATCH {
                if !self.time_to_append().is_zero() {
                    break;
                }
                self.append();
            }
            self.deliver();
            self.paxos.take_outgoing_messages(&mut outgoing);
            outgoing.drain(..).try_for_each(|message| mesh.queue(message.get_receiver() as u16 - 1, &message))?;
            mesh.flush();
        }
    }

    fn begin(&mut self, order: Go) {
        self.phase = Some(Phase { order, began: now_ns(), sent: 0 });
        self.confirmations = (order.kind == Kind::Append).then(|| Confirmations::new(order));
    }

    fn tick(&mut self) {
        self.paxos.tick();
        if let Some((leader, _)) = self.paxos.get_current_leader()
            && self.leader.replace(leader) != Some(leader)
        {
            println!("{}", Report::Leader { at: now_ns(), member: leader as u16 - 1 });
        }
    }

    fn time_to_append(&self) -> Duration {
        let window = self.confirmations.as_ref().map_or(WINDOW, Confirmations::window);
        match self.phase.as_ref().filter(|_| self.in_flight < window) {
            Some(Phase { order, began, sent }) if order.kind.is_paced() => {
                let due = began + u64::from(*sent) * 1_000_000_000 / u64::from(order.rate);
                Duration::from_nanos(due.saturating_sub(now_ns()))
            }
            Some(_) => Duration::ZERO,
            None => Duration::MAX,
        }
    }

    fn append(&mut self) {
        let Some(Phase { order, began, sent }) = &mut self.phase else { return };
        let (mut bytes, sent_ns) = (vec![b'x'; order.size], if order.kind.is_paced() { now_ns() } else { 0 });
        match &mut self.confirmations {
            // Such an entry has no header, so the other members do not count it.
            Some(confirmations) => confirmations.note_appended(),
            None => bytes[..Header::BYTES].copy_from_slice(&order.header(sent_ns).to_bytes()),
        }
        self.paxos.append(Entry { author: self.id, bytes }).expect("the configuration never changes");
        (*sent, self.in_flight) = (*sent + 1, self.in_flight + 1);
        if *sent == order.n {
            if self.confirmations.is_none() {
                println!("{}", Report::Sent { phase: order.phase, began: *began, ended: now_ns() });
            }
            self.phase = None;
        }
    }

    fn deliver(&mut self) {
        let decided = self.paxos.get_decided_idx();
        let new = std::mem::replace(&mut self.delivered, decided)..decided;
        if new.is_empty() {
            return;
        }
        for entry in self.paxos.read_entries(new).unwrap_or_default() {
            let LogEntry::Decided(Entry { author, bytes }) = entry else { continue };
            if author == self.id {
                self.in_flight -= 1;
                if let Some(confirmations) = &mut self.confirmations {
                    confirmations.note_decided();
                }
            } else if let Some(report) = Header::of_bytes(&bytes).and_then(|header| self.tally.note(header)) {
                println!("{report}");
            }
        }
    }
}
