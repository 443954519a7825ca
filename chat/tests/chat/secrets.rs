//! What outlasts a change of the secret.

use std::time::Duration;

use chat::{AccountError, Record, SecretTag, Token};

use super::{Stored, after};

const NEW: SecretTag = [1; 5];

#[test]
fn a_returning_member_does_not_make_a_restored_account_confirmable() {
    let now = after(Duration::ZERO);
    let link = Token([1; 16]);
    let token = Token([2; 16]);
    let mut absent = Stored::start(0, Vec::new());
    absent.chat.issue_link(link, false, now.instant);
    absent.chat.add_account(token, link, "eli".parse().unwrap(), false, now).unwrap();
    absent.actions();
    let backup = absent.disk.iter().filter(|record| record.kind == Record::LATER).cloned().collect();
    let mut restored = Stored::start(1, backup);
    restored.chat.set_secrets(vec![NEW], now.instant);
    absent.chat.set_secrets(vec![NEW], now.instant);
    restored.meet(&mut absent, true);

    for member in [&mut restored, &mut absent] {
        let confirmed = member.chat.confirm_accounts(None, Token([3; 16]), now.instant);
        assert!(matches!(confirmed, Err(AccountError::Restored(_))));
    }
}

#[test]
fn a_secret_that_only_an_earlier_version_has_used_is_never_taken_for_a_later_one() {
    let now = testkit::start();
    let replaced = [2; 5];
    let oldest = [3; 5];
    let mut member = Stored::start(0, Vec::new());
    member.chat.record_secret(NEW, &[replaced], now);
    member.chat.record_secret(NEW, &[oldest, replaced], now);
    let chat = member.restart().chat;
    assert!(chat.is_older_secret(replaced, NEW));
    assert!(!chat.is_older_secret(NEW, oldest));
}
