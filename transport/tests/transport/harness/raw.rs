//! A peer played by hand on a raw socket. `secure` seals what it says.

use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use overlay::{Address, PROTOCOL_VERSION, PeerId};
use secure::{
    ANSWER_BYTES, Acceptor, Channel, Cipher, Dialler, FirstFlight, LENGTH_BYTES, Opened, Opener, Preamble, Sealer,
    last_flight_length, record_length,
};

use super::DEADLINE;
use super::wire::{self, Hello};

/// One end of a connection, with blocking reads that end at the deadline.
pub struct Raw {
    pub stream: TcpStream,
    /// Before the handshake bytes go out as they are, and come in so.
    sealer: Option<Sealer>,
    opener: Option<Opener>,
    /// Frames that were opened, and not read yet.
    opened: Vec<u8>,
}

impl Raw {
    pub fn connect(to: &Address) -> Self {
        Self::over(TcpStream::connect(to.as_str()).unwrap())
    }

    pub fn over(stream: TcpStream) -> Self {
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        stream.set_write_timeout(Some(DEADLINE)).unwrap();
        Self { stream, sealer: None, opener: None, opened: Vec::new() }
    }

    /// Dials a member, and proves everything. The next frame is its answer.
    pub fn greet(to: &Address, hello: &Hello) -> Self {
        let mut raw = Self::connect(to);
        let (dialler, first) = raw.first_flight(hello);
        raw.write(&first);
        let answer: [u8; ANSWER_BYTES] = raw.read(ANSWER_BYTES).try_into().unwrap();
        let (channel, last) = dialler.finish(&answer, &hello.to_bytes()).unwrap();
        raw.write(&last);
        raw.seal(channel);
        raw
    }

    /// The first flight of a dialler, and what finishes its handshake.
    pub fn first_flight(&self, hello: &Hello) -> (Dialler, Vec<u8>) {
        let preamble = Preamble { version: PROTOCOL_VERSION, cipher: Cipher::fastest() };
        Dialler::start(preamble, &hello.group, hello.secrets.first(), &hello.run_key)
    }

    /// Speaks in records from here on.
    pub fn seal(&mut self, channel: Channel) {
        (self.sealer, self.opener) = (Some(channel.sealer), Some(channel.opener));
    }

    /// Dials a member and becomes linked to it.
    pub fn link(to: &Address, hello: &Hello) -> Self {
        let mut raw = Self::greet(to, hello);
        let (kind, body) = raw.frame();
        assert_eq!((kind, &body[..4]), (wire::CONTROL, [0; 4].as_slice()), "no consent: {body:?}");
        raw.write(&wire::up());
        raw.write(&hello.state(1, &[wire::id_in_hello(&body[4..])]));
        raw
    }

    /// The sending half; this one can only read afterwards.
    pub fn writer(&mut self) -> Self {
        Self { sealer: self.sealer.take(), ..Self::over(self.stream.try_clone().unwrap()) }
    }

    pub fn write(&mut self, bytes: &[u8]) {
        assert!(self.try_write(bytes), "the other end has closed");
    }

    /// Writes as much of it as the other end allows; false once it has closed.
    pub fn try_write(&mut self, bytes: &[u8]) -> bool {
        let sealed = self.records_of(bytes);
        self.stream.write_all(&sealed).is_ok()
    }

    /// The records that hold these frames. Before the handshake, and if they are too few for a record, they stay as
    /// they are.
    pub fn records_of(&mut self, bytes: &[u8]) -> Vec<u8> {
        let Some(sealer) = self.sealer.as_mut().filter(|_| bytes.len() >= 5) else { return bytes.to_vec() };
        let mut sealed = Vec::new();
        wire::records(bytes).into_iter().for_each(|frames| sealer.seal(&[frames], &mut sealed));
        sealed
    }

    pub fn read(&mut self, bytes: usize) -> Vec<u8> {
        while self.opener.is_some() && self.opened.len() < bytes {
            let mut record = self.read_stream(LENGTH_BYTES);
            record.extend(self.read_stream(record_length(*record.first_chunk().unwrap()).unwrap()));
            let opener = self.opener.as_mut().unwrap();
            self.opened.extend(opener.open_next(&mut record, &mut Opened::default()).unwrap().unwrap());
        }
        if self.opener.is_some() { self.opened.drain(..bytes).collect() } else { self.read_stream(bytes) }
    }

    fn read_stream(&mut self, bytes: usize) -> Vec<u8> {
        let mut buffer = vec![0; bytes];
        self.stream.read_exact(&mut buffer).unwrap();
        buffer
    }

    /// One whole frame: its kind and its body.
    pub fn frame(&mut self) -> (u8, Vec<u8>) {
        let header = self.read(5);
        let length = u32::from_be_bytes(*header.first_chunk().unwrap()) as usize;
        (header[4], self.read(length - 1))
    }

