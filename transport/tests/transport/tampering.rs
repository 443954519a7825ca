//! Somebody on the way between two members, who changes, repeats or invents what they say.

#![allow(clippy::unwrap_used)]

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use overlay::{Address, DialError, Incarnation, Refusal, Unreachable};
use secure::{ANSWER_BYTES, RunKey};
use transport::Event;

use crate::harness::chat::Chat;
use crate::harness::raw::{Raw, RawListener};
use crate::harness::wire::{self, Hello};
use crate::harness::{Member, exchange, id, identity, link};

const STRANGER: u128 = 0xbad;

/// Listens for somebody who wants to reach `to`, and passes on what the two say. Returns its address, and all it heard.
fn eavesdrop(to: &Address) -> (Address, Arc<Mutex<Vec<u8>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let (address, heard, to) = (listener.local_addr().unwrap(), Arc::<Mutex<Vec<u8>>>::default(), to.clone());
    let record = heard.clone();
    std::thread::spawn(move || {
        let ends = [listener.accept().unwrap().0, TcpStream::connect(to.as_str()).unwrap()];
        for (from, to) in [(0, 1), (1, 0)] {
            let (mut from, mut to) = (ends[from].try_clone().unwrap(), ends[to].try_clone().unwrap());
            let record = record.clone();
            std::thread::spawn(move || {
                let mut buffer = [0; 4096];
                while let Ok(read @ 1..) = from.read(&mut buffer) {
                    record.lock().unwrap().extend_from_slice(&buffer[..read]);
                    if to.write_all(&buffer[..read]).is_err() {
                        break;
                    }
                }
                let _ = to.shutdown(Shutdown::Both);
            });
        }
    });
    (address.into(), heard)
}

#[test]
fn whoever_passes_on_all_bytes_learns_neither_names_nor_lines() {
    let (mut a, mut b) = (Member::new(1), Member::new(2));
    let (address, heard) = eavesdrop(&b.address());
    a.mesh.add_seed(address);
    a.until_reachable(b.id());
    b.until_reachable(a.id());
    exchange(&mut a, &mut b, b"meet me at noon");
    let heard = heard.lock().unwrap();
    for told in [&b"meet me at noon"[..], b"peer1", b"peer2", a.address().as_str().as_bytes(), b"default"] {
        assert!(!heard.windows(told.len()).any(|window| window == told), "{:?}", String::from_utf8_lossy(told));
    }
}

#[test]
fn a_flight_with_a_changed_bit_makes_no_link() {
    let (chat, hello) = (Chat::start(1, 2), Hello::new(STRANGER));
    let dial = |change: &dyn Fn(usize, &mut Vec<u8>)| {
        let mut raw = Raw::connect(&chat.target);
        let (dialler, mut first) = raw.first_flight(&hello);
        change(0, &mut first);
        raw.write(&first);
        let mut answer = [0; ANSWER_BYTES];
        if raw.stream.read_exact(&mut answer).is_ok()
            && let Ok((_, mut last)) = dialler.finish(&answer, &hello.to_bytes())
        {
            change(2, &mut last);
            raw.try_write(&last);
        }
        let _ = raw.stream.shutdown(Shutdown::Write);
        raw.until_closed();
    };
    for (flight, length, step) in [(0, 76, 5), (2, 297, 20)] {
        for at in (0..length).step_by(step) {
            dial(&|sent, bytes| {
                if sent == flight {
                    bytes[at] ^= 1 << (at % 8);
                }
            });
        }
    }
    let mut a = chat.end();
    assert_eq!((a.changes(id(STRANGER)), a.linked()), ((0, 0), vec![id(2)]));
}

