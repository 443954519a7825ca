//! Rooms, reactions and edits, as a program uses them.

use std::io::Cursor;
use std::time::Duration;

use folkmoot::{Config, Node, Query, Update, runtime};
use futures::StreamExt as _;

#[test]
fn a_bot_reports_in_its_room_and_another_member_follows_the_edit_and_reacts() {
    let all = runtime::timeout(Duration::from_secs(30), async {
        let (bot, _events) = Node::start(Config::new("bot".parse().unwrap())).await.unwrap();
        let mut config = Config::new("alice".parse().unwrap());
        config.leaders = vec![bot.address().clone()];
        let (alice, events) = Node::start(config).await.unwrap();
        let mut updates = events.updates();

        bot.rooms().create("Deploys", "What is going out").await.unwrap();
        while !matches!(updates.next().await.unwrap(), Update::Room(room) if room.name.as_str() == "deploys") {}
        let original = bot.speaker().in_room("deploys").say("Deploying 4.2").await.unwrap();
        let (correction, _) = bot.speaker().edit(original, "Deployed 4.2").await.unwrap();
        while !matches!(updates.next().await.unwrap(), Update::Retracted(id) if id == original) {}
        assert!(alice.speaker().edit(correction, "mine").await.is_err());
        alice.speaker().react(original, "🎉").await.unwrap();
        alice.speaker().unreact(original, "🎉").await.unwrap();

        let posts = alice.rooms().posts("deploys", Query::Last(20)).await.unwrap().posts;
        let edited = posts.iter().find(|post| post.line.message.id == correction).unwrap();
        assert_eq!(edited.annotation.replaces, [original]);
        assert_eq!(alice.rooms().known().read(&edited.line.message, &edited.annotation).body, "Deployed 4.2");
        let reactions: Vec<_> = posts.iter().filter_map(|post| Some(post.parts().reaction?.is_on)).collect();
        assert_eq!((posts.len(), reactions), (3, vec![true, false]));
        assert!(alice.rooms().posts("main", Query::Last(20)).await.unwrap().posts.is_empty());
    });
    runtime::block_on(all).expect("it ends in time");
}

#[test]
fn an_archived_room_takes_no_message_file_topic_or_hook_until_it_is_reopened() {
    let all = runtime::timeout(Duration::from_secs(30), async {
        let (node, _events) = Node::start(Config::new("bot".parse().unwrap())).await.unwrap();
        let attempts = async || {
            [
                node.speaker().in_room("db").say("hello").await.is_ok(),
                node.speaker().in_room("db").send_file("notes", 4, Cursor::new("full")).await.is_ok(),
                node.rooms().set_topic("db", "db1 is down").await.is_ok(),
                node.hooks().create_in("prom".parse().unwrap(), "db").await.is_ok(),
            ]
        };
        assert_eq!(attempts().await, [false; 4]);
        node.rooms().create("db", "").await.unwrap();
        assert!(node.rooms().archive("db").await.unwrap().0.is_archived);
        assert_eq!(attempts().await, [false; 4]);
        node.rooms().reopen("db").await.unwrap();
        assert_eq!(attempts().await, [true; 4]);
        assert_eq!(node.rooms().list().await.unwrap()[0].topic, "db1 is down");
    });
    runtime::block_on(all).expect("it ends in time");
}
