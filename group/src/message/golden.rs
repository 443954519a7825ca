//! An example of every message between members, with its bytes.
//!
//! A group is upgraded one member at a time, so each release must read what the one before it sends. Bincode writes no
//! names, so a reordered field or variant would still compile, and would change the meaning of the bytes. These
//! examples make a test fail instead.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use history::{
    Author, Ballot, Beat, CatchUpBatch, Config, Entry as LogEntry, HistoryId, LogStatus, Prepare, Promise, RunningHash,
    SessionRow, SnapshotPiece, SyncPiece,
};
use overlay::Incarnation;
use uuid::Uuid;

use super::*;
use crate::error::RemoveRefusal;
use crate::register::{Barred, Decision, Register};
use crate::roster::{Edit, Home, User, UserId};
use crate::timestamp::Timestamp;

pub(super) fn peer() -> PeerId {
    PeerId::new(Uuid::from_u128(0x0a))
}

fn epoch() -> election::Epoch<PeerId> {
    election::Epoch { counter: 2, leader: peer() }
}

fn rank() -> election::Rank<PeerId> {
    election::Rank { priority: 3, seniority: 4, peer: peer() }
}

pub(super) fn said() -> MessageId {
    MessageId { session: history::Session::new(Uuid::from_u128(0x0b)), number: 5 }
}

/// Parses an example, which always has the right form.
fn valid<T: FromStr<Err: Debug>>(text: &str) -> T {
    text.parse().expect("every example here has the right form")
}

fn roster() -> Roster {
    let mut register = Register::default();
    register.add(&decision());
    let mut roster = Roster::new(epoch(), Timestamp::from_millis(6), register);
    let own = roster.next_user(valid("al"), &valid("al"), Timestamp::from_millis(7));
    let home = Home { address: valid("h:9"), priority: 3, incarnation: Incarnation(9), own, users: BTreeMap::new() };
    roster.make(&Edit::Member(peer(), home));
    let user = roster.next_user(valid("bo-2"), &valid("bo"), Timestamp::from_millis(8));
    roster.make(&Edit::User(UserId { home: peer(), user: user_id() }, user));
    roster
}

fn user_id() -> PeerId {
    PeerId::new(Uuid::from_u128(0x0b))
}

fn decision() -> Decision {
    let peer = Barred { id: PeerId::new(Uuid::from_u128(0x0c)), name: valid("ev") };
    Decision { number: 1, bars: true, peer }
}

/// Returns every message with its bytes, as `docs/internals/protocol.md` documents them.
pub(crate) fn golden() -> Vec<(Message, String)> {
    let mut all = membership();
    all.extend(private_lines());
    all.extend(requests());
    all.extend(responses());
    all.extend(elections().map(|(message, hex)| (Message::Election(message), format!("00000007{hex}"))));
    all.extend(lines().map(|(message, hex)| (Message::Pool(message), format!("00000008{hex}"))));
    let log = log_of_voters().into_iter().chain(log_of_learners());
    all.extend(log.map(|(message, hex)| (Message::Log(Box::new(message)), format!("0000000d{hex}"))));
    all.push(compact());
    all
}

// Values in hexadecimal.

fn number(n: u64) -> String {
    format!("{n:016x}")
}

fn numbers(all: &[u64]) -> String {
    all.iter().copied().map(number).collect()
}

fn text(text: &str) -> String {
    let hex: String = text.bytes().map(|byte| format!("{byte:02x}")).collect();
    format!("{}{hex}", number(text.len() as u64))
}

fn a() -> String {
    format!("{:032x}", 0x0a)
}

fn b() -> String {
    format!("{:032x}", 0x0b)
}

fn said_hex() -> String {
    format!("{}{}", b(), number(5))
}

fn epoch_hex() -> String {
    format!("{}{}", number(2), a())
}

fn version_hex() -> String {
    format!("{}{}", epoch_hex(), number(0))
}

fn rank_hex() -> String {
    format!("0003{}{}", number(4), a())
}

