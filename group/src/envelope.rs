//! The group's tagged messages. A member can skip one that it does not know, so the protocol can grow by them.
//!
//! Each is a frame of its own: the byte [`ENVELOPE`], a `u16` tag, and the content. A member drops the tags that it
//! does not know. The content of a tag never changes.

use history::{Ballot, CompactCatchUpBatch, DiskState, FlowMessage, HistoryId, Holes, Inquiry, Offer};
use overlay::{DecodeError, PeerId, decode, encode};
use serde::{Deserialize, Serialize};

use crate::condition::Condition;
use crate::fitness::{Probe, Vitals};
use crate::layer::ENVELOPE;
use crate::lease::Renewal;
use crate::name::Name;
use crate::private_line::PrivateLine;
use crate::service::Tags;
use crate::service::auto_upgrade::UpgradeReport;
use crate::service::bootstrap::BootstrapState;
use crate::service::level::Levels;
use crate::service::resize::Counts;
use crate::service::witness::Testimony;

/// The bits of [`Hello::features`] that every member sets: 0 to 3, 7, and 9 to 19. Version 0.1.6 reads each as the
/// promise that its peer understands some messages, and would otherwise not send those.
pub(crate) const FEATURES: u64 = 0b1111_1111_1110_1000_1111;

/// The bit of a hello whose sender has none of the receiver's yet, and so wants an answer.
pub(crate) const UNANSWERED: u64 = 16;

/// The bit of a member at which no person sits.
pub(crate) const HEADLESS: u64 = 32;

/// The bit of a member that is only an [observer](crate::service::Service::is_observer) if the voters are fixed.
/// Towards a peer with another initial configuration, every member without a vote sets it.
pub(crate) const OBSERVER: u64 = 64;

/// The bit of a peer that [never founds a group](crate::service::Service::joins_only).
pub(crate) const JOINS_ONLY: u64 = 1 << 20;

/// The bit of a fixed voter that only stands in for a server, and would give its seat back.
pub(crate) const OFFERS_SEAT: u64 = 1 << 21;

