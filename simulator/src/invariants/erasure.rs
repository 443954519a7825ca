//! The promises about erasing. They are checked on the bytes of disks and frames, whatever those mean.
//!
//! A *secret* is a text that occurs only once in a run, such as `{secret 7}`. It is *obsolete* at a member that knows
//! that its message is retracted or its topic replaced. At level 4:
//!
//! - **Timely erasure:** an obsolete secret leaves the disk of a running member within 10 s.
//! - **Final erasure:** a secret never comes to a disk that has finished erasing it. A restored backup is a new disk.
//! - **Unsent secret:** a member sends nobody an obsolete secret, and puts none into a backup.
//!
//! A member takes all inputs that have arrived together before it acts on any. So a retraction counts from the end of
//! the step in which it came. A Paxos promise is written when it is asked for, and then waits for the disk, so it counts
//! as sent at that moment.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::{Annotation, Chat, Room, Topic};
use group::Message;
use group::layer::is_chat;
use history::{Entry, LogRecord, MessageId};
use overlay::PeerId;

use super::Verdict;

/// The time that the manual promises.
pub const DEADLINE: Duration = Duration::from_secs(10);

/// The numbers of some secrets.
pub type Secrets = BTreeSet<usize>;

/// Where a secret was written.
#[derive(Clone, Debug)]
pub enum Place {
    /// In a message, and in the repeats that have its key.
    Message(MessageId),
    /// In the topic of the chat.
    Topic(Topic),
    /// In the topic of a room.
    Room(Room),
}

/// The secrets of a run, and the disks that hold them.
#[derive(Debug, Default)]
pub struct Erasure {
    /// The place of each secret, by its number.
    places: Vec<Place>,
    /// The annotations of the messages among them that have one.
    annotations: BTreeMap<MessageId, Annotation>,
    /// The secrets that each disk held after its last commit.
    held: BTreeMap<PeerId, Secrets>,
    /// The secrets that each disk has erased.
    erased: BTreeMap<PeerId, Secrets>,
    /// The number of times that a disk has lost an obsolete secret.
    erasures: usize,
    /// The secrets that were obsolete for each process at the end of its last step.
    obsolete: BTreeMap<u32, Secrets>,
    /// Those that were obsolete when each process was first asked for a promise that it has not sent yet.
    obsolete_at_prepare: BTreeMap<u32, Secrets>,
    /// Those that were obsolete when each process last asked its disk to erase.
    requested: BTreeMap<u32, Secrets>,
    /// Since when each process could have erased a secret that its disk holds.
    due_since: BTreeMap<u32, BTreeMap<usize, Instant>>,
}

impl Erasure {
    /// Returns the text of the next secret. It counts once its place is [noted](Self::note_written).
    pub fn next_text(&self) -> String {
        format!("{{secret {}}}", self.places.len())
    }

    /// Notes the place of the next secret.
    pub fn note_written(&mut self, place: Place) {
        self.places.push(place);
    }

    /// Notes the annotation of a message with a secret.
    pub fn note_annotation(&mut self, message: MessageId, annotation: Annotation) {
        self.annotations.insert(message, annotation);
    }

    /// Returns true if the run has any secrets. Other runs are spared the search of disks and frames.
    pub fn has_secrets(&self) -> bool {
        !self.places.is_empty()
    }

    /// Returns the annotation of a message with a secret.
    pub fn annotation(&self, message: MessageId) -> Annotation {
        self.annotations.get(&message).cloned().unwrap_or_default()
    }

    /// Returns those of the secrets that are obsolete according to a chat.
    pub fn obsolete(&self, secrets: &Secrets, chat: &Chat) -> Secrets {
        secrets.iter().copied().filter(|secret| self.is_obsolete(*secret, chat)).collect()
    }

    /// Returns the secrets that a disk held after its last commit.
    pub fn held(&self, disk: PeerId) -> Secrets {
        self.held.get(&disk).cloned().unwrap_or_default()
    }

    /// Counts the erasures of all disks.
    pub fn count(&self) -> usize {
        self.erasures
    }

    /// Notes the secrets that a disk holds after a commit. Returns those that it has just lost.
    ///
    /// # Errors
    ///
    /// It had erased one of them.
    pub fn note_held(&mut self, disk: PeerId, held: Secrets) -> Result<Secrets, String> {
        if let Some(secret) = self.erased.get(&disk).and_then(|erased| erased.intersection(&held).next()) {
            return Err(format!("final erasure: {} is back on the disk of {disk}", self.describe(*secret)));
        }
        let lost = &self.held(disk) - &held;
        self.held.insert(disk, held);
        Ok(lost)
    }

    /// Notes that a disk has lost secrets which its own facts make obsolete.
    pub fn note_lost(&mut self, disk: PeerId, secrets: Secrets) {
        self.erasures += secrets.len();
        // A message also leaves when it moves to another table, and a write that is under way may still bring it back.
        let topics = secrets.into_iter().filter(|secret| !matches!(self.places[*secret], Place::Message(_)));
        self.erased.entry(disk).or_default().extend(topics);
    }

    /// Notes what is obsolete for a process at the end of a step.
    pub fn note_step(&mut self, run: u32, chat: &Chat) {
        let mut obsolete = self.obsolete.remove(&run).unwrap_or_default();
        for secret in 0..self.places.len() {
            if !obsolete.contains(&secret) && self.is_obsolete(secret, chat) {
                obsolete.insert(secret);
            }
        }
        self.obsolete.insert(run, obsolete);
    }

