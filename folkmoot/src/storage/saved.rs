//! Reads what a member finds in its data directory when it starts.
//!
//! When Ana restarts her member, it must be the same one: with her identity, the promises that it has made as a voter,
//! and her unconfirmed messages. It also needs the addresses at which it can find her group again. [`Saved`] has all of
//! that, and the start hands it to the transport and the member.
//!
//! A part that is only a convenience, like the recent messages on her screen, is left out with a warning if it cannot
//! be read. A part on which safety depends fails the start.

use chat::StoredAuthor;
use group::service::{InitialConfig, Level};
use group::{Record, Recovered, Restored, layer};
use history::{Entry, Gaps, Index, LogRecord, MAX_MESSAGE_BYTES};
use overlay::{Address, Incarnation, PeerId};
use secure::Identity;
use store::{Found, Store, Unusable};
use tracing::warn;

use super::roster;

const LOG_TARGET: &str = "node::storage::saved";

/// The number of last entries to search for the messages that are shown again after a restart.
const LOOK_BACK: u64 = 400;

/// What earlier runs have left in a data directory. In a new one, only the identity and the run's number are of use.
#[derive(Debug)]
pub(crate) struct Saved {
    pub(crate) identity: Identity,
    /// The number of this run, by which peers tell it from earlier ones.
    pub(crate) incarnation: Incarnation,
    /// The address that the member told others to dial last time.
    pub(crate) address: Option<Address>,
    /// The other members with their last addresses, the latest last.
    pub(crate) peers: Vec<(PeerId, Address)>,
    /// The log, the unconfirmed and the recent messages, the newest epoch and the removed members.
    pub(crate) restored: Restored,
    /// What else the group has stored, such as the addresses of absent members.
    pub(crate) recovered: Recovered,
    /// The chat's records, such as retractions, guests and waiting private messages.
    pub(crate) records: Vec<Record>,
    /// The authors in the history, so that they can be written to while they are away.
    pub(crate) authors: Vec<StoredAuthor>,
    /// The founders, if the group has fixed voters.
    pub(crate) initial_config: Option<InitialConfig>,
    pub(crate) level: Level,
    /// The index after which the disk has all entries.
    pub(crate) log_base: u64,
    /// The indexes up to there whose messages it lacks.
    pub(crate) gaps: Gaps,
}

impl Saved {
    pub(super) async fn read(found: Found, store: &Store) -> Result<Self, Unusable> {
        let Found { identity, incarnation, durable, first, gaps, pool, roster, addresses } = found;
        let recent = recent_messages(store, first, durable.decided).await;
        let authors = store.messages().authors().await.unwrap_or_else(|error| {
            warn!(target: LOG_TARGET, %error, "some people who are away cannot be addressed");
            Vec::new()
        });
        // Without its records, a member would show retracted messages and admit revoked guests.
        let records = store.records().await.map_err(|error| Unusable::Disk(error.to_string()))?;
        let (epoch, register) = roster.map(|bytes| roster::decode(&bytes)).unwrap_or_default();
        let (own, peers): (Vec<_>, Vec<_>) = addresses.into_iter().partition(|(peer, _)| *peer == identity.id());
        let address = own.into_iter().map(|(_, address)| address).next();
        let restored = Restored { log: durable, pool, recent, epoch, register };
        let recovered = store.recovered().clone();
        let initial_config = store.initial_config().cloned();
        let level = store.level();
        Ok(Self {
            identity,
            incarnation,
            address,
            peers,
            restored,
            recovered,
            records,
            authors,
            initial_config,
            level,
            log_base: first,
            gaps,
        })
    }

    /// Returns the last addresses of all other members that this one remembers, present or not.
    pub(crate) fn addresses(&self) -> impl Iterator<Item = &Address> {
        self.peers.iter().chain(&self.recovered.absent).map(|(_, address)| address)
    }
}

/// Returns the chat messages among the last confirmed entries. The stored log begins after the index `base`.
async fn recent_messages(store: &Store, base: u64, confirmed: u64) -> Vec<(Index, LogRecord)> {
    let from = base.max(confirmed.saturating_sub(LOOK_BACK));
    let entries = store.entries_after(from, LOOK_BACK as usize, MAX_MESSAGE_BYTES).await;
    let entries = entries
        .inspect_err(|error| warn!(target: LOG_TARGET, %error, "the last messages are not shown again"))
        .unwrap_or_default();
    let indexed = (from + 1..=confirmed).filter_map(Index::new).zip(entries.iter());
    let messages = indexed.filter_map(|(index, entry)| match &*entry {
        Entry::Record(say) if layer::is_chat(&say.body) => Some((index, say.clone())),
        _ => None,
    });
    messages.collect()
}
