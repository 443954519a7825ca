//! The page's part for guests' devices, and the command of `--notify-person`.

use std::sync::Arc;
use std::time::Duration;

use chat::call::Call;
use chat::personal::Report;
use chat::{Guest, Guests, Person, Token};
use overlay::PeerId;

use super::Driver;
use crate::sim::event::Input;
use crate::sim::mutations::Mutation;
use crate::workload::Probe;

impl Driver<'_> {
    /// Makes the page admit these guests.
    pub(super) fn follow_guests(&mut self, guests: Arc<Guests>) {
        let has_fewer = guests.accounts().count() < self.process.application.guests.accounts().count();
        if has_fewer && self.mutations.has(&Mutation::StickyAccounts) {
            return;
        }
        let run = self.process.pid.run;
        let verdict = self.invariants().accounts.note_judged(run, |token| guests.admit(token).is_some());
        self.check(verdict);
        self.handle_guests(guests);
        if has_fewer && self.mutations.has(&Mutation::AutomaticConfirmation) {
            self.call_member(|member, now| _ = member.chat_mut().confirm_accounts(None, Token([1; 16]), now.instant));
        }
        self.seat_tabs();
    }

    /// Sends an envelope that may hold private messages.
    pub(super) fn send_copy(&mut self, mut to: Vec<PeerId>, tag: u16, content: &[u8]) {
        if tag == group::tags::TAG_DEPOSITS && self.mutations.has(&Mutation::BroadcastDeposits) {
            to = self.group().reachable().collect();
        }
        let verdict = self.invariants().accounts.check_copy(&to, content);
        self.check(verdict);
        self.send_envelope(&to, tag, content);
    }

    /// Gives a device what the member says is new for it, and sends its receipts.
    pub(in crate::sim) fn refresh_tab(&mut self, person: Person) {
        let Some(mut tab) = self.process.application.tabs.remove(&person) else { return };
        let is_revoked = self.process.member().chat().guests().get(person).is_none();
        let mut changes = self
            .process
            .member()
            .people()
            .record_changes(person, if is_revoked { 0 } else { tab.version })
            .unwrap_or_default();
        if self.mutations.has(&Mutation::CachedRecord) {
            changes.updated.extend(tab.messages.values().cloned());
        }
        if is_revoked && changes.added.len() + changes.updated.len() > 0 {
            self.fail(&format!("private record: {person} is revoked, and gets {changes:?}"));
        }
        tab.version = tab.version.max(changes.version);
        tab.messages.extend(changes.updated.into_iter().map(|entry| ((entry.private().text, entry.is_own), entry)));
        for entry in changes.added {
            let text = entry.private().text;
            let verdict = self.invariants().people.note_shown(person, &text, entry.is_own);
            self.check(verdict);
            self.call_member(|member, now| member.handle_report(person, Report::Received(entry.id), now));
            if let Some(earlier) = tab.messages.insert((text, entry.is_own), entry) {
                self.fail(&format!("settled home: a device gets {earlier:?} twice"));
            }
        }
        self.process.application.tabs.insert(person, tab);
    }

    /// Admits the guests with a device here whose home this member is.
    pub(in crate::sim) fn seat_tabs(&mut self) {
        let home = self.process.info.clone();
        for Guest { person, name, .. } in self.guests_with_tabs().into_iter().filter(|guest| guest.home == home.id) {
            // A real page asks for another name then.
            let is_taken = self.group().members().iter().any(|it| it.name == name && Person::of(it.id) != person);
            if is_taken || self.process.application.seated.iter().any(|user| Person::of(*user) == person) {
                continue;
            }
            let id = person.user_id(home.id, self.invariants().coverage.seated as u16);
            self.invariants().coverage.seated += 1;
            self.process.application.seated.insert(id);
            self.invariants().note_user(id, home.id, home.incarnation);
            // A plain guest comes in as through an older member, which knows no reservations.
            self.call_member(|member, now| match member.chat().guests().account(person) {
                Some(_) => member.admit_user(id, name, now),
                None => member.group_mut().admit_user(id, name, now),
            });
        }
    }

    /// Repeats the admissions that have failed, and lets the devices of revoked guests ask again.
    pub(super) fn tend_tabs(&mut self) {
        let people: Vec<_> = self.process.application.tabs.keys().copied().collect();
        if people.is_empty() {
            return;
        }
        for person in people {
            match self.process.application.guests.get(person) {
                None => self.refresh_tab(person),
                Some(guest) if self.mutations.has(&Mutation::GreedyDevices) => {
                    self.call_member(|member, now| member.chat_mut().host(person, guest.name, now.instant));
                }
                Some(_) => {}
            }
        }
        self.seat_tabs();
        self.flush();
    }

    pub(super) fn page(&mut self, page: &Call) {
        let call = page.id;
        let pager = self.others.workload(self.host()).pager;
        let is_refused = |text: &String| page.details.summary.as_ref().is_some_and(|summary| summary.contains(text));
        let works = pager == Some(Probe::Passes) && !self.others.refused_texts.iter().any(is_refused);
        let has_lapsed = self.process.application.guests.lapsed(call.person).is_some();
        if works && !(has_lapsed && self.mutations.has(&Mutation::SilentLapse)) {
            self.invariants().people.note_paged(call.message, call.person);
        }
        self.check_page(page, works);
        let takes = match pager {
            Some(Probe::Hangs) => Duration::from_secs(30),
            _ => self.scheduler.between(Duration::ZERO..Duration::from_millis(1_500)),
        };
        if pager == Some(Probe::Hangs) {
            self.invariants().paging.hangs_until = Some(self.scheduler.now() + takes);
        }
        self.input_after(takes, Input::Paged(call, works || self.mutations.has(&Mutation::FalsePage)));
    }

    fn guests_with_tabs(&self) -> Vec<Guest> {
        let application = &self.process.application;
        application.tabs.keys().filter_map(|person| application.guests.get(*person)).collect()
    }
}