    /// Reads what is left until the other end closes or resets.
    pub fn until_closed(&mut self) {
        let mut buffer = [0; 4096];
        loop {
            match self.stream.read(&mut buffer) {
                Ok(1..) => {}
                Ok(0) => return,
                Err(error) if error.kind() == std::io::ErrorKind::Interrupted => {}
                Err(error) => {
                    assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset, "not closed: {error}");
                    return;
                }
            }
        }
    }

    /// Reads a little at a time, with a pause after each, and proves that it lives, until the other end closes.
    pub fn sip(mut self, bytes: usize, pause: std::time::Duration) {
        let (mut buffer, mut received, mut pings, mut seen) = (vec![0; bytes], Vec::new(), 0, 0);
        while let Ok(taken @ 1..) = self.stream.read(&mut buffer) {
            received.extend_from_slice(&buffer[..taken]);
            let (opener, mut opened) = (self.opener.as_mut().unwrap(), Opened::default());
            while opener.open_next(&mut received, &mut opened).unwrap().is_some() {}
            self.opened.extend(&received[..opened.frames]);
            received.drain(..opened.rest);
            while let Some(length) = self.opened.first_chunk().map(|length| u32::from_be_bytes(*length) as usize + 4)
                && length <= self.opened.len()
            {
                let frame: Vec<u8> = self.opened.drain(..length).collect();
                if let Some(sequence) = wire::ping_sequence(&frame[5..]).filter(|_| frame[4] == wire::CONTROL) {
                    (pings, seen) = (pings + 1, sequence);
                    self.try_write(&wire::ping(pings, seen));
                }
            }
            std::thread::sleep(pause);
        }
        assert!(seen > 0, "never pinged");
    }

    /// Returns true if the other end holds the connection and has said nothing.
    pub fn is_open_and_silent(&self) -> bool {
        self.stream.set_nonblocking(true).unwrap();
        let peeked = self.stream.peek(&mut [0]);
        self.stream.set_nonblocking(false).unwrap();
        peeked.is_err_and(|error| error.kind() == std::io::ErrorKind::WouldBlock)
    }
}

/// A peer by hand that is dialled.
pub struct RawListener {
    listener: TcpListener,
}

impl RawListener {
    pub fn new() -> Self {
        let listener = super::on_unused_port(TcpListener::bind);
        listener.set_nonblocking(true).unwrap();
        Self { listener }
    }

    pub fn address(&self) -> Address {
        Address::from(self.listener.local_addr().unwrap())
    }

    /// Accepts one connection, and nothing that comes over it.
    pub fn accept_silently(&self) -> Raw {
        let mut accepted = None;
        super::eventually("somebody dials", || {
            accepted = self.listener.accept().ok();
            accepted.is_some()
        });
        let (stream, _) = accepted.unwrap();
        stream.set_nonblocking(false).unwrap();
        Raw::over(stream)
    }

    /// Accepts one connection as the peer of this hello, and the dialler's hello that comes over it.
    pub fn accept(&self, hello: &Hello) -> (Raw, Vec<u8>) {
        let mut raw = self.accept_silently();
        let (acceptor, answer) = answer(&raw.read(76), hello);
        raw.write(&answer);
        let prefix = raw.read(2);
        let last = raw.read(last_flight_length(prefix.try_into().unwrap()).unwrap());
        let (channel, introduction) = acceptor.finish(&last).unwrap();
        raw.seal(channel);
        (raw, introduction)
    }

    /// Accepts one connection and consents to it as peer `n`; it is linked once the dialler says so.
    pub fn accept_as(&self, n: u128) -> Raw {
        let hello = Hello::new(n).at(&self.address());
        let (mut raw, dialler) = self.accept(&hello);
        raw.write(&hello.to_frame());
        assert_eq!(raw.read(9), wire::up());
        raw.write(&hello.state(1, &[wire::id_in_hello(&dialler)]));
        raw
    }
}

/// Returns the answer of this hello's peer to a first flight.
pub fn answer(first: &[u8], hello: &Hello) -> (Acceptor, [u8; ANSWER_BYTES]) {
    let (start, flight) = first.split_first_chunk().unwrap();
    let preamble = Preamble::read(start, PROTOCOL_VERSION).unwrap();
    let first = FirstFlight::check(preamble, flight.try_into().unwrap(), &hello.group, &hello.secrets);
    first.expect("it has the secret").answer(&hello.run_key).unwrap()
}

/// The id of the peer that consents in this frame.
pub fn consents(frame: &(u8, Vec<u8>)) -> PeerId {
    assert_eq!((frame.0, &frame.1[..4]), (wire::CONTROL, [0; 4].as_slice()));
    wire::id_in_hello(&frame.1[4..])
}