#[test]
fn whoever_has_the_secret_and_stands_between_two_has_no_certificate_for_either() {
    let (mut a, b, listener) = (Member::new(1), Member::new(2), RawListener::new());
    let between = Hello::new(STRANGER);
    a.mesh.add_seed(listener.address());
    let (mut to_a, hers) = listener.accept(&between);
    let as_a = Hello { certificate: Some(wire::certificate_in_hello(&hers)), identity: identity(1), ..between.clone() };
    let mut to_b = Raw::greet(&b.address(), &as_a);
    assert_eq!(wire::refusal(&to_b.frame()), wire::MALFORMED);
    let (_, consent) = Raw::greet(&b.address(), &between).frame();
    let as_b = Hello { certificate: Some(wire::certificate_in_hello(&consent[4..])), identity: identity(2), ..between };
    to_a.write(&as_b.to_frame());
    assert_eq!(wire::refusal(&to_a.frame()), wire::MALFORMED);
    let _ = to_a.stream.shutdown(Shutdown::Write);
    let failed = |event| if let Event::SeedFailed { error, .. } = event { Some(error) } else { None };
    assert_eq!(a.until(failed), DialError::Refused(Refusal::Malformed));
    assert!(a.linked().is_empty() && b.linked().is_empty());
}

#[test]
fn a_certificate_that_is_not_for_this_run_and_this_connection_is_refused() {
    let (a, hello) = (Member::new(1), Hello::new(2));
    let certify =
        |group: &str, run, key: &RunKey| hello.identity.certify(group, Incarnation(run), key).as_bytes().to_vec();
    let right = certify(wire::GROUP, 1, &hello.run_key);
    let mut wrong = vec![
        certify("other", 1, &hello.run_key),
        certify(wire::GROUP, 2, &hello.run_key),
        certify(wire::GROUP, 1, &RunKey::random()),
        identity(3).certify(wire::GROUP, Incarnation(1), &hello.run_key).as_bytes().to_vec(),
        right[1..].to_vec(),
        Vec::new(),
    ];
    // One bit of each field: key, incarnation, run key, id and signature.
    wrong.extend([0, 32, 40, 72, 88, 151].map(|at| {
        let mut changed = right.clone();
        changed[at] ^= 1;
        changed
    }));
    for certificate in wrong {
        let mut raw = Raw::greet(&a.address(), &Hello { certificate: Some(certificate), ..hello.clone() });
        assert_eq!(wire::refusal(&raw.frame()), wire::MALFORMED);
    }
    assert!(a.linked().is_empty());
    Raw::link(&a.address(), &Hello { certificate: Some(right), ..hello });
}

#[test]
fn a_record_that_is_not_the_next_one_ends_the_link_and_nothing_of_it_is_told() {
    type Tamper = fn(Vec<u8>, Vec<u8>, Vec<u8>) -> Vec<u8>;
    let tampers: [(&str, Tamper); 8] = [
        ("changed", |mut one, _, _| {
            one[9] ^= 1;
            one
        }),
        ("doubled", |one, _, _| [&one[..], &one].concat()),
        ("swapped", |one, two, _| [two, one].concat()),
        ("of another link", |_, _, other| other),
        ("longer", |mut one, two, _| {
            one[1] += 1;
            [one, two].concat()
        }),
        ("shorter", |mut one, two, _| {
            one[1] -= 1;
            [one, two].concat()
        }),
        ("without a frame", |_, _, _| [&[0, 20][..], &[0; 20]].concat()),
        ("too long", |_, _, _| [&[0x40, 0x16][..], &[0; 20]].concat()),
    ];
    for (what, tamper) in tampers {
        let (mut a, b) = (Member::new(1), Member::new(4));
        let mut raw = Raw::link(&a.address(), &Hello::new(2));
        let mut elsewhere = Raw::link(&b.address(), &Hello::new(2));
        a.until_reachable(id(2));
        let message = wire::frame(wire::BULK, b"Hi");
        let [one, two] = [(); 2].map(|()| raw.records_of(&message));
        let changed = tamper(one, two, elsewhere.records_of(&message));
        raw.stream.write_all(&changed).unwrap();
        let mut told = Vec::new();
        let reason = a.until(|event| match event {
            Event::Frames { frames, .. } => {
                told.extend(frames);
                None
            }
            Event::Unreachable { reason, .. } => Some(reason),
            _ => None,
        });
        assert_eq!(reason, Unreachable::Malformed, "{what}");
        assert_eq!(told.len(), usize::from(what == "doubled"), "{what}");
    }
}

