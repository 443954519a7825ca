//! The election alone, among a fixed list of peers: one thread, one UDP socket and no runtime.
//!
//! Run each line in a terminal of its own, and then kill the leader. The first live peer of the list leads.
//!
//! ```sh
//! cargo run --example udp_election -- 1.epoch 127.0.0.1:9001 127.0.0.1:900{1,2,3}
//! cargo run --example udp_election -- 2.epoch 127.0.0.1:9002 127.0.0.1:900{1,2,3}
//! cargo run --example udp_election -- 3.epoch 127.0.0.1:9003 127.0.0.1:900{1,2,3}
//! ```
//!
//! Each side of a partition elects its own leader, so an epoch is not a fencing token. This program also trusts the
//! source address of a datagram, and does not relay around a broken link. The crate `folkmoot` solves all three.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "the application has the clock and the socket")]

use std::collections::BTreeMap;
use std::error::Error;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use election::{Bully, Config, Epoch, Event, Message, Rank};
use serde::{Deserialize, Serialize};

const USAGE: &str = "usage: udp_election EPOCH_FILE OWN_IP:PORT PEER_IP:PORT... (all peers, in one order everywhere)";

/// UDP has no connection that could break, so peers ping each other to learn who is reachable.
const PING_INTERVAL: Duration = Duration::from_millis(100);
/// A peer is unreachable after this silence, which forgives several lost pings.
const MAX_SILENCE: Duration = Duration::from_secs(1);
/// A socket refuses a timeout of zero.
const MIN_WAIT: Duration = Duration::from_millis(1);
/// This is twice the longest message, with IPv6 addresses as ids.
const MAX_DATAGRAM_BYTES: usize = 1024;

#[derive(Serialize, Deserialize)]
enum Datagram {
    Ping,
    Election(Message<SocketAddr>),
}

fn main() -> ExitCode {
    let Err(error) = start() else { return ExitCode::SUCCESS };
    eprintln!("udp_election: {error}");
    ExitCode::FAILURE
}

fn start() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<_> = std::env::args().skip(1).collect();
    let [file, me, peers @ ..] = arguments.as_slice() else { return Err(USAGE.into()) };
    let me: SocketAddr = me.parse()?;
    let mut peers: Vec<SocketAddr> = peers.iter().map(|peer| peer.parse()).collect::<Result<_, _>>()?;
    let ranks: Vec<_> = (0..).zip(&peers).map(|(seniority, &peer)| Rank { priority: 0, seniority, peer }).collect();
    let own_rank = *ranks.iter().find(|rank| rank.peer == me).ok_or(USAGE)?;
    peers.retain(|peer| *peer != me);

    let now = Instant::now();
    let mut bully = Bully::new(me, Config::default(), now);
    if let Some(epoch) = load(Path::new(file)).map_err(|error| format!("cannot read {file}: {error}"))? {
        bully.handle_restored(epoch);
    }
    // Nobody founds the group: each peer listens for a leader, and elects one if there is none.
    bully.handle_admitted(own_rank, None, now);
    bully.handle_members(&ranks, now);
    // There is no history to catch up with.
    bully.handle_caught_up(true, now);
    drive(bully, &UdpSocket::bind(me)?, &peers, Path::new(file))
}

/// Passes the time, reachability and messages to the election, and carries out what it decides.
fn drive(
    mut bully: Bully<SocketAddr>,
    socket: &UdpSocket,
    others: &[SocketAddr],
    file: &Path,
) -> Result<(), Box<dyn Error>> {
    let mut last_heard = BTreeMap::new();
    let mut next_ping = Instant::now();
    let mut saved = bully.last_epoch();
    loop {
        let deadline = bully.poll_timeout().map_or(next_ping, |timer| timer.min(next_ping));
        let received = receive(socket, deadline)?.filter(|(from, _)| others.contains(from));

        // The timer goes first: after a pause of this process, all other input is old news.
        let now = Instant::now();
        bully.handle_timeout(now);
        if let Some((from, datagram)) = received {
            if last_heard.insert(from, now).is_none() {
                bully.handle_reachable(from, now);
            }
            if let Datagram::Election(message) = datagram {
                bully.handle_message(from, message, now);
            }
        }
        for peer in others {
            if last_heard.get(peer).is_some_and(|heard| now - *heard > MAX_SILENCE) {
                last_heard.remove(peer);
                bully.handle_unreachable(*peer, now);
            }
        }

        // An epoch is saved before anybody hears of it, so that a restarted peer never claims it again.
        if bully.last_epoch() != saved {
            saved = bully.last_epoch();
            save(file, saved).map_err(|error| format!("cannot write {}: {error}", file.display()))?;
        }
        while let Some(transmit) = bully.poll_transmit() {
            send(socket, transmit.to, &Datagram::Election(transmit.message));
        }
        while let Some(Event::Leader { leader, epoch, reason }) = bully.poll_event() {
            match leader.zip(epoch) {
                Some((leader, epoch)) => println!("{leader} leads in epoch {} ({reason})", epoch.counter),
                None => println!("nobody leads ({reason})"),
            }
        }
        if now >= next_ping {
            others.iter().for_each(|peer| send(socket, *peer, &Datagram::Ping));
            next_ping = now + PING_INTERVAL;
        }
    }
}

/// Waits for a datagram until `deadline`, and drops a malformed one.
fn receive(socket: &UdpSocket, deadline: Instant) -> io::Result<Option<(SocketAddr, Datagram)>> {
    socket.set_read_timeout(Some(deadline.saturating_duration_since(Instant::now()).max(MIN_WAIT)))?;
    let mut buffer = [0; MAX_DATAGRAM_BYTES];
    // An error means a timeout, a signal or, on Windows, that an earlier datagram found no receiver.
    let Ok((length, from)) = socket.recv_from(&mut buffer) else { return Ok(None) };
    Ok(serde_json::from_slice(&buffer[..length]).ok().map(|datagram| (from, datagram)))
}

/// Sends a datagram if it can. The election copes with lost messages.
fn send(socket: &UdpSocket, to: SocketAddr, datagram: &Datagram) {
    let bytes = serde_json::to_vec(datagram).expect("JSON can express every message");
    let _ = socket.send_to(&bytes, to);
}

fn load(file: &Path) -> io::Result<Option<Epoch<SocketAddr>>> {
    match fs::read(file) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        bytes => Ok(serde_json::from_slice(&bytes?)?),
    }
}

/// Replaces the file in one step. To survive a loss of power as well, sync its directory afterwards.
fn save(file: &Path, epoch: Option<Epoch<SocketAddr>>) -> io::Result<()> {
    let mut draft_path = file.as_os_str().to_owned();
    draft_path.push(".tmp");
    let draft = File::create(&draft_path)?;
    serde_json::to_writer(&draft, &epoch)?;
    draft.sync_all()?;
    fs::rename(draft_path, file)
}
