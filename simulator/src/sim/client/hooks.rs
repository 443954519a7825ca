//! The commands about hooks, their alerts, and the topic.

use chat::{Alert, AlertError, Annotation, Person, Token};
use history::MessageId;
use overlay::PeerId;

use super::Client;
use crate::invariants::authors::Said;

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

    /// Posts an alert that a sender has given to the member `receiver`.
    pub(crate) fn post_alert(&mut self, hook: Token, body: &str, receiver: PeerId) -> Result<MessageId, AlertError> {
        let alert = Alert::new(hook.hook(), body.into(), ("", body.as_bytes()), self.driver.scheduler.random());
        self.driver.process.member().alert_posters(alert.hook)?;
        let id = self.driver.call_member(|it, now| it.post_alert(&alert, receiver, now))?;
        if self.driver.invariants().authors.said(id).is_none() {
            let (author, mut annotation) = (Person::HOOK.user_id(self.me().0, 0), Annotation::default());
            let name = self.driver.process.member().chat().hook_author(alert.hook)?;
            annotation.key = Some((Person::HOOK, alert.key));
            self.driver.invariants().retractions.note_sent(id, &annotation);
            self.note_said(id, Said { author, name, text: alert.text, to: None, by_user: true, to_user: false });
        }
        self.driver.flush();
        Ok(id)
    }

    pub(crate) fn set_topic(&mut self, text: &str) -> Option<()> {
        let (_, by) = self.me();
        self.driver.call_member(|it, now| it.chat_mut().set_topic(text, by, now)).ok()?;
        self.driver.flush();
        Some(())
    }
}
