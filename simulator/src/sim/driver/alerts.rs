//! Carries out the outputs about alerts, and tells the invariants where their messages really are.

use chat::call::Call;
use chat::{Alert, AlertError, Annotation, Person};
use group::Group;
use history::MessageId;

use super::Driver;
use crate::invariants::alerts::Post;
use crate::invariants::authors::Said;
use crate::sim::mutations::Mutation;

impl Driver<'_> {
    /// Notes that this process has posted an alert, or has found the message that it repeats.
    pub(super) fn note_alert(&mut self, message: MessageId, alert: &Alert) {
        let poster = self.process.pid.run;
        self.invariants().alerts.note_posted(alert.key, Post { message, poster });
        if self.invariants().authors.said(message).is_some() {
            return;
        }
        let now = self.scheduler.now();
        self.invariants().paging.note_posted(message, alert.key, now);
        let mut annotation = Annotation::default();
        annotation.key = Some((Person::HOOK, alert.key));
        self.invariants().retractions.note_sent(message, &annotation);
        let author = Person::HOOK.user_id(self.process.info.id, 0);
        let Ok(name) = self.process.member().chat().hook_author(alert.hook) else { self.fail("posts for no hook") };
        self.note_said(
            message,
            Said { author, name, text: alert.text.clone(), to: None, by_user: true, to_user: false },
        );
    }

    pub(super) fn check_alert_answer(&mut self, request: u64, answer: Result<(), AlertError>) {
        if self.is_alone_without_disk() {
            self.invariants().alerts.exempt(request);
        }
        let survives = |post: Post| {
            let mut others =
                self.others.iter().chain([&*self.process]).filter(|process| process.pid.run != post.poster);
            self.disks.all().any(|disk| disk.has_message(post.message))
                || others.any(|process| has_in_memory(process.group(), post.message))
        };
        let verdict = self.observer.invariants_mut().alerts.note_answer(request, answer, survives);
        self.check(verdict);
    }

    /// Shows the invariants what reaches a phone.
    pub(super) fn check_page(&mut self, call: &Call, works: bool) {
        let Some(paging) = &self.others.paging else { return };
        if !works {
            self.process.application.failed_page = self.mutations.has(&Mutation::ReplayedPage).then(|| call.clone());
            return;
        }
        let may_bundle = paging.repeat.is_some();
        let run = self.process.pid.run;
        let replayed = self.process.application.failed_page.take_if(|failed| failed.id != call.id);
        for call in [call].into_iter().chain(&replayed) {
            let verdict = self.invariants().paging.note_paged(run, call, may_bundle);
            self.check(verdict);
        }
    }

    /// Returns true for a whole group whose death nothing can survive.
    pub(super) fn is_alone_without_disk(&self) -> bool {
        self.group().has_quorum()
            && self.group().partners().is_empty()
            && self.disks.get(self.process.info.id).is_none()
    }
}

/// Looks for the message itself, because [`Group::holds`] is part of what is being tested.
pub(super) fn has_in_memory(group: &Group, id: MessageId) -> bool {
    let history = group.history();
    group.find_recent(id, usize::MAX).is_some()
        || history.pool().records().any(|record| record.id == id)
        || history.log().undecided_records().any(|batch| batch.ids().any(|accepted| accepted == id))
}
