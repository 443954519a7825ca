//! Strangers, and pages of others in the owner's browser.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::TcpStream;
use std::time::{Duration, Instant};
use std::{fs, io, iter};

use mesh_tests::http::{Answer, Visitor, exchange};
use mesh_tests::{Outcome, PATIENCE};

use crate::mesh;

/// The time that the head of a request may take.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);

fn ask(owner: &Visitor, first_line: &str, headers: &[(&str, &str)]) -> Answer {
    let lines: String = headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
    exchange(owner.port(), format!("{first_line} HTTP/1.1\r\nConnection: close\r\n{lines}\r\n").as_bytes())
}

#[test]
fn a_request_needs_the_right_host_origin_type_method_and_token() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let host = format!("localhost:{}", owner.port());
    let (origin, token) = (format!("http://{host}"), format!("Bearer {}", owner.token()));
    let all = [
        ("Host", host.as_str()),
        ("Origin", &origin),
        ("Authorization", &token),
        ("Content-Type", "application/json"),
        ("Content-Length", "0"),
    ];
    let with = |name: &str, value| {
        let changed = |(given, usual)| (given, if given == name { value } else { usual });
        ask(&owner, "POST /do", &all.map(changed)).status
    };
    assert_eq!(with("", ""), 400, "only the command is missing");
    assert_eq!(with("Host", "evil.com"), 421, "a name that now resolves to this machine");
    assert_eq!(with("Origin", "http://evil.com"), 403, "a page of somebody else");
    assert_eq!(with("Origin", "null"), 403, "a page in a frame without an origin");
    assert_eq!(with("Content-Type", "text/plain"), 415, "a form, which no browser asks about first");
    assert_eq!(with("Authorization", "Bearer 00000000000000000000000000000000"), 401);
    assert_eq!(ask(&owner, "POST /do", &all[..2]).status, 415);
    for (first_line, status) in [
        ("GET /do", 405),
        ("DELETE /events", 405),
        ("POST /", 405),
        ("OPTIONS /do", 405),
        ("GET /../secret", 404),
        ("GET http://evil.com/", 421),
        ("GET /events", 200),
    ] {
        if first_line != "GET /events" {
            assert_eq!(ask(&owner, first_line, &all).status, status, "{first_line}");
        }
    }
    assert_eq!(ask(&owner, "GET /events", &[all[0]]).status, 401);
}

#[test]
fn every_answer_tells_the_browser_to_trust_nothing_else() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    for path in ["/", "/page.js", "/nothing", "/health", "/metrics"] {
        let answer = owner.get(path);
        for header in [
            "content-security-policy: default-src 'none'; script-src 'self'; connect-src 'self'; \
             img-src blob: data:; frame-ancestors 'none'; base-uri 'none'; form-action 'none'; style-src 'sha256-",
            "='; script-src-elem 'self' 'sha256-",
            "x-content-type-options: nosniff",
            "referrer-policy: no-referrer",
            "cross-origin-resource-policy: same-origin",
        ] {
            assert!(answer.head.contains(header), "{path}: {}", answer.head);
        }
        assert!(!answer.head.contains("access-control"), "{path}: {}", answer.head);
    }
}

#[test]
fn what_is_too_long_is_refused() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let long = "x".repeat(20_000);
    assert_eq!(ask(&owner, "GET /", &[("Host", "localhost"), ("X", &long)]).status, 431);
    let body = "x".repeat((1 << 20) + 1);
    let head = format!("POST /do HTTP/1.0\r\nHost: localhost\r\nAuthorization: Bearer {}\r\n", owner.token());
    let head = format!("{head}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n", body.len());
    assert_eq!(exchange(owner.port(), (head + &body).as_bytes()).status, 413);
    assert_eq!(owner.get("/health").status, 200);
}

#[test]
fn thousands_of_silent_connections_keep_nobody_out_and_end() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let mut events = owner.follow("");
    let mut silent: Vec<_> = (0..1_500).map(|_| TcpStream::connect(("127.0.0.1", owner.port())).unwrap()).collect();
    assert_eq!(owner.get("/").status, 200);
    // A connection's time counts from when the member accepts it. It accepts them in order, so it has them all by now.
    let began = Instant::now();
    mesh.peer("alice").say("still here");
    events.hears("still here");
    let mut last = silent.pop().unwrap();
    last.write_all(b"GET / HTTP/1.1\r\nHost: localhost\r\n").unwrap();
    last.set_read_timeout(Some(HEAD_TIMEOUT + PATIENCE)).unwrap();
    // A signal interrupts a read with a timeout, and other tests' processes cause some.
    let is_final = |read: &io::Result<usize>| !read.as_ref().is_err_and(|error| error.kind() == ErrorKind::Interrupted);
    let read = iter::repeat_with(|| last.read(&mut [0; 1024])).find(is_final).unwrap();
    assert!(read.is_ok(), "{read:?} after {:?}", began.elapsed());
    testkit::timing("closing a request without an end", began.elapsed(), HEAD_TIMEOUT + Duration::from_secs(3));
}

#[test]
fn no_log_and_no_list_of_processes_has_a_token() {
    let mut mesh = mesh_tests::Cluster::empty();
    let logs = tempfile::tempdir().unwrap();
    let launch = mesh.launch("alice").with("--web", 0).with("--log-dir", logs.path().display()).switch("-vv");
    let alice = mesh.start(launch);
    let owner = Visitor::owner(alice);
    let user = owner.user("dora");
    user.act(r#"{"do":"say","text":"Hi"}"#);
    alice.hears("Hi");
    let mut written = fs::read_to_string(format!("/proc/{}/cmdline", alice.process().pid())).unwrap();
    // All that a member writes is there once it has ended.
    alice.tell(r#"{"do":"leave"}"#);
    assert_eq!(alice.process().exit_code(), 0);
    written.push_str(&alice.process().stderr().join("\n"));
    for file in fs::read_dir(logs.path()).unwrap() {
        written.push_str(&fs::read_to_string(file.unwrap().path()).unwrap());
    }
    assert!(written.contains("web dora accepted") && written.contains("alice"), "{written}");
    for visitor in [&owner, &user] {
        assert!(!written.contains(visitor.token()));
    }
}

#[test]
fn beyond_this_machine_the_page_needs_a_word_of_the_owner() {
    let launch = mesh_tests::Launch::new("alice", &mesh_tests::unique_group());
    let open = launch.with("--web", 0).with("--web-bind", "0.0.0.0");
    let refused = Outcome::of("alice", &mut open.command());
    assert_eq!((refused.code, refused.stderr.len()), (2, 1), "{refused:?}");
    assert!(refused.stderr[0].contains("--insecure-web"), "{refused:?}");
    let open = Outcome::of("alice", &mut open.switch("--insecure-web").command());
    assert_eq!(open.code, 0, "{open:?}");
}

#[test]
fn a_port_that_is_taken_stops_the_member_before_it_joins() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let launch = mesh_tests::Launch::new("alice", &mesh_tests::unique_group());
    let port = taken.local_addr().unwrap().port();
    let refused = Outcome::of("alice", &mut launch.with("--web", port).command());
    assert_eq!((refused.code, refused.stdout.len(), refused.stderr.len()), (5, 0, 1), "{refused:?}");
    assert!(refused.stderr[0].contains("choose another --web"), "{refused:?}");
}
