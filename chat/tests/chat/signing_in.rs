//! The tokens of browsers: what a sign-out ends, and that its facts do not pile up.

use std::time::Duration;

use chat::{BrowserKind, EndedLink, Token};
use group::{Now, Record};

use super::{Stored, after};

pub(super) const URL: Token = Token([1; 16]);
const ANA: Token = Token([2; 16]);
const LAPTOP: BrowserKind = BrowserKind(1);
const PHONE: BrowserKind = BrowserKind(2);

#[test]
fn a_sign_out_on_ones_own_computer_ends_only_its_token() {
    let mut member = with_ana();
    let [first, second] = [10, 11].map(|number| sign_in(&mut member, ANA, number, LAPTOP));
    member.chat.sign_out(first, None, now()).unwrap();
    let member = at_level_4(member.restart());
    assert_eq!([first, second, ANA].map(|token| admits(&member, token)), [false, true, true]);
    assert_eq!(member.chat.guests().ended_link(first), Some(EndedLink::SignedOut));
}

#[test]
fn a_sign_out_on_a_borrowed_computer_ends_the_links_and_that_kind_of_browser() {
    let mut member = with_ana();
    let phone = sign_in(&mut member, ANA, 10, PHONE);
    let (shown, _) = member.chat.device_link(phone, now()).unwrap();
    assert_eq!(member.chat.device_link(phone, now()).unwrap(), (shown, Vec::new()));
    let here = sign_in(&mut member, shown, 11, LAPTOP);
    let other_address = sign_in(&mut member, ANA, 12, LAPTOP);
    assert!(member.chat.guests().has_other_device(here, LAPTOP));

    member.chat.sign_out(here, Some(LAPTOP), now()).unwrap();
    assert_eq!([ANA, shown, here, other_address].map(|token| admits(&member, token)), [false; 4]);
    assert!(admits(&member, phone) && !member.chat.guests().has_other_device(phone, PHONE));
    assert_eq!(member.chat.sign_in(ANA, token(13), LAPTOP, now()), None);

    let (next, _) = member.chat.device_link(phone, now()).unwrap();
    let again = sign_in(&mut member, next, 14, LAPTOP);
    assert!(admits(&member, again) && !admits(&member, shown));
}

#[test]
fn the_first_link_ends_only_at_level_4() {
    let mut member = with_ana().restart();
    let spare = sign_in(&mut member, ANA, 10, PHONE);
    member.chat.sign_out(ANA, Some(LAPTOP), now()).unwrap();
    assert!(member.chat.poll_needs_level_4());
    assert!(admits(&member, ANA), "members of 0.1.6 know no other token");
    member.chat.begin_level_4();
    assert_eq!([ANA, spare].map(|token| admits(&member, token)), [false, true]);
}

#[test]
fn a_browser_lapses_is_confirmed_and_is_replaced_with_its_account() {
    let mut member = with_ana();
    let browser = sign_in(&mut member, ANA, 10, LAPTOP);
    let new_url = Token([9; 16]);
    member.chat.issue_link(new_url, true, now().instant);
    assert!(!admits(&member, browser));
    assert_eq!(member.chat.guests().ended_link(browser), Some(EndedLink::Lapsed));
    member.chat.confirm_accounts(None, new_url, now().instant).unwrap();
    assert!(admits(&member, browser));
    member.chat.renew_account("ana", token(20), new_url, None, now().instant).unwrap();
    assert!(!admits(&member, browser));
    assert_eq!(member.chat.guests().ended_link(browser), Some(EndedLink::Replaced));
}

#[test]
fn private_windows_that_never_sign_out_do_not_push_the_phone_out() {
    let mut member = with_ana();
    let phone = sign_in(&mut member, ANA, 10, PHONE);
    let windows: Vec<_> = (100..200).map(|number| sign_in(&mut member, ANA, number, LAPTOP)).collect();
    assert!(admits(&member, phone) && admits(&member, windows[99]));
    assert_eq!(windows.iter().filter(|window| admits(&member, **window)).count(), 31);
}

#[test]
fn ten_thousand_sign_ins_and_sign_outs_leave_a_handful_of_facts() {
    let mut member = with_ana();
    let before = stored_facts(&mut member);
    let phone = sign_in(&mut member, ANA, 10, PHONE);
    churn(&mut member, phone, 100..10_100);
    // The phone, its link and the laptop have a slot each, and the laptop's kind has a sweep.
    assert!(stored_facts(&mut member) <= before + 4, "{} facts", stored_facts(&mut member));
    assert!(!member.disk.iter().any(chat::erases_topic), "each would make the store search its whole file");
}

#[test]
fn the_sign_ins_of_people_who_have_ended_are_dropped_at_every_member() {
    let mut member = with_ana();
    let dora = token(3);
    member.chat.enrol(dora, URL, "dora".parse().unwrap(), now().instant).unwrap();
    let mut without = at_level_4(Stored::start(2, Vec::new()));
    without.meet(&mut member);
    sign_in(&mut member, ANA, 10, PHONE);
    sign_in(&mut member, dora, 11, PHONE);
    let mut absent = at_level_4(Stored::start(1, Vec::new()));
    absent.meet(&mut member);

    without.chat.remove_person("ana", now().instant).unwrap();
    without.chat.issue_link(Token([9; 16]), true, now().instant);
    let expected = stored_facts(&mut without);
    member.meet(&mut without);
    absent.meet(&mut member);
    assert_eq!([&mut member, &mut absent, &mut without].map(stored_facts), [expected; 3]);
}

/// Signs a laptop in and out for each number, in turn as Ana's own computer and as a borrowed one.
pub(super) fn churn(member: &mut Stored, phone: Token, numbers: std::ops::Range<u128>) {
    for number in numbers {
        let (link, _) = member.chat.device_link(phone, now()).expect("the phone stays signed in");
        let laptop = sign_in(member, link, number, LAPTOP);
        let borrowed = if number % 2 == 0 { Some(LAPTOP) } else { None };
        member.chat.sign_out(laptop, borrowed, now()).expect("it is signed in");
    }
}

/// Returns a member at which Ana has an account, and the token of her phone.
pub(super) fn with_phone() -> (Stored, Token) {
    let mut member = with_ana();
    let phone = sign_in(&mut member, ANA, 10, PHONE);
    (member, phone)
}

fn with_ana() -> Stored {
    let mut member = at_level_4(Stored::start(0, Vec::new()));
    member.chat.issue_link(URL, false, now().instant);
    member.chat.add_account(ANA, URL, "ana".parse().expect("it is a name"), false, now()).expect("it is free");
    member
}

pub(super) fn at_level_4(mut member: Stored) -> Stored {
    member.chat.begin_level_4();
    member
}

fn sign_in(member: &mut Stored, link: Token, number: u128, browser: BrowserKind) -> Token {
    let time = after(Duration::from_millis(number as u64));
    member.chat.sign_in(link, token(number), browser, time).expect("the link is valid");
    token(number)
}

/// Counts the extended facts that a restart would find.
fn stored_facts(member: &mut Stored) -> usize {
    member.actions();
    let mut keys = std::collections::BTreeSet::new();
    for record in member.disk.iter().filter(|record| record.kind == Record::EXTENDED_FACT) {
        _ = if record.value.is_some() { keys.insert(&record.key) } else { keys.remove(&record.key) };
    }
    keys.len()
}

pub(super) fn token(number: u128) -> Token {
    Token(number.to_be_bytes())
}

pub(super) fn admits(member: &Stored, token: Token) -> bool {
    member.chat.guests().admit(token).is_some()
}

pub(super) fn now() -> Now {
    after(Duration::ZERO)
}
