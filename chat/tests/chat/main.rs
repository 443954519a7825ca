//! Several chats on a simulated network, and single ones with their people and limits.

mod ending_access;
mod hooks;
mod limits;
mod memory;
mod removing;
mod retiring;
mod returning;
mod roles;
mod rooms;
mod secrets;
mod signing_in;
mod spreading;
mod unreached;
mod waiting;

use std::time::Duration;

use chat::{Action, Chat, Token};
use group::{Now, Record, Timestamp};
use history::MessageId;
use overlay::PeerId;
use uuid::Uuid;

/// Returns an id whose first bytes, which tell people apart, depend on the number.
fn peer(number: usize) -> PeerId {
    PeerId::new(Uuid::from_bytes([number as u8 + 1; 16]))
}

fn message(number: u64) -> MessageId {
    format!("{}:{number}", peer(0)).parse().expect("this is the form of an id")
}

fn after(time: Duration) -> Now {
    Now { instant: testkit::start() + time, wall: Timestamp::from_millis(time.as_millis() as u64) }
}

/// A chat with its disk.
struct Stored {
    chat: Chat,
    disk: Vec<Record>,
    number: usize,
}

impl Stored {
    fn start(number: usize, disk: Vec<Record>) -> Self {
        let mut chat = Chat::new(peer(number), disk.clone(), testkit::start());
        chat.set_secrets(vec![Default::default()], testkit::start());
        Self { chat, disk, number }
    }

    fn restart(mut self) -> Self {
        self.actions();
        let mut seen = std::collections::BTreeSet::new();
        self.disk.reverse();
        self.disk.retain(|record| seen.insert((record.kind.clone(), record.key.clone())) && record.value.is_some());
        self.disk.reverse();
        Self::start(self.number, self.disk)
    }

    /// Stores the records, and returns the other actions.
    fn actions(&mut self) -> Vec<Action> {
        let mut others = Vec::new();
        while let Some(action) = self.chat.poll_action() {
            match action {
                Action::Store(record) => self.disk.push(record),
                other => others.push(other),
            }
        }
        others
    }

    /// Enrols a guest, and returns their id as a user of this member.
    fn enrol(&mut self, token: u8, name: &str) -> PeerId {
        let (link, token, now) = (Token([0xee; 16]), Token([token; 16]), testkit::start());
        self.chat.issue_link(link, false, now);
        self.chat.enrol(token, link, name.parse().expect("it is a name"), now).expect("there is room");
        token.person().user_id(peer(self.number), 0)
    }

    /// Exchanges messages with another chat until both are silent.
    fn meet(&mut self, other: &mut Self) {
        let (now, mut pair) = (testkit::start(), [self, other]);
        for _ in 0..2 {
            let [one, other] = &mut pair;
            one.chat.handle_contact(peer(other.number), now);
            pair.reverse();
        }
        let mut silent = 0;
        while silent < 2 {
            let [from, to] = &mut pair;
            silent += 1;
            for action in from.actions() {
                match action {
                    Action::Send(_, bytes) => to.chat.handle_message(peer(from.number), &bytes, now),
                    Action::SendExtended(_, bytes) => to.chat.handle_extended_message(peer(from.number), &bytes, now),
                    _ => continue,
                }
                silent = 0;
            }
            pair.reverse();
        }
    }
}
