//! The commands about hooks, their alerts, and the topic.

use chat::{Alert, Token};

use super::Client;

impl Client<'_, '_> {
    pub(crate) fn create_hook(&mut self, name: &str) -> Option<Token> {
        let (token, name, (_, by)) = (Token(self.driver.scheduler.random()), name.parse().ok()?, self.me());
        self.driver.call_member(|it, now| it.chat_mut().create_hook(token.hook(), name, by, now)).ok()?;
        self.driver.flush();
        Some(token)
    }

    pub(crate) fn revoke_hook(&mut self, name: &str) -> Option<()> {
        self.driver.call_member(|it, now| it.chat_mut().revoke_hook(name, now.instant)).ok()?;
        self.driver.flush();
        Some(())
    }

    /// Makes this member one that others pass their alerts to.
    pub(crate) fn serve_page(&mut self) {
        let url = format!("http://{}/", self.driver.host());
        self.driver.step_member(|member, _| member.chat_mut().serve_page(url));
    }

    /// Takes an alert from its sender, and returns the number of the request.
    pub(crate) fn send_alert(&mut self, hook: Token, body: &str) -> Option<u64> {
        self.active_run()?;
        let alert = Alert::new(hook.hook(), body.into(), ("", body.as_bytes()), self.driver.scheduler.random());
        let request = self.next_request();
        self.driver.log(format_args!("{} receives alert {request}: {body}", self.driver.host()));
        self.driver.invariants().alerts.note_sent(request, alert.key);
        self.driver.step_member(|member, now| member.deliver_alert(request, alert, now));
        Some(request)
    }

    pub(crate) fn set_topic(&mut self, text: &str) -> Option<()> {
        let (_, by) = self.me();
        self.driver.call_member(|it, now| it.chat_mut().set_topic(text, by, now)).ok()?;
        self.driver.flush();
        Some(())
    }
}
