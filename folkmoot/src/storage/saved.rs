//! What a member finds in its data directory when it starts.

use chat::{Record, StoredAuthor};
use group::service::{Charter, Level};
use group::{Recovered, Restored, extension};
use history::{Entry, Gaps, Index, MAX_MESSAGE_BYTES, Say};
use overlay::{Address, Incarnation, PeerId};
use secure::Identity;
use store::{Found, Store, Unusable};
use tracing::warn;

use super::roster;

const LOG_TARGET: &str = "node::storage::saved";

/// The number of last entries to search for the messages that are shown again after a restart.
const LOOK_BACK: u64 = 400;

#[derive(Debug)]
pub(crate) struct Saved {
    pub(crate) identity: Identity,
    pub(crate) incarnation: Incarnation,
    /// The address that the member told others to dial last time.
    pub(crate) address: Option<Address>,
    /// The other members with their last addresses, the latest last.
    pub(crate) peers: Vec<(PeerId, Address)>,
    pub(crate) restored: Restored,
    pub(crate) recovered: Recovered,
    pub(crate) records: Vec<Record>,
    pub(crate) authors: Vec<StoredAuthor>,
    pub(crate) charter: Option<Charter>,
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
        let charter = store.charter().cloned();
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
            charter,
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

async fn recent_messages(store: &Store, base: u64, confirmed: u64) -> Vec<(Index, Say)> {
    let from = base.max(confirmed.saturating_sub(LOOK_BACK));
    let entries = store.entries_after(from, LOOK_BACK as usize, MAX_MESSAGE_BYTES).await;
    let entries = entries
        .inspect_err(|error| warn!(target: LOG_TARGET, %error, "the last messages are not shown again"))
        .unwrap_or_default();
    let indexed = (from + 1..=confirmed).filter_map(Index::new).zip(entries.iter());
    let messages = indexed.filter_map(|(index, entry)| match &*entry {
        Entry::Line(say) if extension::is_chat(&say.body) => Some((index, say.clone())),
        _ => None,
    });
    messages.collect()
}
