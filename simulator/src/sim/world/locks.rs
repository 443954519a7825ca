//! Named locks and the keyspace. A command does nothing unless its host runs an unpaused member.

use std::time::Duration;

use services::keyspace::{Keyspace, SessionId};
use services::locks::{LockOptions, Request};

use super::World;
use crate::sim::HostId;

impl World {
    /// Runs a job that `takes` so long under a named lock.
    pub fn lock(&mut self, host: HostId, name: &str, options: LockOptions, takes: Duration) {
        self.drive(host, |driver| driver.process.is_active().then(|| driver.lock(name, options, takes)));
    }

    /// Ends one of a host's jobs under a named lock, or its wait.
    pub fn cancel_lock(&mut self, host: HostId) {
        self.drive(host, |driver| {
            let request = driver.process.application.locked.keys().next().copied();
            request.filter(|_| driver.process.is_active()).map(|request| driver.unlock(request))
        });
    }

    /// Makes a client's request.
    pub fn ask_keyspace(&mut self, host: HostId, request: Request) {
        self.command(host, |client| client.ask_keyspace(request));
    }

    /// From now on the run fails if a lock is lost.
    pub fn must_keep_locks(&mut self) {
        self.observer.invariants_mut().locks.is_steady = true;
    }

    /// Lets a client try to renew a session each second, for so many seconds. Fails if the session ends meanwhile.
    pub fn must_keep_session(&mut self, host: HostId, session: SessionId, seconds: u32) {
        for _ in 0..seconds {
            self.ask_keyspace(host, Request::Renew(session));
            self.run(Duration::from_secs(1));
            if self.keyspace(host).is_some_and(|keyspace| keyspace.session(session).is_none()) {
                self.fail("lasting session: it has ended although its client kept trying to renew it");
            }
        }
    }

    /// Returns a member's keyspace.
    pub fn keyspace(&self, host: HostId) -> Option<&Keyspace> {
        Some(&self.processes.get(host)?.member().keyspace()?.keyspace)
    }

    /// Returns the number of jobs that hold a named lock or wait for one.
    pub fn locked_jobs(&self) -> usize {
        self.processes.iter().map(|process| process.application.locked.len()).sum()
    }
}
