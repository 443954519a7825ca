//! The bytes of the protocol inside the records, written down a second time and by hand.

use overlay::{Address, Incarnation, PeerId};
use secure::{Identity, MAX_FRAMES_BYTES, RunKey, Secret, SecretId, Secrets};

use super::identity;

pub const CONTROL: u8 = 0;
pub const URGENT: u8 = 1;
pub const BULK: u8 = 2;
pub const PART: u8 = 3;

/// The numbers of refusals.
pub const ONESELF: u32 = 0;
pub const DUPLICATE: u32 = 1;
pub const OUTDATED: u32 = 2;
pub const LEAVING: u32 = 3;
pub const MALFORMED: u32 = 4;

pub const GROUP: &str = "default";

pub fn frame(kind: u8, body: &[u8]) -> Vec<u8> {
    let mut out = (body.len() as u32 + 1).to_be_bytes().to_vec();
    out.push(kind);
    out.extend(body);
    out
}

/// Cuts frames into records. What is no frame goes with those before it, as far as it fits.
pub fn records(mut frames: &[u8]) -> Vec<&[u8]> {
    let mut records = Vec::new();
    while !frames.is_empty() {
        let mut end = 0;
        while let Some(length) = frames[end..].first_chunk().map(|length| u32::from_be_bytes(*length) as usize + 4)
            && end + length <= frames.len().min(MAX_FRAMES_BYTES)
            && length > 4
        {
            end += length;
        }
        let is_rest = frames.len() - end < 5;
        let end = if end == 0 || is_rest { frames.len().min(MAX_FRAMES_BYTES) } else { end };
        // No record is shorter than a frame.
        let end = if (1..5).contains(&(frames.len() - end)) { end - 5 } else { end };
        let (record, rest) = frames.split_at(end);
        records.push(record);
        frames = rest;
    }
    records
}

fn bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    out.extend((bytes.len() as u64).to_be_bytes());
    out.extend(bytes);
}

/// The proofs and the introduction of a peer.
#[derive(Clone, Debug)]
pub struct Hello {
    pub identity: Identity,
    pub run_key: RunKey,
    /// The group, and the secret that lets it in.
    pub group: String,
    pub secrets: Secrets,
    pub incarnation: u64,
    pub name: String,
    pub address: String,
    pub priority: u16,
    pub expected: Option<PeerId>,
    /// Another certificate than its own.
    pub certificate: Option<Vec<u8>>,
}

impl Hello {
    pub fn new(n: u128) -> Self {
        Self {
            identity: identity(n),
            run_key: RunKey::random(),
            group: GROUP.into(),
            secrets: Secrets::new(Secret::open()),
            incarnation: 1,
            name: "fake".into(),
            address: "127.0.0.1:1".into(),
            priority: 0,
            expected: None,
            certificate: None,
        }
    }

    pub fn at(self, address: &Address) -> Self {
        Self { address: address.as_str().into(), ..self }
    }

    pub fn certificate(&self) -> Vec<u8> {
        let own = || self.identity.certify(&self.group, Incarnation(self.incarnation), &self.run_key);
        self.certificate.clone().unwrap_or_else(|| own().as_bytes().to_vec())
    }

