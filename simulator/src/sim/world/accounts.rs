//! Rotations and renewals, and the checks of [`accounts`](crate::invariants::accounts) that look at every disk.

use std::time::Duration;

use chat::{Chat, Person};
use group::Record;

use super::World;
use crate::invariants::Verdict;
use crate::invariants::accounts::contains;
use crate::sim::{HEARTBEAT, HostId};

/// The time in which copies are made after the last fault, which covers the longest pause between two deposits.
const COPYING_TIME: Duration = Duration::from_secs(130);

impl World {
    /// Lets one member serve a page until it stops.
    pub fn serve_page(&mut self, host: HostId) {
        self.command(host, |client| client.serve_page());
    }

    /// Declares that a running member never serves a page.
    pub fn use_as_laptop(&mut self, host: HostId) {
        let id = self.processes.get(host).expect("it runs").info.id;
        self.observer.invariants_mut().accounts.note_laptop(id);
    }

    /// Takes the next step of a rotation: adds a secret, promotes it, or drops the old one. A running member notices
    /// that when it [rereads](Self::reread_secrets) them.
    pub fn advance_rotation(&mut self) {
        let next = match self.processes.secrets()[..] {
            [only] => vec![only, only.map(|byte| byte + 1)],
            [old, new] if old < new => vec![new, old],
            ref promoted => promoted[..1].to_vec(),
        };
        self.log(format_args!("the secrets are {next:?}"));
        self.processes.secrets = Some(next);
    }

    /// Shows a member the present secrets.
    pub fn reread_secrets(&mut self, host: HostId) {
        let secrets = self.processes.secrets();
        if self.is_active(host) {
            self.drive(host, |driver| driver.step_member(|member, now| member.handle_secrets(secrets, now)));
        }
    }

    /// Runs `web new`.
    pub fn replace_guest_url(&mut self, host: HostId) {
        self.command(host, |client| client.replace_guest_url());
    }

    /// Runs `web close` and `person confirm --all`.
    pub fn confirm_accounts(&mut self, host: HostId) {
        self.command(host, |client| client.confirm_accounts());
    }

    /// Runs `person renew`, and returns the new identity.
    pub fn renew_account(&mut self, host: HostId, name: &str) -> Option<Person> {
        self.command(host, |client| client.renew_account(name))?
    }

    /// Returns the account that a name means at a member, even if it has lapsed.
    pub fn account_named(&self, host: HostId, name: &str) -> Option<Person> {
        Some(self.processes.get(host)?.application.guests.reserved(name)?.person())
    }

    /// Returns true if every running member admits a person.
    pub fn is_signed_in(&self, person: Person) -> bool {
        self.processes.iter().all(|process| process.application.guests.get(person).is_some())
    }

    /// Returns the texts that a person's device at a member has received.
    pub fn received_texts(&self, host: HostId, person: Person) -> Vec<String> {
        let tab = self.processes.get(host).and_then(|process| process.application.tabs.get(&person));
        let all = tab.into_iter().flat_map(|tab| tab.messages.keys());
        all.filter(|(_, is_own)| !is_own).map(|(text, _)| text.clone()).collect()
    }

    /// Notes the private messages that are on a disk by now, and must therefore never be lost.
    pub fn note_stored_messages(&mut self) {
        let rows: Vec<_> = self.disks.all().flat_map(|disk| disk.records()).collect();
        self.observer.invariants_mut().people.note_stored(|text| has_text(rows.iter(), text));
    }

    /// Returns true if the disk of a running member has the text of a private message.
    pub fn keeps_private_text(&self, host: HostId, text: &str) -> bool {
        let disk = self.group(host).and_then(|group| self.disks.contents(group.me().id));
        disk.is_some_and(|disk| has_text(disk.records().iter(), text))
    }

    /// Checks that no member admits an ended link, and that version 0.1.2 would not do so from the same disk.
    pub fn must_keep_out(&mut self) {
        self.run_until(COPYING_TIME, HEARTBEAT, |world| world.check_ended_links().is_ok());
        self.check(self.check_ended_links());
    }

    /// Checks that two running members store each message in a person's record.
    pub fn must_be_on_two_disks(&mut self, person: Person) {
        self.note_stored_messages();
        self.run_until(COPYING_TIME, HEARTBEAT, |world| world.check_second_copies(person).is_ok());
        // Copies that count as spare go within this time.
        self.run(HEARTBEAT * 4);
        self.check(self.check_second_copies(person));
    }

    /// Checks that a blank device at a member gets all of a person's messages.
    pub fn must_read_all(&mut self, host: HostId, person: Person) {
        self.note_stored_messages();
        self.set_connected(host, person, true);
        let missing = |world: &Self| {
            let received = world.received_texts(host, person);
            world.invariants().people.stored_for(person).find(|text| !received.contains(text)).cloned()
        };
        self.run_until(COPYING_TIME, HEARTBEAT, |world| missing(world).is_none());
        if let Some(text) = missing(self) {
            self.fail(&format!("readable page: {person} cannot read {text}"));
        }
    }

    fn check_ended_links(&self) -> Verdict {
        let running = self.processes.iter().map(|process| process.pid.run).collect();
        let now = self.scheduler.now();
        for process in self.processes.iter() {
            let mut rows = self.disks.contents(process.info.id).map(|disk| disk.records()).unwrap_or_default();
            rows.retain(|row| row.kind != Record::EXTENDED_FACT);
            let mut older = Chat::new(process.info.id, rows, now);
            older.set_secrets(self.processes.secrets(), now);
            for guests in [&process.application.guests, older.guests()] {
                self.invariants().accounts.check_removals(&running, |token| guests.admit(token).is_some())?;
            }
        }
        Ok(())
    }

    fn check_second_copies(&self, person: Person) -> Verdict {
        let disks = self.processes.iter().filter_map(|process| self.disks.contents(process.info.id));
        let disks: Vec<_> = disks.map(|disk| disk.records()).collect();
        let is_in_record = |row: &&Record| row.kind == Record::PRIVATE && row.key.starts_with(&person.0);
        for text in self.invariants().people.stored_for(person) {
            let copies = disks.iter().filter(|rows| has_text(rows.iter().filter(is_in_record), text)).count();
            if copies < 2 {
                return Err(format!("two disks: {copies} have {text} for {person}"));
            }
        }
        Ok(())
    }
}

fn has_text<'a>(rows: impl Iterator<Item = &'a Record>, text: &str) -> bool {
    // With its length in front, no text is the beginning of another.
    let encoded = overlay::encode(&text).expect("it is short");
    rows.filter_map(|row| row.value.as_ref()).any(|value| contains(value, &encoded))
}
