//! Collects the settings of a member beyond those in [`Config`], and starts it.
//!
//! `Config` says who a member is and how it reaches its group, which is enough for a chat. A service adds its features
//! here, as in `Node::builder(config).voters(3).locks(true).start()`.
//!
//! The methods only record their values, and the start checks them together. Many features need fixed voters. Each of
//! those leaves its name in `needs_voters`, so that the error can say which setting is to blame.

use std::fmt::Display;
use std::sync::Arc;
use std::time::Duration;

use chat::Reading;
use futures::FutureExt as _;
use futures::channel::oneshot;
use group::service::{Obstacle, Tag};
use overlay::wording;
use store::Keep;
use transport::runtime;

use super::Node;
use super::start::{StartMachine, start};
use crate::events::Events;
use crate::services::checks::Check;
use crate::services::machine::{self, Builtin, Replicated, StateMachine};
use crate::settings::config::Config;
use crate::settings::error::StartError;
use crate::settings::extras::{Extras, Listener};

/// A member that is about to start: see [`Node::builder`].
#[derive(Clone, Debug)]
#[must_use]
pub struct Builder {
    #[doc(hidden)]
    pub config: Config,
    #[doc(hidden)]
    pub extras: Extras,
}

impl Builder {
    pub(super) fn new(config: Config) -> Self {
        Self { config, extras: Extras::default() }
    }

    /// Limits the bytes of files that the member holds. The default is 2 GiB in a data directory, and otherwise 32 MiB
    /// in memory.
    pub fn file_quota(mut self, bytes: impl Into<Option<u64>>) -> Self {
        self.extras.file_quota = bytes.into();
        self
    }

    /// Limits the bytes of files that one guest may have in the group, when they send another through this member.
    /// There is no limit by default.
    pub fn guest_quota(mut self, bytes: impl Into<Option<u64>>) -> Self {
        self.extras.guest_quota = bytes.into();
        self
    }

    /// Deletes this member's copy of each file after it has held it for so long, at least a second. It takes no other
    /// copy of that file. By default files never expire.
    pub fn file_expiry(mut self, age: impl Into<Option<Duration>>) -> Self {
        self.extras.file_expiry = age.into();
        self
    }

    /// Says that nobody reads private messages on the first stream of events. They then count as delivered only while
    /// somebody has [subscribed](Node::subscribe).
    pub fn unattended(mut self, is_unattended: bool) -> Self {
        self.extras.reading = if is_unattended { Reading::Unattended } else { Reading::AtOnce };
        self
    }

    /// Insists on a group with this fixed number of voters: 1, 3, 5 or 7. It needs a data directory, which remembers
    /// it.
    ///
    /// The group is founded when [`Config::leaders`] leads to exactly that many members without a history, this one
    /// included. Until then, or until an existing group answers, the start waits. After [`Node::set_voters`], the
    /// present number and all earlier ones are accepted.
    ///
    /// A sole founder first listens for 8 s plus [`Config::timeout`], in case a spare of an earlier group dials it. It
    /// does not if it is on loopback and has no `leaders`.
    ///
    /// So founders in one process, as in a test, must start together: pass their futures to
    /// `futures::future::join_all`. If you await the first by itself, it waits for the others for ever.
    pub fn voters(mut self, voters: impl Into<Option<usize>>) -> Self {
        self.extras.voters = voters.into();
        self
    }

    /// Says that the group exists already, so that this member never founds one. The start waits until a member at
    /// [`Config::leaders`] admits it, however long that takes, and [`on_obstacle`](Self::on_obstacle) says for whom.
    ///
    /// Set it from the second deploy on. Otherwise new replicas that replace all the old ones at once found a second
    /// group. A member whose data directory has the group starts as usual.
    pub fn join_only(mut self, joins_only: bool) -> Self {
        self.extras.joins_only = joins_only;
        self
    }

    /// Makes this member an *observer* in a group with fixed [voters](Self::voters). It keeps the history, takes locks
    /// and claims keys like any member, but it never replaces a voter, and never gets a [guard](Node::leading). Use it
    /// for the hosts of an application, which come and go, so that the votes stay on your servers.
    ///
    /// It implies [`join_only`](Self::join_only). An observer's disk cannot serve a takeover. A member that is a voter
    /// already stays one, until it leaves cleanly while a spare is there to take its seat.
    pub fn observer(mut self, is_observer: bool) -> Self {
        self.extras.is_observer = is_observer;
        self
    }

    /// Calls a function whenever the start waits for another reason. It must not block.
    pub fn on_obstacle(mut self, listener: impl Fn(&Obstacle) + Send + Sync + 'static) -> Self {
        self.extras.on_obstacle = Some(Listener(Arc::new(move |obstacle, _| listener(obstacle))));
        self
    }

    /// Gives the holder of a [guard](Node::leading) this long to stop after the lease has ended, at most a minute. No
    /// other member gets a guard meanwhile, so a failover takes as much longer. It needs [`voters`](Self::voters).
    pub fn stop_after(mut self, time: Duration) -> Self {
        self.extras.stopping = time;
        self.extras.needs_voters.get_or_insert("a stopping time");
        self
    }

