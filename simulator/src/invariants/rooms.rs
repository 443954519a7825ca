//! The promises about rooms and edits.
//!
//! - **Partitioned history:** the rooms' pages together are the whole history, each message once, in its room and in order.
//! - **Silent facts:** facts converge and fall silent, also beside a member that does not know their kinds.
//! - **Surviving text:** an interrupted edit leaves one or both texts, never neither.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use chat::{Action, Chat};
use group::Line;
use history::MessageId;
use overlay::{PeerId, decode, encode};

use super::Verdict;
use super::erasure::is_erased;

/// The variants of the messages about extended facts, and the number of buckets in a digest, as version 0.1.2 has them.
const FACTS: u32 = 0;
const DIGEST: u32 = 1;
const BUCKETS: usize = 256;

/// The first kind of extended fact that belongs to rooms and edits.
const ROOM_KIND: u32 = 14;

/// What has been written in rooms.
#[derive(Debug, Default)]
pub struct Rooms {
    /// The room that each message was meant for, which need not exist.
    meant_for: BTreeMap<MessageId, String>,
    /// The versions of each message, the original first.
    versions: Vec<Vec<MessageId>>,
    /// The corrections that each process has shown.
    shown: BTreeMap<u32, BTreeSet<MessageId>>,
    /// The corrections of which a holder has died.
    with_dead_holder: BTreeSet<MessageId>,
    /// What a member of version 0.1.2 would have by now. It keeps every fact whose kind it does not know.
    facts: BTreeSet<Vec<u8>>,
}

impl Rooms {
    /// Notes a new message.
    pub fn note_said(&mut self, id: MessageId, room: &str) {
        self.meant_for.insert(id, room.to_lowercase());
        self.versions.push(vec![id]);
    }

    /// Notes a correction.
    pub fn note_edited(&mut self, original: MessageId, correction: MessageId) {
        self.meant_for.insert(correction, self.meant_for[&original].clone());
        if let Some(versions) = self.versions.iter_mut().find(|versions| versions[0] == original) {
            versions.push(correction);
        }
    }

    /// Notes that a process shows a message.
    pub fn note_shown(&mut self, run: u32, id: MessageId) {
        if self.meant_for.contains_key(&id) {
            self.shown.entry(run).or_default().insert(id);
        }
    }

    /// Notes that a process has ended.
    pub fn ended(&mut self, run: u32) {
        self.with_dead_holder.extend(self.shown.remove(&run).unwrap_or_default());
    }

    /// Returns true if a process that had a correction has died.
    pub fn has_lost_holder(&self, id: MessageId) -> bool {
        self.with_dead_holder.contains(&id)
    }

    /// Notes the content of an envelope about extended facts.
    pub fn note_gossip(&mut self, content: &[u8]) {
        if let Ok((FACTS, facts)) = decode::<(u32, Vec<Vec<u8>>)>(content) {
            self.facts.extend(facts);
        }
    }

    /// Checks the messages that a member has paged through in each of its rooms against its `whole` history.
    ///
    /// # Errors
    ///
    /// A room lacks a message, has another's, or has them in another order.
    pub fn check_pages(&self, whole: &[Line], pages: &BTreeMap<String, Vec<Line>>) -> Verdict {
        let room_of =
            |id| self.meant_for.get(&id).filter(|room| pages.contains_key(*room)).map_or("main", String::as_str);
        for (room, lines) in pages {
            // A tombstone keeps its label only if that room was known when it was erased. No reader gets it.
            let stands = |line: &&Line| !is_erased(&line.message);
            let expected: Vec<_> =
                whole.iter().filter(stands).filter(|line| room_of(line.message.id) == room).collect();
            if !lines.iter().filter(stands).eq(expected.iter().copied()) {
                return Err(format!("partitioned history: #{room} has {lines:?} instead of {expected:?}"));
            }
        }
        Ok(())
    }

    /// Lets a copy of a member's chat meet a member of version 0.1.2 that has heard all gossip. Nobody may have set the
    /// chat's topic twice, because that is the one kind that both drop.
    ///
    /// # Errors
    ///
    /// Their digests still differ after they have exchanged all their facts, so they would do that for ever.
    pub fn check_beside_older(&self, mut chat: Chat, now: Instant) -> Verdict {
        let older = PeerId::new(uuid::Uuid::max());
        let mut theirs = Self { facts: self.facts.clone(), ..Self::default() };
        chat.handle_extended_message(older, &encode(&(FACTS, &self.facts)).expect("they are few"), now);
        chat.handle_extended_message(older, &encode(&(DIGEST, self.digest(), true)).expect("it is short"), now);
        let mut digest = None;
        while let Some(action) = chat.poll_action() {
            if let Action::SendExtended(_, content) = action {
                theirs.note_gossip(&content);
                digest = decode::<(u32, Vec<u64>, bool)>(&content).ok().map(|(_, digest, _)| digest);
            }
        }
        if digest == Some(theirs.digest()) {
            Ok(())
        } else {
            Err("silent facts: an older member keeps a fact that this one drops".into())
        }
    }

    /// Checks a member at rest. `shows` says whether its readers get a message, or `None` if its history lacks that.
    ///
    /// # Errors
    ///
    /// It has had a message, and shows no version of it.
    pub fn check_texts(&self, shows: impl Fn(MessageId) -> Option<bool>) -> Verdict {
        match self.versions.iter().find(|versions| versions.iter().filter_map(|id| shows(*id)).max() == Some(false)) {
            Some(versions) => Err(format!("surviving text: none of {versions:?} is left")),
            None => Ok(()),
        }
    }

    fn digest(&self) -> Vec<u64> {
        let mut digest = vec![0; BUCKETS];
        for fact in &self.facts {
            let hash = blake3::hash(&encode(fact).expect("it is short"));
            let hash = u64::from_be_bytes(*hash.as_bytes().first_chunk().expect("a hash has 32 bytes"));
            digest[hash as usize % BUCKETS] ^= hash;
        }
        digest
    }
}

/// Returns an envelope about extended facts as a member would send it that keeps only the latest state of each room.
pub(crate) fn without_lesser_rooms(content: &[u8], chat: &Chat) -> Vec<u8> {
    let Ok((FACTS, mut facts)) = decode::<(u32, Vec<Vec<u8>>)>(content) else { return content.into() };
    facts.retain(|fact| match decode::<(u32, chat::Room)>(fact) {
        Ok((ROOM_KIND, room)) => chat.rooms().iter().any(|latest| *latest == room),
        _ => true,
    });
    encode(&(FACTS, facts)).expect("it has become shorter")
}