#[test]
fn a_record_with_half_a_frame_ends_the_link_even_if_the_other_half_follows() {
    let mut a = Member::new(1);
    let mut raw = Raw::link(&a.address(), &Hello::new(2));
    a.until_reachable(id(2));
    let message = wire::frame(wire::BULK, b"one two three");
    let (half, rest) = message.split_at(9);
    let records = [raw.records_of(half), raw.records_of(rest)].concat();
    raw.stream.write_all(&records).unwrap();
    assert_eq!(a.until_unreachable(id(2)), Unreachable::Malformed);
}

#[test]
fn a_link_goes_on_when_its_keys_change() {
    let (mut a, mut b) = (Member::new(1), Member::new(2));
    link(&mut a, &mut b);
    // Each is a record of its own, and a key lasts for 65,536.
    for n in 0..70_000_u32 {
        while a.mesh.is_congested() {
            std::thread::yield_now();
        }
        a.mesh.send(b.id(), overlay::Class::Urgent, &n.to_be_bytes()).unwrap();
    }
    let messages = b.messages_until(a.id(), &69_999_u32.to_be_bytes());
    assert_eq!(messages.len(), 70_000);
    exchange(&mut a, &mut b, b"afterwards");
}

/// Passes the state in a greeting on to another peer, as a neighbour does.
fn pass_on(from: &mut Raw, to: &mut Raw) {
    let greeting =
        std::iter::repeat_with(|| from.frame()).find(|(_, body)| body.starts_with(&[0, 0, 0, 5, 0, 0, 0, 0]));
    let state = &greeting.unwrap().1[8..];
    to.write(&wire::frame(wire::CONTROL, &[&[0, 0, 0, 5, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0, 1], state].concat()));
}

#[test]
fn whoever_relays_messages_can_drop_them_and_nothing_else() {
    let (mut a, mut b, between) = (Member::new(1), Member::new(3), Hello::new(2));
    let mut to_a = Raw::link(&a.address(), &between);
    let mut to_b = Raw::link(&b.address(), &between);
    pass_on(&mut to_a, &mut to_b);
    pass_on(&mut to_b, &mut to_a);
    for raw in [&mut to_a, &mut to_b] {
        raw.write(&between.state(2, &[a.id(), b.id()]));
    }
    a.until_reachable(b.id());
    b.until_reachable(a.id());
    let mut relayed = |text: &[u8]| {
        a.send(b.id(), text);
        std::iter::repeat_with(|| to_a.frame()).find(|(kind, _)| *kind == 5).unwrap().1
    };
    let (first, second) = (relayed(b"first"), relayed(b"second"));
    assert!(!first.windows(5).any(|window| window == b"first"));
    let changed = |at: usize, with: u8| {
        let mut frame = first.clone();
        frame[at] ^= with;
        frame
    };
    let invented = [&first[..41], b"an invented message of some length"].concat();
    let of_another = [between.identity.id().uuid().as_bytes(), &first[16..]].concat();
    // The sender, its run and the receiver; the number, the message and the tag.
    let frames = [changed(0, 1), changed(23, 1), changed(24, 1), changed(48, 1), changed(50, 1), changed(69, 1)];
    for frame in frames.into_iter().chain([invented, of_another]) {
        to_b.write(&wire::frame(5, &frame));
    }
    to_b.write(&wire::frame(4, &first));
    // Only the number of links that are left may change.
    for frame in [changed(40, 0x80), first.clone(), second.clone(), second] {
        to_b.write(&wire::frame(5, &frame));
    }
    to_b.write(&wire::frame(5, &relayed(b"last")));
    let messages = b.messages_until(id(1), b"last");
    assert_eq!(messages, [b"first".to_vec(), b"second".to_vec(), b"last".to_vec()]);
}
