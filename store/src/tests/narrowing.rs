//! Tests that a search with a room or an author finds what a search in memory finds, and reads no other rows.

use std::time::Instant;

use chat::{Chat, RoomChange, RoomList, Scope, Search};
use group::{Now, Pattern};
use rusqlite::Connection;

use super::*;

const SAID: [(&str, &str); 9] = [
    ("ann", "the disk is full"),
    ("ann", "[#inc-checkout] the disk is slow"),
    ("Bob", "[#INC-Checkout] step one is done"),
    ("bob", "checkout needs a bigger pool"),
    ("prom[hook]", "[#INC-12] the disk is gone"),
    ("ann", "[#db] [#inc-checkout] is over"),
    ("zoë.b", "[#ÄRGER]\nthe printer"),
    ("ann", "[#812] the ticket"),
    ("ann", "[#db]x"),
];

/// Searches, each with its room and the messages that it finds.
const ASKED: [(&str, Option<&str>, &[usize]); 20] = [
    ("checkout", None, &[3, 5]),
    ("check*", None, &[3, 5]),
    ("inc", None, &[4, 5]),
    ("12", None, &[4]),
    ("\"12 the disk\"", None, &[4]),
    ("db", None, &[8]),
    ("ärger", None, &[]),
    ("disk", None, &[0, 1, 4]),
    ("disk", Some("inc-checkout"), &[1]),
    ("disk", Some("db"), &[]),
    ("disk", Some("empty"), &[]),
    ("checkout", Some("inc-checkout"), &[]),
    ("the", Some("main"), &[0, 4, 7]),
    ("the", Some("ärger"), &[6]),
    ("from:BOB", None, &[2, 3]),
    ("from:bob", Some("main"), &[3]),
    ("from:prom from:ZOË.B", None, &[4, 6]),
    ("from:prom[hook] disk", None, &[4]),
    ("from:bob disk", None, &[]),
    ("from:silent", None, &[]),
];

#[test]
fn a_search_reads_only_the_messages_that_it_finds() {
    for (query, room, wanted) in ASKED {
        let directory = tempfile::tempdir().unwrap();
        let opened = with_messages(directory.path(), &SAID);
        search(&opened.store, "builds the index", 1).unwrap();
        // Reading any other row fails the search.
        let kept: Vec<_> = wanted.iter().map(|number| (number + 1).to_string()).collect();
        let spoil = format!("UPDATE entries SET checksum = 0 WHERE idx NOT IN ({})", kept.join(","));
        Connection::open(directory.path().join("history.db")).unwrap().execute(&spoil, []).unwrap();
        assert_finds(&opened.store, query, room, wanted);
    }
}

#[test]
fn a_search_finds_the_same_among_more_labels_and_authors_than_a_question_lists() {
    let tickets: Vec<_> = (0..100).map(|number| format!("[#t{number}] filed")).collect();
    let mut said = SAID.to_vec();
    said.extend(tickets.iter().map(|text| ("desk", text.as_str())));
    let directory = tempfile::tempdir().unwrap();
    let opened = with_messages(directory.path(), &said);
    for (query, room, wanted) in ASKED {
        assert_finds(&opened.store, query, room, wanted);
    }
    assert_finds(&opened.store, "dis*", Some("inc-checkout"), &[1]);
    assert_finds(&opened.store, "check* from:bob", None, &[3]);
    let strangers: Vec<_> = (0..100).map(|number| format!("from:s{number}")).collect();
    assert_finds(&opened.store, &format!("from:bob {}", strangers.join(" ")), None, &[2, 3]);
}

#[test]
fn an_index_without_rooms_and_authors_is_made_again() {
    let directory = tempfile::tempdir().unwrap();
    let opened = with_messages(directory.path(), &SAID);
    search(&opened.store, "builds the index", 1).unwrap();
    wait(opened.store.close());
    let earlier = "INSERT INTO words (words) VALUES ('delete-all');
                   INSERT INTO words (rowid, said) VALUES (2, 'inc checkout the disk is slow');
                   PRAGMA user_version = 3";
    Connection::open(directory.path().join("search.db")).unwrap().execute_batch(earlier).unwrap();
    assert_finds(&Store::open(directory.path()).unwrap().store, "from:ann disk", Some("inc-checkout"), &[1]);
}

#[track_caller]
fn assert_finds(store: &Store, query: &str, room: Option<&str>, wanted: &[usize]) {
    let scope = room.map_or_else(|| Scope::all(rooms()), |room| Scope::room(rooms(), room).unwrap());
    let search = Search { pattern: Pattern::parse(query).unwrap(), scope };
    let page = wait(store.patterns().search(search, u64::MAX, 20, |page| page));
    let wanted: Vec<_> = wanted.iter().map(|number| SAID[*number].1).collect();
    assert_eq!(page.as_ref().map(texts), Ok(wanted), "{query} in {room:?}");
}

fn rooms() -> Arc<RoomList> {
    let now = Now { instant: Instant::now(), wall: Timestamp::from_millis(1) };
    let mut chat = Chat::new(peer(), Vec::new(), now.instant);
    for name in ["inc-checkout", "db", "ärger", "empty"] {
        chat.change_room(name, RoomChange::Create(String::new()), "ann".parse().unwrap(), now).unwrap();
    }
    chat.rooms().clone()
}

fn with_messages(directory: &Path, said: &[(&str, &str)]) -> Opened {
    let opened = Store::open(directory).unwrap();
    let entry =
        |(place, (from, text)): (u64, &(&str, &str))| said_by(from, message_id(place), Timestamp::default(), text);
    let entries = (1..).zip(said).map(entry).collect();
    write(&opened, batch(1, vec![Op::Append { after: 0, entries }, Op::Decided(said.len() as u64)]));
    opened
}
