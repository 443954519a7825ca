//! A full mesh of blocking TCP on loopback, with a thread for each reader.

use std::collections::BTreeMap;
use std::io::{self, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::thread;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

const REDIAL: Duration = Duration::from_millis(20);
const READ_BYTES: usize = 256 * 1024;

/// The link to each other member, with the bytes that wait for it.
pub struct Mesh(BTreeMap<u16, (TcpStream, Vec<u8>)>);

impl Mesh {
    /// Dials the members before this one, and accepts those after it.
    pub fn connect(id: u16, count: u16, base_port: u16) -> io::Result<Self> {
        let (listener, mut links) = (TcpListener::bind((Ipv4Addr::LOCALHOST, base_port + id))?, BTreeMap::new());
        for other in 0..id {
            let mut stream = loop {
                match TcpStream::connect((Ipv4Addr::LOCALHOST, base_port + other)) {
                    Ok(stream) => break stream,
                    Err(_) => thread::sleep(REDIAL),
                }
            };
            stream.write_all(&id.to_le_bytes())?;
            links.insert(other, (stream, Vec::new()));
        }
        for _ in id + 1..count {
            let (mut stream, mut other) = (listener.accept()?.0, [0; 2]);
            stream.read_exact(&mut other)?;
            links.insert(u16::from_le_bytes(other), (stream, Vec::new()));
        }
        links.values().try_for_each(|(stream, _)| stream.set_nodelay(true))?;
        Ok(Self(links))
    }

    /// Passes each message that arrives to `deliver`, on the thread of its link.
    pub fn listen<T: DeserializeOwned>(&self, deliver: impl Fn(T) + Clone + Send + 'static) -> io::Result<()> {
        for (stream, _) in self.0.values() {
            let (mut stream, deliver) = (BufReader::with_capacity(READ_BYTES, stream.try_clone()?), deliver.clone());
            thread::spawn(move || -> bincode::Result<()> {
                let (mut length, mut bytes) = ([0; 8], Vec::new());
                loop {
                    stream.read_exact(&mut length)?;
                    bytes.resize(u64::from_le_bytes(length) as usize, 0);
                    stream.read_exact(&mut bytes)?;
                    deliver(bincode::deserialize(&bytes)?);
                }
            });
        }
        Ok(())
    }

    pub fn queue(&mut self, to: u16, message: &impl Serialize) -> bincode::Result<()> {
        let Some((_, waiting)) = self.0.get_mut(&to) else { return Ok(()) };
        bincode::serialize_into(waiting, &(bincode::serialized_size(message)?, message))
    }

    /// Sends what waits in one write for each link, and forgets the links that are broken.
    pub fn flush(&mut self) {
        self.0.retain(|_, (stream, waiting)| stream.write_all(waiting).map(|()| waiting.clear()).is_ok());
    }
}