/// The bit of a server that has no seat among the fixed voters, and is fit to take one.
pub(crate) const CLAIMS_SEAT: u64 = 1 << 22;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Envelope {
    /// Tag 0, the first message on each new contact, even before admission. A peer answers the first one it gets,
    /// and each that is [`UNANSWERED`].
    Hello(Hello),
    /// Tag 1, from a peer with a disk: after each hello, and whenever the report changes.
    Disk(DiskReport),
    /// Tag 2, in answer to a hello: the names of the voters, whom the receiver may never meet.
    Voters(Vec<(PeerId, Name)>),
    /// Tag 3, to the leader: displaced records. The sender repeats them until its log has them.
    Offers(Vec<Offer>),
    /// Tag 4, urgent, from the leader to the voters: a request to renew its lease.
    Renewal(Renewal),
    /// Tag 5, urgent, in answer: the sender had promised no higher ballot when this round arrived.
    Grant(Ballot<PeerId>, u64),
    /// Tag 6, after each hello and whenever it changes.
    Condition(Condition),
    /// Tag 7: a private message that has waited at the sender, with the name of an author who is no longer there.
    Private(Name, PrivateLine),
    /// Tag 8, urgent, before anything else from a strict member: its bootstrap state, and true if it wants an answer.
    BootstrapState(BootstrapState, bool),
    /// Tag 9, after each hello and with each condition, from a member that has tags.
    Tags(Tags),
    /// Tag 10, urgent, from a leader that steps down: a person chose the receiver, whatever its rank.
    Appointment,
    /// Tag 11, urgent, to the leader: a numbered request for an index that covers every confirmed entry.
    Barrier(u64),
    /// Tag 12, urgent, in answer: the number and the index.
    BarrierAt(u64, u64),
    /// Tag 13, urgent, before each bootstrap state, in answer to a hello, and whenever it changes.
    Levels(Levels),
    /// Tag 14, urgent, with each tag 13 once the number of voters has changed, and every second while there is one voter.
    Counts(Counts),
    /// Tag 15, urgent, about every second: to everybody while the sender has a trouble, and to a leader that is slow.
    Vitals(Vitals),
    /// Tag 16: a measurement of the link. Only the answer to a ping is urgent.
    Probe(Probe),
    /// Tag 17, urgent: flow control for members that have fallen behind.
    Flow(FlowMessage<PeerId>),
    /// Tag 18, urgent, before each bootstrap state or first hello, and from a voter once a second while its disk
    /// commits.
    Testimony(Testimony),
    /// Tag 19, urgent, whenever it changes, and once a second while either end is in doubt.
    Doubt(DoubtReport),
    /// Tag 20, from the leader to members without a vote: decided entries that only name their long messages.
    CompactLearn(Box<CompactCatchUpBatch<PeerId>>),
    /// Tag 21, below level 4 without fixed voters: in answer to a first hello, once the rise is wanted, and from the
    /// leader when it loses a member with a disk.
    Upgrade(UpgradeReport),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct DoubtReport {
    /// The number of the sender's doubt.
    pub(crate) own: Option<u64>,
    /// That of the receiver's, as far as the sender knows.
    pub(crate) yours: Option<u64>,
    pub(crate) inquiry: Option<Inquiry<PeerId>>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Hello {
    pub(crate) version: String,
    pub(crate) features: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct DiskReport {
    pub(crate) state: DiskState,
    /// The history to which the sender has offered all the displaced records it can, and those that still wait.
    pub(crate) salvaged: Option<(HistoryId<PeerId>, Holes)>,
    /// The id under which the sender voted before members had keys.
    pub(crate) former_id: Option<PeerId>,
}

impl DiskReport {
    /// Returns the records that still wait, or `None` while the disk may have more to offer to this history.
    pub(crate) fn holes_in(&self, history: Option<HistoryId<PeerId>>) -> Option<&Holes> {
        self.salvaged.as_ref().filter(|(history_id, _)| Some(*history_id) == history).map(|(_, holes)| holes)
    }
}

impl Envelope {
    pub(crate) fn to_frame(&self) -> Result<Vec<u8>, DecodeError> {
        match self {
            Self::Hello(hello) => encode(&(ENVELOPE, 0_u16, hello)),
            Self::Disk(report) => encode(&(ENVELOPE, 1_u16, report)),
            Self::Voters(names) => encode(&(ENVELOPE, 2_u16, names)),
            Self::Offers(offers) => encode(&(ENVELOPE, 3_u16, offers)),
            Self::Renewal(renewal) => encode(&(ENVELOPE, 4_u16, renewal)),
            Self::Grant(ballot, round) => encode(&(ENVELOPE, 5_u16, ballot, round)),
            Self::Condition(condition) => encode(&(ENVELOPE, 6_u16, condition)),
            Self::Private(name, line) => encode(&(ENVELOPE, 7_u16, name, line)),
            Self::BootstrapState(bootstrap_state, asks) => encode(&(ENVELOPE, 8_u16, bootstrap_state, asks)),
            Self::Tags(tags) => encode(&(ENVELOPE, 9_u16, tags)),
            Self::Appointment => encode(&(ENVELOPE, 10_u16)),
            Self::Barrier(number) => encode(&(ENVELOPE, 11_u16, number)),
            Self::BarrierAt(number, index) => encode(&(ENVELOPE, 12_u16, number, index)),
            Self::Levels(levels) => encode(&(ENVELOPE, 13_u16, levels)),
            Self::Counts(counts) => encode(&(ENVELOPE, 14_u16, counts)),
            Self::Vitals(vitals) => encode(&(ENVELOPE, 15_u16, vitals)),
            Self::Probe(probe) => encode(&(ENVELOPE, 16_u16, probe)),
            Self::Flow(message) => encode(&(ENVELOPE, 17_u16, message)),
            Self::Testimony(testimony) => encode(&(ENVELOPE, 18_u16, testimony)),
            Self::Doubt(report) => encode(&(ENVELOPE, 19_u16, report)),
            Self::CompactLearn(catch_up_batch) => encode(&(ENVELOPE, 20_u16, catch_up_batch)),
            Self::Upgrade(report) => encode(&(ENVELOPE, 21_u16, report)),
        }
    }

    /// Decodes what follows the first byte of a frame.
    pub(crate) fn read(bytes: &[u8]) -> Result<Self, DecodeError> {
        match bytes {
            [0, 0, content @ ..] => decode(content).map(Self::Hello),
            [0, 1, content @ ..] => decode(content).map(Self::Disk),
            [0, 2, content @ ..] => decode(content).map(Self::Voters),
            [0, 3, content @ ..] => decode(content).map(Self::Offers),
            [0, 4, content @ ..] => decode(content).map(Self::Renewal),
            [0, 5, content @ ..] => decode(content).map(|(ballot, round)| Self::Grant(ballot, round)),
            [0, 6, content @ ..] => decode(content).map(Self::Condition),
            [0, 7, content @ ..] => decode(content).map(|(name, line)| Self::Private(name, line)),
            [0, 8, content @ ..] => {
                decode(content).map(|(bootstrap_state, asks)| Self::BootstrapState(bootstrap_state, asks))
            }
            [0, 9, content @ ..] => decode(content).map(Self::Tags),
            [0, 10] => Ok(Self::Appointment),
            [0, 11, content @ ..] => decode(content).map(Self::Barrier),
            [0, 12, content @ ..] => decode(content).map(|(number, index)| Self::BarrierAt(number, index)),
            [0, 13, content @ ..] => decode(content).map(Self::Levels),
            [0, 14, content @ ..] => decode(content).map(Self::Counts),
            [0, 15, content @ ..] => decode(content).map(Self::Vitals),
            [0, 16, content @ ..] => decode(content).map(Self::Probe),
            [0, 17, content @ ..] => decode(content).map(Self::Flow),
            [0, 18, content @ ..] => decode(content).map(Self::Testimony),
            [0, 19, content @ ..] => decode(content).map(Self::Doubt),
            [0, 20, content @ ..] => decode(content).map(Self::CompactLearn),
            [0, 21, content @ ..] => decode(content).map(Self::Upgrade),
            _ => Err(DecodeError::FrameKind(ENVELOPE)),
        }
    }

    /// Returns true for what passes between peers before they know that they have the same fixed voters.
    pub(crate) fn is_for_gate(&self) -> bool {
        matches!(self, Self::BootstrapState(..) | Self::Levels(_) | Self::Counts(_) | Self::Testimony(_))
    }

    pub(crate) fn is_urgent(&self) -> bool {
        let is_of_the_lead = matches!(self, Self::Renewal(_) | Self::Grant(..) | Self::Appointment);
        let is_of_fitness = matches!(self, Self::Vitals(_) | Self::Probe(Probe::Pong(_)));
        is_of_the_lead
            || is_of_fitness
            || self.is_for_gate()
            || matches!(self, Self::Barrier(_) | Self::BarrierAt(..) | Self::Flow(_) | Self::Doubt(_))
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::time::Duration;

    use history::Session;
    use uuid::Uuid;

    use super::*;
    use crate::fitness::Fitness;
    use crate::lease::Outstanding;
    use crate::service::auto_upgrade::{KnownMember, Sighting};
    use crate::service::resize::CountSet;
    use crate::service::{InitialConfig, Level, Origin};

    /// One envelope of each tag, with its bytes.
    pub(crate) fn golden() -> [(Envelope, String); 25] {
        let (uuid, id) = (Uuid::from_bytes([7; 16]), "07".repeat(16));
        let state = DiskState { has_history: true, ..DiskState::default() };
        let disk = DiskReport { state, salvaged: None, former_id: Some(PeerId::new(uuid)) };
        let (voter, offer) = ((PeerId::new(uuid), "a".parse().unwrap()), Offer::Withheld(Session::new(uuid), 1..2));
        let (one, two) = ("0000000000000001", "0000000000000002");
        let (peer, zero, second) = (PeerId::new(uuid), "0".repeat(16), Duration::from_secs(1));
        let (ballot, ballot_hex) =
            (Ballot { history_id: HistoryId::founded(peer), round: 1, peer }, format!("{zero}{id}{one}{id}"));
        let renewal =
            Renewal { ballot, round: 2, noted: Some((1, Outstanding { length: second, holder: Some(peer) })) };
        let condition = Condition { has_slow_disk: true, timeout: second, lossy: vec![peer], ..Condition::default() };
        let message = history::MessageId { session: Session::new(uuid), number: 2 };
        let line = PrivateLine { id: message, from: peer, to: peer, sent_at: Default::default(), text: "b".into() };
        let initial_config = InitialConfig { founders: vec![peer], is_sealed: true };
        let counts =
            Counts { current: 1.try_into().unwrap(), accepted: CountSet::default().with(1).with(3), has_seed: true };
        let mut tags = Tags::default();
        tags.insert("a=b".parse().unwrap()).unwrap();
        let count = crate::service::witness::CommitCount { run: overlay::Incarnation(1), synced: 2 };
        let testimony = Testimony { own: count, kept: 1, recovered_in: None, yours: Some(count) };
        let vitals =
            Vitals { sync_time: second, slow_links: vec![(peer, second)], has_bandwidth: true, ..Vitals::default() };
        let sighting = Sighting { run: overlay::Incarnation(2), understands_level_4: true };
        let known = KnownMember { name: "a".parse().ok(), sighting: Some(sighting) };
        [
            (
                Envelope::Upgrade(UpgradeReport { wanted_in: Some(second), members: vec![(peer, known)] }),
                format!("02001501{one}00000000{one}{id}01{one}6101{two}01"),
            ),
            (
                Envelope::Vitals(vitals),
                format!("02000f00000003{one}0000000000{one}{id}{one}0000000000010000{zero}{zero}"),
            ),
            (Envelope::Testimony(testimony), format!("020012{one}{two}{one}0001{one}{two}")),
            (
                Envelope::Doubt(DoubtReport { own: Some(1), yours: Some(2), inquiry: None }),
                format!("02001301{one}01{two}00"),
            ),
            (Envelope::Probe(Probe::Ping(second)), format!("02001000000000{one}00000000")),
            (Envelope::Probe(Probe::Echo(second, "a".into())), format!("02001000000003{one}00000000{one}61")),
            (
                Envelope::BootstrapState(BootstrapState::Blank(1.try_into().unwrap()), true),
                format!("02000800000002{one}01"),
            ),
            (
                Envelope::BootstrapState(BootstrapState::Restored(Origin(initial_config.clone())), false),
                format!("02000800000004{one}{id}0100"),
            ),
            (
                Envelope::BootstrapState(BootstrapState::Bound(initial_config), false),
                format!("02000800000003{one}{id}0100"),
            ),
            (Envelope::Tags(tags), format!("020009{one}{one}61{one}62")),
            (Envelope::Appointment, "02000a".into()),
            (Envelope::Levels(Levels { understood: Level::TWO, bound: Level::ONE }), "02000d00020001".into()),
            (Envelope::Counts(counts), format!("02000e{one}0a01")),
            (
                Envelope::Flow(FlowMessage::Progress { history: ballot.history_id, decided: 2 }),
                format!("02001100000000{zero}{id}{two}"),
            ),
            (Envelope::Flow(FlowMessage::Request(history::Feed::Nothing)), "0200110000000100000002".into()),
            (Envelope::Barrier(1), format!("02000b{one}")),
            (Envelope::BarrierAt(1, 2), format!("02000c{one}{two}")),
            (Envelope::Private("a".parse().unwrap(), line), format!("020007{one}61{id}{two}{id}{id}{zero}{one}62")),
            (Envelope::Hello(Hello { version: "1".into(), features: 1 }), format!("020000{one}31{one}")),
            (Envelope::Disk(disk), format!("0200010100000001{id}")),
            (Envelope::Voters(vec![voter]), format!("020002{one}{id}{one}61")),
            (Envelope::Offers(vec![offer]), format!("020003{one}00000001{id}{one}{two}")),
            (Envelope::Renewal(renewal), format!("020004{ballot_hex}{two}01{one}{one}0000000001{id}")),
            (Envelope::Grant(ballot, 2), format!("020005{ballot_hex}{two}")),
            (Envelope::Condition(condition), format!("020006{zero}0001{one}00000000{zero}{one}{id}{zero}{zero}{zero}")),
        ]
    }

    /// The other variants of tags 15 to 19, with their bytes.
    fn golden_variants() -> [(Envelope, String); 9] {
        let uuid = Uuid::from_bytes([7; 16]);
        let id = "07".repeat(16);
        let zero = "0000000000000000";
        let one = "0000000000000001";
        let two = "0000000000000002";
        let second = Duration::from_secs(1);
        let message = history::MessageId { session: Session::new(uuid), number: 2 };
        let peer = PeerId::new(uuid);
        let ballot = Ballot { history_id: HistoryId::founded(peer), round: 1, peer };
        // An inquiry's fields are private, so only its debug form shows that they were read in the right order.
        let inquiry: Inquiry<PeerId> = decode(&encode(&(2_u64, ballot)).unwrap()).unwrap();
        assert_eq!(format!("{inquiry:?}"), format!("Inquiry {{ doubt: 2, ballot: {ballot:?} }}"));
        let vitals = |fitness| Envelope::Vitals(Vitals { fitness, ..Vitals::default() });
        let no_troubles = format!("{zero}0000000000{zero}00000000{zero}{zero}");
        [
            (vitals(Fitness::Broken), format!("02000f00000000{no_troubles}")),
            (vitals(Fitness::Slow), format!("02000f00000001{no_troubles}")),
            (vitals(Fitness::Unproven), format!("02000f00000002{no_troubles}")),
            (Envelope::Probe(Probe::Pong(second)), format!("02001000000001{one}00000000")),
            (Envelope::Probe(Probe::Burst(second, "a".into())), format!("02001000000002{one}00000000{one}61")),
            (Envelope::Flow(FlowMessage::Request(history::Feed::Everything)), "0200110000000100000000".into()),
            (Envelope::Flow(FlowMessage::Request(history::Feed::Messages)), "0200110000000100000001".into()),
            (Envelope::Flow(FlowMessage::Recap(message)), format!("02001100000002{id}{two}")),
            (
                Envelope::Doubt(DoubtReport { own: None, yours: Some(2), inquiry: Some(inquiry) }),
                format!("0200130001{two}01{two}{zero}{id}{one}{id}"),
            ),
        ]
    }

    #[test]
    fn a_compact_catch_up_batch_keeps_its_bytes() {
        // Its entries are those of `Compact`, which has golden bytes of its own.
        let frame =
            [&[2, 0, 20][..], &[0; 8], &[7; 16], &1_u64.to_be_bytes(), &[0], &[0; 8], &2_u64.to_be_bytes()].concat();
        let envelope = Envelope::read(&frame[1..]).unwrap();
        assert!(format!("{envelope:?}").ends_with("from: 1, hash: None, entries: CompactEntries([]), decided: 2 })"));
        assert_eq!(envelope.to_frame().unwrap(), frame);
    }

    #[test]
    fn envelopes_keep_their_bytes_and_unknown_tags_are_dropped() {
        for (envelope, hex) in golden().into_iter().chain(golden_variants()) {
            let frame = envelope.to_frame().unwrap();
            assert_eq!(frame.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), hex);
            assert_eq!(Envelope::read(&frame[1..]).unwrap(), envelope);
        }
        assert!(Envelope::read(&[0xff, 0xff, 1]).is_err());
    }
}
