//! Hooks, the copies of their alerts, and the topic.

use std::time::Duration;

use chat::{Action, Alert, AlertError, HookError, Token, TopicError};
use group::Record;

use super::{Stored, after, message, peer};

const TOKEN: Token = Token([9; 16]);

/// A chat with a hook, and the number of alerts that it has been given.
struct Poster(Stored, u32);

impl Poster {
    fn new() -> Self {
        let mut stored = Stored::start(0, Vec::new());
        create(&mut stored, TOKEN, "prom").expect("the name is free");
        Self(stored, 0)
    }

    /// Returns true if an alert is posted, and false if it is a copy.
    fn post(&mut self, receiver: usize, (series, body): (&str, &str), seconds: u64) -> Result<bool, AlertError> {
        self.1 += 1;
        let alert = Alert::new(TOKEN.hook(), body.into(), (series, body.as_bytes()), self.1.to_be_bytes());
        let (id, now) = (message(self.1.into()), after(Duration::from_secs(seconds)));
        Ok(self.0.chat.post_alert(&alert, peer(receiver), |_, _| Ok(id), now)? == id)
    }

    fn posts<const N: usize>(alerts: [(usize, &str, &str); N]) -> [bool; N] {
        let mut poster = Self::new();
        alerts.map(|(receiver, series, body)| poster.post(receiver, (series, body), 0).expect("the hook has room"))
    }
}

fn create(stored: &mut Stored, token: Token, name: &str) -> Result<(), HookError> {
    let [name, by] = [name, "al"].map(|name| name.parse().expect("it is a name"));
    stored.chat.create_hook(token.hook(), name, by, after(Duration::ZERO)).map(drop)
}

#[test]
fn only_a_body_that_equals_the_previous_one_is_a_copy() {
    let alerts = [(0, "", "down"), (1, "", "down"), (0, "", "down"), (1, "", "up"), (2, "", "down")];
    assert_eq!(Poster::posts(alerts), [true, false, false, true, true]);
}

#[test]
fn copies_do_not_prolong_the_time_in_which_others_are_dropped() {
    let mut poster = Poster::new();
    assert_eq!([0, 29, 30].map(|seconds| poster.post(0, ("", "down"), seconds)), [true, false, true].map(Ok));
}

#[test]
fn a_retry_is_a_copy_for_as_long_as_its_sender_is_told_to_try_again() {
    let mut poster = Poster::new();
    assert_eq!(poster.post(0, ("db", "down"), 0), Ok(true));
    assert_eq!(poster.post(0, ("web", "slow"), 0), Ok(true));
    for failed_at in [0, 90, 180] {
        poster.0.chat.expect_retry(message(1), after(Duration::from_secs(failed_at)).instant);
        assert_eq!(poster.post(0, ("db", "down"), failed_at + 90), Ok(false));
    }
    assert_eq!(poster.post(0, ("db", "down"), 300), Ok(true));
}

#[test]
fn interleaved_copies_are_recognised_within_their_series_but_a_senders_own_repeat_is_posted() {
    let alerts = [
        (0, "db", "down"),
        (0, "web", "slow"),
        (1, "db", "down"),
        (0, "db", "down"),
        (0, "db", "up"),
        (2, "db", "down"),
    ];
    assert_eq!(Poster::posts(alerts), [true, true, false, true, true, true]);
}

#[test]
fn a_copy_that_its_receiver_passes_on_again_is_still_a_copy() {
    let mut poster = Poster::new();
    let first = [(0, "db"), (1, "db"), (0, "web")].map(|(receiver, series)| poster.post(receiver, (series, "down"), 0));
    assert_eq!(first, [true, false, true].map(Ok));
    // The next alert gets the key of the second again.
    poster.1 = 1;
    assert_eq!(poster.post(1, ("db", "down"), 0), Ok(false));
}

