//! The functions that read bytes of strangers, for a fuzzer and for the tests that replay its corpus.

use std::str::FromStr;

use overlay::Incarnation;

use crate::{
    ANSWER_BYTES, Certificate, Cipher, Dialler, FIRST_FLIGHT_BYTES, FirstFlight, Identity, Invitation, Opened, Opener,
    PREAMBLE_BYTES, PlainRefusal, Preamble, RunKey, Sealer, Secret, SecretId, Secrets,
};

const VERSION: u16 = 5;
const GROUP: &str = "fuzz";

/// Reads the input as each flight of a handshake in turn. Nobody gets in with it.
pub fn first_flights(input: &[u8]) {
    let secrets = Secrets::new(Secret::open());
    let preamble = Preamble { version: VERSION, cipher: Cipher::fastest() };
    if let Some((start, rest)) = input.split_first_chunk::<PREAMBLE_BYTES>() {
        let _ = PlainRefusal::read(start);
        if let (Ok(preamble), Some(flight)) = (Preamble::read(start, VERSION), rest.first_chunk::<FIRST_FLIGHT_BYTES>())
        {
            let _ = FirstFlight::check(preamble, flight, GROUP, &secrets).map(|first| first.answer(&RunKey::random()));
        }
    }
    let (dialler, first) = Dialler::start(preamble, GROUP, secrets.first(), &RunKey::random());
    if let Some(answer) = input.first_chunk::<ANSWER_BYTES>() {
        assert!(dialler.finish(answer, &[]).is_err(), "somebody without the keys answered");
    }
    let flight = first[PREAMBLE_BYTES..].try_into().expect("a first flight has its length");
    let first = FirstFlight::check(preamble, flight, GROUP, &secrets).expect("the dialler has the secret");
    let (acceptor, _) = first.answer(&RunKey::random()).expect("the flight is sound");
    assert!(acceptor.finish(input).is_err(), "somebody without the keys finished");
    assert!(Certificate::check(input, GROUP).is_err(), "somebody without the key signed");
}

/// Sends the input in records, and receives them in pieces. Then receives the input itself, which is no record.
pub fn record_stream(input: &[u8]) {
    let Some((size, rest)) = input.split_first() else { return };
    let key = [7; 32];
    let mut sealer = Sealer::new(Cipher::AesGcm, &key);
    let mut opener = Opener::new(Cipher::AesGcm, &key);
    let mut stream = Vec::new();
    let mut opened = Opened::default();
    let mut frames = Vec::new();
    let parts: Vec<_> = rest.chunks(usize::from(*size) + crate::record::MIN_FRAMES_BYTES).collect();
    parts.iter().filter(|part| part.len() >= crate::record::MIN_FRAMES_BYTES).for_each(|part| {
        sealer.seal(&[part], &mut stream);
        frames.extend_from_slice(part);
    });
    while let Some(next) = opener.open_next(&mut stream, &mut opened).expect("these are the records") {
        assert!(!next.is_empty());
    }
    assert_eq!(stream[..opened.frames], frames);
    let mut forged = input.to_vec();
    let opened = opener.open_next(&mut forged, &mut Opened::default());
    assert!(!matches!(opened, Ok(Some(_))), "somebody without the key sealed a record");
}

/// Reads the input as each text that people copy or paste. What is read writes the same again.
pub fn secrets(input: &[u8]) {
    let text = String::from_utf8_lossy(input);
    let _ = Secret::from_words(&text);
    let _ = SecretId::from_str(&text).map(|id| assert_eq!(id.to_string().parse(), Ok(id)));
    if let Ok(secrets) = Secrets::from_str(&text) {
        let again = Secrets::from_str(&secrets.to_text()).expect("a secret file can be read");
        assert!(again.iter().map(Secret::id).eq(secrets.iter().map(Secret::id)));
    }
    if let Ok(identity) = Identity::from_str(&text) {
        assert_eq!(identity.to_text().trim(), text.split_whitespace().collect::<String>());
        let _ = identity.certify(GROUP, Incarnation(1), &RunKey::random());
    }
    if let Ok(invitation) = Invitation::from_str(&text) {
        let again = Invitation::from_str(&invitation.to_text()).expect("an invitation can be read");
        assert_eq!((again.group(), again.addresses()), (invitation.group(), invitation.addresses()));
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("first_flights", super::first_flights);
        testkit::replay("record_stream", super::record_stream);
        testkit::replay("secrets", super::secrets);
    }
}
