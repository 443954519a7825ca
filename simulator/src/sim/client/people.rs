//! The commands about accounts and their devices.

use chat::personal::{Device, Report};
use chat::{Account, Person, Token};

use super::Client;
use crate::invariants::authors::Said;
use crate::sim::mutations::Mutation;

impl Client<'_, '_> {
    /// Adds an account, or a plain guest whose name may be reserved.
    pub(crate) fn add_person(&mut self, name: &str, has_account: bool) -> Option<Person> {
        self.active_run()?;
        let name = name.parse().ok()?;
        let [new_link, token] = [(); 2].map(|()| Token(self.driver.scheduler.random()));
        let is_added = self.driver.call_member(|member, now| {
            let link = member.chat().guests().link().unwrap_or(new_link);
            member.chat_mut().issue_link(link, false, now.instant);
            if has_account {
                member.add_account(token, link, name, false, now).is_ok()
            } else {
                member.chat_mut().enrol(token, link, name, now.instant).is_ok()
            }
        });
        if is_added && has_account {
            self.driver.invariants().accounts.note_issued(token);
        }
        self.driver.flush();
        is_added.then(|| token.person())
    }

    pub(crate) fn remove_person(&mut self, person: Person) -> Option<()> {
        let run = self.active_run()?;
        self.driver.call_member(|member, now| member.remove_person(&person.to_string(), now)).ok()?;
        self.driver.log(format_args!("at {}: {person} is removed", self.driver.host()));
        self.driver.invariants().accounts.note_removed(run, person);
        self.driver.invariants().people.note_removed(person);
        self.driver.flush();
        Some(())
    }

    pub(crate) fn renew_account(&mut self, name: &str) -> Option<Person> {
        let run = self.active_run()?;
        let old = self.driver.process.application.guests.reserved(name)?.person();
        let [new_link, token] = [(); 2].map(|()| Token(self.driver.scheduler.random()));
        let renewed = self.driver.call_member(|member, now| {
            let link = member.chat().guests().lasting_link().unwrap_or_else(|| {
                member.chat_mut().issue_link(new_link, false, now.instant);
                new_link
            });
            member.chat_mut().renew_account(name, token, link, None, now.instant)
        });
        renewed.expect("the account exists");
        self.driver.log(format_args!("at {}: {old} is renewed as {}", self.driver.host(), token.person()));
        let invariants = self.driver.invariants();
        invariants.accounts.note_renewed(run, old, token);
        invariants.people.note_renewed(old, token.person());
        self.driver.flush();
        Some(token.person())
    }

    /// Closes the guest URL, and confirms all accounts.
    pub(crate) fn confirm_accounts(&mut self) -> Option<()> {
        self.active_run()?;
        self.driver.log(format_args!("at {}: all accounts are confirmed", self.driver.host()));
        let guests = self.driver.process.application.guests.clone();
        // The command refuses a name with two lapsed links, so the operator confirms the others by name.
        let is_refused =
            |account: &Account| guests.lapsed(account.person()).is_some() && guests.rivals(account).next().is_some();
        let names: Vec<_> = guests.all_accounts().filter(|it| !is_refused(it)).map(|it| it.name.to_string()).collect();
        let names = guests.all_accounts().any(is_refused).then_some(names);
        for account in guests.lapsed_accounts().chain(guests.unconfirmed_accounts()).filter(|it| !is_refused(it)) {
            self.driver.invariants().accounts.note_confirmed(account.person());
        }
        let spare = Token(self.driver.scheduler.random());
        self.driver.step_member(|member, now| {
            member.set_closed(Some(0), now);
            let confirmed = member.chat_mut().confirm_accounts(names.as_deref(), spare, now.instant);
            confirmed.expect("no account is from a backup");
        });
        Some(())
    }

    pub(crate) fn replace_guest_url(&mut self) -> Option<()> {
        self.active_run()?;
        self.driver.log(format_args!("at {}: the guest URL is replaced", self.driver.host()));
        let token = Token(self.driver.scheduler.random());
        self.driver.step_member(|member, now| _ = member.chat_mut().issue_link(token, true, now.instant));
        Some(())
    }

    pub(crate) fn set_connected(&mut self, person: Person, is_connected: bool) -> Option<()> {
        self.active_run()?;
        self.driver.log(format_args!("at {}: {person} is connected: {is_connected}", self.driver.host()));
        if self.driver.process.application.tabs.remove(&person).is_some() {
            self.driver.call_member(|member, _| member.devices().disconnect(person, Device::Sharing));
        }
        if is_connected && self.driver.process.application.guests.get(person).is_some() {
            self.driver.process.application.tabs.entry(person).or_default();
            self.driver.call_member(|member, _| member.devices().connect(person, Device::Sharing));
            self.driver.refresh_tab(person);
            self.driver.seat_tabs();
        }
        self.driver.flush();
        Some(())
    }

    /// Writes privately to a reserved name, as one of this member's guests if it has any.
    pub(crate) fn write_to(&mut self, name: &str) -> Option<()> {
        let run = self.active_run()?;
        let application = &self.driver.process.application;
        let to = application.guests.reserved(name)?.person();
        application.guests.account(to)?;
        let author = application.seated.first().copied().unwrap_or(self.me().0);
        let mut address = name.to_owned();
        if self.driver.mutations.has(&Mutation::IgnoredReservation) {
            address = self.driver.group().members().iter().find(|it| it.name.as_str() == name)?.id.to_string();
        }
        self.serials.messages += 1;
        let text = format!("private {}", self.serials.messages);
        let kept = self
            .driver
            .call_member(|member, now| member.private_messages(now).keep(author, &address, text.clone()))
            .ok()?;
        self.driver.log(format_args!("at {}: {text} for {to} is {}", self.driver.host(), kept.id));
        self.driver.invariants().people.note_written(run, kept.id, Person::of(author), to, text);
        self.driver.flush();
        Some(())
    }

    pub(crate) fn mention(&mut self, person: Person) -> Option<()> {
        self.active_run()?;
        let guests = &self.driver.process.application.guests;
        let called = guests.reserved_for(person).cloned().or_else(|| Some(guests.lapsed(person)?.name))?;
        let text = format!("@{called} look");
        let (author, name) = self.me();
        let id = self.driver.call_member(|member, now| member.say(author, text.clone(), None, now)).ok()?;
        self.driver.note_said(id, Said { author, name, text, to: None, by_user: false, to_user: false });
        self.driver.invariants().people.note_mention(id, person);
        self.driver.flush();
        Some(())
    }

    pub(crate) fn read_calls(&mut self, person: Person) -> Option<()> {
        self.active_run()?;
        let calls = self.driver.invariants().people.note_read(person);
        self.driver.step_member(|member, now| member.handle_report(person, Report::Read(calls), now));
        Some(())
    }

    /// Gives a guest of this member a nick that nobody has had.
    pub(crate) fn change_nick(&mut self) -> Option<()> {
        let user = *self.driver.process.application.seated.first()?;
        self.driver.group().user_name(user)?;
        let request = self.begin_request()?;
        let nick = format!("nick{request}").parse().ok()?;
        self.driver.step_member(|member, now| member.rename(request, user, nick, now));
        Some(())
    }
}