#[test]
fn an_alert_without_a_series_may_have_resolved_any_other() {
    assert_eq!(Poster::posts([(0, "db", "down"), (1, "", "up"), (2, "db", "down")]), [true; 3]);
    assert_eq!(Poster::posts([(0, "", "down"), (1, "db", "up"), (2, "", "down")]), [true; 3]);
}

#[test]
fn a_hook_that_floods_must_wait_and_its_copies_cost_nothing() {
    let mut poster = Poster::new();
    (0..1000).for_each(|number| assert_eq!(poster.post(0, ("", &number.to_string()), 0), Ok(true)));
    assert_eq!(poster.post(1, ("", "999"), 0), Ok(false));
    assert_eq!([0, 1].map(|seconds| poster.post(0, ("", "more"), seconds)), [Err(AlertError::TooFast), Ok(true)]);
}

#[test]
fn a_revocation_ends_every_hook_of_a_name_and_frees_it() {
    let (mut one, mut other) = (Poster::new().0, Stored::start(1, Vec::new()));
    create(&mut other, Token([8; 16]), "Prom").unwrap();
    one.meet(&mut other);
    assert!(matches!(create(&mut one, Token([7; 16]), "PROM"), Err(HookError::Exists(_))));
    assert_eq!(other.chat.revoke_hook("prom[hook]", testkit::start()).unwrap().len(), 2);
    one.meet(&mut other);
    let mut one = one.restart();
    assert_eq!((one.chat.hooks(), one.chat.hook_author(TOKEN.hook())), (Vec::new(), Err(AlertError::Unknown)));
    assert_eq!(create(&mut one, Token([7; 16]), "prom"), Ok(()));
    assert_eq!(create(&mut one, Token([6; 16]), &"p".repeat(27)), Err(HookError::LongName));
    assert!(one.restart().disk.iter().all(|record| !record.key.windows(16).any(|bytes| bytes == TOKEN.0)));
}

#[test]
fn members_keep_only_the_latest_topic_which_may_be_as_long_as_the_limit() {
    let [mut one, mut other] = [0, 1].map(|number| Stored::start(number, Vec::new()));
    let set = |stored: &mut Stored, text: &str, seconds| {
        stored.chat.set_topic(text, "𝕏".repeat(32).parse().unwrap(), after(Duration::from_secs(seconds))).map(drop)
    };
    let longest = "x".repeat(300);
    set(&mut one, "first", 1).and(set(&mut other, "second", 2)).and(set(&mut one, &longest, 3)).unwrap();
    assert_eq!(set(&mut one, &"x".repeat(301), 4), Err(TopicError::TooLong(301)));
    one.meet(&mut other);
    for stored in [one.restart(), other.restart()] {
        assert_eq!(stored.chat.topic().unwrap().text, longest);
        assert_eq!(stored.disk.iter().filter(|record| record.kind == Record::EXTENDED_FACT).count(), 1);
    }
}

#[test]
fn whoever_has_a_members_facts_knows_that_it_takes_alerts() {
    let now = testkit::start();
    let [mut receiver, mut poster] = [0, 1].map(|number| Stored::start(number, Vec::new()));
    receiver.enrol(1, "ana");
    poster.chat.serve_page("http://localhost:8080/".into());
    poster.actions();
    // The poster has had no hello yet, so it only answers.
    receiver.chat.handle_contact(peer(1), now);
    for action in receiver.actions() {
        match action {
            Action::Send(_, bytes) => poster.chat.handle_message(peer(0), &bytes, now),
            Action::SendExtended(_, bytes) => poster.chat.handle_extended_message(peer(0), &bytes, now),
            _ => {}
        }
    }
    for action in poster.actions() {
        match action {
            Action::Send(_, bytes) => {
                receiver.chat.handle_message(peer(1), &bytes, now);
                assert!(receiver.chat.pages().contains_key(&peer(1)), "the page comes first");
            }
            Action::SendExtended(_, bytes) => receiver.chat.handle_extended_message(peer(1), &bytes, now),
            _ => {}
        }
    }
    assert_eq!(receiver.chat.contacts().collect::<Vec<_>>(), [(peer(1), true)]);
}
