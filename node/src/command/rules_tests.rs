//! Tests of who may run each form of a command, and of the room that it gets.

use super::Permission::{MembersOnly, Personal, Question};
use super::json::Request;
use super::{Command, Invocation, TakeoverRoute};

const KEY: &str = r#""key":"000102030405060708090a0b0c0d0e0f""#;

/// Reads the JSON command of this name, with these further fields.
#[track_caller]
fn read(name: &str, fields: &[&str]) -> Invocation {
    let fields: String = fields.iter().flat_map(|field| [",", field]).collect();
    Request::parse(&format!(r#"{{"do":"{name}","text":"Hi"{fields}}}"#)).command.unwrap()
}

#[test]
fn each_form_of_a_command_has_its_permission_and_waits_or_not() {
    let to = r#""to":"bob""#;
    let keep = r#""keep":true"#;
    let lost = r#""lost":["bob"]"#;
    let give_up = Command::Takeover { lost: Vec::new(), route: TakeoverRoute::GiveUp(Vec::new()) };
    for (Invocation { command, .. }, permission, waits) in [
        (read("say", &[]), Personal, false),
        (read("say", &[KEY]), Personal, false),
        (read("reply", &[r#""message":"12""#]), Personal, false),
        (read("msg", &[to]), Personal, true),
        (read("msg", &[to, keep]), Personal, true),
        (read("msg", &[to, KEY]), Personal, true),
        (read("msg", &[to, keep, KEY, r#""written_ms":1"#]), Personal, true),
        (read("history", &[]), Question, true),
        (read("history", &[r#""from":1,"since_ms":1"#]), Question, true),
        (read("status", &[]), Question, false),
        (read("status", &[r#""current":true"#]), MembersOnly, true),
        (read("web", &[]), Question, false),
        (read("web", &[r#""new":true"#]), MembersOnly, true),
        (read("invite", &[]), MembersOnly, false),
        (read("invite", &[r#""reusable":true"#]), MembersOnly, false),
        (read("takeover", &[lost]), MembersOnly, false),
        (read("takeover", &[lost, r#""forward":true"#]), MembersOnly, true),
        (give_up.into(), MembersOnly, true),
    ] {
        assert_eq!((command.permission(), command.waits()), (permission, waits), "{command:?}");
        assert!(!command.is_moderation(), "{command:?}");
    }
}

#[test]
fn only_a_public_message_with_a_key_may_be_repeated_at_another_member() {
    let to = r#""to":"bob""#;
    for (Invocation { command, .. }, is_repeatable) in [
        (read("say", &[]), false),
        (read("say", &[r#""reply_to":"12""#]), false),
        (read("say", &[KEY]), true),
        (read("msg", &[to]), false),
        (read("msg", &[to, KEY]), false),
        (read("msg", &[to, KEY, r#""keep":true"#]), false),
    ] {
        assert_eq!(command.is_repeatable(), is_repeatable, "{command:?}");
    }
}

#[test]
fn a_reply_gets_the_room_that_a_program_names_but_not_the_one_in_which_it_is_typed() {
    let room = r#""room":"db""#;
    for (invocation, from_json, when_typed) in [
        (read("say", &[room]), Some("db"), Some("db")),
        (read("say", &[room, KEY]), Some("db"), Some("db")),
        (read("say", &[room, r#""reply_to":"12""#]), Some("db"), None),
        (read("history", &[room]), Some("db"), Some("db")),
        (read("msg", &[room, r#""to":"bob""#]), None, None),
    ] {
        assert_eq!(invocation.room.as_deref(), from_json, "{invocation:?}");
        let typed = Invocation::typed_in(Some("db".into()), invocation.command);
        assert_eq!(typed.room.as_deref(), when_typed, "{typed:?}");
    }
}
