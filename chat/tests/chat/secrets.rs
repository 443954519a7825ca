//! The order of a group's secrets.

use chat::SecretTag;

use super::Stored;

const NEW: SecretTag = [1; 5];

#[test]
fn a_secret_that_only_an_earlier_version_has_used_is_never_taken_for_a_later_one() {
    let now = testkit::start();
    let replaced = [2; 5];
    let oldest = [3; 5];
    let mut member = Stored::start(0, Vec::new());
    member.chat.record_secret(NEW, Some(replaced), now);
    member.chat.record_secret(NEW, Some(oldest), now);
    let chat = member.restart().chat;
    assert!(chat.is_older_secret(replaced, NEW));
    assert!(!chat.is_older_secret(NEW, oldest));
}