    /// Lets this member work only while a check of its host passes. Until its first success, and after three failures
    /// in a row, the member holds no lease and leaves the lead to others. It needs [`voters`](Self::voters).
    ///
    /// The check runs on a thread of its own every [`check_interval`](Self::check_interval), and fails if it takes
    /// longer than that. All members get to see its error.
    pub fn host_check<E: Display>(mut self, check: impl Fn() -> Result<(), E> + Send + Sync + 'static) -> Self {
        self.extras.checks.host = Some(Check::new(move |_| check().map_err(|error| error.to_string())));
        self.extras.needs_voters.get_or_insert("a host check");
        self
    }

    /// Checks the running work, like [`host_check`](Self::host_check) but only while a [guard](Node::leading) is held.
    /// After three failures in a row the guard is lost, and the member rests. Failures count only after a first
    /// success, or after a minute.
    pub fn job_check<E: Display>(mut self, check: impl Fn() -> Result<(), E> + Send + Sync + 'static) -> Self {
        self.extras.checks.job = Some(Check::new(move |_| check().map_err(|error| error.to_string())));
        self.extras.needs_voters.get_or_insert("a job check");
        self
    }

    /// Sets the time between the starts of two checks, and so the limit of each: from 10 ms to an hour, by default 2 s.
    pub fn check_interval(mut self, interval: Duration) -> Self {
        self.extras.check_interval = Some(interval);
        self.extras.needs_voters.get_or_insert("a check interval");
        self
    }

    /// Deletes the oldest entries beyond a size or an age, with their files. A program's own entries go only once a
    /// snapshot of its [state machine](Self::start_with) covers them. It needs [`voters`](Self::voters).
    pub fn keep(mut self, keep: impl Into<Option<Keep>>) -> Self {
        self.extras.keep = keep.into();
        self.extras.needs_voters = self.extras.needs_voters.or(self.extras.keep.map(|_| wording::KEEP.as_str()));
        self
    }

    /// Posts failed runs and stalled work to the chat, once for the group even if several members do.
    pub fn announce(mut self, announces: bool) -> Self {
        self.extras.announces = announces;
        self.extras.needs_voters = self.extras.needs_voters.or(announces.then_some(wording::ANNOUNCE.as_str()));
        self
    }

    /// Gives the group [named locks](Node::lock), as soon as all its voters have this. From then on every member with a
    /// data directory needs it. It needs [`voters`](Self::voters), and excludes a [state machine](Self::start_with).
    pub fn locks(mut self, has_locks: bool) -> Self {
        self.extras.has_locks = has_locks;
        self.extras.needs_voters = self.extras.needs_voters.or(has_locks.then_some(wording::LOCKS.as_str()));
        self
    }

    /// Adds a tag, which the other members see in [`Node::tags`].
    pub fn tag(mut self, tag: Tag) -> Self {
        self.extras.tags.push(tag);
        self
    }

    /// Starts the member, as [`Node::start`] does.
    ///
    /// # Errors
    ///
    /// Those of [`Node::start`], or the settings here do not fit each other, the data directory or the group.
    pub async fn start(self) -> Result<(Node, Events), StartError> {
        // The locks run as a built-in state machine, whose handle nobody needs.
        let keyspace = self.extras.has_locks.then(|| self.starter(Builtin::default()).0);
        self.launch(keyspace).await
    }

    /// Starts the member with a state machine, which is given in its state before the first entry. Every member that
    /// may vote should run the same one. It needs [`voters`](Self::voters).
    ///
    /// # Errors
    ///
    /// Those of [`start`](Self::start), or the machine cannot load its snapshot.
    pub async fn start_with<M: StateMachine>(
        mut self,
        machine: M,
    ) -> Result<(Node, Events, Replicated<M>), StartError> {
        if self.extras.has_locks {
            return Err(StartError::HasProgram);
        }
        self.extras.needs_voters = Some("a state machine");
        let (start, replicated) = self.starter(machine);
        let (node, events) = self.launch(Some(start)).await?;
        Ok((node, events, replicated.await.map_err(|_| StartError::Interrupted)?))
    }

    /// Returns the function that starts a state machine, and the channel on which its handle then arrives. The machine
    /// cannot start yet, because it loads its snapshot from the data directory, which must be locked first.
    fn starter<M: StateMachine>(&self, machine: M) -> (StartMachine, oneshot::Receiver<Replicated<M>>) {
        let path = self.config.data_dir.clone().unwrap_or_default();
        let (reply, replicated) = oneshot::channel();
        let start: StartMachine = Box::new(|driver, exchange| {
            let folder = path.join("state");
            let restore = move || {
                let (replicated, started) = machine::start(machine, &path, driver, exchange)?;
                let _ = reply.send(replicated);
                Ok(started)
            };
            runtime::spawn_blocking(restore)
                .map(move |done| done.flatten().map_err(|error| StartError::State(folder, error)))
                .boxed()
        });
        (start, replicated)
    }

    async fn launch(self, machine: Option<StartMachine>) -> Result<(Node, Events), StartError> {
        start(self.config, self.extras, machine).await
    }
}
