//! A member that does the least: blocking TCP to every other, a thread for each connection.
//!
//! A message is its length (u32, little-endian) and its bytes. A flood is written 64 KiB at a time, a paced message by
//! itself. Nobody is found or lost, nothing waits in queues, nobody leads.
//!
//! An entry goes to all others, and each answers. In memory it is over when the last answer is there: a round trip
//! through all sockets. With a directory each member, the first one too, appends to a file and syncs it at once. The
//! entry is over at the moment at which more than half have done so: the *quorum floor*.

use std::hint::black_box;
use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::process;
use std::sync::mpsc::{self, Receiver, Sender as Answers};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use crate::cipher::Direction;
use crate::clock::now_ns;
use crate::contract::{Go, Header, Kind, Place};
use crate::journal::Journal;
use crate::orders::{self, Sender};
use crate::report::Report;
use crate::tally::Tally;

/// The bytes of a flood that go into one write. One read takes up to twice as many.
const BATCH_BYTES: usize = 64 * 1024;

const LENGTH_BYTES: usize = 4;

/// The longest time until the others listen.
const PATIENCE: Duration = Duration::from_secs(20);

/// Runs a member until stdin ends; its process ends with it. One that encrypts knows no entries.
///
/// # Errors
///
/// It cannot listen, or another does not; or its directory cannot be written.
pub fn run(place: Place, encrypts: bool) -> Result<(), String> {
    let links = connect(&place).map_err(|error| format!("no full mesh: {error}"))?;
    let journal = place.data_dir.as_deref().map(Journal::create).transpose().map_err(|error| error.to_string())?;
    let journal = journal.map(|journal| Arc::new(Mutex::new(journal)));
    let tally = Arc::new(Mutex::new(Tally::default()));
    let (answers, answered) = mpsc::channel();
    for (id, stream) in &links {
        let stream = stream.try_clone().map_err(|error| error.to_string())?;
        let direction = encrypts.then(|| Direction::new(*id, place.id));
        let (tally, journal, answers) = (Arc::clone(&tally), journal.clone(), answers.clone());
        let (id, mut receiver) = (*id, Inbound { stream, direction, tally, journal, answers });
        thread::spawn(move || {
            // However it ends, the connection is no longer of use.
            let _ = receiver.receive();
            println!("{}", Report::Closed { at: now_ns(), member: id });
        });
    }
    println!("{}", Report::Ready);
    let outbound = |(id, stream)| (stream, encrypts.then(|| Direction::new(place.id, id)));
    let streams = links.into_iter().map(outbound).collect();
    orders::serve(&mut Wires { streams, sealed: Vec::new(), journal, answered });
    process::exit(0)
}

/// Dials those before it, and is dialled by those after it. Who dials says which one it is.
fn connect(place: &Place) -> io::Result<Vec<(u16, TcpStream)>> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, place.port()))?;
    let mut links = Vec::new();
    for id in 0..place.id {
        let mut stream = dial(place.base_port + id)?;
        stream.write_all(&place.id.to_le_bytes())?;
        links.push((id, stream));
    }
    while links.len() + 1 < usize::from(place.count) {
        let (mut stream, _) = listener.accept()?;
        let mut id = [0; 2];
        stream.read_exact(&mut id)?;
        links.push((u16::from_le_bytes(id), stream));
    }
    for (_, stream) in &links {
        stream.set_nodelay(true)?;
    }
    Ok(links)
}

fn dial(port: u16) -> io::Result<TcpStream> {
    let began = Instant::now();
    loop {
        match TcpStream::connect((Ipv4Addr::LOCALHOST, port)) {
            Err(_) if began.elapsed() < PATIENCE => thread::sleep(Duration::from_millis(5)),
            outcome => return outcome,
        }
    }
}

/// The receiving end of a connection.
struct Inbound {
    stream: TcpStream,
    direction: Option<Direction>,
    tally: Arc<Mutex<Tally>>,
    journal: Option<Arc<Mutex<Journal>>>,
    answers: Answers<u64>,
}

