//! The answers of a whole member agree with the events that it told.

use std::time::Duration;

use folkmoot::{Config, Event, Index, Node, Query, runtime};
use futures::StreamExt as _;
use futures::future::join;
use rusqlite::{Connection, OpenFlags};

/// How long the test may take on a machine that others use too.
const PATIENCE: Duration = Duration::from_secs(30);

#[test]
fn a_line_that_was_told_as_confirmed_is_found_and_marked_so_though_nothing_else_is_said() {
    let directory = tempfile::tempdir().unwrap();
    let all = runtime::timeout(PATIENCE, async {
        let mut config = Config::new("alice".parse().unwrap());
        config.data_dir = Some(directory.path().to_owned());
        let (alice, mut events) = Node::start(config).await.unwrap();
        let id = alice.say("pizza tonight").await.unwrap();
        let told = |event: &Event| matches!(event, Event::Confirmed { id: confirmed, .. } if *confirmed == id);
        while !told(&events.next().await.unwrap()) {}
        for query in [Query::Search("PIZZA".into(), 5, None), Query::Last(5), Query::From(Index::new(1).unwrap(), 5)] {
            let page = alice.archive().posts(query.clone()).await.unwrap();
            assert_eq!(page.posts.iter().map(|post| post.line.message.id).collect::<Vec<_>>(), [id], "{query:?}");
            assert!(page.posts[0].line.index.is_some(), "{query:?}");
        }
        // No event says that the mark is on disk: a person who looks there sees it soon.
        let person =
            Connection::open_with_flags(directory.path().join("history.db"), OpenFlags::SQLITE_OPEN_READ_ONLY).unwrap();
        let is_marked =
            || person.query_row("SELECT min(confirmed) FROM lines", [], |row| row.get::<_, bool>(0)).unwrap();
        while !is_marked() {
            runtime::sleep(Duration::from_millis(5)).await;
        }
        alice.leave().await;
    });
    runtime::block_on(all).expect("it ends in time");
}

/// After a merge, the disk has the losing history until it has written the other. Here an edit stands in for that.
#[test]
fn a_confirmed_message_is_found_by_time_and_by_id_while_the_disk_has_another_history() {
    let directory = tempfile::tempdir().unwrap();
    let all = runtime::timeout(PATIENCE, async {
        let mut config = Config::new("alice".parse().unwrap());
        (config.port, config.data_dir) = (0, Some(directory.path().to_owned()));
        let (alice, _events) = Node::start(config).await.unwrap();
        let id = alice.say("pizza tonight").await.unwrap();
        let disk = Connection::open(directory.path().join("history.db")).unwrap();
        while disk.query_row("SELECT 1 FROM lines WHERE confirmed", [], |_| Ok(())).is_err() {
            runtime::sleep(Duration::from_millis(5)).await;
        }
        let line = alice.archive().find(id).await.unwrap().unwrap().line;
        disk.execute("UPDATE entries SET sent_at = 0, number = 99 WHERE session IS NOT NULL", []).unwrap();
        disk.execute_batch("BEGIN IMMEDIATE").unwrap();
        assert_eq!(alice.archive().skip_to(line.message.sent_at, Index::FIRST).await.ok(), line.index);
        alice.say("a write that waits for the disk").await.unwrap();
        while alice.archive().find(id).await.unwrap().is_none() {
            runtime::sleep(Duration::from_millis(5)).await;
        }
        drop(disk);
        alice.leave().await;
    });
    runtime::block_on(all).expect("it ends in time");
}

#[test]
fn a_member_that_cannot_listen_leaves_its_directory_to_the_next_attempt() {
    let directory = tempfile::tempdir().unwrap();
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut config = Config::new("alice".parse().unwrap());
    config.data_dir = Some(directory.path().to_owned());
    config.port = taken.local_addr().unwrap().port();
    let all = runtime::timeout(PATIENCE, async {
        assert!(Node::start(config.clone()).await.is_err());
        drop(taken);
        let (alice, _events) = Node::start(config).await.unwrap();
        alice.leave().await;
    });
    runtime::block_on(all).expect("it ends in time");
}

#[test]
fn a_user_may_leave_together_with_its_member() {
    let all = runtime::timeout(PATIENCE, async {
        let mut config = Config::new("alice".parse().unwrap());
        (config.port, config.group) = (0, "leaving".into());
        let (alice, _events) = Node::start(config).await.unwrap();
        let (dora, _lines) = alice.add_user("dora".parse().unwrap()).await.unwrap();
        join(alice.leave(), dora.leave()).await;
        dora.leave().await;
    });
    runtime::block_on(all).expect("it ends in time");
}

/// Programs spawn these futures on threaded runtimes, and rustdoc does not show whether they may.
const _: fn(Node, folkmoot::User, Config) = |node, user, config| {
    fn send(_: impl Send) {}
    let (name, bytes, id) = (|| node.name().clone(), bytes::Bytes::new, "".parse().expect("this never runs"));
    send((Node::start(config), node.say(""), node.say_all(Vec::new()), node.msg("", ""), node.cast(bytes())));
    send((node.append(0, bytes()), node.entries(Index::FIRST, 0), node.applied(Index::FIRST)));
    send((node.archive().posts(Query::Last(0)), node.takeover(Vec::new()), node.rename(name()), node.remove(name())));
    send((node.allow(node.id()), node.members(), node.calc(""), node.request("", bytes()), node.propose("")));
    send((node.vote(id, true), node.proposals(), node.leader(), node.leaders(), node.status(), node.present()));
    send((node.handle_requests("", |job| async { Ok(job.bytes) }), node.subscribe(), node.leave()));
    send((node.add_user(name()), user.say(""), user.msg("", ""), user.rename(name()), user.leave()));
};
