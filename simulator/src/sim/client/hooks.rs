//! The commands about hooks, their alerts, and the topic.

use chat::{Alert, Annotation, Token};
use history::MessageId;

use super::Client;
use crate::invariants::authors::Said;
use crate::invariants::paging::GroupPost;
use crate::sim::mutations::Mutation;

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
        Some(self.deliver(alert))
    }

    /// Does the same for a group of alerts. Like Alertmanager's, no two bodies are equal.
    pub(crate) fn send_group(&mut self, hook: Token, post: &GroupPost) -> Option<u64> {
        self.active_run()?;
        let body: [u8; 8] = self.driver.scheduler.random();
        let alert = Alert::new(hook.hook(), post.text(), (&post.series, &body), self.driver.scheduler.random());
        self.driver.invariants().paging.note_sent(alert.key, post.clone());
        Some(self.deliver(alert))
    }

    pub(crate) fn acknowledge(&mut self, message: MessageId) -> Option<()> {
        self.active_run()?;
        let (author, name) = self.me();
        let mut annotation = Annotation::default();
        annotation.reply_to = Some(message);
        if self.driver.mutations.has(&Mutation::MisdirectedAck) {
            let listed = self.driver.call_member(|it, now| it.open_alerts(now).list());
            annotation.reply_to = listed.first().map(|alert| alert.message);
        }
        let text = String::from("[+] ack");
        let id = self.driver.call_member(|it, now| it.say(author, text.clone(), Some(&annotation), now)).ok()?;
        self.driver.invariants().paging.note_ack(name.clone(), message);
        self.driver.invariants().retractions.note_sent(id, &annotation);
        self.driver.note_said(id, Said { author, name, text, to: None, by_user: false, to_user: false });
        self.driver.flush();
        Some(())
    }

    fn deliver(&mut self, alert: Alert) -> u64 {
        let request = self.next_request();
        self.driver.log(format_args!("{} receives alert {request}: {:?}", self.driver.host(), alert.text));
        self.driver.invariants().alerts.note_sent(request, alert.key);
        self.driver.step_member(|member, now| member.deliver_alert(request, alert, now));
        request
    }

    pub(crate) fn set_topic(&mut self, text: &str) -> Option<()> {
        let (_, by) = self.me();
        self.driver.call_member(|it, now| it.chat_mut().set_topic(text, by, now)).ok()?;
        self.driver.flush();
        Some(())
    }
}
