//! The subcommands that come from the table of commands: their operands and options, and the JSON fields for them.

use serde_json::{Value, json};
use structopt::clap::{App, Arg, ArgMatches};

use super::values::{count, voters};
use crate::command::{Definition, level};

/// Returns the subcommand for a command, if the shell has one.
pub(super) fn subcommand<'a, 'b>(command: &Definition) -> Option<App<'a, 'b>> {
    let name = command.form.name;
    let mut subcommand = App::new(name).about(command.shell?.1);
    for (field, placeholder) in operands(command) {
        let help = if field == "file" { "The id of the file, or its first digits" } else { meaning(placeholder) };
        subcommand = subcommand.arg(operand(field, placeholder).help(help));
    }
    Some(subcommand.args(&own_arguments(name)))
}

/// Returns the JSON fields for the arguments of a subcommand.
pub(super) fn fields(command: &Definition, given: &ArgMatches<'_>) -> Value {
    let words = |name| given.values_of(name).map(|words| words.collect::<Vec<_>>().join(" "));
    let mut fields = json!({});
    for (field, placeholder) in operands(command) {
        let Some(text) = words(field) else { continue };
        fields[field] = match placeholder {
            "[N]" => json!(count(&text).ok()),
            "COUNT" => json!(voters(&text).ok()),
            "NAMES" => json!(text.split_whitespace().collect::<Vec<_>>()),
            _ => json!(text),
        };
    }
    // A member of version 0.1.1 searches only for `words`.
    let texts =
        [("reply-to", "reply_to"), ("query", "words"), ("room", "room"), ("topic", "topic"), ("alert", "message")];
    for (argument, field) in texts {
        if let Some(text) = words(argument) {
            fields[field] = json!(text);
        }
    }
    if let Some(last) = given.value_of("number") {
        fields["last"] = json!(count(last).ok());
    }
    if let Some(goal) = given.value_of("level") {
        fields["to"] = json!(level(goal).ok());
    }
    // The operand of `takeover` is called `lost`.
    if given.is_present("is-lost") {
        fields["lost"] = json!(true);
    }
    let flags = ["keep", "moderator", "cluster"].into_iter().filter(|flag| given.is_present(flag));
    for switch in flags.chain(given.value_of("switch")) {
        fields[switch] = json!(true);
    }
    // `hook new NAME` has the field `new`, and `hook list` has none.
    if let Some(action) = given.value_of("action")
        && (command.form.name != "hook" || given.is_present("name"))
    {
        fields[field_of(command.form.name, action)] = given.value_of("name").map_or(json!(true), |name| json!(name));
    }
    if given.is_present("no-moderator") {
        fields["moderator"] = json!(false);
    }
    // With another action than `confirm`, this field makes the command invalid.
    let has_several = given.is_present("more") || given.is_present("all");
    if command.form.name == "person" && (has_several || given.value_of("action") == Some("confirm")) {
        let names = ["name", "more"].into_iter().flat_map(|operand| given.values_of(operand).unwrap_or_default());
        fields["confirm"] = names.chain(given.is_present("all").then_some("all")).collect();
    }
    fields
}

/// Returns the JSON field of an action, which members of all releases understand.
fn field_of<'a>(command: &str, action: &'a str) -> &'a str {
    match (command, action) {
        ("hook" | "room", "add") => "new",
        ("hook", "remove") => "revoke",
        _ => action,
    }
}

/// Pairs each JSON field of a shell command with its placeholder.
fn operands(command: &Definition) -> impl Iterator<Item = (&'static str, &'static str)> {
    command.shell.iter().flat_map(|(fields, _)| fields.iter().copied()).zip(command.form.arguments.split(' '))
}

fn operand(field: &'static str, placeholder: &'static str) -> Arg<'static, 'static> {
    let operand = Arg::with_name(field);
    match placeholder {
        "[N]" => operand.value_name("N").validator(|text| count(&text).map(drop)),
        "COUNT" => operand.value_name("N").required(true).validator(|text| voters(&text).map(drop)),
        "[NAME]" => operand.value_name("NAME"),
        "[new|close|open]" => operand.value_name("action").possible_values(&["new", "close", "open"]),
        "[TEXT]" => operand.value_name("TEXT").multiple(true),
        "TEXT" => operand.value_name("TEXT").required_unless("stdin").conflicts_with("stdin").multiple(true),
        _ => operand
            .value_name(placeholder.trim_matches(['[', ']']))
            .required(true)
            .multiple(["WORDS", "NAMES"].contains(&placeholder)),
    }
}

