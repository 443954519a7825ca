//! What named locks, sessions and keys promise.
//!
//! The promises hold within each history. Across histories, a new one's tokens exceed all that were granted before it.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::RunningHash;
use overlay::PeerId;
use services::keyspace::{Fence, Keyspace, Operation, Query, SessionId};
use services::locks::{LockError, Request, Response};
use services::state::Image;

use super::{History, Verdict};

/// What the users of `--locks` have been told, and the states that the members have had.
#[derive(Debug, Default)]
pub struct Locks {
    ledgers: BTreeMap<History, Ledger>,
    /// The open requests, each with its time and the greatest index that any member of each history had applied then.
    requests: BTreeMap<u64, (Request, Instant, BTreeMap<History, u64>)>,
    /// When each put was answered with an error, by its value.
    failed: BTreeMap<bytes::Bytes, Instant>,
    /// By sender and receiver: the history in which the sender was when it last answered a renewal.
    pub answering_histories: BTreeMap<(PeerId, PeerId), History>,
    /// True while nothing happens but quick changes of leader.
    pub is_steady: bool,
    /// The number of locks that have been granted.
    pub grants: u64,
    /// The number of those that were lost.
    pub losses: u64,
    /// The number of times that a holder has resumed its lock.
    pub resumptions: u64,
    /// The number of holders that were revoked.
    pub revocations: u64,
    /// The number of acknowledged writes.
    pub writes: u64,
    /// The number of requests that have failed.
    pub errors: u64,
}

/// What has happened in one history.
#[derive(Debug, Default)]
struct Ledger {
    /// By name: the greatest token that was granted anywhere before this history began.
    earlier_tokens: BTreeMap<String, Fence>,
    /// By name: the token of the latest holder, and the time until which its work may run.
    holders: BTreeMap<String, (Fence, Instant)>,
    /// By token: the time until which a revoked holder's work may run at the most.
    revoked: BTreeMap<Fence, Instant>,
    sessions: BTreeMap<SessionId, Life>,
    /// The acknowledged writes of each key: when each began, and an index that is not before its entry.
    written: BTreeMap<String, Vec<(Instant, u64)>>,
    states: BTreeMap<u64, (RunningHash, Keyspace)>,
}

#[derive(Clone, Copy, Debug)]
struct Life {
    /// An index that is not before its creation.
    index: u64,
    length: Duration,
    /// When its creation or its last acknowledged renewal was asked for.
    renewed: Instant,
    ended: Option<Instant>,
}

impl Locks {
    /// Notes that a history has begun.
    pub fn note_begun(&mut self, history: History) {
        let mut tokens = BTreeMap::new();
        for (name, &(token, _)) in self.ledgers.values().flat_map(|ledger| &ledger.holders) {
            let greatest = tokens.entry(name.clone()).or_insert(token);
            *greatest = token.max(*greatest);
        }
        self.ledgers.entry(history).or_default().earlier_tokens = tokens;
    }

    /// Exclusive lock: a holder begins after the last one's work has ended, and has a greater token.
    ///
    /// # Errors
    ///
    /// It does not. Across a takeover only the token counts.
    pub fn note_granted(&mut self, history: History, name: &str, token: Fence, ends: Instant, now: Instant) -> Verdict {
        self.grants += 1;
        let ledger = self.ledgers.entry(history).or_default();
        if let Some(earlier) = ledger.earlier_tokens.get(name).filter(|earlier| token <= **earlier) {
            return Err(format!("exclusive lock: {token:?} follows {earlier:?} of an earlier history"));
        }
        match ledger.holders.insert(name.into(), (token, ends)) {
            Some((earlier, _)) if token <= earlier => Err(format!("exclusive lock: {token:?} follows {earlier:?}")),
            Some((earlier, ends)) if now < ends && earlier.history_id == token.history_id => {
                Err(format!("exclusive lock: a holder of {name} begins {:?} before the last ends", ends - now))
            }
            _ => Ok(()),
        }
    }

    /// Resumed lock: a holder that comes back keeps its token.
    ///
    /// # Errors
    ///
    /// It does not, or those of [`note_extended`](Self::note_extended).
    pub fn note_resumed(
        &mut self,
        history: History,
        name: &str,
        before: Fence,
        token: Fence,
        ends: Instant,
        now: Instant,
    ) -> Verdict {
        self.resumptions += 1;
        if before != token {
            return Err(format!("resumed lock: {before:?} has become {token:?}"));
        }
        self.note_extended(history, name, token, ends, now)
    }

    /// Fair share: a caller is not refused for lack of room that another name has taken.
    ///
    /// # Errors
    ///
    /// Most sessions have one other name, and none has this one.
    pub fn note_crowded_out(&self, history: History, name: &str) -> Verdict {
        let latest = self.ledgers.get(&history).and_then(|ledger| ledger.states.values().last());
        let names = || latest.into_iter().flat_map(|(_, it)| it.sessions()).map(|it| &it.terms.name);
        match services::keyspace::reserve::most_common(names()) {
            Some((other, count)) if names().count() < 2 * count && names().all(|it| it != name) => {
                Err(format!("fair share: {name} is refused because of {count} sessions of `{other}`"))
            }
            _ => Ok(()),
        }
    }

