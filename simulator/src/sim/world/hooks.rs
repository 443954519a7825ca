//! Hooks, their alerts, and the topic. Each method panics unless its host runs a member that does what it is asked.

use std::time::Duration;

use chat::{AlertError, Token};
use history::MessageId;

use super::World;
use crate::invariants::alerts::Post;
use crate::sim::{HEARTBEAT, HostId};

/// The 9 s within which a sender is promised an answer, and the lateness of timers.
const ANSWER_TIMEOUT: Duration = Duration::from_millis(9100);

impl World {
    /// Creates a hook, and returns its token.
    pub fn create_hook(&mut self, host: HostId, name: &str) -> Token {
        self.command(host, |client| client.create_hook(name))
            .flatten()
            .unwrap_or_else(|| self.fail("no hook is created"))
    }

    /// Revokes a hook.
    pub fn revoke_hook(&mut self, host: HostId, name: &str) {
        self.command(host, |client| client.revoke_hook(name))
            .flatten()
            .unwrap_or_else(|| self.fail("no hook is revoked"));
    }

    /// Has every running member serve a page, which makes it a possible poster of the others' alerts.
    pub fn serve_pages(&mut self) {
        for host in self.running() {
            self.command(host, |client| client.serve_page());
        }
    }

    /// Gives an alert to a member, and returns the number of the request, or `None` if the member is down or paused.
    pub fn send_alert(&mut self, receiver: HostId, hook: Token, body: &str) -> Option<u64> {
        self.command(receiver, |client| client.send_alert(hook, body))?
    }

    /// Runs until the moment at which an alert is answered. Returns its message, or the one that it repeats.
    ///
    /// # Errors
    ///
    /// The sender is not told `ok`.
    pub fn await_alert(&mut self, request: u64) -> Result<MessageId, AlertError> {
        let answer = |world: &Self| world.invariants().alerts.get(request)?.answer;
        self.run_until(ANSWER_TIMEOUT, Duration::from_micros(500), |world| answer(world).is_some());
        answer(self).unwrap_or_else(|| self.fail("surviving alert: its sender gets no answer in time"))?;
        Ok(self.last_post(request).expect("the answer was checked").message)
    }

    /// Sends an alert, and waits for the answer.
    ///
    /// # Errors
    ///
    /// The sender is not told `ok`.
    pub fn post_alert(&mut self, receiver: HostId, hook: Token, body: &str) -> Result<MessageId, AlertError> {
        let request = self.send_alert(receiver, hook, body);
        self.await_alert(request.unwrap_or_else(|| self.fail("an alert goes to a member that does not run")))
    }

    /// Returns the host that has posted an alert last, if that process still runs.
    pub fn poster_of(&self, request: u64) -> Option<HostId> {
        let poster = self.last_post(request)?.poster;
        self.processes.iter().find(|process| process.pid.run == poster).map(|process| process.pid.host)
    }

    /// Runs until every member has every alert that was answered with `ok`, and fails if one is lost.
    pub fn must_have_alerts(&mut self) {
        let check = |world: &Self| {
            world.processes.iter().try_for_each(|process| {
                let verdict =
                    world.invariants().alerts.check_at_rest(|id| process.group().find_recent(id, usize::MAX).is_some());
                verdict.map_err(|what| format!("{}: {what}", process.pid.host))
            })
        };
        self.run_until(Duration::from_secs(30), HEARTBEAT, |world| check(world).is_ok());
        self.check(check(self));
    }

    fn last_post(&self, request: u64) -> Option<Post> {
        self.invariants().alerts.get(request)?.posts.last().copied()
    }

    /// Sets the topic.
    pub fn set_topic(&mut self, host: HostId, text: &str) {
        self.command(host, |client| client.set_topic(text)).flatten().unwrap_or_else(|| self.fail("no topic is set"));
    }

    /// Returns the topic that a member knows.
    pub fn topic(&self, host: HostId) -> Option<&str> {
        Some(&self.processes.get(host)?.member().chat().topic()?.text)
    }
}