fn home_hex() -> String {
    let own = format!("{}{}0001", text("al"), numbers(&[1, 7]));
    format!("{}0003{}{own}{}{}{}", text("h:9"), number(9), number(1), b(), user_hex())
}

fn user_hex() -> String {
    format!("{}{}01{}01", text("bo-2"), numbers(&[2, 8]), text("bo"))
}

fn decision_hex() -> String {
    format!("{}01{:032x}{}", number(1), 0x0c, text("ev"))
}

/// Returns the register, which has the last holder of `al`: it begins the SHA-256 of that name.
fn register_hex() -> String {
    format!("{}{}{}6351825030155836{}{}", number(1), decision_hex(), number(1), a(), number(1))
}

fn roster_hex() -> String {
    format!("{}{}{}{}{}", version_hex(), numbers(&[6, 3, 1]), a(), home_hex(), register_hex())
}

// The messages.

fn membership() -> Vec<(Message, String)> {
    let (a, b, version, roster_hex) = (a(), b(), version_hex(), roster_hex());
    let join = Join { name: valid("al"), member: true };
    let change = {
        let (mut roster, id) = (roster(), UserId { home: peer(), user: user_id() });
        let home = roster.home(peer()).expect("`roster` admits it").clone();
        let user = User::clone(&home.users[&user_id()]);
        let drop = Edit::Drop(id, Unreachable::Slow);
        let all = [Edit::Member(peer(), home), Edit::User(id, user), drop, Edit::Decide(decision())];
        roster.commit(all.into())
    };
    let edits = format!("00000000{a}{}00000001{a}{b}{}00000002{a}{b}00000003", home_hex(), user_hex());
    let edits = format!("{edits}00000003{}", decision_hex());
    let change_hex = format!("{version}{}{}{edits}", epoch_hex(), numbers(&[1, 6, 4]));
    let refused = |refusal| Message::Refused { user: peer(), name: valid("al"), refusal };
    let refused_hex = format!("00000006{a}{}", text("al"));
    let claims = vec![
        (user_id(), Claim::Here(Join { name: valid("bo"), member: false })),
        (user_id(), Claim::Gone(Unreachable::Ended)),
    ];
    let claims_hex = format!("{}{b}00000000{}00{b}0000000100000001", number(2), text("bo"));
    let (baseline, recent) = (Baseline::default(), Vec::new());
    let welcome = Welcome { roster: roster(), absent: vec![peer()], baseline, decided: (lineage(), 5), recent };
    let decided_hex = format!("{}{}", lineage_hex(), number(5));
    let welcome_hex = format!("{roster_hex}{}{a}{}{decided_hex}{}", number(1), numbers(&[0, 0]), number(0));
    vec![
        (Message::Have(None), "0000000000".into()),
        (Message::Have(Some(roster().version)), format!("0000000001{version}")),
        (Message::Pull, "00000001".into()),
        (Message::Roster(roster()), format!("00000002{roster_hex}")),
        (Message::Change(change), format!("00000003{change_hex}")),
        (Message::Join(join), format!("00000004{}01", text("al"))),
        (Message::Welcome(welcome), format!("00000005{welcome_hex}")),
        (refused(NameRefusal::InUse), format!("{refused_hex}00000000")),
        (refused(NameRefusal::Invalid(crate::name::NameError::At)), format!("{refused_hex}0000000100000004")),
        (Message::Claims(claims), format!("0000000e{claims_hex}")),
        (Message::Decisions(vec![decision()]), format!("00000010{}{}", number(1), decision_hex())),
    ]
}

fn private_lines() -> [(Message, String); 2] {
    let sent_at = Timestamp::from_millis(8);
    let line = PrivateLine { id: said(), from: user_id(), to: peer(), sent_at, text: "Hi".into() };
    let line_hex = format!("{}{}{}{}{}", said_hex(), b(), a(), number(8), text("Hi"));
    [
        (Message::Private(line), format!("00000009{line_hex}")),
        (Message::PrivateAck(said()), format!("0000000a{}", said_hex())),
    ]
}

