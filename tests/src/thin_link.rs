//! A slow connection to a member, for tests of what others do while they catch up with it.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use serde_json::json;

use crate::launch::Launch;
use crate::peer::Peer;
use crate::places::place_of;
use crate::ports;

/// While the link is thin, it carries this many bytes after each [`PAUSE`]: 50 kB a second.
const CHUNK_BYTES: usize = 1000;
const PAUSE: Duration = Duration::from_millis(20);

/// A proxy in front of one member, which slows down what that member sends to those who have dialled it.
#[derive(Debug)]
pub struct ThinLink {
    address: SocketAddr,
    member_port: u16,
    is_thin: Arc<AtomicBool>,
}

impl ThinLink {
    /// The number of messages that [`fill`](Self::fill) writes. The link takes about a minute for them.
    pub const BACKLOG: usize = 3000;

    /// Starts a proxy that is fast until it is [narrowed](Self::narrow).
    ///
    /// # Panics
    ///
    /// If no port is free.
    pub fn open() -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("some port is free");
        let address = listener.local_addr().expect("it is bound");
        let link = Self { address, member_port: ports::free(), is_thin: Arc::default() };
        let member_port = link.member_port;
        let is_thin = link.is_thin.clone();
        thread::spawn(move || {
            for dialler in listener.incoming().flatten() {
                // If the member is down, the dialler sees its connection close.
                let _ = connect(dialler, member_port, is_thin.clone());
            }
        });
        link
    }

    /// Puts a member behind the link.
    #[must_use]
    pub fn place(&self, launch: Launch) -> Launch {
        launch.port(self.member_port).with("--advertise", self.address)
    }

    /// Slows the link down.
    pub fn narrow(&self) {
        self.is_thin.store(true, Ordering::Relaxed);
    }

    /// Gives the link its full speed again.
    pub fn widen(&self) {
        self.is_thin.store(false, Ordering::Relaxed);
    }

    /// Has a member write a backlog. The message `needle` is near its end, but not among those that a welcome brings.
    pub fn fill(member: &Peer, needle: &str) {
        let filler = "x".repeat(900);
        for number in 1..Self::BACKLOG {
            let text = if number == Self::BACKLOG - 300 { needle.into() } else { format!("{number} {filler}") };
            member.tell(json!({"do": "say", "text": text}));
            // Waiting now and then keeps the member's queue of unconfirmed messages short.
            if number % 250 == 0 {
                member.ask(json!({"do": "status"}));
            }
        }
        place_of(member, &member.say("the end"));
    }
}

fn connect(dialler: TcpStream, member_port: u16, is_thin: Arc<AtomicBool>) -> io::Result<()> {
    let member = TcpStream::connect((Ipv4Addr::LOCALHOST, member_port))?;
    let from_dialler = dialler.try_clone()?;
    let to_member = member.try_clone()?;
    thread::spawn(move || carry(from_dialler, to_member, &AtomicBool::new(false)));
    thread::spawn(move || carry(member, dialler, &is_thin));
    Ok(())
}

/// Copies bytes until either side closes.
fn carry(mut from: TcpStream, mut to: TcpStream, is_thin: &AtomicBool) {
    let _ = to.set_nodelay(true);
    let mut chunk = [0; CHUNK_BYTES];
    while let Ok(length @ 1..) = from.read(&mut chunk) {
        if to.write_all(&chunk[..length]).is_err() {
            break;
        }
        if is_thin.load(Ordering::Relaxed) {
            thread::sleep(PAUSE);
        }
    }
    let _ = to.shutdown(Shutdown::Both);
}
