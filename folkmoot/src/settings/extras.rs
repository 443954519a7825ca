//! The settings of a member beyond [`Config`], and the checks that they fit it and the data directory.
//!
//! `Builder` fills most of them in, and the program sets the rest directly. They are checked in two steps.
//! [`Extras::setup`] needs no disk, and refuses `--voters` without a data directory, for example. [`Extras::check`]
//! runs once that is open, and refuses `--voters 3` on the history of a group that was founded without fixed voters.

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

use async_channel::Sender;
use chat::Reading;
use chat::backfill::Limit;
use group::service::{InitialConfig, Level, MAX_STOPPING, Obstacle, Tag};
use member::Setup;
use overlay::wording::OBSERVER;
use store::Keep;

use crate::presence::RuntimeDirectories;
use crate::services::checks::Checks;
use crate::settings::config::Config;
use crate::settings::error::StartError;
use crate::status::finding::Finding;
use crate::storage::Saved;

const LOG_TARGET: &str = "node::settings::extras";

/// The least size and age that `--keep` may be given. The age is also the least for `--file-expiry`.
const MIN_KEEP: (u64, Duration) = (1 << 20, Duration::from_secs(1));

/// The limits of the time between two checks.
const CHECK_INTERVALS: RangeInclusive<Duration> = Duration::from_millis(10)..=Duration::from_secs(3_600);

/// The further settings of a member. [`Builder`](crate::Builder) describes most of them.
#[derive(Clone, Debug, Default)]
pub struct Extras {
    pub(crate) file_quota: Option<u64>,
    pub(crate) guest_quota: Option<u64>,
    pub(crate) file_expiry: Option<Duration>,
    /// How private messages reach the member's reader.
    pub reading: Reading,
    /// True if no person sits at the member.
    pub is_headless: bool,
    /// True for the member of `folkmoot open`, which is usually a laptop. Others discover its port, and it never
    /// becomes a fixed voter unless it has `voters`.
    pub is_roaming: bool,
    /// True if a person has asked for a new group, which then begins at the latest level.
    pub creates_group: bool,
    /// The number of fixed voters.
    pub voters: Option<usize>,
    /// True if the member never founds a group.
    pub joins_only: bool,
    /// True if the member never becomes a voter, and holds no guard. It never founds a group either.
    pub is_observer: bool,
    /// True if the member keeps the keyspace of named locks.
    pub has_locks: bool,
    pub(crate) announces: bool,
    /// The longest time that its work takes to stop.
    pub stopping: Duration,
    pub(crate) keep: Option<Keep>,
    pub(crate) tags: Vec<Tag>,
    /// The health checks.
    pub checks: Checks,
    /// The time between two runs of a check.
    pub check_interval: Option<Duration>,
    /// The file name of the job of `folkmoot run`.
    pub program: Option<String>,
    /// The feature that needs fixed voters, if any, for the error without them.
    pub needs_voters: Option<&'static str>,
    /// The queue of the task that notifies people outside the chat. The member asks for a bounded number of runs at
    /// once, so the channel needs no bound.
    pub pager: Option<Sender<PagerTask>>,
    /// True if the member pages accounts.
    pub pages_accounts: bool,
    /// Whom else it pages, and how often.
    pub paging: chat::call::PagingSetup,
    /// Is told why the member cannot join yet.
    pub on_obstacle: Option<Listener>,
    /// Adds to the findings about this host.
    pub concerns: Option<Concerns>,
    /// Where presence files are kept. Without them, the member neither finds nor heals its group by itself.
    pub runtime_directories: Option<RuntimeDirectories>,
    /// True if nobody has chosen `Config::bind`, so that the member may listen where its group can reach it.
    pub has_default_bind: bool,
}

/// Returns what is wrong with the program around the member of this name. It must not block.
pub(crate) type Concerns = fn(&group::Name) -> Vec<Finding>;

/// What a member asks of `--notify` and `--notify-person`.
#[derive(Debug)]
pub enum PagerTask {
    /// Run the command, and report how that has ended.
    Page(Box<chat::call::Call>),
    /// Tell the operator that accounts' calls may have gone unpaged.
    ReportLoss,
    /// Note what has become of a call for the owner.
    Note(chat::call::OwnCall),
}

/// A function that gets each obstacle, and a description with its causes.
#[derive(Clone)]
pub struct Listener(pub Arc<Listen>);

type Listen = dyn Fn(&Obstacle, &str) + Send + Sync;

