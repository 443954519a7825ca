//! People are known by identity, whoever takes their names.

use std::time::Duration;

use chat::{Chat, KeepError, Role, Token};
use group::{Event, LeftReason, Message};
use overlay::PeerId;

use crate::{Stored, after, message, peer};

fn visit(chat: &mut Chat, id: PeerId, name: &str, role: Role, second: u64) {
    let (now, name): (_, group::Name) = (after(Duration::from_secs(second)), name.parse().expect("it is a name"));
    chat.handle_joined(id, name.clone(), role, now.wall);
    chat.handle_event(&Event::Left { id, name, reason: LeftReason::Left, detail: String::new() }, now);
}

fn read_message_by_user(chat: &mut Chat, from_id: PeerId, name: &str, second: u64) {
    chat.note_author(&message_by(from_id, name, second), || Some(true));
}

fn read_message_by_member(chat: &mut Chat, from_id: PeerId, name: &str, second: u64) {
    chat.note_author(&message_by(from_id, name, second), || Some(false));
}

fn message_by(from_id: PeerId, name: &str, second: u64) -> Message {
    let from = name.parse().expect("it is a name");
    let sent_at = after(Duration::from_secs(second)).wall;
    Message { id: message(second), from, from_id, text: "hello".into(), sent_at, earlier: true }
}

#[test]
fn a_nick_in_the_history_never_diverts_a_private_message() {
    let dee = peer(1);
    let cy = peer(2);
    for (met, recipient) in
        [(&[(dee, "dee"), (cy, "cy")][..], Some(dee)), (&[(dee, "dee")], None), (&[(cy, "cy")], None), (&[], None)]
    {
        let mut chat = Stored::start(0, Vec::new()).chat;
        for (id, name) in met {
            visit(&mut chat, *id, name, Role::Member, 0);
        }
        read_message_by_member(&mut chat, dee, "dee", 1);
        read_message_by_member(&mut chat, cy, "dee", 2);
        assert_eq!(chat.directory().recipient_id("dee"), recipient, "{met:?}");
        assert_eq!(chat.directory().recipient_id(&dee.to_string()), Some(dee));
        read_message_by_member(&mut chat, cy, "cy", 3);
        assert_eq!(chat.directory().recipient_id("dee"), Some(dee), "{met:?}");
    }
}

#[test]
fn a_nick_in_the_history_is_doubted_even_if_its_owner_has_never_written() {
    let mut chat = Stored::start(0, Vec::new()).chat;
    visit(&mut chat, peer(2), "cy", Role::Member, 0);
    read_message_by_member(&mut chat, peer(2), "dee", 1);
    assert_eq!(chat.directory().recipient_id("dee"), None);
    visit(&mut chat, peer(1), "dee", Role::Diskless, 0);
    let refusal = chat.directory().check_unambiguous("dee").unwrap_err().to_string();
    for (id, name) in [(peer(1), "dee"), (peer(2), "cy")] {
        assert!(refusal.contains(&format!("{id} (known as {name},")), "{refusal}");
    }
}

#[test]
fn an_unmet_laptop_has_the_name_once_its_predecessor_is_removed() {
    let mut chat = Stored::start(0, Vec::new()).chat;
    visit(&mut chat, peer(1), "dee", Role::Member, 0);
    read_message_by_member(&mut chat, peer(2), "dee", 1);
    assert_eq!(chat.directory().recipient_id("dee"), None);
    chat.handle_removed([peer(1)]);
    assert_eq!(chat.directory().recipient_id("dee"), Some(peer(2)));
}

#[test]
fn no_guest_is_picked_by_a_name_that_an_unmet_one_has_used_since() {
    let [mut alice, mut bob] = [0, 1].map(|at| Stored::start(at, Vec::new()));
    let dora = bob.enrol(1, "dora");
    let eve = bob.enrol(2, "eve");
    alice.meet(&mut bob);
    read_message_by_user(&mut alice.chat, dora, "dora", 1);
    assert_eq!(alice.chat.find_guest("dora"), Some(dora));
    read_message_by_user(&mut alice.chat, eve, "dora", 2);
    assert_eq!(alice.chat.find_guest("dora"), None);
    assert_eq!(alice.chat.directory().recipient_id("dora"), None);
    visit(&mut alice.chat, dora, "dora", Role::Guest, 1);
    assert_eq!(alice.chat.find_guest("dora"), None);
}

