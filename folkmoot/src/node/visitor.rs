//! Finds out whose group is behind an invitation, before a member with a history joins it.
//!
//! Suppose that Ana's laptop has missed a change of the secret, and she runs `folkmoot open --rejoin` with a new
//! invitation. If that is for another group, joining would merge the two histories, and show her messages to strangers.
//! So a [`Visitor`] first makes links under her identity, without a member behind them, and looks at what the peers say
//! of their group. `group::kinship` gives the verdict.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::{Duration, Instant};

use chat::Chat;
use futures::StreamExt as _;
use group::kinship::{Kin, Kinship};
use overlay::{Address, Class, DialError, Farewell};
use secure::{Identity, SecretId};
use transport::{Event, Events, Mesh, runtime};

use super::start::seeds;
use crate::settings::config::Config;
use crate::settings::error::StartError;
use crate::storage::{Saved, Storage};

/// The time after which the questions are repeated. A peer that is still joining has no answer yet.
const ASK_INTERVAL: Duration = Duration::from_millis(250);

/// The last error at each of the given addresses.
type Attempts = BTreeMap<Address, Option<DialError>>;

/// The owner of a stopped data directory. It makes links, but runs no member, so it can neither send nor store content.
#[derive(Debug)]
pub struct Visitor(Saved);

impl Visitor {
    /// Reads a data directory. This counts as a run, so that peers take the member's next one for a later one.
    ///
    /// # Errors
    ///
    /// The directory is in use or damaged.
    pub async fn read(directory: &Path) -> Result<Self, StartError> {
        let (storage, _events, saved) = Storage::open(directory, None).await?;
        storage.close().await;
        Ok(Self(saved))
    }

    /// Returns the member's identity.
    pub fn identity(&self) -> &Identity {
        &self.0.identity
    }

    /// Returns true if its group was founded with `--voters`.
    pub fn has_fixed_voters(&self) -> bool {
        self.0.initial_config.is_some()
    }

    /// Returns true if the directory has no history, as after the loss of its database.
    pub fn is_blank(&self) -> bool {
        self.0.restored.log.is_empty() && self.0.restored.pool.is_empty() && self.0.records.is_empty()
    }

    /// Returns true if its group is known to have used one secret before another.
    pub fn is_older_secret(&self, secret: SecretId, than: SecretId) -> bool {
        Chat::new(self.identity().id(), self.0.records.clone(), Instant::now()).is_older_secret(secret.0, than.0)
    }

    /// Asks at no remembered address, where members from before a restore may still have the same secret.
    pub fn forget_addresses(&mut self) {
        self.0.peers.clear();
        self.0.recovered.absent.clear();
        self.0.address = None;
    }

    /// Finds out whose group has the secret of `config`. It asks at the given addresses, and at remembered ones.
    ///
    /// # Errors
    ///
    /// Nobody with that secret answers within `join_timeout`, or the group refuses this identity.
    pub async fn visit(&self, config: &Config) -> Result<Kinship, StartError> {
        let on_any_port = Config { port: 0, any_port: false, ..config.clone() };
        let (mesh, mut events) =
            seeds::listen(&on_any_port, Some(&self.0), None, true).await.map_err(StartError::Listen)?;
        seeds::dial(&mesh, &config.leaders, Vec::new());
        seeds::dial_for_anybody(&mesh, &self.0);
        let mut attempts = config.leaders.iter().map(|address| (address.clone(), None)).collect();
        let kinship = runtime::timeout(config.join_timeout, ask(&self.kin(), &mesh, &mut events, &mut attempts)).await;
        mesh.close(Farewell::Left, config.timeout).await;
        let attempts = attempts.into_iter().collect();
        kinship.flatten().ok_or_else(|| StartError::not_joined(config.join_timeout, attempts, self.identity().id()))
    }

    /// Returns what this directory knows of its group, for comparison with the peers' answers.
    fn kin(&self) -> Kin {
        let Saved { identity, peers, restored, recovered, initial_config, .. } = &self.0;
        let members = peers.iter().map(|(peer, _)| *peer).chain([identity.id()]);
        Kin::new(members, &restored.register, initial_config.clone(), recovered.origin.clone().unwrap_or_default())
    }
}

/// Asks all peers in reach until one answers. Returns `None` once all given addresses have refused for good.
async fn ask(kin: &Kin, mesh: &Mesh, events: &mut Events, attempts: &mut Attempts) -> Option<Kinship> {
    loop {
        if let Some(answer) = runtime::timeout(ASK_INTERVAL, next_answer(kin, mesh, events, attempts)).await {
            return answer;
        }
        let links = mesh.links();
        if links.is_empty() && attempts.values().all(|error| error.as_ref().is_some_and(DialError::is_final)) {
            return None;
        }
        for question in Kin::questions() {
            for link in &links {
                // A question that is lost is repeated.
                let _ = mesh.send(link.peer.id, Class::Bulk, &question);
            }
        }
    }
}

/// Waits for a frame that shows its sender's group. Returns `None` if the group refuses this identity.
async fn next_answer(kin: &Kin, mesh: &Mesh, events: &mut Events, attempts: &mut Attempts) -> Option<Kinship> {
    loop {
        match events.next().await? {
            // A neighbour also relays the frames of a foreigner that it is about to refuse.
            Event::Frames { from, frames } if mesh.links().iter().any(|link| link.peer.id == from) => {
                if let Some(kinship) = frames.into_iter().find_map(|frame| kin.judge(frame)) {
                    return Some(kinship);
                }
            }
            Event::SeedFailed { address, error: error @ DialError::Barred { .. } } => {
                attempts.insert(address, Some(error));
                return None;
            }
            Event::SeedFailed { address, error } => {
                attempts.entry(address).and_modify(|last| *last = Some(error));
            }
            _ => {}
        }
    }
}