    /// Notes that a process with this chat asks its disk to erase.
    pub fn note_requested(&mut self, run: u32, chat: &Chat) {
        self.requested.insert(run, self.obsolete(&(0..self.places.len()).collect(), chat));
    }

    /// Notes that a disk has finished the last request of a process. Only a retraction among its `stored` facts survives
    /// a crash, and so keeps a text away.
    pub fn note_finished(&mut self, run: u32, disk: PeerId, stored: &Chat) {
        let requested = self.requested.remove(&run).unwrap_or_default();
        let erased = &self.obsolete(&requested, stored) - &self.held(disk);
        self.erased.entry(disk).or_default().extend(erased);
    }

    /// Takes the secrets that a process could erase at present. The time for all others begins anew.
    ///
    /// # Errors
    ///
    /// One has been among them for too long.
    pub fn note_due(&mut self, run: u32, due: &Secrets, now: Instant) -> Verdict {
        let since = self.due_since.entry(run).or_default();
        since.retain(|secret, _| due.contains(secret));
        for &secret in due {
            if now - *since.entry(secret).or_insert(now) > DEADLINE {
                return Err(format!("timely erasure: process {run} keeps {} on its disk", self.describe(secret)));
            }
        }
        Ok(())
    }

    /// Notes that a process receives a frame.
    pub fn note_received(&mut self, run: u32, kind: &str) {
        if kind == "Prepare" {
            self.obsolete_at_prepare.entry(run).or_insert_with(|| self.obsolete.get(&run).cloned().unwrap_or_default());
        }
    }

    /// Checks a frame that a process sends.
    ///
    /// # Errors
    ///
    /// It has an obsolete secret.
    pub fn check_sent(&mut self, run: u32, kind: &str, frame: &[u8]) -> Verdict {
        let obsolete =
            if kind == "Promise" { self.obsolete_at_prepare.remove(&run) } else { self.obsolete.get(&run).cloned() };
        match secrets_in(frame).intersection(&obsolete.unwrap_or_default()).next() {
            Some(secret) => Err(format!("unsent secret: {kind} has {}", self.describe(*secret))),
            None => Ok(()),
        }
    }

    fn describe(&self, secret: usize) -> String {
        match &self.places[secret] {
            Place::Message(id) => format!("secret {secret} of the message {id}"),
            Place::Topic(_) => format!("secret {secret} of the topic"),
            Place::Room(room) => format!("secret {secret} of the topic of #{}", room.name),
        }
    }

    fn is_obsolete(&self, secret: usize, chat: &Chat) -> bool {
        match &self.places[secret] {
            Place::Message(id) => chat.is_retracted(*id, &self.annotation(*id)),
            Place::Topic(topic) => chat.topic().is_some_and(|current| current > topic),
            Place::Room(room) => chat.rooms().iter().any(|current| current.name == room.name && current > room),
        }
    }
}

/// Returns what all copies of an entry have in common, although members erase at different times. The rest is compared
/// by the running hash, once the entry is decided.
pub fn without_text(entry: &Entry<PeerId>) -> Entry<PeerId> {
    match entry {
        Entry::Record(record) if is_chat(&record.body) => {
            Entry::Record(LogRecord { body: Default::default(), ..record.clone() })
        }
        _ => entry.clone(),
    }
}

/// Returns true if a message has the text of a tombstone.
pub fn is_erased(message: &Message) -> bool {
    message.text.contains("(retracted)")
}

/// Returns the secrets whose texts are among some bytes.
pub fn secrets_in(bytes: &[u8]) -> Secrets {
    let mut secrets = Secrets::new();
    // Most bytes have no brace, and this search is quick even without optimisation.
    if !bytes.contains(&b'{') {
        return secrets;
    }
    for part in bytes.split(|byte| *byte == b'{').skip(1) {
        let Some(rest) = part.strip_prefix(b"secret ") else { continue };
        let Some(end) = rest.iter().position(|byte| *byte == b'}') else { continue };
        secrets.extend(String::from_utf8_lossy(&rest[..end]).parse::<usize>());
    }
    secrets
}

#[cfg(test)]
mod tests {
    use super::super::forged::{line, peer, start};
    use super::*;

    fn with_one_secret() -> Erasure {
        let mut erasure = Erasure::default();
        erasure.note_written(Place::Message(line(1)));
        erasure
    }

    #[test]
    fn secrets_are_found_among_any_bytes() {
        let text = with_one_secret().next_text();
        assert_eq!(secrets_in(&[b"\xff{{secret 12}{secret", text.as_bytes(), b"\0{secret 3"].concat()), [1, 12].into());
    }

    #[test]
    fn a_secret_may_return_to_a_disk_only_if_that_has_not_erased_it() {
        let mut erasure = with_one_secret();
        for _ in 0..2 {
            erasure.note_held(peer(1), [0].into()).unwrap();
            assert_eq!(erasure.note_held(peer(1), [].into()), Ok([0].into()));
        }
        erasure.erased.insert(peer(1), [0].into());
        erasure.note_held(peer(2), [0].into()).unwrap();
        assert!(erasure.note_held(peer(1), [0].into()).is_err());
    }

    #[test]
    fn a_secret_that_stays_for_more_than_ten_seconds_is_noticed() {
        let (mut erasure, now) = (with_one_secret(), start());
        erasure.note_due(1, &[0].into(), now).unwrap();
        erasure.note_due(1, &[].into(), now).unwrap();
        erasure.note_due(1, &[0].into(), now + DEADLINE * 2).unwrap();
        assert!(erasure.note_due(1, &[0].into(), now + DEADLINE * 4).is_err());
    }
}
