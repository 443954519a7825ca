//! The settings beside [`Config`], and the checks that they fit it and the data directory.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use group::service::{MAX_STOPPING, Obstacle, Service, Tag};
use store::Keep;

use crate::config::Config;
use crate::error::BuildError;
use crate::retention::MIN_KEEP;
use crate::storage::Kept;

/// See [`Builder`](crate::Builder).
#[derive(Clone, Debug, Default)]
pub(crate) struct Extras {
    pub(crate) file_quota: Option<u64>,
    pub(crate) is_unattended: bool,
    pub(crate) voters: Option<usize>,
    pub(crate) stopping: Duration,
    pub(crate) keep: Option<Keep>,
    pub(crate) tags: Vec<Tag>,
    /// The feature that needs fixed voters, if any, for the error without them.
    pub(crate) needs_voters: Option<&'static str>,
    pub(crate) on_obstacle: Option<Listener>,
}

#[derive(Clone)]
pub(crate) struct Listener(pub(crate) Arc<dyn Fn(&Obstacle) + Send + Sync>);

impl Extras {
    /// Returns the group's part of the settings, after the checks that need no disk.
    pub(crate) fn service(&self, config: &Config) -> Result<Service, BuildError> {
        let mut service = Service::default();
        (service.voters, service.stopping) = (self.voters.map(TryInto::try_into).transpose()?, self.stopping);
        self.tags.iter().try_for_each(|tag| service.tags.insert(tag.clone()))?;
        match self.keep {
            Some(Keep::Bytes(bytes)) if bytes < MIN_KEEP.0 => Err(BuildError::Keep),
            Some(Keep::Age(age)) if age < MIN_KEEP.1 => Err(BuildError::Keep),
            _ if self.stopping > MAX_STOPPING => Err(BuildError::Stopping),
            _ if self.voters.is_some() && config.data_dir.is_none() => Err(BuildError::NoDataDir),
            _ => Ok(service),
        }
    }

    /// Checks the settings against what the data directory has kept.
    pub(crate) fn check(&self, config: &Config, kept: Option<&Kept>) -> Result<(), BuildError> {
        let stored = kept.and_then(|kept| kept.charter.as_ref()).map(|charter| charter.founders().len());
        let path = || config.data_dir.clone().unwrap_or_default();
        match (self.voters, stored) {
            (Some(wanted), Some(stored)) if wanted != stored => Err(BuildError::OtherVoters(path(), stored)),
            (Some(_), None) if kept.is_some_and(|kept| !kept.restored.log.is_empty()) => {
                Err(BuildError::Unfixed(path()))
            }
            (None, None) => self.needs_voters.map_or(Ok(()), |feature| Err(BuildError::NeedsVoters(feature))),
            _ => Ok(()),
        }
    }

    pub(crate) fn report(&self, obstacle: &Obstacle) {
        tracing::warn!("{}", group::text::escape(&obstacle.to_string()));
        self.on_obstacle.iter().for_each(|listener| (listener.0)(obstacle));
    }
}

impl fmt::Debug for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Listener")
    }
}
