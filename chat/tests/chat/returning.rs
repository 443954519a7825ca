//! What a member that was away brings back: accounts, links and hooks that the others have lost.

use std::time::Duration;

use chat::{AccountError, Chat, KeepError, Token};
use group::{Name, Record};

use super::{Stored, after};

const LINK: Token = Token([1; 16]);
const SPARE: Token = Token([2; 16]);
const ORIGINAL: Token = Token([3; 16]);
/// Two tokens in both orders, so that no result can depend on which has the lesser hash.
const RENEWALS: [[Token; 2]; 2] = [[Token([4; 16]), Token([5; 16])], [Token([5; 16]), Token([4; 16])]];

#[test]
fn an_account_from_before_a_restore_is_not_confirmed_whether_or_not_the_backup_has_it() {
    for is_in_backup in [true, false] {
        let mut absent = with_eli();
        let backup = if is_in_backup { back_up(&mut absent) } else { Vec::new() };
        let mut restored = restore(backup, 1);
        let mut returned = rejoin(absent, &mut restored);
        for member in [&mut restored, &mut returned] {
            assert_eq!(confirm_all(member), Err(AccountError::Restored(name("eli"))));
        }
    }
}

#[test]
fn the_link_from_after_a_restore_is_the_one_that_outlasts_the_next_secret() {
    for [lost, current] in RENEWALS {
        let mut absent = with_eli();
        let mut restored = restore(back_up(&mut absent), 1);
        renew(&mut absent, lost);
        renew(&mut restored, current);
        rejoin(absent, &mut restored);

        restored.chat.set_secrets(vec![[2; 5]], testkit::start());
        assert_eq!(confirm_all(&mut restored), Ok(vec![name("eli")]));
        assert!(admits(&restored, current));
        assert!(!admits(&restored, lost));
    }
}

#[test]
fn a_second_restore_of_one_backup_outdates_the_links_of_the_first_but_not_its_own() {
    for [lost, current] in RENEWALS {
        let backup = back_up(&mut with_eli());
        let mut first = restore(backup.clone(), 1);
        renew(&mut first, lost);
        first.actions();
        let mut second = restore(backup, 2);
        renew(&mut second, current);
        rejoin(Stored::start(0, first.disk), &mut second);

        second.chat.set_secrets(vec![[2; 5]], testkit::start());
        assert_eq!(confirm_all(&mut second), Ok(vec![name("eli")]));
        assert_eq!([lost, current].map(|token| admits(&second, token)), [false, true]);
    }
}

#[test]
fn a_hook_that_the_backup_lacks_must_be_confirmed_and_the_others_stay_confirmed() {
    let now = after(Duration::ZERO);
    let create = |member: &mut Stored, second, hook| {
        let time = after(Duration::from_secs(u64::from(second)));
        member.chat.create_hook(Token([second; 16]).hook(), name(hook), name("ana"), time).unwrap();
    };
    let mut absent = with_eli();
    create(&mut absent, 1, "saved");
    let mut restored = restore(back_up(&mut absent), 3);
    create(&mut absent, 2, "lost");
    create(&mut restored, 4, "new");
    restored.chat.confirm_hook("saved", now.instant).unwrap();

    let returned = rejoin(absent, &mut restored);
    assert_eq!(Vec::from_iter(restored.chat.restored_hooks().into_iter().map(|hook| hook.name)), [name("lost")]);
    restored.chat.confirm_hook("lost", now.instant).unwrap();
    rejoin(returned, &mut restored);
    assert!(restored.chat.restored_hooks().is_empty());
}

#[test]
fn neither_of_two_lapsed_links_is_confirmed_and_a_renewal_replaces_both() {
    let [first, second] = RENEWALS[0];
    let mut absent = with_eli();
    let mut survivor = Stored::start(1, Vec::new());
    survivor.meet(&mut absent);
    renew(&mut absent, first);
    renew(&mut survivor, second);
    survivor.meet(&mut absent);

    survivor.chat.issue_link(Token([8; 16]), true, testkit::start());
    assert_eq!(confirm_all(&mut survivor), Err(AccountError::Duplicated(name("eli"))));
    let third = Token([6; 16]);
    renew(&mut survivor, third);
    assert_eq!(confirm_all(&mut survivor), Ok(vec![name("eli")]));
    assert_eq!([first, second, third].map(|token| admits(&survivor, token)), [false, false, true]);
}

#[test]
fn a_renewal_merges_an_account_that_was_added_again_unless_the_first_is_removed() {
    let [added_again, merged] = RENEWALS[0];
    for is_same_person in [true, false] {
        let now = after(Duration::from_secs(2));
        let mut restored = restore(Vec::new(), 1);
        let link = restored.chat.guests().link().unwrap();
        restored.chat.add_account(added_again, link, name("eli"), false, now).unwrap();
        rejoin(with_eli(), &mut restored);
        let guests = restored.chat.guests();
        assert_eq!(guests.duplicates(guests.reserved("eli").unwrap()).count(), 1);

        if !is_same_person {
            restored.chat.remove_person(&ORIGINAL.person().to_string(), now.instant).unwrap();
        }
        renew(&mut restored, merged);
        let heir = |token: Token| restored.chat.guests().successor(token.person());
        assert_eq!(heir(added_again), Some(merged.person()));
        assert_eq!(heir(ORIGINAL), is_same_person.then(|| merged.person()));
    }
}

