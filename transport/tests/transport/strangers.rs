//! Strangers on the port of a member: what they get to hear, and what they cost.

#![allow(clippy::unwrap_used)]

use std::io::Read as _;
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use overlay::{Address, PROTOCOL_VERSION};
use secure::{PlainRefusal, Secret, Secrets};
use socket2::{Domain, Socket, Type};
use transport::Config;

use crate::harness::chat::Chat;
use crate::harness::raw::Raw;
use crate::harness::wire::{self, Hello};
use crate::harness::{self, Member, config, eventually, id, identity};

const STRANGER: u128 = 0xbad;

/// How long a member may need to join, whoever else is at the handshake filter.
const JOIN_LIMIT: Duration = Duration::from_secs(1);

fn secrets() -> Secrets {
    Secrets::new(Secret::random())
}

/// All that the other end says until it closes.
fn last_words(raw: &mut Raw) -> Vec<u8> {
    let mut said = Vec::new();
    let _ = raw.stream.shutdown(std::net::Shutdown::Write);
    // A connection may be reset after the last of them.
    let _ = raw.stream.read_to_end(&mut said);
    said
}

#[test]
fn whoever_has_another_secret_or_group_hears_twelve_bytes_that_are_the_same_for_both() {
    let theirs = secrets();
    let mut a = Member::start(Config { secrets: theirs.clone(), ..config(1) });
    let refusal = PlainRefusal::NotLetIn.to_bytes(PROTOCOL_VERSION);
    for hello in [
        Hello::new(STRANGER),
        Hello { secrets: secrets(), ..Hello::new(STRANGER) },
        Hello { secrets: theirs.clone(), group: "other".into(), ..Hello::new(STRANGER) },
    ] {
        let mut raw = Raw::connect(&a.address());
        let (_, first) = raw.first_flight(&hello);
        raw.write(&first);
        assert_eq!(last_words(&mut raw), refusal);
    }
    let _linked = Raw::link(&a.address(), &Hello { secrets: theirs, ..Hello::new(2) });
    a.until_reachable(id(2));
    assert_eq!(a.changes(id(STRANGER)), (0, 0));
}

/// The hello of versions 2 to 4: a frame without encryption.
fn early_hello(version: u16) -> Vec<u8> {
    let peer = [&[7; 16][..], &[0; 8], &[0; 7], &[1, b'x'], &[0; 7], &[3], b"h:1", &[0, 0]].concat();
    let group = [&[0, 0, 0, 0, 0, 0, 0, 7][..], b"default"].concat();
    let body = [&[0; 4][..], b"meshchat", &version.to_be_bytes(), &group, &peer, &[0]].concat();
    wire::frame(wire::CONTROL, &body)
}

#[test]
fn every_other_version_is_refused_in_words_that_it_understands() {
    for secrets in [secrets(), Secrets::new(Secret::open())] {
        let mut a = Member::start(Config { secrets, ..config(1) });
        for early in [2, 3, 4] {
            let mut raw = Raw::connect(&a.address());
            raw.write(&early_hello(early));
            let [high, low] = PROTOCOL_VERSION.to_be_bytes();
            let body = [&[0, 0, 0, 1][..], &[0; 16], &[0; 4], &[high, low]].concat();
            assert_eq!(last_words(&mut raw), wire::frame(wire::CONTROL, &body), "version {early}");
        }
        let mut raw = Raw::connect(&a.address());
        let later = (PROTOCOL_VERSION + 1).to_be_bytes();
        raw.write(&[&b"folkmoot"[..], &later, b"\x01\0", &[9; 64]].concat());
        assert_eq!(last_words(&mut raw), PlainRefusal::Version.to_bytes(PROTOCOL_VERSION));
        a.drain();
        assert!(a.linked().is_empty());
    }
}

#[test]
fn what_is_no_peer_gets_no_answer() {
    let a = Member::new(1);
    let hello = Hello::new(STRANGER);
    for (at, byte) in [(10, 0), (10, 3), (10, 255), (11, 1), (0, b'F')] {
        let mut raw = Raw::connect(&a.address());
        let (_, mut first) = raw.first_flight(&hello);
        first[at] = byte;
        raw.write(&first);
        raw.until_closed();
    }
    for request in ["GET / HTTP/1.1\r\n\r\n", "SSH-2.0-OpenSSH_9.9\r\n", "\x16\x03\x01\x02\0\x01\0\x01\u{7f}"] {
        let mut raw = Raw::connect(&a.address());
        raw.write(request.as_bytes());
        assert_eq!(last_words(&mut raw), [0; 0], "{request}");
    }
}

