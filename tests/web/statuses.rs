//! Commands and files as a script sees them, which judges by the status and the headers.

use mesh_tests::Cluster;
use mesh_tests::http::Visitor;
use serde_json::Value;

use crate::mesh;

#[test]
fn a_body_without_a_command_is_a_bad_request_but_the_error_of_a_command_is_not() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    for (body, status) in [
        (r#"{"text":"the disk is full"}"#, 400),
        ("the disk is full", 400),
        ("[]", 400),
        (r#"{"do":"msg","to":"nobody","text":"psst"}"#, 200),
    ] {
        let answer = owner.request("POST /do", &["Content-Type: application/json"], body);
        assert!(answer.status == status && answer.body.contains(r#""event":"error""#), "{body}: {answer:?}");
    }
}

#[test]
fn an_upload_that_is_too_large_or_finds_no_room_is_no_success() {
    let mut mesh = Cluster::empty();
    let owner = Visitor::owner(mesh.start(mesh.launch("alice").with("--web", 0).with("--file-quota", "1MiB")));
    for (length, status, code) in [(1_000_000_000, 413, "too_large"), (2_000_000, 507, "quota")] {
        let answer = owner.request("PUT /files?name=dump", &[&format!("Content-Length: {length}")], "");
        let error: Value = serde_json::from_str(&answer.body).unwrap();
        assert_eq!((answer.status, error["code"].as_str()), (status, Some(code)));
    }
}

#[test]
fn a_download_has_a_name_and_a_size_and_can_be_resumed() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let sent: Value =
        serde_json::from_str(&owner.request("PUT /files?name=notes.txt", &[], "0123456789").body).unwrap();
    let path = format!("/files/{}", sent["file"]["id"].as_str().unwrap());
    for (method, body) in [("GET", "0123456789"), ("HEAD", "")] {
        let answer = owner.request(&format!("{method} {path}"), &[], "");
        assert_eq!((answer.status, answer.body.as_str()), (200, body));
        for header in ["content-length: 10", r#"content-disposition: attachment; filename="notes.txt""#] {
            assert!(answer.head.contains(header), "{method}: {}", answer.head);
        }
    }
    for (range, status, part, body) in [("7-", 206, "7-9", "789"), ("2-4", 206, "2-4", "234"), ("10-", 416, "*", "")] {
        let answer = owner.request(&format!("GET {path}"), &[&format!("Range: bytes={range}")], "");
        assert_eq!((answer.status, answer.body.as_str()), (status, body));
        assert!(answer.head.contains(&format!("content-range: bytes {part}/10")), "{range}: {}", answer.head);
    }
}
