//! Rooms, reactions and edits at a gateway client, to which they are plain text.

use mesh_tests::client::{Client, MESSAGE};

use super::{edit, react, say_in, start_with_rooms};

#[test]
fn a_gateway_client_reads_everything_as_text_and_can_answer_in_a_room() {
    let mesh = start_with_rooms(&["alice", "bob"], &["db"]);
    let alice = mesh.peer("alice");
    let mut client = Client::join(mesh.peer("bob"), "gus");

    let typo = say_in(alice, "db", "disk ful");
    client.hears(MESSAGE, "[alice] [#db] disk ful");
    react(alice, &typo, "👍");
    client.hears(MESSAGE, "[alice] [#db] [+] 👍");
    edit(alice, &typo, "disk full");
    client.hears(MESSAGE, "[alice] [#db] disk full");

    client.send(MESSAGE, "[#DB] I am looking");
    assert_eq!(alice.hears("[#DB] I am looking")["room"], "db");
}
