//! Hooks, their alerts, and the topic. Each method panics unless its host runs a member that does what it is asked.

use chat::{AlertError, Token};
use history::MessageId;

use super::World;
use crate::sim::HostId;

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

    /// Has `poster` post an alert that its sender has given to `receiver`. Returns its message, or the one that it repeats.
    ///
    /// # Errors
    ///
    /// The poster refuses it.
    pub fn post_alert(
        &mut self,
        [receiver, poster]: [HostId; 2],
        hook: Token,
        body: &str,
    ) -> Result<MessageId, AlertError> {
        let receiver = self.group(receiver).map(|group| group.me().id);
        let posted =
            receiver.and_then(|receiver| self.command(poster, |client| client.post_alert(hook, body, receiver)));
        posted.unwrap_or_else(|| self.fail("an alert goes to a member that does not run"))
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
