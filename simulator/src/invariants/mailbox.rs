//! A waiting message is shown to its recipient alone, counts as delivered only once it was shown, and waits for as long as
//! its sender or its sender's disk exists, unless its recipient is revoked. At rest, none waits for somebody who
//! is there.

use std::collections::{BTreeMap, BTreeSet};

use chat::{Person, Role};
use group::Private;
use history::MessageId;
use overlay::PeerId;

use super::Verdict;

/// The addressee of a waiting message, as its sender knew them.
#[derive(Clone, Debug)]
pub struct Recipient {
    /// Their id then.
    pub id: PeerId,
    /// How they are recognised when they return.
    pub role: Role,
}

#[derive(Debug)]
struct Letter {
    /// Its id in the run that wrote it.
    id: MessageId,
    to: Recipient,
    /// The process that must still hold it.
    holder: Option<u32>,
    times_shown: usize,
}

/// The waiting messages of a run, by their text.
#[derive(Debug, Default)]
pub struct Mailbox {
    letters: BTreeMap<String, Letter>,
    /// The ids under which each process has shown one.
    shown: BTreeSet<(u32, MessageId)>,
}

impl Mailbox {
    /// Notes that a process takes a message that may wait. A guest's has no `holder`, since it may be retracted.
    pub fn note_kept(&mut self, holder: Option<u32>, id: MessageId, to: Recipient, text: String) {
        self.letters.insert(text, Letter { id, to, holder, times_shown: 0 });
    }

    /// Notes that a process starts from a disk that has all the writes of an earlier one.
    pub fn inherit(&mut self, run: u32, earlier: u32) {
        let held = self.letters.values_mut().filter(|letter| letter.holder == Some(earlier));
        held.for_each(|letter| letter.holder = Some(run));
    }

    /// Notes that a process shows one to a member or a user.
    ///
    /// # Errors
    ///
    /// Nobody wrote it, it is for somebody else, or the same attempt was shown there before.
    pub fn note_shown(&mut self, run: u32, shown_to: PeerId, private: &Private) -> Verdict {
        let letter = self.letters.get_mut(&private.text).ok_or_else(|| format!("nobody wrote {private:?}"))?;
        let Recipient { id, role } = &letter.to;
        // A guest has another id on each visit. Nobody is recognised by their name.
        let is_recipient = if *role == Role::Guest { Person::of(*id) == Person::of(shown_to) } else { *id == shown_to };
        if !is_recipient {
            return Err(format!("waiting message: {private:?} is shown to {shown_to}, and is for {:?}", letter.to));
        }
        letter.times_shown += 1;
        if self.shown.insert((run, private.id)) { Ok(()) } else { Err(format!("{private:?} is shown twice")) }
    }

    /// Notes that a process reports one as delivered.
    ///
    /// # Errors
    ///
    /// Nobody has shown it.
    pub fn note_delivered(&mut self, id: MessageId) -> Verdict {
        let letter = self.letters.values_mut().find(|letter| letter.id == id && letter.times_shown > 0);
        letter.ok_or_else(|| format!("waiting message: {id} is delivered, and was not shown"))?.holder = None;
        Ok(())
    }

    /// Notes that a process gives one up. Returns its recipient if they have a lasting identity. They must then have been
    /// revoked, since no run lasts a week.
    pub fn note_expired(&mut self, id: MessageId) -> Option<Person> {
        let letter = self.letters.values_mut().find(|letter| letter.id == id)?;
        letter.holder = None;
        if letter.to.role.is_lasting() { Some(Person::of(letter.to.id)) } else { None }
    }

    /// Returns how often the message with a text was shown, under any id and by any process.
    pub fn times_shown(&self, text: &str) -> usize {
        self.letters.get(text).map_or(0, |letter| letter.times_shown)
    }

    /// Checks a process at rest, with the messages that wait there and the ids of everybody present.
    ///
    /// # Errors
    ///
    /// A message is lost, or waits for somebody who is present.
    pub fn check_at_rest(&self, run: u32, waiting: &[MessageId], present: &[PeerId]) -> Verdict {
        for Letter { id, to, .. } in self.letters.values().filter(|letter| letter.holder == Some(run)) {
            let is_back =
                |other: &PeerId| *other == to.id || to.role == Role::Guest && Person::of(*other) == Person::of(to.id);
            if !waiting.contains(id) || present.iter().any(is_back) {
                return Err(format!("waiting message: process {run} has not delivered {id} to {to:?}"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use group::{Name, Timestamp};

    use super::super::forged::{line, peer};
    use super::*;

    fn letter_to_bob() -> (Mailbox, Private) {
        let (mut mailbox, bob) = (Mailbox::default(), "bob".parse::<Name>().unwrap());
        mailbox.note_kept(Some(1), line(1), Recipient { id: peer(2), role: Role::Member }, "hi".into());
        let (from, sent_at) = ("alice".parse().unwrap(), Timestamp::from_millis(0));
        (mailbox, Private { id: line(1), from, from_id: peer(1), to: bob, text: "hi".into(), sent_at })
    }

    #[test]
    fn a_namesake_a_false_receipt_and_a_repeat_are_noticed() {
        let (mut mailbox, private) = letter_to_bob();
        assert!(mailbox.note_shown(3, peer(3), &private).is_err() && mailbox.note_delivered(private.id).is_err());
        assert!(mailbox.note_shown(2, peer(2), &private).is_ok() && mailbox.note_delivered(private.id).is_ok());
        assert!(mailbox.note_shown(2, peer(2), &private).is_err());
    }

    #[test]
    fn a_message_that_is_lost_in_a_restart_or_waits_needlessly_is_noticed() {
        let (mut mailbox, private) = letter_to_bob();
        mailbox.inherit(4, 1);
        assert!(mailbox.check_at_rest(4, &[private.id], &[]).is_ok());
        assert!(mailbox.check_at_rest(4, &[], &[]).is_err());
        assert!(mailbox.check_at_rest(4, &[private.id], &[peer(2)]).is_err());
    }
}