/// Returns all requests, each with number 1.
fn requests() -> Vec<(Message, String)> {
    let rename = Request::Rename { user: user_id(), name: valid("bo") };
    let named = Request::Named { name: "n".into(), bytes: Bytes::from_static(b"x") };
    let all = [
        (Request::Members, "00000000".into()),
        (Request::Calc("1".into()), format!("00000001{}", text("1"))),
        (named, format!("00000002{}{}", text("n"), text("x"))),
        (rename, format!("00000003{}{}", b(), text("bo"))),
        (Request::Remove(valid("bo")), format!("00000004{}", text("bo"))),
        (Request::Allow(peer()), format!("00000005{}", a())),
    ];
    let message = |(request, hex)| (Message::Request(1, request), format!("0000000b{}{hex}", number(1)));
    all.map(message).into()
}

fn responses() -> Vec<(Message, String)> {
    let all = [
        (Response::Members(roster()), format!("00000000{}", roster_hex())),
        (Response::Value(Ok(1.5)), "00000001000000003ff8000000000000".into()),
        (Response::Value(Err(ExpressionError::NotFinite)), "000000010000000100000004".into()),
        (Response::Done(Err(Unserved::Failed("x".into()))), format!("000000020000000100000003{}", text("x"))),
        (Response::Renamed(Ok(())), "0000000300000000".into()),
        (Response::Renamed(Err(NameRefusal::InUse)), "000000030000000100000000".into()),
        (Response::Removed(Ok(peer())), format!("0000000400000000{}", a())),
        (Response::Removed(Err(RemoveRefusal::User(valid("al")))), format!("000000040000000100000002{}", text("al"))),
        (Response::Allowed(true), "0000000501".into()),
    ];
    let message = |(response, hex)| (Message::Response(1, response), format!("0000000c{}{hex}", number(1)));
    all.map(message).into()
}

fn elections() -> [(election::Message<PeerId>, String); 5] {
    use election::Message as M;
    let (a, epoch_hex, rank_hex) = (a(), epoch_hex(), rank_hex());
    let answer = M::Answer { rank: rank(), leader: Some(peer()), epoch: Some(epoch()), age: Duration::new(1, 2) };
    let heartbeat = M::Heartbeat { epoch: epoch(), rank: rank(), weight: 8, sequence: 9 };
    [
        (M::Election { rank: rank(), take_over: true }, format!("00000000{rank_hex}01")),
        (answer, format!("00000001{rank_hex}01{a}01{epoch_hex}000000000000000100000002")),
        (M::Coordinator { epoch: epoch(), rank: rank() }, format!("00000002{epoch_hex}{rank_hex}")),
        (heartbeat, format!("00000003{epoch_hex}{rank_hex}000000080000000000000009")),
        (M::Yield { epoch: epoch() }, format!("00000004{epoch_hex}")),
    ]
}

fn lines() -> [(history::Message, String); 4] {
    use history::Message as M;
    let (b, said_hex) = (b(), said_hex());
    let session = said().session;
    let author = Author::new(peer().uuid(), 9).speaking_for(history::Author::user_id(peer().uuid(), 0xb));
    let record = history::LogRecord {
        id: said(),
        lamport: 6,
        after: None,
        heads: vec![said()],
        body: Bytes::from_static(b"Hi"),
        author,
    };
    let next = MessageId { session, number: said().number + 1 };
    let next = history::LogRecord { id: next, lamport: 7, heads: Vec::new(), body: "Bye".into(), ..record.clone() };
    let batch = history::Batch::gather([record, next]).remove(0);
    let range = history::Range { session, lo: 1, hi: 2, lamport: 3 };
    let range_hex = format!("{b}{}{}{}", number(1), number(2), number(3));
    [
        (
            M::Records(batch),
            format!(
                "00000000{said_hex}{}00{}{said_hex}01{}{}01{}00000002{}00000002486900000003427965",
                number(6),
                number(1),
                a(),
                number(9),
                number(0x800b),
                number(13)
            ),
        ),
        (M::Digest { ranges: vec![range], reply: true }, format!("00000001{}{range_hex}01", number(1))),
        (M::Pull { wants: vec![history::Want { session, from: 7 }] }, format!("00000002{}{b}{}", number(1), number(7))),
        (M::Rest { ranges: vec![range] }, format!("00000003{}{range_hex}", number(1))),
    ]
}

