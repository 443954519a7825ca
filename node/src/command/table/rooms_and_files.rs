//! The commands for rooms and for shared files: `@room new db`, `@send notes.txt`, `folkmoot discard 3fa9c1d2`.
//!
//! Each definition names the front ends that offer a command, and gives their help. A terminal has its own forms of
//! `room` and `fetch`, so their examples are in `console.rs`.

use folkmoot::RoomChange;
use serde_json::{Value, json};

use super::parameters::{NAME, ROOM_FILTER};
use crate::command::Command;
use crate::command::arguments::{Arguments, Destination, RoomCommand};
use crate::command::definition::{
    Definition, Given, Need, Parameter, Parser, Section, Subcommand, Topic, ValueKind, define,
};

pub(super) static COMMANDS: &[Definition] = &[
    define("room")
        .read_by(room)
        .typed("[NAME]", "lists the rooms, or writes to one; also new, archive or reopen NAME")
        .yields_to_person()
        .in_shell(
            Subcommand::new(Section::RoomsAndPeople, 1, "List, add, archive or reopen rooms")
                .about("List the rooms, or create, archive or reopen one")
                .takes(&[
                    Parameter::action(
                        &["list", "add", "archive", "reopen", "new"],
                        "What to do; new is the same as add",
                    ),
                    NAME.needed(Need::ForActions(&["add", "archive", "reopen", "new"])).not_sent(),
                    Parameter::operand("topic", "TOPIC", "The topic of a new room").of(ValueKind::Text).optional(),
                ])
                .after_help(ROOM_EXAMPLES)
                .adds_fields(add_room_action),
        ),
    define("send")
        .read_by(|given| Ok(Command::Send { path: given.path("path")? }))
        .typed("PATH", "sends a file of up to 100 MiB to everyone")
        .in_terminal_help(Topic::Files, 1, &["send ~/notes.txt"])
        .in_shell(Subcommand::new(Section::Files, 1, "Send a file to everyone").parsed_by(Parser::Asking)),
    define("fetch")
        .read_by(fetch)
        .typed("ID PATH", "saves a file that somebody sent")
        .in_shell(Subcommand::new(Section::Files, 2, "Save a file that somebody sent").parsed_by(Parser::Asking)),
    define("files")
        .read_by(|_| Ok(Command::Files))
        .typed("", "the files that take this member's space, the largest first")
        .yields_to_person()
        .in_terminal_help(Topic::Files, 3, &["files", "files #db"])
        .in_shell(
            Subcommand::new(Section::Files, 3, "List the files that take this member's space")
                .takes(&[ROOM_FILTER])
                .after_help("EXAMPLES:\n    folkmoot files --room db"),
        ),
    define("discard")
        .read_by(|given| Ok(Command::Discard(given.name("file")?)))
        .typed("ID", "deletes this member's copy of a file, and no other")
        .in_terminal_help(Topic::Files, 4, &["discard 3fa9c1d2"])
        .in_shell(
            Subcommand::new(Section::Files, 4, "Delete this member's copy of a file")
                .about("Delete this member's copy of a file, or write off one that is lost")
                .takes(&[Parameter::operand("file", "ID", "The id of the file, or its first digits")])
                .after_help("EXAMPLES:\n    folkmoot discard 3fa9c1d2"),
        ),
];

const ROOM_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot room                         list the rooms
    folkmoot room add db 'Our databases'  create the room db, with a topic
    folkmoot room archive db              archive it";

fn room(given: &mut dyn Arguments) -> Result<Command, String> {
    let new = given.keyword("new")?;
    // A typed topic takes the rest of the line, whatever word it begins with.
    let topic = if new.is_some() { given.text_if_any("topic")? } else { given.option("topic")? };
    if new.is_none() && topic.is_some() {
        return Err("only a new room takes a topic here: the command `topic` changes it".into());
    }
    let archive = given.keyword("archive")?;
    let reopen = given.keyword("reopen")?;
    let name = given.name_if_any("name")?;
    Ok(Command::Room(match (new, archive, reopen, name) {
        (None, None, None, Some(name)) if name != "list" => RoomCommand::Show(name),
        (None, None, None, _) => RoomCommand::List,
        (Some(name), None, None, None) => RoomCommand::Change(name, RoomChange::Create(topic.unwrap_or_default())),
        (None, Some(name), None, None) => RoomCommand::Change(name, RoomChange::Archive),
        (None, None, Some(name), None) => RoomCommand::Change(name, RoomChange::Reopen),
        _ => return Err("give only one of name, new, archive and reopen".into()),
    }))
}

/// Sends `folkmoot room archive db` as `"archive":"db"`, and `folkmoot room list` as `"list":true`.
fn add_room_action(given: &dyn Given, fields: &mut Value) {
    let Some(action) = given.word(Parameter::ACTION) else { return };
    // Only the shell knows the word `add`. Members know it as `new`.
    let field = if action == "add" { "new" } else { action };
    fields[field] = match given.word("name") {
        Some(name) => json!(name),
        None => json!(true),
    };
}

fn fetch(given: &mut dyn Arguments) -> Result<Command, String> {
    Ok(Command::Fetch { file: given.name("file")?, output: Destination::Path(given.path("output")?) })
}
