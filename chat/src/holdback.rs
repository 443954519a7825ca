//! Older messages wait for the facts of the peers, which may retract them.
//!
//! A terminal, a log file or a bot keeps what it was shown once. So a member that joins, or finds its peers again,
//! shows the messages from before only when it has those peers' facts. They usually arrive first, and then nothing
//! waits.

use std::time::{Duration, Instant};

use group::{Event, Group, Message, Now, Timestamp};
use overlay::PeerId;

use crate::chat::Chat;
use crate::output::{ChatObservation, Outbox, Output};

/// The longest wait for facts. The older messages are omitted after it.
pub const FACTS_TIMEOUT: Duration = Duration::from_secs(2);

/// The longest time that a read waits for the messages in a [hole](group::Hole) of the history. Together with the wait
/// for the facts, it must stay below the time after which the shell gives up.
pub const FILL_TIMEOUT: Duration = Duration::from_secs(2);

/// How long before a contact a message must have been written to count as older. It allows for small errors of clocks.
const MARGIN: Duration = Duration::from_secs(2);

/// The most bytes of events that wait. More end the wait.
const MAX_HELD_BYTES: usize = 8 << 20;

/// The memory of an event beside its text.
const OVERHEAD: usize = 128;

/// The events that have waited, each with true for a message that must be omitted.
pub(crate) type Released = Vec<(Event, bool)>;

#[derive(Clone, Debug, Default)]
pub(crate) struct Holdback {
    /// The time of the latest contact, until the facts of all peers are here.
    contact_at: Option<Timestamp>,
    wait: Option<Wait>,
}

#[derive(Clone, Debug)]
struct Wait {
    peers: Vec<PeerId>,
    until: Instant,
    /// The events about messages in their order, each with true for an older message.
    events: Released,
    bytes: usize,
    has_earlier: bool,
}

impl Holdback {
    pub(crate) fn handle_contact(&mut self, now: Timestamp) {
        self.contact_at = Some(now);
    }

    /// Returns true if [`handle_event`](Self::handle_event) must see each event about a message.
    pub(crate) fn is_active(&self) -> bool {
        self.contact_at.is_some() || self.wait.is_some()
    }

    /// Takes an event, and returns those that go on now.
    pub(crate) fn handle_event(
        &mut self,
        event: Event,
        chat: &Chat,
        group: &Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> Released {
        let (is_older, is_earlier) = match &event {
            Event::Message(message) => (self.is_older(message), message.earlier),
            Event::Confirmed { .. } | Event::Unconfirmed { .. } => (false, false),
            _ => return vec![(event, false)],
        };
        if self.wait.is_none() && is_older {
            let peers = awaited(chat, is_earlier.then(|| other_leader(group)).flatten());
            let until = now.instant + FACTS_TIMEOUT;
            self.wait =
                (!peers.is_empty()).then(|| Wait { peers, until, events: Vec::new(), bytes: 0, has_earlier: false });
        }
        let Some(wait) = &mut self.wait else { return vec![(event, false)] };
        // A live message does not wait for the earlier ones, and they cannot follow it. After a partition it stands
        // behind the missed ones in any case.
        let is_live = matches!(event, Event::Message(_)) && !is_older;
        wait.has_earlier |= is_earlier;
        wait.bytes += event.bytes() + OVERHEAD;
        outbox.push_back(Output::Observation(ChatObservation::Held(event.clone())));
        wait.events.push((event, is_older));
        let is_over = is_live && wait.has_earlier || wait.bytes > MAX_HELD_BYTES;
        if is_over { self.release(chat) } else { Vec::new() }
    }

    /// Returns the events that have waited, once the facts are here or the time is up.
    pub(crate) fn poll(&mut self, chat: &Chat, now: Instant) -> Released {
        if self.contact_at.is_some() && chat.contacts().all(|(_, is_known)| is_known) {
            self.contact_at = None;
        }
        let is_over = self.wait.as_ref().is_some_and(|wait| wait.until <= now || wait.has_facts(chat));
        if is_over { self.release(chat) } else { Vec::new() }
    }

    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.wait.as_ref().map(|wait| wait.until)
    }

    fn is_older(&self, message: &Message) -> bool {
        let age = |at: Timestamp| Duration::from_millis(at.as_millis().saturating_sub(message.sent_at.as_millis()));
        message.earlier || self.contact_at.is_some_and(|at| age(at) > MARGIN)
    }

    fn release(&mut self, chat: &Chat) -> Released {
        let Some(wait) = self.wait.take() else { return Vec::new() };
        let omits = !wait.has_facts(chat);
        wait.events.into_iter().map(|(event, is_older)| (event, is_older && omits)).collect()
    }
}

impl Wait {
    /// Another peer's facts stand in for those of one that is lost.
    fn has_facts(&self, chat: &Chat) -> bool {
        let is_awaited = |(peer, is_known): (PeerId, bool)| !is_known && self.peers.contains(&peer);
        !chat.contacts().any(is_awaited) && chat.contacts().any(|(_, is_known)| is_known)
    }
}

/// Returns true if this member has its leader's facts. A leader needs those of any one peer.
pub fn has_facts(chat: &Chat, group: &Group) -> bool {
    match chat.contacts().find(|(peer, _)| Some(*peer) == other_leader(group)) {
        Some((_, is_known)) => is_known,
        None => chat.contacts().next().is_none() || chat.contacts().any(|(_, is_known)| is_known),
    }
}

/// Returns true if this member [has the facts](has_facts), and those of this peer too.
pub(crate) fn has_facts_with(peer: PeerId, chat: &Chat, group: &Group) -> bool {
    has_facts(chat, group) && chat.contacts().any(|(contact, is_known)| contact == peer && is_known)
}

/// Returns the peers whose facts are still to come. Those of the `source` of the messages suffice, if it has any.
fn awaited(chat: &Chat, source: Option<PeerId>) -> Vec<PeerId> {
    let source = source.filter(|source| chat.contacts().any(|(peer, _)| peer == *source));
    let lacking = chat.contacts().filter_map(|(peer, is_known)| (!is_known).then_some(peer));
    lacking.filter(|peer| source.is_none_or(|source| source == *peer)).collect()
}

fn other_leader(group: &Group) -> Option<PeerId> {
    group.roster_version().map(|(epoch, _)| epoch.leader).filter(|leader| *leader != group.me().id)
}