fn lineage() -> Lineage<PeerId> {
    Lineage::known_from(1, history_id())
}

fn lineage_hex() -> String {
    format!("{}{}{}", number(1), number(1), history_id_hex())
}

fn history_id() -> HistoryId<PeerId> {
    HistoryId::founded(peer())
}

fn history_id_hex() -> String {
    format!("{}{}", number(0), a())
}

fn ballot() -> Ballot<PeerId> {
    Ballot { history_id: history_id(), round: 3, peer: user_id() }
}

fn ballot_hex() -> String {
    format!("{}{}{}", history_id_hex(), number(3), b())
}

fn config() -> Config<PeerId> {
    Config { voters: vec![peer()], tie_breaker: peer(), fork: None }
}

fn config_hex() -> String {
    format!("{}{}{}00", number(1), a(), a())
}

fn hash_hex() -> String {
    "00".repeat(32)
}

/// Returns one log entry of each kind.
fn entries() -> Vec<Arc<LogEntry<PeerId>>> {
    let record = LogRecord {
        id: said(),
        lamport: 6,
        after: Index::new(2),
        heads: vec![],
        body: Bytes::from_static(b"Hi"),
        author: None,
    };
    let note = LogEntry::Note { tag: 7, body: Bytes::from_static(b"x") };
    let skip = LogEntry::Skip { session: said().session, next: 9 };
    [LogEntry::Record(record), LogEntry::Config(config()), note, skip].into_iter().map(Arc::new).collect()
}

fn entries_hex() -> String {
    // The record is a batch of its own, and each other entry a piece.
    let line = format!("00000000{}{}01{}0000000001{}000000024869", said_hex(), number(6), numbers(&[2, 0]), number(6));
    let others = [
        format!("00000001{}", config_hex()),
        format!("000000020007{}78", number(1)),
        format!("00000003{}{}", b(), number(9)),
    ];
    format!("{}{line}{}", number(4), others.map(|other| format!("00000001{other}")).concat())
}

/// Returns a message of the log that names a record of 4,092 times `x`.
fn compact() -> (Message, String) {
    let body = Bytes::from(vec![b'x'; 4092]);
    let record = LogRecord { id: said(), lamport: 6, after: None, heads: vec![], body, author: None };
    let entries = vec![Arc::new(LogEntry::Record(record))].into();
    let accept = LogMessage::Accept { ballot: ballot(), prev_len: 1, entries, decided: 1 };
    let accept = CompactAccept::new(&accept, None).expect("the line is long");
    let digest = "eea64c8d7f9cea2a23a4fa9260d87cf1c927a0a5cbdd1f268978aa0efcaedb61";
    let line_hex = format!("00000001{}{}00{}0000000001{digest}", said_hex(), number(6), number(0));
    (Message::Compact(Box::new(accept)), format!("0000000f{}{}{line_hex}{}", ballot_hex(), numbers(&[1, 1]), number(1)))
}

