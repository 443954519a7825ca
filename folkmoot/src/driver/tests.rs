//! Tests with whole members on loopback, for behaviour that only the loop shows.

use std::pin::pin;

use futures::StreamExt;
use futures::future::{Either, join_all, join3, ready, select};
use group::{Ended, text};

use super::*;
use crate::events::Events;
use crate::node::Node;

/// Starts a member that is alone.
async fn alone() -> (Node, Events) {
    Node::start(Config::new("alice".parse().unwrap())).await.unwrap()
}

#[test]
fn many_lines_come_in_their_order_and_the_first_error_ends_the_call() {
    runtime::block_on(async {
        let (alice, mut events) = alone().await;
        // More than the backlog has room for.
        let short = (0..3_000).map(|nth| nth.to_string());
        let long = (0..40).map(|nth| nth.to_string().repeat(20_000));
        let texts: Vec<_> = short.chain(long).collect();
        let (said, outcome) = alice.say_all([&texts[..], &["".into(), "never".into()]].concat()).await;
        assert_eq!((said.len(), outcome), (texts.len(), Err(text::TextError::Empty.into())));
        let last = alice.say("the end").await.unwrap();
        let mut seen = Vec::new();
        while let Some(event) = events.next().await {
            let Event::Message(message) = event else { continue };
            if message.id == last {
                break;
            }
            seen.push((message.id, message.text));
        }
        assert!(seen.into_iter().eq(said.into_iter().zip(texts)));
        alice.leave().await;
    });
}

#[test]
fn a_member_that_leaves_tells_which_of_many_lines_were_said() {
    runtime::block_on(async {
        let (alice, events) = alone().await;
        let seen = events.filter(|event| ready(matches!(event, Event::Message(_)))).count();
        // So few that their events fit the queue, even if nobody reads it meanwhile.
        let says = alice.say_all(vec!["x".into(); 30_000]);
        let leaves = async {
            alice.say("y").await.unwrap();
            alice.leave().await;
        };
        let ((said, outcome), (), seen) = join3(says, leaves, seen).await;
        assert_eq!(outcome, Err(Ended.into()));
        assert!(said.len() < 30_000);
        assert_eq!(seen, said.len() + 1);
    });
}

#[test]
fn a_users_line_does_not_wait_for_all_lines_of_its_member() {
    runtime::block_on(async {
        let (alice, _) = alone().await;
        let (dora, _lines) = alice.add_user("dora".parse().unwrap()).await.unwrap();
        let says = pin!(alice.say_all(vec!["x".into(); 1_000_000]));
        let speaks = pin!(async {
            for _ in 0..10 {
                dora.say("Hi").await.unwrap();
            }
        });
        assert!(matches!(select(says, speaks).await, Either::Right(_)));
        alice.leave().await;
    });
}

#[test]
fn each_entry_of_a_program_has_a_place_in_their_order() {
    runtime::block_on(async {
        let (alice, _events) = alone().await;
        let places = join_all((0..300).map(|_| alice.append(7, "x".into()))).await;
        let places: Vec<_> = places.into_iter().map(Result::unwrap).collect();
        assert!(places.is_sorted(), "{places:?}");
        alice.leave().await;
    });
}