#[test]
fn an_unmet_guest_is_doubted_under_a_nick_but_succeeds_a_revoked_namesake() {
    let [mut alice, mut bob] = [0, 1].map(|at| Stored::start(at, Vec::new()));
    let dora = bob.enrol(1, "dora");
    alice.meet(&mut bob);
    read_message_by_user(&mut alice.chat, dora, "eve", 1);
    assert_eq!([alice.chat.directory().recipient_id("eve"), alice.chat.find_guest("eve")], [None; 2]);
    let revoked = Token([77; 16]).person().user_id(peer(1), 1);
    visit(&mut alice.chat, revoked, "dora", Role::Guest, 2);
    read_message_by_user(&mut alice.chat, dora, "dora", 3);
    assert_eq!([alice.chat.directory().recipient_id("dora"), alice.chat.find_guest("dora")], [Some(dora); 2]);
}

#[test]
fn among_namesakes_who_were_met_the_last_to_write_has_the_name() {
    let mut chat = Stored::start(0, Vec::new()).chat;
    visit(&mut chat, peer(1), "dee", Role::Member, 0);
    visit(&mut chat, peer(2), "dee", Role::Member, 1);
    read_message_by_member(&mut chat, peer(1), "dee", 2);
    assert_eq!(chat.directory().recipient_id("dee"), Some(peer(1)));
}

#[test]
fn a_forgotten_guest_is_away_only_under_their_last_name() {
    let mut alice = Stored::start(0, Vec::new());
    let guest = Token([1; 16]).person();
    read_message_by_user(&mut alice.chat, guest.user_id(peer(1), 1), "cy", 1);
    read_message_by_user(&mut alice.chat, guest.user_id(peer(1), 2), "cyril", 2);
    assert_eq!(alice.chat.away(), ["cyril".parse::<group::Name>().unwrap()]);
}

#[test]
fn no_number_of_visitors_under_its_name_makes_a_member_forgotten() {
    let mut alice = Stored::start(0, Vec::new());
    visit(&mut alice.chat, peer(1), "bob", Role::Member, 0);
    for number in 1..1100 {
        let name = if number % 100 == 99 { "Bob".into() } else { format!("u{number}") };
        visit(&mut alice.chat, group::user_id(peer(0), number << 16), &name, Role::User, number);
    }
    let mut alice = alice.restart();
    assert_eq!(alice.chat.find("bob"), Some((peer(1), Role::Member)));
    alice.chat.handle_removed([peer(1)]);
    assert_eq!(alice.chat.find("bob").map(|(_, role)| role), Some(Role::User));
}

#[test]
fn a_user_becomes_a_guest_when_the_facts_arrive_and_their_mail_goes_to_no_namesake() {
    let ([mut alice, mut bob], now) = ([0, 1].map(|at| Stored::start(at, Vec::new())), after(Duration::ZERO));
    let dora = bob.enrol(1, "dora");
    alice.chat.handle_joined(peer(0), "alice".parse().unwrap(), Role::Member, now.wall);
    alice.chat.handle_joined(dora, "dora".parse().unwrap(), Role::User, now.wall);
    alice.chat.keep(message(1), peer(0), "dora", "psst".into(), now).unwrap();
    visit(&mut alice.chat, dora, "dora", Role::User, 0);
    alice.meet(&mut bob);
    let mut alice = alice.restart();
    assert_eq!(alice.chat.find("dora"), Some((dora, Role::Guest)));
    let deliveries = [(group::user_id(peer(1), 7), "dora"), (dora, "dora-2")].map(|(id, name)| {
        alice.chat.handle_joined(id, name.parse().unwrap(), Role::User, now.wall);
        alice.chat.poll_deliveries(|| message(2), now.wall).len()
    });
    assert_eq!(deliveries, [0, 1]);
}

#[test]
fn an_account_that_was_renewed_since_its_last_visit_has_lapsed_rather_than_left() {
    let mut chat = Stored::start(0, Vec::new()).chat;
    let now = after(Duration::ZERO);
    let [link, first, renewed, new_link] = [1, 2, 3, 4].map(|byte| Token([byte; 16]));
    chat.handle_joined(peer(0), "alice".parse().unwrap(), Role::Member, now.wall);
    chat.issue_link(link, false, now.instant);
    chat.add_account(first, link, "dora".parse().unwrap(), false, now).unwrap();
    visit(&mut chat, first.person().user_id(peer(0), 0), "dora", Role::Guest, 0);
    chat.renew_account("dora", renewed, link, None, now.instant).unwrap();
    chat.issue_link(new_link, true, now.instant);
    let kept = chat.keep(message(1), peer(0), "dora", "psst".into(), now);
    assert!(matches!(kept, Err(KeepError::Lapsed(_))), "{kept:?}");
}
