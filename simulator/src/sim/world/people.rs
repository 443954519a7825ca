//! Accounts, their devices and their pages. A command does nothing unless its host runs an unpaused member.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use chat::{Guest, KeptState, Person};
use overlay::PeerId;

use super::World;
use crate::invariants::Verdict;
use crate::sim::processes::Process;
use crate::sim::{HEARTBEAT, HostId};
use crate::workload::Probe;

/// The time in which the devices agree after the last fault, which covers the longest pause between two attempts.
const SHARING_TIME: Duration = Duration::from_secs(25);

/// The same for the pages of a hundred calls, one of whose pagers hangs.
const PAGING_TIME: Duration = Duration::from_secs(200);

impl World {
    /// Makes the members that start from now on keep records for their guests.
    pub fn serve_devices(&mut self) {
        self.processes.serves_devices = true;
    }

    /// Adds an account, or a plain guest as an older member would.
    pub fn add_person(&mut self, host: HostId, name: &str, has_account: bool) -> Option<Person> {
        self.command(host, |client| client.add_person(name, has_account))?
    }

    /// Revokes a person's token.
    pub fn remove_person(&mut self, host: HostId, person: Person) {
        self.command(host, |client| client.remove_person(person));
    }

    /// Closes any device of a person at a member, and perhaps connects a blank one.
    pub fn set_connected(&mut self, host: HostId, person: Person, is_connected: bool) {
        self.command(host, |client| client.set_connected(person, is_connected));
    }

    /// Sends a private message to a reserved name.
    pub fn write_to(&mut self, host: HostId, name: &str) {
        self.command(host, |client| client.write_to(name));
    }

    /// Sends a private message to a member with a disk, and returns its text.
    pub fn write_to_member(&mut self, host: HostId, member: PeerId) -> Option<String> {
        self.command(host, |client| client.write_to_member(member))?
    }

    /// Sends a public message that calls an account.
    pub fn mention(&mut self, host: HostId, person: Person) {
        self.command(host, |client| client.mention(person));
    }

    /// Reports that a person has read all their calls.
    pub fn read_calls(&mut self, host: HostId, person: Person) {
        self.command(host, |client| client.read_calls(person));
    }

    /// Renames one of a member's guests.
    pub fn change_nick(&mut self, host: HostId) {
        self.command(host, |client| client.change_nick());
    }

    /// Returns the hosts whose members have a copy of a person's record.
    pub fn record_holders(&self, person: Person) -> Vec<HostId> {
        let holders =
            self.processes.iter().filter(|process| process.member().people().record_changes(person, 0).is_some());
        holders.map(|process| process.pid.host).collect()
    }

    /// Checks that every guest's home comes to rest, and that all their devices have the same messages, and all of them.
    pub fn must_share(&mut self) {
        let homes = |world: &Self| Vec::from_iter(world.processes.iter().flat_map(|it| it.application.guests.iter()));
        self.run(HEARTBEAT * 8);
        self.run_until(SHARING_TIME, HEARTBEAT, |world| world.check_devices().is_ok());
        let before = homes(self);
        self.run(Duration::from_secs(3));
        if homes(self) != before {
            self.fail("settled home: a guest keeps moving");
        }
        self.check_devices().unwrap_or_else(|what| self.fail(&what));
    }

    /// Checks that each unread call is paged that a running, working pager has, or a running sender.
    pub fn must_page(&mut self) {
        self.run_until(PAGING_TIME, HEARTBEAT, |world| world.check_pages().is_ok());
        self.check_pages().unwrap_or_else(|what| self.fail(&what));
    }

    /// Checks that each unread call is paged exactly once, and no other.
    pub fn must_page_once(&mut self) {
        self.run(PAGING_TIME);
        if let Some(call) =
            self.invariants().people.calls().values().find(|call| call.pages != usize::from(!call.is_read))
        {
            self.fail(&format!("paged call: {call:?}"));
        }
    }

    fn check_devices(&self) -> Verdict {
        let Some(any) = self.processes.iter().next() else { return Ok(()) };
        for Guest { person, home, name, .. } in any.application.guests.iter() {
            let tabs: BTreeMap<_, _> =
                self.processes.iter().filter_map(|it| Some((it.info.id, it.application.tabs.get(&person)?))).collect();
            if tabs.is_empty() {
                continue;
            }
            let at_home = tabs.get(&home).ok_or(format!("settled home: that of {person} has no device"))?;
            let views: BTreeSet<Vec<_>> =
                tabs.values().map(|tab| tab.messages.iter().map(|(key, entry)| (key, entry.state)).collect()).collect();
            if views.len() > 1 {
                return Err(format!("settled home: the devices of {person} differ: {views:?}"));
            }
            let mut delivered = self.invariants().people.delivered_to(person);
            if let Some(text) = delivered.find(|text| !at_home.messages.contains_key(&((*text).clone(), false))) {
                return Err(format!("lasting message: {person} lacks {text}"));
            }
            let members = any.group().members();
            match members.iter().filter(|member| Person::of(member.id) == person).count() {
                1 => self.check_nothing_waits(person)?,
                // A real page asks for another name.
                0 if members.iter().any(|other| other.name == name) => {}
                0 if any.application.guests.reserved_for(person).is_none() => {}
                count => return Err(format!("settled home: {person} is listed {count} times")),
            }
        }
        Ok(())
    }

    fn check_nothing_waits(&self, person: Person) -> Verdict {
        let person = self.invariants().people.origin(person);
        let calls = self.invariants().people.calls();
        let mut own = self.processes.iter().flat_map(|it| it.member().chat().kept(Person::of(it.info.id)));
        let waiting = own.find(|kept| {
            kept.state == KeptState::Waiting && calls.get(&kept.id).is_some_and(|call| call.person == person)
        });
        waiting.map_or(Ok(()), |kept| Err(format!("settled home: {kept:?} waits for somebody who is here")))
    }

    fn check_pages(&self) -> Verdict {
        let works = |process: &Process| self.workload(process.pid.host).pager == Some(Probe::Passes);
        let unpaged = self.invariants().people.calls().iter().filter(|(_, call)| call.pages == 0 && !call.is_read);
        for (id, call) in unpaged {
            let is_bound = |process: &Process| {
                let guests = &process.application.guests;
                let lives_on =
                    guests.has_had_account(call.person) && !self.invariants().people.was_removed(call.person);
                call.witnesses.contains(&process.pid.run)
                    && (call.is_private || works(process))
                    && (guests.account(call.person).is_some() || lives_on)
            };
            if self.processes.iter().any(works) && self.processes.iter().any(is_bound) {
                return Err(format!("paged call: {id} is never paged: {call:?}"));
            }
        }
        Ok(())
    }
}