#[test]
fn a_first_flight_that_was_recorded_gets_no_answer_and_from_a_later_run_only_one() {
    let (mut a, hello) = (Member::new(1), Hello::new(2));
    let mut raw = Raw::connect(&a.address());
    let (_, first) = raw.first_flight(&hello);
    raw.write(&first);
    raw.read(96);
    let later = Member::new(3);
    for (member, mut answers) in [(&a, 0), (&later, 1)] {
        for _ in 0..100 {
            let mut replay = Raw::connect(&member.address());
            replay.write(&first);
            let said = last_words(&mut replay);
            assert!(said.is_empty() || said.len() == 96 && answers == 1, "{said:?}");
            answers -= i32::from(!said.is_empty());
        }
        assert_eq!(answers, 0);
    }
    a.drain();
    assert_eq!((a.changes(id(2)), a.linked(), later.linked()), ((0, 0), vec![], vec![]));
}

/// Connects from another address of this machine.
fn connect_from(ip: [u8; 4], to: &Address) -> TcpStream {
    let socket = Socket::new(Domain::IPV4, Type::STREAM, None).unwrap();
    socket.bind(&SocketAddr::from((ip, 0)).into()).unwrap();
    socket.connect(&to.as_str().parse::<SocketAddr>().unwrap().into()).unwrap();
    socket.into()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_crowd_from_one_address_does_not_push_out_a_member_from_another() {
    let (chat, hello) = (Chat::start(1, 2), Hello::new(3));
    let mut member = Raw::over(connect_from([127, 0, 0, 2], &chat.target));
    let crowd: Vec<_> = (0..200).map(|_| Raw::connect(&chat.target)).collect();
    chat.goes_on();
    let (dialler, first) = member.first_flight(&hello);
    member.write(&first);
    let answer = member.read(96).try_into().unwrap();
    let (channel, last) = dialler.finish(&answer, &hello.to_bytes()).unwrap();
    member.write(&last);
    member.seal(channel);
    assert_eq!(harness::raw::consents(&member.frame()), id(1));
    eventually("the crowd is small", || crowd.iter().filter(|raw| raw.is_open_and_silent()).count() <= 64);
    chat.end();
}

/// Makes up to a thousand connections a second, of every useless kind, until told to stop.
fn flood(to: Address, secrets: Secrets, count: Arc<AtomicUsize>, stop: Arc<AtomicBool>) -> JoinHandle<()> {
    std::thread::spawn(move || {
        let hello = Hello { secrets, ..Hello::new(STRANGER) };
        let mut held = std::collections::VecDeque::new();
        let recorded = Raw::connect(&to).first_flight(&hello).1;
        while !stop.load(SeqCst) {
            let mut raw = Raw::connect(&to);
            match count.fetch_add(1, SeqCst) % 4 {
                0 => {}
                1 => _ = raw.try_write(&recorded[..38]),
                2 => _ = raw.try_write(&[b"folkmoot\0\x05\x01\0", &[7; 64][..]].concat()),
                _ => _ = raw.try_write(&recorded),
            }
            held.push_back(raw);
            if held.len() > 300 {
                held.pop_front();
            }
            // The pace of the flood; nothing waits for it.
            std::thread::sleep(Duration::from_millis(1));
        }
    })
}

#[test]
fn a_member_joins_during_a_flood_of_junk() {
    let secrets = secrets();
    let mut a = Member::start(Config { secrets: secrets.clone(), ..config(1) });
    let (count, stop) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicBool::new(false)));
    let flooder = flood(a.address(), secrets.clone(), count.clone(), stop.clone());
    let mut times = Vec::new();
    for n in 2..7 {
        eventually("the flood has grown", || count.load(SeqCst) >= 100 * (n - 1) as usize);
        let newcomer = Member::start(Config { secrets: secrets.clone(), ..config(n) });
        let begun = Instant::now();
        newcomer.mesh.add_seed(a.address());
        a.until_reachable(id(n));
        times.push(begun.elapsed());
    }
    times.sort_unstable();
    testkit::timing("median join during a flood of junk", times[2], JOIN_LIMIT);
    stop.store(true, SeqCst);
    flooder.join().unwrap();
    assert_eq!(a.changes(id(STRANGER)), (0, 0));
}

#[test]
fn one_identity_has_one_link_however_often_it_dials() {
    let a = Member::new(1);
    let _first = Raw::link(&a.address(), &Hello::new(2));
    eventually("linked", || a.linked() == [identity(2).id()]);
    for _ in 0..100 {
        let mut again = Raw::greet(&a.address(), &Hello::new(2));
        assert_eq!(wire::refusal(&again.frame()), wire::DUPLICATE);
    }
    assert_eq!(a.linked(), [id(2)]);
}