    /// The introduction in the last flight of a dialler.
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut body = Vec::new();
        bytes(&mut body, &self.certificate());
        self.peer(&mut body);
        match self.expected {
            None => body.push(0),
            Some(expected) => {
                body.push(1);
                body.extend(expected.uuid().as_bytes());
            }
        }
        ids(&mut body, &self.secrets);
        body
    }

    /// The consent of an acceptor.
    pub fn to_frame(&self) -> Vec<u8> {
        frame(CONTROL, &[&[0; 4], &self.to_bytes()[..]].concat())
    }

    /// A greeting: this peer is linked to those.
    pub fn state(&self, version: u64, neighbours: &[PeerId]) -> Vec<u8> {
        let mut body = vec![0, 0, 0, 5, 0, 0, 0, 0];
        self.peer(&mut body);
        body.extend(version.to_be_bytes());
        body.extend((neighbours.len() as u64).to_be_bytes());
        neighbours.iter().for_each(|neighbour| body.extend(neighbour.uuid().as_bytes()));
        body.push(0);
        body.extend(1u64.to_be_bytes());
        bytes(&mut body, &self.certificate());
        frame(CONTROL, &body)
    }

    fn peer(&self, out: &mut Vec<u8>) {
        out.extend(self.identity.id().uuid().as_bytes());
        out.extend(self.incarnation.to_be_bytes());
        bytes(out, self.name.as_bytes());
        bytes(out, self.address.as_bytes());
        out.extend(self.priority.to_be_bytes());
    }
}

fn ids(out: &mut Vec<u8>, secrets: &Secrets) {
    let ids: Vec<SecretId> = secrets.iter().map(Secret::id).collect();
    out.extend((ids.len() as u64).to_be_bytes());
    ids.iter().for_each(|id| out.extend(id.0));
}

/// The certificate with which a hello begins.
pub fn certificate_in_hello(hello: &[u8]) -> Vec<u8> {
    hello[8..][..152].to_vec()
}

/// The peer that says hello.
pub fn id_in_hello(hello: &[u8]) -> PeerId {
    PeerId::new(uuid::Uuid::from_bytes(*hello[8 + 152..].first_chunk().unwrap()))
}

/// A refusal by the owner of a certificate. It may prove a later run of the receiver.
pub fn refused(certificate: &[u8], reason: u32, later: Option<&[u8]>) -> Vec<u8> {
    let mut body = vec![0, 0, 0, 1];
    bytes(&mut body, certificate);
    body.extend(reason.to_be_bytes());
    body.push(u8::from(later.is_some()));
    later.into_iter().for_each(|later| bytes(&mut body, later));
    frame(CONTROL, &body)
}

/// The number of a refusal.
pub fn refusal((kind, body): &(u8, Vec<u8>)) -> u32 {
    assert_eq!((*kind, &body[..4]), (CONTROL, [0, 0, 0, 1].as_slice()), "no refusal");
    u32::from_be_bytes(*body[4 + 8 + 152..].first_chunk().unwrap())
}

pub fn up() -> Vec<u8> {
    frame(CONTROL, &[0, 0, 0, 2])
}

pub fn ping(sequence: u64, echo: u64) -> Vec<u8> {
    ping_with(sequence, echo, 0)
}

/// A ping with the hash of a table.
pub fn ping_with(sequence: u64, echo: u64, table: u64) -> Vec<u8> {
    let numbers = [sequence, echo, 0, table].map(u64::to_be_bytes).concat();
    frame(CONTROL, &[&[0, 0, 0, 3], numbers.as_slice()].concat())
}

pub fn bye() -> Vec<u8> {
    frame(CONTROL, &[[0, 0, 0, 4, 0, 0, 0, 0].as_slice(), &9u64.to_be_bytes()].concat())
}

/// Returns the body of the control frame that lists the secrets which its sender accepts.
pub fn accepts(secrets: &Secrets) -> Vec<u8> {
    let mut body = 6_u32.to_be_bytes().to_vec();
    ids(&mut body, secrets);
    body
}

/// Returns the part of one state in the hash of a table: FNV-1a of its id, incarnation and version.
pub fn state_hash(hello: &Hello, version: u64) -> u64 {
    let numbers = [hello.incarnation, version].map(u64::to_be_bytes).concat();
    let bytes = hello.identity.id().uuid().into_bytes().into_iter().chain(numbers);
    bytes.fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3))
}

/// The number of a ping, if the body is one.
pub fn ping_sequence(body: &[u8]) -> Option<u64> {
    let numbers = body.strip_prefix(&[0, 0, 0, 3])?;
    Some(u64::from_be_bytes(*numbers.first_chunk()?))
}