impl Inbound {
    fn receive(&mut self) -> io::Result<()> {
        let mut buffer = vec![0; 2 * BATCH_BYTES];
        // Messages to `opened`, then records to `filled`.
        let (mut opened, mut filled) = (0, 0);
        loop {
            if filled == buffer.len() {
                buffer.resize(2 * filled, 0);
            }
            match self.stream.read(&mut buffer[filled..])? {
                0 => return Ok(()),
                read => filled += read,
            }
            let mut sealed = filled;
            match &mut self.direction {
                None => opened = filled,
                Some(direction) => {
                    let (length, rest) = direction.open(&mut buffer[opened..filled], 0);
                    (opened, sealed) = (opened + length, opened + rest);
                }
            }
            let taken = self.take_messages(&buffer[..opened])?;
            buffer.copy_within(taken..opened, 0);
            buffer.copy_within(sealed..filled, opened - taken);
            (opened, filled) = (opened - taken, opened - taken + filled - sealed);
        }
    }

    /// Takes the whole messages at the front of `buffer`; how many bytes they are.
    fn take_messages(&self, buffer: &[u8]) -> io::Result<usize> {
        let mut tally = lock(&self.tally);
        let mut rest = buffer;
        while let Some((length, after)) = rest.split_first_chunk::<LENGTH_BYTES>()
            && let Some((message, after)) = after.split_at_checked(u32::from_le_bytes(*length) as usize)
        {
            match Header::of_bytes(message) {
                Some(header) if header.kind == Kind::Append => self.answer(header)?,
                Some(header) if header.kind == Kind::Applied => {
                    // Nobody listens any more when the process ends.
                    let _ = self.answers.send(header.sent_ns);
                }
                Some(header) => tally.note(header).into_iter().for_each(|report| println!("{report}")),
                None => {}
            }
            rest = after;
        }
        Ok(buffer.len() - rest.len())
    }

    /// Answers an entry with the time at which it was kept.
    fn answer(&self, entry: Header) -> io::Result<()> {
        if let Some(journal) = &self.journal {
            lock(journal).append()?;
        }
        let kept = Header { kind: Kind::Applied, sent_ns: now_ns(), ..entry };
        { &self.stream }.write_all(&framed(kept, Header::BYTES))
    }
}

/// The sending end of every connection.
struct Wires {
    streams: Vec<(TcpStream, Option<Direction>)>,
    /// The records for one stream.
    sealed: Vec<u8>,
    journal: Option<Arc<Mutex<Journal>>>,
    answered: Receiver<u64>,
}

impl Wires {
    /// A member that is gone misses it; its reader tells.
    fn write(&mut self, bytes: &[u8]) {
        for (stream, direction) in &mut self.streams {
            let _ = match direction {
                None => stream.write_all(bytes),
                Some(direction) => {
                    self.sealed.clear();
                    direction.seal(bytes, &mut self.sealed);
                    stream.write_all(&self.sealed)
                }
            };
        }
    }

    /// Sends entries, one after the other; how long each took, in ns.
    fn append(&mut self, go: &Go) -> io::Result<Vec<u64>> {
        let mut taken = Vec::new();
        for _ in 0..go.n {
            let began = now_ns();
            self.write(&framed(go.header(began), go.size));
            let mut kept = Vec::new();
            if let Some(journal) = &self.journal {
                lock(journal).append()?;
                kept.push(now_ns());
            }
            kept.extend(self.answered.iter().take(self.streams.len()));
            kept.sort_unstable();
            let over = if self.journal.is_some() { kept[kept.len() / 2] } else { now_ns() };
            taken.push(over.saturating_sub(began));
        }
        Ok(taken)
    }
}

impl Sender for Wires {
    fn flood(&mut self, go: &Go) {
        if go.kind == Kind::Append {
            match self.append(go) {
                Ok(taken) => println!("{}", Report::latency(go.phase, taken)),
                Err(error) => eprintln!("phase {}: {error}", go.phase),
            }
            return;
        }
        // Each message is put into the batch by itself, as one must whose messages differ.
        let message = framed(go.header(0), go.size);
        let mut batch = Vec::with_capacity(BATCH_BYTES + message.len());
        for _ in 0..go.n {
            batch.extend_from_slice(black_box(&message));
            if batch.len() >= BATCH_BYTES {
                self.write(&batch);
                batch.clear();
            }
        }
        self.write(&batch);
    }

    fn send(&mut self, go: &Go) {
        self.write(&framed(go.header(now_ns()), go.size));
    }
}

fn framed(header: Header, size: usize) -> Vec<u8> {
    let size = size.max(Header::BYTES);
    let mut message = vec![0; LENGTH_BYTES + size];
    let length = u32::try_from(size).expect("a message of a benchmark is shorter than 4 GiB");
    message[..LENGTH_BYTES].copy_from_slice(&length.to_le_bytes());
    message[LENGTH_BYTES..][..Header::BYTES].copy_from_slice(&header.to_bytes());
    message
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