impl Extras {
    /// Returns the member's part of the settings, after the checks that need no disk.
    pub fn setup(&self, config: &Config) -> Result<Setup, StartError> {
        let mut setup = Setup::default();
        setup.service.voters = self.voters.map(TryInto::try_into).transpose()?;
        setup.service.stopping = self.stopping;
        setup.service.is_observer = self.is_observer || (self.is_roaming && self.voters.is_none());
        setup.service.is_application_host = self.is_observer && !self.is_roaming;
        setup.service.creates_group = self.creates_group;
        setup.service.joins_only = self.never_founds();
        self.tags.iter().try_for_each(|tag| setup.service.tags.insert(tag.clone()))?;
        setup.keep = match self.keep {
            Some(Keep::Bytes(bytes)) if bytes >= MIN_KEEP.0 => Some(Limit::Bytes(bytes)),
            Some(Keep::Age(age)) if age >= MIN_KEEP.1 => Some(Limit::Age(age)),
            Some(_) => return Err(StartError::Keep),
            None => None,
        };
        setup.chat.files.guest_quota = self.guest_quota;
        setup.chat.files.expiry = self.file_expiry;
        setup.chat.reading = self.reading;
        setup.work.has_host_check = self.checks.host.is_some();
        setup.work.has_job_check = self.checks.job.is_some();
        setup.work.check_interval = self.check_interval.unwrap_or(setup.work.check_interval);
        setup.work.program.clone_from(&self.program);
        setup.chat.serves_devices = true;
        setup.chat.refuses_files = self.file_quota == Some(0);
        setup.chat.takes_extra_copies = self.is_roaming;
        setup.chat.is_pager = self.pages_accounts;
        setup.chat.paging = self.paging.clone();
        setup.announces = self.announces;
        setup.is_headless = self.is_headless || self.is_unattended();
        if !CHECK_INTERVALS.contains(&setup.work.check_interval) {
            return Err(StartError::CheckInterval);
        }
        if self.file_expiry.is_some_and(|age| age < MIN_KEEP.1) {
            return Err(StartError::FileExpiry);
        }
        if self.stopping > MAX_STOPPING {
            return Err(StartError::Stopping);
        }
        if self.voters.is_some() && config.data_dir.is_none() {
            return Err(StartError::NoDataDir);
        }
        Ok(setup)
    }

    /// Checks the settings against what the data directory has kept.
    pub(crate) fn check(&self, config: &Config, saved: Option<&Saved>) -> Result<(), StartError> {
        let has_group = saved.is_some_and(|saved| !saved.restored.log.is_empty() || !saved.peers.is_empty());
        if self.never_founds() && config.leaders.is_empty() && !has_group {
            return Err(if self.is_observer { StartError::NothingToObserve } else { StartError::NothingToJoin });
        }
        // The initial configuration lists the founders, so it tells the number of voters at the founding.
        let stored =
            saved.and_then(|saved| saved.initial_config.as_ref()).map(|initial_config| initial_config.founders().len());
        let path = || config.data_dir.clone().unwrap_or_default();
        // Whether the number has changed since the founding is for the log or the peers to say.
        let may_have_changed = saved.is_some_and(|saved| {
            saved.initial_config.as_ref().is_some_and(InitialConfig::is_sealed)
                && (Level::ONE < saved.level || saved.restored.log.is_empty())
        });
        match (self.voters, stored) {
            (Some(wanted), Some(stored)) if wanted != stored && !may_have_changed => {
                Err(StartError::OtherVoters(path(), stored))
            }
            (Some(_), None) if saved.is_some_and(|saved| !saved.restored.log.is_empty()) => {
                Err(StartError::Unfixed(path()))
            }
            (None, None) => {
                // A new observer learns only from its group whether the voters are fixed.
                let is_new = !config.leaders.is_empty() && saved.is_none_or(|saved| saved.restored.log.is_empty());
                let will_learn = (self.is_roaming || self.is_observer) && is_new;
                match self.feature_that_needs_voters() {
                    Some(feature) if !will_learn => Err(StartError::NeedsVoters(feature)),
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    /// Returns true if the member waits for an existing group.
    pub fn never_founds(&self) -> bool {
        self.joins_only || self.is_observer
    }

    /// Returns the setting to blame if the group has no fixed voters.
    pub(crate) fn feature_that_needs_voters(&self) -> Option<&'static str> {
        if self.is_observer { Some(OBSERVER.as_str()) } else { self.needs_voters }
    }

    /// Returns true if nobody reads the member's first stream of events.
    pub(crate) fn is_unattended(&self) -> bool {
        !matches!(self.reading, Reading::AtOnce | Reading::AtTerminal)
    }

    /// Logs why the member cannot join yet, and tells the listener.
    pub(crate) fn report(&self, obstacle: &Obstacle, description: &str) {
        tracing::warn!(target: LOG_TARGET, "{}", group::text::escape(description));
        self.on_obstacle.iter().for_each(|listener| (listener.0)(obstacle, description));
    }
}

impl fmt::Debug for Listener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Listener")
    }
}
