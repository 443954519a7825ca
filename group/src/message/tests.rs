//! Messages between members, encoded and decoded.

use super::golden::{golden, said};
use super::*;
use crate::body::{Body, Line};
use crate::timestamp::Timestamp;

#[test]
fn a_body_is_its_bytes_and_a_line_is_told_by_them() {
    let line = Line { name: "al".parse().unwrap(), sent_at: Timestamp::from_millis(8), text: "Hi".into() };
    let line = overlay::encode(&Body::Line(line)).unwrap();
    let entry = Body::Entry { kind: 5, bytes: Bytes::from_static(b"Hi") };
    let entry = overlay::encode(&entry).unwrap();
    assert!(Body::is_line(&line) && !Body::is_line(&entry));
    let hex: String = entry.iter().map(|byte| format!("{byte:02x}")).collect();
    assert_eq!(hex, format!("000000010005{:016x}4869", 2));
}

#[test]
fn a_proposal_and_a_vote_are_told_by_their_bytes() {
    let (name, sent_at) = ("al".parse::<Name>().unwrap(), Timestamp::from_millis(8));
    let open = Body::Open { name: name.clone(), sent_at, text: "Hi".into() };
    let vote = Body::Vote { proposal: said(), name, consent: true };
    let (b, al) = (format!("{:032x}", 0x0b), format!("{:016x}616c", 2));
    for (body, golden) in
        [(open, format!("00000002{al}{:016x}{:016x}4869", 8, 2)), (vote, format!("00000003{b}{:016x}{al}01", 5))]
    {
        let bytes = overlay::encode(&body).unwrap();
        assert!(Body::is_of_proposals(&bytes) && !Body::is_line(&bytes));
        assert_eq!(bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), golden);
    }
}

#[test]
fn every_message_has_its_golden_bytes_and_comes_back_as_it_was() {
    for (message, golden) in golden() {
        let frame = message.to_frame().unwrap();
        let hex: String = frame.iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(hex, format!("00{golden}"), "{message:?}");
        match read_frame(Bytes::from(frame)).unwrap() {
            Incoming::Message(read) => assert_eq!(*read, message),
            other => panic!("{other:?}"),
        }
    }
}

#[test]
fn a_batch_that_is_named_by_its_running_hash_differs_only_in_its_kind() {
    // The frame's kind, the message's kind, the ballot, two lengths, and three zeros come first.
    const KIND: usize = 1 + 4 + 48 + 2 * 8 + 3;
    let (known, _) = golden().into_iter().find(|(message, _)| matches!(message, Message::Compact(_))).unwrap();
    let mut frame = known.to_frame().unwrap();
    assert_eq!(std::mem::replace(&mut frame[KIND], 2), 1);
    let Ok(Incoming::Message(chained)) = read_frame(frame.clone().into()) else { panic!("kind 2 is refused") };
    assert_eq!(format!("{chained:?}"), format!("{known:?}").replace("Known(", "Chained("));
    assert_eq!(chained.to_frame().unwrap(), frame);
}

/// The document serves as test vectors for programs in other languages, and for tests with strange input.
#[test]
fn the_documents_have_the_golden_bytes_of_every_message() {
    let vector = |(message, golden): (Message, String)| format!("{} 00{golden}\n", message.kind());
    let vectors: String = golden().into_iter().map(vector).collect();
    let written = include_str!("../../../docs/internals/messages.txt");
    let written: String = written.split_inclusive('\n').filter(|line| !line.starts_with('#')).collect();
    assert!(written == vectors, "docs/internals/messages.txt, behind its first lines, should be:\n{vectors}");
}

#[test]
fn a_cast_is_its_bytes_behind_one() {
    let frame = Bytes::from_static(b"\x01Hi");
    assert!(matches!(read_frame(frame).unwrap(), Incoming::Cast(bytes) if bytes == "Hi"));
}

#[test]
fn what_is_no_message_is_an_error() {
    for frame in [&b""[..], b"\x02", b"\x00", b"\x00\0\0\0\x63", b"\x00\0\0\0\x01\0"] {
        assert!(read_frame(Bytes::copy_from_slice(frame)).is_err(), "{frame:?}");
    }
    // The decoder refuses an invalid name, and an address without a port.
    let join = |name: &str| read_frame(overlay::encode(&(MESSAGE, 4u32, name, false)).unwrap().into());
    assert!(join("al").is_ok() && join("a b").is_err());
    let address = |given: &str| overlay::decode::<overlay::Address>(&overlay::encode(given).unwrap());
    assert!(address("h:9").is_ok() && address("h").is_err());
}
