//! The members that an answer names because they lack its change.

use std::time::Duration;

use chat::{Chat, Role, Token};
use group::{Event, LeftReason, Name};

use crate::{Stored, after, peer};

/// The number of the one member that is no observer.
const SERVER: usize = 1;

#[test]
fn observers_that_have_said_goodbye_are_not_named_beside_a_server_that_has() {
    let mut chat = Stored::start(0, Vec::new()).chat;
    for number in SERVER..20 {
        visit(&mut chat, number, LeftReason::Left);
    }
    chat.handle_joined(peer(20), name(20), Role::Member, after(Duration::ZERO).wall);
    assert_eq!(unreached(&mut chat), [SERVER, 20].map(name));
}

#[test]
fn only_the_last_few_observers_that_have_vanished_are_named() {
    let mut chat = Stored::start(0, Vec::new()).chat;
    for number in SERVER..20 {
        visit(&mut chat, number, LeftReason::Failed);
    }
    assert_eq!(unreached(&mut chat), [SERVER, 15, 16, 17, 18, 19].map(name));
}

fn name(number: usize) -> Name {
    format!("host{number:02}").parse().expect("it is a name")
}

/// Lets a member come and go, each a second after the one before.
fn visit(chat: &mut Chat, number: usize, reason: LeftReason) {
    let now = after(Duration::from_secs(number as u64));
    chat.handle_joined(peer(number), name(number), Role::Member, now.wall);
    chat.handle_event(&Event::Left { id: peer(number), name: name(number), reason, detail: String::new() }, now);
}

/// Makes a change, and returns the members that lack it.
fn unreached(chat: &mut Chat) -> Vec<Name> {
    let now = after(Duration::from_secs(60));
    let receipt = chat.issue_link(Token([1; 16]), false, now.instant);
    chat.unreached(receipt, |member| member != peer(SERVER), now.wall).into_iter().collect()
}
