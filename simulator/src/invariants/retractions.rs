//! A retraction is final: a process that knows of it never shows the message, and the whole group learns of it. Nothing
//! else is hidden, except the repeats of a message with a key, of which each process shows one.
//!
//! A process that joins or returns has its peers' retractions before it shows older messages.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{Annotation, MessageKey, Person};
use history::MessageId;

use super::Verdict;

/// The age from which a message counts as an older one. It leaves room for a slow link.
const OLD: Duration = Duration::from_secs(3);

/// The retractions and keyed messages of a run.
#[derive(Debug, Default)]
pub struct Retractions {
    /// Every message that somebody has retracted.
    made: BTreeSet<MessageId>,
    /// The retractions that each process has made, has reported, or has found on its disk.
    known: BTreeMap<u32, BTreeSet<MessageId>>,
    /// When each process came to know each of them.
    known_since: BTreeMap<(u32, MessageId), Instant>,
    /// The processes that have shown a live message.
    live: BTreeSet<u32>,
    /// The number of messages that each process has said it is about to omit.
    omitted: BTreeMap<u32, u64>,
    keys: BTreeMap<MessageId, (Person, MessageKey)>,
    shown_keys: BTreeSet<(u32, (Person, MessageKey))>,
}

impl Retractions {
    /// Notes the annotation of a message that was sent.
    pub fn note_sent(&mut self, id: MessageId, annotation: &Annotation) {
        self.keys.extend(annotation.key.map(|key| (id, key)));
    }

    /// Notes a message that members may retract by themselves: a guest's file, or a text that has been edited.
    pub fn allow(&mut self, id: MessageId) {
        self.made.insert(id);
    }

    /// Returns true if somebody has retracted a message, or members may have done so by themselves.
    pub fn is_made(&self, id: MessageId) -> bool {
        self.made.contains(&id)
    }

    /// Notes that a process retracts a message.
    pub fn note_made(&mut self, run: u32, id: MessageId) {
        self.made.insert(id);
        self.known.entry(run).or_default().insert(id);
    }

    /// Notes that a process reports a retraction.
    ///
    /// # Errors
    ///
    /// Nobody has retracted that message.
    pub fn note_reported(&mut self, run: u32, id: MessageId) -> Verdict {
        self.known.entry(run).or_default().insert(id);
        if self.made.contains(&id) { Ok(()) } else { Err(format!("final retraction: nobody has retracted {id}")) }
    }

    /// Notes the time at which a process reports a retraction.
    pub fn note_time(&mut self, run: u32, id: MessageId, now: Instant) {
        self.known_since.entry((run, id)).or_insert(now);
    }

    /// Checks a message that a process shows. `peers` are the processes that it reaches, and since when.
    ///
    /// # Errors
    ///
    /// It is an earlier one after a live one, or all those peers have known of its retraction from before they were reached.
    pub fn check_order(&mut self, run: u32, (id, earlier): (MessageId, bool), peers: &[(u32, Instant)]) -> Verdict {
        if earlier && self.live.contains(&run) {
            return Err(format!("facts first: the earlier message {id} follows a live one"));
        }
        self.live.extend((!earlier).then_some(run));
        let age = if earlier { Duration::ZERO } else { OLD };
        let knew =
            |(peer, since): &(u32, Instant)| self.known_since.get(&(*peer, id)).is_some_and(|at| *at + age < *since);
        if !peers.is_empty() && peers.iter().all(knew) {
            return Err(format!("facts first: {id} is shown, although every peer knew of its retraction"));
        }
        Ok(())
    }

    /// Notes that a process starts from a disk that has all the writes of an earlier one.
    pub fn inherit(&mut self, run: u32, earlier: u32) {
        self.known.insert(run, self.known.get(&earlier).cloned().unwrap_or_default());
    }

    /// Notes that a process shows a message.
    ///
    /// # Errors
    ///
    /// It knows that the message is retracted, or has shown another with the same key.
    pub fn note_shown(&mut self, run: u32, id: MessageId) -> Verdict {
        if self.known.get(&run).is_some_and(|known| known.contains(&id)) {
            return Err(format!("final retraction: {id} is shown after its retraction"));
        }
        if self.keys.get(&id).is_some_and(|key| !self.shown_keys.insert((run, *key))) {
            return Err(format!("no repeats: {id} is the second message with its key to be shown"));
        }
        Ok(())
    }

    /// Notes that a process says that it omits so many messages in this step.
    pub fn note_omitted(&mut self, run: u32, count: u64) {
        self.omitted.insert(run, count);
    }

    /// Notes that a process hides a message.
    ///
    /// # Errors
    ///
    /// It has not said that it omits it, and has no [other reason](Self::check_hidden).
    pub fn note_hidden(&mut self, run: u32, id: MessageId) -> Verdict {
        self.check_hidden(id).or_else(|unexplained| {
            let left = self.omitted.entry(run).or_default();
            left.checked_sub(1).map(|rest| *left = rest).ok_or(unexplained)
        })
    }

    /// Checks a message that a process hides.
    ///
    /// # Errors
    ///
    /// It is neither retracted nor one of several with its key.
    pub fn check_hidden(&self, id: MessageId) -> Verdict {
        let is_repeat =
            self.keys.get(&id).is_some_and(|key| self.keys.values().filter(|other| *other == key).count() > 1);
        if is_repeat || self.made.contains(&id) { Ok(()) } else { Err(format!("{id} is hidden for no reason")) }
    }

    /// Checks linked processes at rest. `is_retracted` tells whether one of them takes a message for retracted.
    ///
    /// # Errors
    ///
    /// One lacks a retraction that another has.
    pub fn check_at_rest(&self, runs: &[u32], is_retracted: impl Fn(u32, MessageId) -> bool) -> Verdict {
        let known = runs.iter().filter_map(|run| self.known.get(run)).flatten();
        match known.flat_map(|id| runs.iter().map(move |run| (*run, *id))).find(|(run, id)| !is_retracted(*run, *id)) {
            Some((run, id)) => Err(format!("final retraction: process {run} does not know that {id} is retracted")),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::forged::line;
    use super::*;

    #[test]
    fn a_retracted_message_that_is_shown_even_after_a_restart_is_noticed() {
        let mut retractions = Retractions::default();
        assert!(retractions.check_hidden(line(1)).is_err() && retractions.note_reported(3, line(1)).is_err());
        retractions.note_made(1, line(1));
        retractions.inherit(4, 1);
        assert!(retractions.check_hidden(line(1)).is_ok() && retractions.note_shown(2, line(1)).is_ok());
        assert!(retractions.note_shown(1, line(1)).is_err() && retractions.note_shown(4, line(1)).is_err());
        assert!(retractions.check_at_rest(&[1, 2], |_, _| true).is_ok());
        assert!(retractions.check_at_rest(&[1, 2], |run, _| run == 1).is_err());
    }

    #[test]
    fn a_repeat_that_is_shown_is_noticed() {
        let (mut retractions, mut annotation) = (Retractions::default(), Annotation::default());
        annotation.key = Some((Person([1; 6]), MessageKey([2; 16])));
        [line(1), line(2)].into_iter().for_each(|id| retractions.note_sent(id, &annotation));
        assert!(retractions.note_shown(1, line(1)).is_ok() && retractions.note_shown(2, line(2)).is_ok());
        assert!(retractions.check_hidden(line(2)).is_ok() && retractions.note_shown(1, line(2)).is_err());
    }
}
