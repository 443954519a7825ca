//! Rooms and edits. The commands return `None` if their member is down or paused, or refuses.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::{RoomChange, RoomName};
use group::service::Level;
use group::{Group, HistoryQuery, Line, TextFilter};
use history::{Index, MessageId};

use super::World;
use crate::sim::{HostId, Mutation};

/// The number of confirmed messages on a page, which is small so that each room has several.
const PAGE: usize = 2;

/// More messages than any test writes.
const ALL: usize = 10_000;

/// Several times the interval at which members compare their facts.
const QUIET: Duration = Duration::from_secs(4);

impl World {
    /// Creates or changes a room.
    pub fn change_room(&mut self, host: HostId, name: &str, change: RoomChange) -> Option<()> {
        self.command(host, |client| client.change_room(name, change))?
    }

    /// Sends a message to a room, whether or not that exists.
    pub fn say_in(&mut self, host: HostId, room: &str) -> Option<MessageId> {
        self.command(host, |client| client.say_in(room))?
    }

    /// Begins an edit of such a message, and returns the correction.
    pub fn edit(&mut self, host: HostId, original: MessageId) -> Option<MessageId> {
        self.command(host, |client| client.edit(original))?
    }

    /// Returns whether a member's readers get a message, or `None` if its history lacks that.
    pub fn shows(&self, host: HostId, id: MessageId) -> Option<bool> {
        let member = self.processes.get(host)?.member();
        member.group().find(id)?;
        Some(!member.chat().hides(id, &member.chat().annotation(id).unwrap_or_default()))
    }

    /// Pages through all rooms at every member, in both directions. The group need not be at rest.
    pub fn must_partition_history(&self) {
        for process in self.processes.iter() {
            let rooms = process.member().chat().rooms();
            let filter = |name: &str| match name {
                RoomName::MAIN if self.mutations.has(&Mutation::StrictMainRoom) => {
                    TextFilter::new(|text| !text.starts_with("[#"))
                }
                _ => rooms.clone().filter(name).expect("the member has listed it"),
            };
            let whole = process.group().lines(&HistoryQuery::Last(ALL)).unwrap_or_default().lines;
            for read in [read_forward, read_backward] {
                let names = rooms.iter().map(|room| room.name.as_str()).chain([RoomName::MAIN]);
                let pages: BTreeMap<_, _> =
                    names.map(|name| (name.into(), read(process.group(), &filter(name)))).collect();
                self.check(self.invariants().rooms.check_pages(&whole, &pages));
            }
        }
    }

    /// Checks that a settled group agrees on its rooms, stops talking about them, and has lost no edited message.
    pub fn must_agree_on_rooms(&mut self) {
        self.run(QUIET);
        self.forget_counts();
        self.run(QUIET);
        let chats: Vec<_> = self.processes.iter().map(|process| process.member().chat()).collect();
        if self.sent(&["Chat"]) > 0 || chats.iter().any(|chat| chat.rooms() != chats[0].rooms()) {
            self.fail("silent facts: the members still differ");
        }
        for process in self.processes.iter() {
            let rooms = &self.invariants().rooms;
            // At level 4 no older member is admitted, and the earlier states of rooms are dropped.
            if process.group().level() < Level::FOUR {
                self.check(rooms.check_beside_older(process.member().chat().clone(), self.scheduler.now()));
            }
            self.check(rooms.check_texts(|id| self.shows(process.pid.host, id)));
        }
    }
}

/// No index leads into the unconfirmed messages, so each page has space for all of them.
fn read_forward(group: &Group, filter: &TextFilter) -> Vec<Line> {
    let mut lines = Vec::<Line>::new();
    loop {
        let next = lines.last().and_then(|line| Index::new(line.index?.number() + 1)).unwrap_or(Index::FIRST);
        let page = group.select(filter.clone()).from(next, PAGE + group.unconfirmed());
        lines.extend(page.lines.into_iter().filter(|line| !page.more || line.index.is_some()));
        if !page.more {
            return lines;
        }
    }
}

fn read_backward(group: &Group, filter: &TextFilter) -> Vec<Line> {
    let mut lines = Vec::<Line>::new();
    loop {
        let before = lines.first().and_then(|line| line.index);
        let page = group.select(filter.clone()).last(before, PAGE + group.unconfirmed());
        lines.splice(..0, page.lines);
        if !page.more {
            return lines;
        }
    }
}
