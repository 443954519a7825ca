//! Whether a peer belongs to the group that a data directory remembers, decided without joining it (pure).
//!
//! A name proves nothing, and a secret may have changed. But an identity is made for one data directory, and so for one
//! group. Every roster carries the register, which names the members of the past, so two parts of a group have an
//! identity in common even if they have never met. The register needs no quorum, and outlasts takeovers and compaction.
//! Fixed voters and restored groups show no roster to a stranger, and are recognised by their founders or their origin.
//!
//! The questions are part of the released protocol, and none says anything about the asker's history. This guards
//! against a mistake. It is no proof against a former member, who knows all that is compared.

use std::collections::BTreeSet;

use bytes::Bytes;
use overlay::PeerId;

use crate::envelope::Envelope;
use crate::message::{self, Incoming, Message};
use crate::register::Register;
use crate::service::bootstrap::BootstrapState;
use crate::service::level::Levels;
use crate::service::{InitialConfig, Level, Origin, Relation};

/// How a peer's group relates to the remembered one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kinship {
    /// It is that group.
    Same,
    /// It was restored from a backup, and may have replaced that group.
    Restored,
    /// It was founded separately.
    Other,
}

/// What a member recognises its group by.
#[derive(Clone, Debug)]
pub struct Kin {
    identities: BTreeSet<PeerId>,
    initial_config: Option<InitialConfig>,
    origin: Origin,
}

impl Kin {
    /// Collects what a data directory has stored. `members` are its own identity and those that it has met.
    pub fn new(
        members: impl Iterator<Item = PeerId>,
        register: &Register,
        initial_config: Option<InitialConfig>,
        origin: Origin,
    ) -> Self {
        Self { identities: members.chain(register.holders()).collect(), initial_config, origin }
    }

    /// Returns the frames to send to a peer, again and again until one of its own is [judged](Self::judge).
    pub fn questions() -> Vec<Vec<u8>> {
        // A group at level 4 shows its roster only to a peer that understands that level.
        let levels = Envelope::Levels(Levels { understood: Level::LATEST, bound: Level::ONE });
        let bootstrap_state = Envelope::BootstrapState(BootstrapState::Open, true);
        let questions = [Message::Envelope(levels), Message::Envelope(bootstrap_state), Message::Pull];
        questions.iter().filter_map(|question| question.to_frame().ok()).collect()
    }

    /// Returns what a peer's frame shows about its group, if anything.
    pub fn judge(&self, frame: Bytes) -> Option<Kinship> {
        let Incoming::Message(message) = message::read_frame(frame).ok()? else { return None };
        match *message {
            Message::Envelope(Envelope::BootstrapState(bootstrap_state, _)) => {
                match (&bootstrap_state, &self.initial_config) {
                    (BootstrapState::Restored(theirs), None) => Some(compare(&self.origin.0, &theirs.0)),
                    (BootstrapState::Restored(_), Some(_)) => Some(Kinship::Other),
                    (_, Some(own)) => bootstrap_state.sealed().map(|theirs| compare(own, theirs)),
                    (_, None) => bootstrap_state.sealed().map(|_| Kinship::Other),
                }
            }
            // The group from before a restore has the same identities, but it is another group now.
            Message::Roster(_) if self.origin != Origin::default() => Some(Kinship::Other),
            Message::Roster(roster) => {
                let present = roster.members().map(|(member, _)| member);
                let is_same =
                    present.chain(roster.register().holders()).any(|member| self.identities.contains(&member));
                Some(if is_same { Kinship::Same } else { Kinship::Other })
            }
            _ => None,
        }
    }
}

fn compare(own: &InitialConfig, theirs: &InitialConfig) -> Kinship {
    match own.relation_of(theirs) {
        _ if own.founders() == theirs.founders() => Kinship::Same,
        Relation::Restored | Relation::OtherRestore => Kinship::Restored,
        Relation::Original | Relation::Unrelated => Kinship::Other,
    }
}
