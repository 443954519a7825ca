//! Keeps a member's own presence file up to date.
//!
//! The file tells the other members on this machine which group and voters this member knew, even after it has ended.
//! So it is derived again whenever the log's voters or the list of members change, and written if the result differs.

use chat::{Chat, holdback};
use election::Epoch;
use group::{Event, Group, LeftReason, Timestamp};
use history::HistoryId;
use overlay::{Address, PeerId};

use crate::presence::{ConfigPosition, Family, PresenceFile};

/// The most members whose addresses a file keeps. One that answers is enough to find the group again.
const MAX_PEERS: usize = 32;

/// This member's own file, which follows its log and its roster.
#[derive(Clone, Debug)]
pub(super) struct OwnFile {
    file: PresenceFile,
    /// What the file was last derived from.
    source: Option<Source>,
    /// The members that have said goodbye since then.
    departed: Vec<PeerId>,
}

/// A summary of all that the file depends on. It is compared several times for each message, so it must be cheap.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Source {
    history: Option<HistoryId<PeerId>>,
    config_index: u64,
    undecided_configs: usize,
    roster: Option<(Epoch<PeerId>, u64)>,
    restored_at: Option<Timestamp>,
    /// False for a newcomer that cannot tell yet whether its group was restored from a backup.
    knows_restores: bool,
}

impl OwnFile {
    pub(super) fn new(file: PresenceFile) -> Self {
        Self { file, source: None, departed: Vec::new() }
    }

    pub(super) fn file(&self) -> &PresenceFile {
        &self.file
    }

    /// Forgets a member that has said goodbye. Its machine may be off at the next start, which would wait for it.
    pub(super) fn handle_event(&mut self, event: &Event) {
        if let Event::Left { id, reason: LeftReason::Left, .. } = event {
            self.departed.push(*id);
            self.source = None;
        }
    }

    pub(super) fn is_current(&self, chat: &Chat, group: &Group) -> bool {
        self.source == Some(self.source(chat, group))
    }

    /// Brings the file up to date, and returns true if it has to be written again.
    pub(super) fn update(&mut self, chat: &Chat, group: &Group, now: Timestamp) -> bool {
        let source = self.source(chat, group);
        if self.source == Some(source) {
            return false;
        }
        self.source = Some(source);

        let log = group.history().log();
        let mut file = self.file.clone();
        if source.knows_restores {
            file.family = log.lineage().founder().map(|founder| Family { founder, restored_at: source.restored_at });
        }
        let takeovers = source.history.map_or(0, |history| history.number);
        file.config = ConfigPosition { takeovers, index: source.config_index };
        file.voters = log.voters();
        file.is_networked |= group.roster().any(|member| !member.address.is_local());
        // Members on other machines, of other users or of 0.1.6 have no files here by which they could be found.
        if !file.has_disk {
            file.peers = self.latest_peers(group);
        }
        file.peers.retain(|(peer, _)| !self.departed.contains(peer));
        self.departed.clear();
        if file == self.file {
            return false;
        }
        self.file = PresenceFile { written_at: now, ..file };
        true
    }

    fn source(&self, chat: &Chat, group: &Group) -> Source {
        let log = group.history().log();
        Source {
            history: log.history_id(),
            config_index: log.config().map_or(0, |(index, _)| index),
            undecided_configs: log.undecided_configs(),
            roster: group.roster_version(),
            restored_at: chat.last_restore(),
            knows_restores: self.file.family.is_some() || holdback::has_facts(chat, group),
        }
    }

    /// Returns the other members in reach, followed by the earlier ones. A member that is cut off drops everybody from
    /// its roster, and must still know where to look if it is then killed.
    fn latest_peers(&self, group: &Group) -> Vec<(PeerId, Address)> {
        let partners = group.partners();
        let present = group.roster().filter(|member| partners.contains(&member.rank.peer));
        let mut peers: Vec<_> = present.map(|member| (member.rank.peer, member.address.clone())).collect();
        for (peer, address) in &self.file.peers {
            // An address can hold only one member, so an earlier one there has ended or moved.
            if peers.iter().all(|(other, at)| other != peer && at != address) {
                peers.push((*peer, address.clone()));
            }
        }
        peers.truncate(MAX_PEERS);
        peers
    }
}
