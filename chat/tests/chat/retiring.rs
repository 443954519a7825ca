//! A removal retires the guest URL for newcomers.

use std::time::Duration;

use chat::{Bearer, Token};

use super::{Stored, after, peer};

const FIRST: Token = Token([1; 16]);
const ANA: Token = Token([2; 16]);
const BEN: Token = Token([3; 16]);
const DORA: Token = Token([4; 16]);

#[test]
fn a_removal_keeps_newcomers_out_of_the_old_url_and_nobody_else() {
    for removed in [ANA, DORA] {
        let mut member = office();
        remove(&mut member, removed);
        assert_eq!(member.chat.guests().link(), None);
        let fresh = issue(&mut member, 9);
        member.chat.close_links(1, testkit::start());
        assert!(!admits_newcomers(&member, fresh));
        member.chat.open_links(testkit::start());

        let mut restarted = member.restart();
        restarted.chat.begin_level_4();
        assert_eq!(restarted.chat.guests().link(), Some(fresh));
        assert_eq!([FIRST, fresh].map(|link| admits_newcomers(&restarted, link)), [false, true]);
        for person in [ANA, BEN, DORA] {
            assert_eq!(restarted.chat.guests().admit(person).is_some(), person != removed);
        }
    }
}

#[test]
fn two_removals_that_race_retire_both_fresh_urls() {
    let mut one = office();
    let mut other = Stored::start(1, Vec::new());
    other.chat.begin_level_4();
    other.meet(&mut one);
    remove(&mut one, ANA);
    remove(&mut other, DORA);
    let seen_by_dora = issue(&mut one, 8);
    let seen_by_ana = issue(&mut other, 9);
    one.meet(&mut other);

    let fresh = issue(&mut one, 10);
    one.meet(&mut other);
    for member in [&one, &other] {
        let links = [FIRST, seen_by_dora, seen_by_ana, fresh];
        assert_eq!(links.map(|link| admits_newcomers(member, link)), [false, false, false, true]);
    }
}

#[test]
fn neither_leaving_nor_a_renewal_nor_a_repeated_removal_retires_the_url() {
    let now = testkit::start();
    let mut member = office();
    member.chat.revoke(DORA.person(), now);
    member.chat.renew_account("ben", Token([5; 16]), FIRST, None, now).unwrap();
    assert!(admits_newcomers(&member, FIRST));

    member.chat.shut_out(ANA.person(), now);
    let fresh = issue(&mut member, 9);
    member.chat.remove_guest(ANA.person(), "alice".parse().unwrap(), now);
    assert!(admits_newcomers(&member, fresh));
}

#[test]
fn a_member_that_was_let_back_in_retires_the_url_again_with_its_next_removal() {
    let mut member = office();
    let mut link = FIRST;
    for round in 0..3 {
        assert!(admits_newcomers(&member, link));
        member.chat.retire_links_of_member(peer(5), false, testkit::start());
        assert!(!admits_newcomers(&member, link));
        link = issue(&mut member, 10 + round);
    }
}

#[test]
fn a_removal_below_level_4_retires_the_url_once_the_group_rises() {
    let mut member = office().restart();
    remove(&mut member, ANA);
    assert_eq!(member.chat.guests().link(), Some(FIRST), "members of 0.1.6 still hand it out");
    assert!(admits_newcomers(&member, FIRST));
    member.chat.begin_level_4();
    assert!(!admits_newcomers(&member, FIRST));
}

/// Returns a member at level 4 with the accounts of Ana and Ben, and the plain guest Dora.
fn office() -> Stored {
    let now = after(Duration::ZERO);
    let mut member = Stored::start(0, Vec::new());
    member.chat.begin_level_4();
    member.chat.issue_link(FIRST, false, now.instant);
    for (token, name) in [(ANA, "ana"), (BEN, "ben")] {
        member.chat.add_account(token, FIRST, name.parse().expect("it is a name"), false, now).expect("it is free");
    }
    member.chat.enrol(DORA, FIRST, "dora".parse().expect("it is a name"), now.instant).expect("there is room");
    member
}

fn remove(member: &mut Stored, token: Token) {
    member.chat.remove_person(&token.person().to_string(), testkit::start()).expect("they are known");
}

fn issue(member: &mut Stored, byte: u8) -> Token {
    let link = Token([byte; 16]);
    member.chat.issue_link(link, false, testkit::start());
    link
}

fn admits_newcomers(member: &Stored, link: Token) -> bool {
    member.chat.guests().admit(link) == Some(Bearer::Newcomer)
}