/// Returns the log messages with which the voters agree.
fn log_of_voters() -> [(LogMessage<PeerId>, String); 10] {
    use LogMessage as M;
    let (history_id, history_id_hex, ballot, ballot_hex) = (history_id(), history_id_hex(), ballot(), ballot_hex());
    let (hash, hash_hex, entries, entries_hex) = (RunningHash::default(), hash_hex(), entries(), entries_hex());
    let promised = entries.clone();
    [
        (
            M::Prepare(Prepare {
                ballot,
                is_takeover: true,
                decided_history: Some(history_id),
                history_id: None,
                config_index: 1,
                decided: 2,
                len: 3,
                accepted: None,
            }),
            format!("00000000{ballot_hex}0101{history_id_hex}00{}00", numbers(&[1, 2, 3])),
        ),
        (
            M::Promise(Promise {
                ballot,
                decided_history: Some(history_id),
                history_id: None,
                withheld: true,
                abandoned: Some(ballot),
                accepted: None,
                decided: 1,
                len: 2,
                from: 3,
                entries: promised.into(),
            }),
            format!("00000001{ballot_hex}01{history_id_hex}000101{ballot_hex}00{}{entries_hex}", numbers(&[1, 2, 3])),
        ),
        (M::More { ballot, from: 4 }, format!("00000002{ballot_hex}{}", number(4))),
        (
            M::Sync(SyncPiece {
                ballot,
                history_id: None,
                prior: None,
                start: 1,
                hash: Some(hash),
                from: 2,
                entries: vec![].into(),
                len: 3,
            }),
            format!("00000003{ballot_hex}0000{}01{hash_hex}{}", number(1), numbers(&[2, 0, 3])),
        ),
        (
            M::Accept { ballot, prev_len: 1, entries: entries.into(), decided: 1 },
            format!("00000004{ballot_hex}{}{entries_hex}{}", number(1), number(1)),
        ),
        (M::Accepted { ballot, len: 5 }, format!("00000005{ballot_hex}{}", number(5))),
        (
            M::Beat(Beat { ballot, history_id: Some(history_id), len: 5, decided: 4, sync: true, sure: false }),
            format!("00000006{ballot_hex}01{history_id_hex}{}0100", numbers(&[5, 4])),
        ),
        (
            M::Ask { ballot, accepted: None, len: 5, decided: 4, hash },
            format!("00000007{ballot_hex}00{}{hash_hex}", numbers(&[5, 4])),
        ),
        (M::Nack { promised: ballot }, format!("00000008{ballot_hex}")),
        (M::Leaving, "0000000e".into()),
    ]
}

/// Returns the log messages that bring decided entries to other members.
fn log_of_learners() -> [(LogMessage<PeerId>, String); 5] {
    use LogMessage as M;
    let (history_id, history_id_hex, hash, hash_hex) =
        (history_id(), history_id_hex(), RunningHash::default(), hash_hex());
    let (lineage, lineage_hex) = (lineage(), lineage_hex());
    let log_status = LogStatus {
        lineage: lineage.clone(),
        decided: 8,
        hash,
        config: Some(config()),
        accepted: Some(ballot()),
        abandoned: None,
        proposed: vec![(9, config())],
        seen: Some(ballot()),
    };
    let row = SessionRow { session: said().session, next: 1, last: 2, lamport: 3 };
    let row_hex = format!("{}{}", b(), numbers(&[1, 2, 3]));
    let (config, state) = (config(), Bytes::from_static(b"s"));
    let (rows, of) = (vec![row], 1);
    let piece = SnapshotPiece {
        history_id,
        index: 9,
        hash,
        lineage,
        config,
        config_index: 1,
        floor: 4,
        at: 0,
        rows,
        of,
        state,
    };
    let piece_hex = format!(
        "{history_id_hex}{}{hash_hex}{lineage_hex}{}{}{row_hex}{}73",
        number(9),
        config_hex(),
        numbers(&[1, 4, 0, 1]),
        numbers(&[1, 1])
    );
    [
        (M::Stale { decided_history: history_id, decided: 6 }, format!("00000009{history_id_hex}{}", number(6))),
        (M::Fetch { history_id, from: 7, hash }, format!("0000000a{history_id_hex}{}{hash_hex}", number(7))),
        (
            M::Learn(CatchUpBatch { history_id, from: 7, hash: None, entries: vec![].into(), decided: 8 }),
            format!("0000000b{history_id_hex}{}00{}", number(7), numbers(&[0, 8])),
        ),
        (M::Snapshot(piece), format!("0000000c{piece_hex}")),
        (
            M::Status { log_status, reply: true },
            format!(
                "0000000d{lineage_hex}{}{hash_hex}01{}01{}00{}{}01{}01",
                number(8),
                config_hex(),
                ballot_hex(),
                numbers(&[1, 9]),
                config_hex(),
                ballot_hex()
            ),
        ),
    ]
}
