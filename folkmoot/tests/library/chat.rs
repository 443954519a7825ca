//! The chat's features, as a program uses them.

use std::io::Cursor;
use std::time::Duration;

use folkmoot::{Config, Event, Index, Node, Query, Update, runtime};
use futures::{StreamExt as _, TryStreamExt as _};

#[test]
fn a_bot_replies_with_a_file_that_another_member_reads_and_then_retracts_it() {
    let all = runtime::timeout(Duration::from_secs(30), async {
        let (bot, events) = Node::start(Config::new("bot".parse().unwrap())).await.unwrap();
        let mut config = Config::new("alice".parse().unwrap());
        config.leaders = vec![bot.address().clone()];
        let (alice, heard) = Node::start(config).await.unwrap();
        let (mut updates, mut heard, question) = (events.updates(), heard.updates(), alice.say("ping").await.unwrap());
        while !matches!(updates.next().await.unwrap(), Update::Event(Event::Message(_))) {}
        let sent = bot.speaker().replying_to(question).send_file("pong", 4, Cursor::new("pong")).await.unwrap();

        let annotation = loop {
            if let Update::Annotated(_, annotation) = heard.next().await.unwrap() {
                break annotation;
            }
        };
        assert_eq!((annotation.reply_to, annotation.file.as_ref()), (Some(question), Some(&sent.file)));
        let chunks: Vec<_> = alice.archive().fetch(sent.file.id).await.unwrap().try_collect().await.unwrap();
        assert_eq!(chunks.concat(), b"pong");

        bot.speaker().retract(sent.message).await.unwrap();
        while !matches!(heard.next().await.unwrap(), Update::Retracted(id) if id == sent.message) {}
        assert_eq!(alice.archive().find(sent.message).await.unwrap(), None);
        assert!(alice.archive().fetch(sent.file.id).await.is_err());
    });
    runtime::block_on(all).expect("it ends in time");
}

#[test]
fn a_program_that_wants_every_message_can_ask_for_the_largest_number() {
    const ALL: usize = usize::MAX;
    let directory = tempfile::tempdir().unwrap();
    for data_dir in [None, Some(directory.path().to_owned())] {
        let all = runtime::timeout(Duration::from_secs(30), async {
            let mut config = Config::new("alice".parse().unwrap());
            config.data_dir.clone_from(&data_dir);
            let (alice, mut events) = Node::start(config).await.unwrap();
            let said = [alice.say("pizza today").await.unwrap(), alice.say("pizza tomorrow").await.unwrap()];
            while !matches!(events.next().await.unwrap(), Event::Confirmed { id, .. } if id == said[1]) {}

            for query in [
                Query::Last(ALL),
                Query::From(Index::FIRST, ALL),
                Query::Before(Index::new(u64::MAX).unwrap(), ALL),
                Query::Search("pizza".into(), ALL, None),
                Query::Matching("piz*".into(), ALL, None),
            ] {
                let of_all_rooms = alice.archive().posts(query.clone()).await.unwrap();
                let of_one_room = alice.rooms().posts("main", query.clone()).await.unwrap();
                for page in [of_all_rooms, of_one_room] {
                    let found: Vec<_> = page.posts.iter().map(|post| post.line.message.id).collect();
                    assert_eq!(found, said, "{query:?} with the data directory {data_dir:?}");
                    assert!(!page.is_partial(), "{query:?} with the data directory {data_dir:?}");
                }
            }
            alice.leave().await;
        });
        runtime::block_on(all).expect("it ends in time");
    }
}
