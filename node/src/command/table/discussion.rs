//! The commands with which a group talks something over: `@topic Release on Friday`, `@propose tea at five`,
//! `@consent 3`.
//!
//! Each definition names the front ends that offer a command, and gives their help. Only `topic` is in the shell too.

use super::parameters::room_option;
use crate::command::Command;
use crate::command::arguments::Arguments;
use crate::command::definition::{Definition, Parameter, Section, Subcommand, Topic, ValueKind, define};

pub(super) static COMMANDS: &[Definition] = &[
    define("topic")
        .read_by(topic)
        .typed("[TEXT]", "shows the topic, or sets it for everyone; - clears it")
        .yields_to_person()
        .in_terminal_help(Topic::Rooms, 3, &["topic Release on Friday"])
        .in_shell(
            Subcommand::new(Section::RoomsAndPeople, 2, "Show or set a room's topic")
                .about("Show the topic, or set it; - clears it")
                .takes(&[
                    Parameter::operand("text", "TEXT", "The text; several words are joined by spaces")
                        .of(ValueKind::Text)
                        .optional(),
                    room_option("The room whose topic is meant [default: main]"),
                ])
                .after_help(TOPIC_EXAMPLES),
        ),
    define("calc")
        .read_by(|given| Ok(Command::Calc { expression: given.text("expression")? }))
        .typed("EXPRESSION", "asks the leader for the value of an expression, such as 2*(3+4)")
        .in_terminal_help(Topic::Leader, 4, &["calc 2*(3+4)"]),
    define("propose")
        .read_by(|given| Ok(Command::Propose { text: given.text("text")? }))
        .typed("TEXT", "puts a proposal (a joke, a rule, a decision) to all members")
        .in_terminal_help(Topic::Decide, 1, &["propose tea at five"]),
    define("consent")
        .read_by(|given| Ok(Command::Vote { on: given.proposal("proposal")?, consent: true }))
        .typed("[N]", "consents to the open proposal, or to number N; it is accepted when all do")
        .in_terminal_help(Topic::Decide, 2, &["consent", "consent 3"]),
    define("reject")
        .read_by(|given| Ok(Command::Vote { on: given.proposal("proposal")?, consent: false }))
        .typed("[N]", "rejects the open proposal, or number N, for all")
        .in_terminal_help(Topic::Decide, 3, &["reject", "reject 3"]),
    define("proposals").read_by(|_| Ok(Command::Proposals)).typed("", "open and decided proposals").in_terminal_help(
        Topic::Decide,
        4,
        &["proposals"],
    ),
];

const TOPIC_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot topic Release on Friday  set the topic of the room main
    folkmoot topic --room db          show the topic of the room db";

fn topic(given: &mut dyn Arguments) -> Result<Command, String> {
    Ok(match given.text_if_any("text")? {
        // A person cannot type an empty text, so a hyphen stands for it.
        Some(text) if text.trim() == "-" => Command::Topic(Some(String::new())),
        text => Command::Topic(text),
    })
}
