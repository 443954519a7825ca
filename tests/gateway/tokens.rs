//! The guard of a gateway: tokens, and other programs that knock by mistake.

use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use folkmoot::{Secret, SecretFile, Secrets};
use mesh_tests::client::{AUTH, Client, ERROR, JOIN};
use mesh_tests::{Cluster, Launch, PATIENCE, ports, write_private};
use tempfile::TempDir;

use super::{mesh, users_are};

const TOKEN: &str = "a token that nobody guesses";

/// The first bytes of programs that take a member for something else.
const OTHERS: [&[u8]; 5] = [
    b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n",
    // A web page can make a browser send any bytes behind the head: here a join and a line.
    b"POST / HTTP/1.1\r\nContent-Type: text/plain\r\n\r\n\x00\x00\x03eve\x02\x00\x04evil",
    b"OPTIONS / HTTP/1.1\r\n\r\n",
    b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03",
    b"SSH-2.0-OpenSSH_9.2\r\n",
];

#[test]
fn browsers_and_other_programs_are_turned_away_and_nothing_of_theirs_is_said() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    for bytes in OTHERS {
        let name = String::from_utf8_lossy(&bytes[..3]).into_owned();
        let mut client = Client::connect(alice);
        client.send_bytes(bytes);
        let (kind, why) = client.next_frame().expect("a word");
        assert!(kind == ERROR && why.contains("gateway's protocol"), "{name}: {why}");
        client.ends(&name);

        let mut stream = TcpStream::connect(alice.address()).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        stream.write_all(bytes).unwrap();
        let mut answer = Vec::new();
        // A connection that ends with unread bytes may be reset.
        let _ = stream.read_to_end(&mut answer);
        assert!(answer.len() < 64, "{name}: {answer:?}");
    }
    alice.say("still here");
    alice.hears("still here");
    assert_eq!(alice.count(|event| event.is("message") || event.is("joined")), 2, "alice herself, and her line");
}

#[test]
fn beyond_this_machine_a_gateway_needs_a_token_and_the_word_that_it_is_in_clear() {
    let folder = tempfile::tempdir().unwrap();
    let launch = Cluster::empty().launch("alice").with("--gateway", 0).with("--gateway-bind", "0.0.0.0");
    let with_token = launch.clone().with("--gateway-token-file", token_file(&folder));
    for launch in [launch.clone(), launch.switch("--insecure-gateway"), with_token] {
        let outcome = launch.switch("--insecure").run();
        assert_eq!((outcome.code, outcome.stderr.len()), (2, 1), "{outcome:?}");
        assert!(outcome.stderr[0].contains("add --gateway-token-file PATH and --insecure-gateway"), "{outcome:?}");
    }
}

#[test]
fn in_a_group_with_a_secret_even_a_gateway_on_loopback_needs_a_token_or_its_waiver() {
    let folder = tempfile::tempdir().unwrap();
    let mut mesh = Cluster::empty();
    let secret = SecretFile::create(folder.path().join("secret"), Secrets::new(Secret::random())).unwrap();
    let with_gateway = |launch: Launch| launch.with("--secret-file", secret.path().display()).with("--gateway", 0);

    let outcome = with_gateway(mesh.launch("alice")).run();
    assert_eq!((outcome.code, outcome.stderr.len()), (2, 1), "{outcome:?}");
    assert!(outcome.stderr[0].contains("add --gateway-token-file PATH, or --gateway-no-token"), "{outcome:?}");

    mesh.start(with_gateway(mesh.launch("alice")).with("--gateway-token-file", token_file(&folder))).ready();
    let mut stranger = Client::connect(mesh.peer("alice"));
    assert!(stranger.next_frame().is_some_and(|(_, text)| text.contains("6 auth TOKEN")));
    assert!(!stranger.ask_to_join("eve"));

    mesh.start(with_gateway(mesh.through_first("bob")).switch("--gateway-no-token")).ready();
    assert!(Client::connect(mesh.peer("bob")).ask_to_join("dora"));
}

#[test]
fn only_who_says_the_token_joins_and_a_guess_takes_a_second() {
    let (folder, mut mesh) = (tempfile::tempdir().unwrap(), Cluster::empty());
    let port = ports::free();
    let launch = mesh.launch("alice").with("--gateway", port).with("--gateway-bind", "0.0.0.0");
    let launch = launch.with("--gateway-token-file", token_file(&folder)).switch("--insecure-gateway");
    mesh.start(launch).ready();
    let connect = || {
        let mut client = Client::connect(mesh.peer("alice"));
        assert!(client.next_frame().is_some_and(|(_, text)| text.contains("6 auth TOKEN")));
        client
    };
    assert!(!connect().ask_to_join("eve"), "without a token");

    // A wrong token takes as long as another, however much of it is right.
    for wrong in ["", "x", &TOKEN[..TOKEN.len() - 1]] {
        let (mut client, began) = (connect(), Instant::now());
        client.send(AUTH, wrong);
        client.send(AUTH, TOKEN);
        client.send(JOIN, "eve");
        assert_eq!(client.next_frame(), Some((AUTH, "\u{1}".into())), "{wrong}");
        assert!(began.elapsed() >= Duration::from_secs(1), "{wrong}: {:?}", began.elapsed());
        assert!(client.next_frame().is_some_and(|(kind, why)| kind == ERROR && why.contains("token is wrong")));
        client.ends(wrong);
    }
    let mut bob = connect();
    bob.send(AUTH, TOKEN);
    assert!(bob.ask_to_join("bob"));
    users_are(&mesh, &["bob"]);
}

/// Writes the token to a file that nobody else can read.
pub(crate) fn token_file(folder: &TempDir) -> String {
    let path = folder.path().join("token");
    write_private(&path, format!("{TOKEN}\n"));
    path.display().to_string()
}
