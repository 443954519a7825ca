//! What named locks, sessions and keys promise.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use history::RunningHash;
use keyspace::{Fence, Keyspace, Operation, Query, SessionId};
use member::locks::{LockError, Request, Response};
use member::state::Image;

use super::Verdict;

/// What the users of `--locks` have been told, and the states that the members have had.
#[derive(Debug, Default)]
pub struct Locks {
    /// By name: the token of the latest holder, and the time until which its work may run.
    holders: BTreeMap<String, (Fence, Instant)>,
    /// By token: the time until which a revoked holder's work may run at the most.
    revoked: BTreeMap<Fence, Instant>,
    /// The open requests, each with its time and the greatest index that any member had applied then.
    requests: BTreeMap<u64, (Request, Instant, u64)>,
    sessions: BTreeMap<SessionId, Life>,
    /// When each put was answered with an error, by its value.
    failed: BTreeMap<bytes::Bytes, Instant>,
    /// The acknowledged writes of each key: when each began, and an index that is not before its entry.
    written: BTreeMap<String, Vec<(Instant, u64)>>,
    states: BTreeMap<u64, (RunningHash, Keyspace)>,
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
    /// Exclusive lock: a holder begins after the last one's work has ended, and has a greater token.
    ///
    /// # Errors
    ///
    /// It does not. Across a takeover only the token counts.
    pub fn note_granted(&mut self, name: &str, token: Fence, ends: Instant, now: Instant) -> Verdict {
        self.grants += 1;
        match self.holders.insert(name.into(), (token, ends)) {
            Some((earlier, _)) if token <= earlier => Err(format!("exclusive lock: {token:?} follows {earlier:?}")),
            Some((earlier, ends)) if now < ends && earlier.regime == token.regime => {
                Err(format!("exclusive lock: a holder of {name} begins {:?} before the last ends", ends - now))
            }
            _ => Ok(()),
        }
    }

    /// Resumed lock: a holder that comes back keeps its token.
    ///
    /// # Errors
    ///
    /// It does not, or those of [`note_end`](Self::note_end).
    pub fn note_resumed(&mut self, name: &str, before: Fence, token: Fence, ends: Instant, now: Instant) -> Verdict {
        self.resumptions += 1;
        if before != token {
            return Err(format!("resumed lock: {before:?} has become {token:?}"));
        }
        self.note_end(name, token, ends, now)
    }

    /// Fair share: a caller is not refused for lack of room that another name has taken.
    ///
    /// # Errors
    ///
    /// Most sessions have one other name, and none has this one.
    pub fn note_crowded_out(&self, name: &str) -> Verdict {
        let names =
            || self.states.values().last().into_iter().flat_map(|(_, it)| it.sessions()).map(|it| &it.terms.name);
        match keyspace::reserve::most_common(names()) {
            Some((other, count)) if names().count() < 2 * count && names().all(|it| it != name) => {
                Err(format!("fair share: {name} is refused because of {count} sessions of `{other}`"))
            }
            _ => Ok(()),
        }
    }

    /// Notes that a holder's work may run longer, or has ended earlier.
    ///
    /// # Errors
    ///
    /// It may run on beside a later holder, or was renewed after its revocation.
    pub fn note_end(&mut self, name: &str, token: Fence, ends: Instant, now: Instant) -> Verdict {
        if self.revoked.get(&token).is_some_and(|limit| *limit < ends) {
            return Err(format!("revoked lock: the holder of {name} is extended after its revocation"));
        }
        match self.holders.get_mut(name) {
            Some(holder) if holder.0 == token => holder.1 = ends,
            _ if now < ends => return Err(format!("exclusive lock: a former holder of {name} is extended")),
            _ => {}
        }
        Ok(())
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
        self.requests.insert(number, (request, now, self.states.keys().next_back().copied().unwrap_or(0)));
    }

    /// Notes the answer of a member whose keyspace has reached `index`, and returns the request.
    ///
    /// # Errors
    ///
    /// It is the second answer, a read is stale, or a session was renewed that has ended too early.
    pub fn note_answer(
        &mut self,
        number: u64,
        answer: &Result<Response, LockError>,
        index: u64,
        now: Instant,
    ) -> Result<Request, String> {
        let (request, began, frontier) = self.requests.remove(&number).ok_or("a request is answered twice")?;
        self.errors += u64::from(answer.is_err());
        match (&request, answer) {
            (Request::Write(Operation::Put { value, .. }), Err(_)) => {
                _ = self.failed.entry(value.clone()).or_insert(now)
            }
            (Request::Write(Operation::Put { key, .. } | Operation::Delete(key, _)), Ok(Response::Written(true))) => {
                self.writes += 1;
                self.written.entry(key.clone()).or_default().push((began, index));
            }
            (Request::Write(Operation::Create(id, spec)), Ok(_)) => {
                self.sessions.insert(*id, Life { index, length: 2 * spec.terms.ttl, renewed: began, ended: None });
            }
            (Request::Renew(id), Ok(Response::Renewed(session))) => {
                if let Some(life) = self.sessions.get_mut(id).filter(|life| life.index <= frontier) {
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
    pub fn check_state(&mut self, Image { progress, keyspace }: &Image, now: Instant) -> Verdict {
        let (index, hash) = (progress.position().index(), progress.position().hash());
        match self.states.get(&index).filter(|(of, _)| *of == hash) {
            Some((_, known)) if known == keyspace => return Ok(()),
            Some(_) => return Err(format!("state equivalence: the keyspaces at #{index} differ")),
            None => self.states.insert(index, (hash, keyspace.clone())),
        };
        for lock in keyspace.read(&Query::Locks).locks.into_iter().filter(|lock| lock.is_revoked) {
            self.revocations += u64::from(!self.revoked.contains_key(&lock.token));
            self.revoked.entry(lock.token).or_insert(now + lock.terms.ttl + lock.terms.delay);
        }
        for (id, life) in &mut self.sessions {
            life.ended = life.ended.or((life.index <= index && keyspace.session(*id).is_none()).then_some(now));
            life.check()?;
        }
        for item in keyspace.read(&Query::Tree(String::new())).items {
            let Some((failed, written)) = self.failed.get(&item.value).zip(self.written.get(&item.key)) else {
                continue;
            };
            if written.iter().any(|(began, index)| failed < began && *index < item.modify_index()) {
                return Err(format!("no late write: {item:?} was answered with an error, and replaces a newer write"));
            }
        }
        Ok(())
    }

    /// Forgets what a takeover may undo.
    pub fn note_disaster(&mut self) {
        (self.sessions, self.written, self.states) = Default::default();
        self.revoked.clear();
        self.requests.values_mut().for_each(|(.., frontier)| *frontier = 0);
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