    /// Notes that a holder's work may run longer.
    ///
    /// # Errors
    ///
    /// It may run on beside a later holder, or was renewed after its revocation.
    pub fn note_extended(
        &mut self,
        history: History,
        name: &str,
        token: Fence,
        ends: Instant,
        now: Instant,
    ) -> Verdict {
        let ledger = self.ledgers.entry(history).or_default();
        if ledger.revoked.get(&token).is_some_and(|limit| *limit < ends) {
            return Err(format!("revoked lock: the holder of {name} is extended after its revocation"));
        }
        // A history may have inherited its first holder.
        match ledger.holders.entry(name.into()).or_insert((token, ends)) {
            holder if holder.0 == token => holder.1 = ends,
            _ if now < ends => return Err(format!("exclusive lock: a former holder of {name} is extended")),
            _ => {}
        }
        Ok(())
    }

    /// Notes that a holder's work has ended.
    pub fn note_stopped(&mut self, name: &str, token: Fence, at: Instant) {
        let holders = self.ledgers.values_mut().filter_map(|ledger| ledger.holders.get_mut(name));
        holders.filter(|(held, _)| *held == token).for_each(|(_, ends)| *ends = at);
    }

    /// Lasting lock: a quick change of leader ends no lock.
    ///
    /// # Errors
    ///
    /// Nothing else has happened.
    pub fn note_lost(&mut self, name: &str) -> Verdict {
        self.losses += 1;
        if self.is_steady { Err(format!("lasting lock: a change of leader has ended {name}")) } else { Ok(()) }
    }

    /// Notes a client's request. No two puts may have the same value.
    pub fn note_request(&mut self, number: u64, request: Request, now: Instant) {
        let frontiers =
            self.ledgers.iter().filter_map(|(history, it)| Some((*history, *it.states.keys().next_back()?)));
        self.requests.insert(number, (request, now, frontiers.collect()));
    }

    /// Notes the answer of a member whose keyspace has reached `index`, and returns the request.
    ///
    /// # Errors
    ///
    /// It is the second answer, a read is stale, or a session was renewed that has ended too early.
    pub fn note_answer(
        &mut self,
        history: History,
        number: u64,
        answer: &Result<Response, LockError>,
        index: u64,
        now: Instant,
    ) -> Result<Request, String> {
        let (request, began, frontiers) = self.requests.remove(&number).ok_or("a request is answered twice")?;
        let frontier = frontiers.get(&history).copied().unwrap_or(0);
        let ledger = self.ledgers.entry(history).or_default();
        self.errors += u64::from(answer.is_err());
        match (&request, answer) {
            (Request::Write(Operation::Put { value, .. }), Err(_)) => {
                _ = self.failed.entry(value.clone()).or_insert(now)
            }
            (Request::Write(Operation::Put { key, .. } | Operation::Delete(key, _)), Ok(Response::Written(true))) => {
                self.writes += 1;
                ledger.written.entry(key.clone()).or_default().push((began, index));
            }
            (Request::Write(Operation::Create(id, spec)), Ok(_)) => {
                ledger.sessions.insert(*id, Life { index, length: 2 * spec.terms.ttl, renewed: began, ended: None });
            }
            (Request::Renew(id), Ok(Response::Renewed(session))) => {
                if let Some(life) = ledger.sessions.get_mut(id).filter(|life| life.index <= frontier) {
                    match session {
                        Some(_) => life.renewed = life.renewed.max(began),
                        None => life.ended = life.ended.or(Some(now)),
                    }
                    life.check()?;
                }
            }
            (Request::Read(_) | Request::Watch(..), Ok(_)) if index < frontier => {
                return Err(format!(
                    "linearizable reads: a read sees #{index}, and #{frontier} was applied before it began"
                ));
            }
            _ => {}
        }
        Ok(request)
    }

    /// Checks a member's keyspace after a step.
    ///
    /// # Errors
    ///
    /// Another member had a different one there, a session has ended too early, or a failed write has replaced a newer one.
    pub fn check_state(&mut self, history: History, Image { progress, keyspace }: &Image, now: Instant) -> Verdict {
        let (index, hash) = (progress.position().index(), progress.position().hash());
        let ledger = self.ledgers.entry(history).or_default();
        match ledger.states.get(&index).filter(|(of, _)| *of == hash) {
            Some((_, known)) if known == keyspace => return Ok(()),
            Some(_) => return Err(format!("state equivalence: the keyspaces at #{index} differ")),
            None => ledger.states.insert(index, (hash, keyspace.clone())),
        };
        for lock in keyspace.read(&Query::Locks).locks.into_iter().filter(|lock| lock.is_revoked) {
            self.revocations += u64::from(!ledger.revoked.contains_key(&lock.token));
            ledger.revoked.entry(lock.token).or_insert(now + lock.terms.ttl + lock.terms.delay);
        }
        for (id, life) in &mut ledger.sessions {
            life.ended = life.ended.or((life.index <= index && keyspace.session(*id).is_none()).then_some(now));
            life.check()?;
        }
        for item in keyspace.read(&Query::Tree(String::new())).items {
            let Some((failed, written)) = self.failed.get(&item.value).zip(ledger.written.get(&item.key)) else {
                continue;
            };
            if written.iter().any(|(began, index)| failed < began && *index < item.modify_index()) {
                return Err(format!("no late write: {item:?} was answered with an error, and replaces a newer write"));
            }
        }
        Ok(())
    }
}

impl Life {
    fn check(&self) -> Verdict {
        match self.ended.and_then(|ended| (self.renewed + self.length).checked_duration_since(ended)) {
            Some(early) => Err(format!("timely expiry: a session has ended {early:?} before its time")),
            None => Ok(()),
        }
    }
}