#[test]
fn merging_two_links_does_not_bring_back_a_moderator() {
    for [promoted, demoted] in RENEWALS {
        let mut absent = with_eli();
        let mut survivor = Stored::start(1, Vec::new());
        survivor.meet(&mut absent);
        absent.chat.renew_account("eli", promoted, LINK, Some(true), testkit::start()).unwrap();
        renew(&mut survivor, demoted);
        survivor.meet(&mut absent);
        renew(&mut survivor, Token([6; 16]));
        assert!(!survivor.chat.guests().reserved("eli").unwrap().is_moderator);
    }
}

#[test]
fn a_removal_outranks_the_renewals_that_did_not_know_of_it() {
    let removals: [fn(&mut Chat, Token); 3] = [
        |chat, _| _ = chat.remove_person("eli", testkit::start()).unwrap(),
        |chat, link| _ = chat.remove_person(&link.person().to_string(), testkit::start()).unwrap(),
        |chat, link| _ = chat.remove_guest(link.person(), name("ana"), testkit::start()),
    ];
    let again = Token([6; 16]);
    for ([here, there], remove) in RENEWALS.into_iter().flat_map(|tokens| removals.map(|remove| (tokens, remove))) {
        for is_renewed_here in [false, true] {
            let mut absent = with_eli();
            let mut remover = Stored::start(1, Vec::new());
            remover.meet(&mut absent);
            if is_renewed_here {
                renew(&mut remover, here);
            }
            remove(&mut remover.chat, if is_renewed_here { here } else { ORIGINAL });
            renew(&mut absent, there);
            renew(&mut absent, again);

            remover.meet(&mut absent);
            for member in [remover.restart(), absent.restart()] {
                assert_eq!([ORIGINAL, here, there, again].map(|token| admits(&member, token)), [false; 4]);
                assert_eq!(member.chat.guests().reserved("eli"), None);
            }
        }
    }
}

#[test]
fn a_removal_spares_a_known_duplicate_and_an_account_that_is_added_afterwards() {
    for [removed, spared] in RENEWALS {
        let mut absent = with_eli();
        let mut remover = Stored::start(1, Vec::new());
        remover.meet(&mut absent);
        renew(&mut absent, removed);
        renew(&mut remover, spared);
        remover.meet(&mut absent);
        remover.chat.remove_person(&removed.person().to_string(), testkit::start()).unwrap();
        remover.meet(&mut absent);
        assert_eq!([removed, spared].map(|token| admits(&absent, token)), [false, true]);

        let rehired = Token([6; 16]);
        remover.chat.remove_person("eli", testkit::start()).unwrap();
        remover.chat.add_account(rehired, LINK, name("eli"), false, after(Duration::from_secs(1))).unwrap();
        remover.meet(&mut absent);
        assert_eq!([spared, rehired].map(|token| admits(&absent, token)), [false, true]);
    }
}

#[test]
fn a_name_of_two_accounts_gets_no_private_message_until_a_renewal_joins_them() {
    let mut member = Stored::start(1, Vec::new());
    member.chat.issue_link(SPARE, false, testkit::start());
    member.chat.add_account(Token([4; 16]), SPARE, name("eli"), false, after(Duration::from_secs(1))).unwrap();
    assert_eq!(member.chat.check_sole_holder("eli"), Ok(()));
    member.meet(&mut with_eli());
    assert_eq!(member.chat.check_sole_holder("Eli"), Err(KeepError::Duplicated(name("eli"))));
    renew(&mut member, Token([6; 16]));
    assert_eq!(member.chat.check_sole_holder("eli"), Ok(()));
}

fn with_eli() -> Stored {
    let now = after(Duration::ZERO);
    let mut member = Stored::start(0, Vec::new());
    member.chat.issue_link(LINK, false, now.instant);
    member.chat.add_account(ORIGINAL, LINK, name("eli"), false, now).expect("the name is free");
    member
}

fn back_up(member: &mut Stored) -> Vec<Record> {
    member.actions();
    member.disk.iter().filter(|record| record.kind == Record::EXTENDED_FACT).cloned().collect()
}

/// Starts a member on a backup, with a new secret.
fn restore(mut backup: Vec<Record>, second: u64) -> Stored {
    let now = after(Duration::from_secs(second));
    backup.extend(Stored::start(1, backup.clone()).chat.records_of_restore());
    backup.push(Chat::record_of_restore_time(now.wall));
    let mut member = Stored::start(1, backup);
    member.chat.set_secrets(vec![[1; 5]], now.instant);
    member.chat.issue_link(Token([9; 16]), false, now.instant);
    member
}

fn rejoin(absent: Stored, restored: &mut Stored) -> Stored {
    let mut member = absent.restart();
    member.chat.set_secrets(vec![[1; 5]], testkit::start());
    restored.meet(&mut member);
    member
}

fn renew(member: &mut Stored, token: Token) {
    let link = member.chat.guests().link().expect("there is a guest URL");
    member.chat.renew_account("eli", token, link, None, testkit::start()).expect("eli has an account");
}

fn confirm_all(member: &mut Stored) -> Result<Vec<Name>, AccountError> {
    member.chat.confirm_accounts(None, SPARE, testkit::start()).map(|outcome| outcome.confirmed)
}

fn admits(member: &Stored, token: Token) -> bool {
    member.chat.guests().admit(token).is_some()
}

fn name(text: &str) -> Name {
    text.parse().expect("it is a name")
}