/// Returns a subcommand's options, and those operands that the console's form does not describe.
fn own_arguments(command: &str) -> Vec<Arg<'static, 'static>> {
    let option = Arg::from_usage;
    let stdin = option("--stdin 'Take the text from stdin, as one message'");
    let room = |help| Arg::with_name("room").long("room").value_name("ROOM").help(help);
    let filter = room("Look only in this room, which may be main [default: all rooms]");
    let action = |actions: &[&'static str]| Arg::with_name("action").possible_values(actions).help("What to do");
    let name = Arg::with_name("name").value_name("NAME").help(meaning("NAME"));
    let number = operand("number", "[N]").short("n").conflicts_with("last").help(meaning("N"));
    match command {
        "leader" => vec![option("--check 'Print nothing, and end with 0 if this member leads'")],
        "doctor" => vec![option("--cluster 'Also fail if another host has a fault, or does not answer'")],
        "say" => vec![
            stdin,
            option("--reply-to [MESSAGE] 'Reply to the message with this id, number or handle'"),
            room("Say it in this room [default: main, or that of --reply-to]"),
        ],
        "msg" => vec![stdin, option("--keep 'Let the message wait at this member if its recipient is away'")],
        "remove" => vec![
            Arg::with_name("is-lost")
                .long("lost")
                .help("Also give up the vote of this absent member; what only it holds is lost"),
        ],
        "edit" => vec![stdin],
        "upgrade" => vec![
            Arg::with_name("level")
                .long("to")
                .value_name("LEVEL")
                .validator(|text| level(&text).map(drop))
                .help("Stop at this level [default: 3, or 2 beside a 0.1.2 member]"),
        ],
        "history" => vec![number, filter, option("--full 'Do not fold alerts to their headlines in a terminal'")],
        "search" | "files" => vec![filter],
        "topic" => vec![room("The room whose topic is meant [default: main]")],
        "ack" => vec![
            Arg::with_name("alert").value_name("MESSAGE").help(meaning("MESSAGE")),
            room("Take the latest alert of this room").conflicts_with("alert"),
        ],
        "alerts" => vec![
            action(&["take", "close"]).requires("name"),
            Arg::with_name("name").value_name("ID").help("The id of the alert, or its first digits"),
            filter.conflicts_with("action"),
        ],
        "person" => vec![
            action(&["add", "renew", "confirm", "test", "remove", "list"]),
            name.required_ifs(&[("action", "add"), ("action", "renew"), ("action", "test"), ("action", "remove")]),
            Arg::with_name("more").value_name("NAMES").multiple(true).help("With confirm, further names"),
            option("--all 'With confirm, keep the links of all accounts'").conflicts_with("name").requires("action"),
            option("--moderator 'Let the account manage rooms and topics, take messages down and keep guests out'"),
            option("--no-moderator 'With renew, take that role away'").conflicts_with("moderator"),
        ],
        "hook" => vec![
            action(&["list", "add", "remove", "move", "confirm", "new", "revoke"])
                .help("What to do; new is the same as add, and revoke as remove"),
            name.required_ifs(&["add", "remove", "move", "confirm", "new", "revoke"].map(|verb| ("action", verb))),
            room("With add or move, the room for its alerts, which may be main").required_if("action", "move"),
        ],
        "room" => vec![
            action(&["list", "add", "archive", "reopen", "new"]).help("What to do; new is the same as add"),
            name.required_ifs(&["add", "archive", "reopen", "new"].map(|verb| ("action", verb))),
            Arg::with_name("topic").value_name("TOPIC").multiple(true).help("The topic of a new room"),
        ],
        _ => Vec::new(),
    }
}

/// Describes an operand by its placeholder.
fn meaning(placeholder: &str) -> &'static str {
    match placeholder.trim_matches(['[', ']']) {
        "N" => "The number of messages",
        "COUNT" => "The number of voters",
        "NAME" => "The name",
        "NAMES" => "The names of all voters that are gone",
        "TEXT" if placeholder == "TEXT" => "The text, or - for what is piped in; several words are joined by spaces",
        "TEXT" => "The text; several words are joined by spaces",
        "WORDS" => "The words to look for",
        "MESSAGE" => "The id, number or handle of the message",
        "EMOJI" => "One emoji, +1, -1 or ack",
        "ID" => "The id",
        _ => "What to do",
    }
}
