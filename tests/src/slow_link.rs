//! A proxy that delivers late, like a long cable or a server that takes its time.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use crate::ports;

/// Returns the time by which some bytes are delayed, in either direction.
pub type Delay = fn(&[u8]) -> Duration;

/// A proxy in front of one port of a member.
#[derive(Clone, Copy, Debug)]
pub struct SlowLink {
    /// Where others connect.
    pub address: SocketAddr,
    /// Where the member must listen.
    pub inner_port: u16,
}

impl SlowLink {
    /// Starts a proxy.
    ///
    /// # Panics
    ///
    /// If no port is free.
    pub fn open(delay: Delay) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).expect("some port is free");
        let link = Self { address: listener.local_addr().expect("it is bound"), inner_port: ports::free() };
        thread::spawn(move || {
            for outer in listener.incoming().flatten() {
                // If the member is down, the other side sees its connection close.
                let _ = connect(&outer, link.inner_port, delay);
            }
        });
        link
    }
}

fn connect(outer: &TcpStream, inner_port: u16, delay: Delay) -> io::Result<()> {
    let inner = TcpStream::connect((Ipv4Addr::LOCALHOST, inner_port))?;
    carry(outer.try_clone()?, inner.try_clone()?, delay)?;
    carry(inner, outer.try_clone()?, delay)
}

/// Copies bytes until either side closes. One thread reads on while another waits, so that delays do not add up.
fn carry(mut from: TcpStream, mut to: TcpStream, delay: Delay) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (queue, chunks) = mpsc::channel();
    thread::spawn(move || {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            let chunk = buffer[..length].to_vec();
            if queue.send((Instant::now() + delay(&chunk), chunk)).is_err() {
                break;
            }
        }
    });
    thread::spawn(move || {
        for (due, chunk) in chunks {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            if to.write_all(&chunk).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    });
    Ok(())
}
