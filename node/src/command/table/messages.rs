//! The commands that write a message, or respond to one: `folkmoot say hello`, `@react #12 +1`, `@ack`.
//!
//! Each definition names the front ends that offer a command, and gives their help. The functions below the table read
//! the arguments, which are either JSON fields or typed words.

use folkmoot::{MessageKey, Timestamp};
use serde_json::{Value, json};

use super::parameters::{MESSAGE, NAME, ROOM_FILTER, room_option};
use crate::command::Command;
use crate::command::arguments::{Arguments, Target, parse};
use crate::command::definition::{
    Definition, Given, Need, Parameter, Report, Section, Subcommand, Topic, ValueKind, Wait, define,
};

pub(super) static COMMANDS: &[Definition] = &[
    // A person types the text without any command.
    define("say").read_by(say).in_shell(
        Subcommand::new(Section::Messages, 1, "Send a message to everyone")
            .about("Say a text to everyone")
            .takes(&[
                TEXT,
                STDIN,
                Parameter::option("reply-to", "MESSAGE", "Reply to the message with this id, number or handle")
                    .sent_as("reply_to"),
                room_option("Say it in this room [default: main, or that of --reply-to]"),
            ])
            .after_help(SAY_EXAMPLES)
            .waits(Wait::UntilStored),
    ),
    define("msg")
        .read_by(msg)
        .typed("NAME TEXT", "private: reaches that member alone")
        .in_terminal_help(Topic::Write, 2, &["msg bob are you free?"])
        .in_shell(
            Subcommand::new(Section::Messages, 2, "Send a private message")
                .takes(&[
                    Parameter::operand("to", "NAME", NAME.help),
                    TEXT,
                    STDIN,
                    Parameter::switch("keep", "Let the message wait at this member if its recipient is away"),
                ])
                .after_help(MSG_EXAMPLES)
                .reports(Report::Delivery),
        ),
    define("waiting")
        .read_by(|_| Ok(Command::Waiting))
        .typed("", "your private messages that wait for somebody who is away")
        .in_terminal_help(Topic::Write, 4, &["waiting"])
        .in_shell(Subcommand::new(Section::Messages, 3, "List the private messages that wait for their recipients")),
    // The shell has `say --reply-to` instead.
    define("reply")
        .read_by(reply)
        .typed("MESSAGE TEXT", "replies to everyone; MESSAGE is a number or handle: #12, %kqxvtr")
        .in_terminal_help(Topic::Respond, 1, &["reply #12 I agree"]),
    define("retract")
        .read_by(|given| Ok(Command::Retract { message: given.message("message")? }))
        .typed("[MESSAGE]", "takes back your message, by default the last, or takes down a guest's")
        .in_terminal_help(Topic::Respond, 5, &["retract #12"])
        .in_shell(
            Subcommand::new(Section::Messages, 5, "Take back a message")
                .about("Take back a message of this member or a guest, by id, number or handle")
                .takes(&[MESSAGE])
                .after_help(RETRACT_EXAMPLES),
        ),
    define("edit")
        .read_by(|given| Ok(Command::Edit { message: given.message("message")?, text: given.text("text")? }))
        .typed("MESSAGE TEXT", "corrects your message; MESSAGE is its number, handle or `last`")
        .yields_to_person()
        .in_terminal_help(Topic::Respond, 4, &["edit last see you at six"])
        .in_shell(
            Subcommand::new(Section::Messages, 4, "Correct a message")
                .about("Correct a message of this member, by its id, number or handle")
                .takes(&[MESSAGE, TEXT, STDIN])
                .after_help(EDIT_EXAMPLES)
                .waits(Wait::AtLength),
        ),
    define("react")
        .read_by(|given| react(given, true))
        .typed("MESSAGE EMOJI", "reacts with one emoji, +1 or -1, and calls nobody")
        .yields_to_person()
        .in_terminal_help(Topic::Respond, 2, &["react #12 +1"])
        .in_shell(
            Subcommand::new(Section::Messages, 6, "React to a message with one emoji")
                .takes(&[MESSAGE, EMOJI])
                .after_help(REACT_EXAMPLES),
        ),
    define("unreact")
        .read_by(|given| react(given, false))
        .typed("MESSAGE EMOJI", "withdraws your reaction, or your `ack`")
        .yields_to_person()
        .in_terminal_help(Topic::Respond, 3, &["unreact #12 +1"])
        .in_shell(
            Subcommand::new(Section::Messages, 7, "Withdraw a reaction, or an ack")
                .takes(&[MESSAGE, EMOJI])
                .after_help(UNREACT_EXAMPLES),
        ),
    define("ack")
        .read_by(ack)
        .typed("[MESSAGE]", "tells everyone that you have taken an alert, by default the latest")
        .yields_to_person()
        .in_terminal_help(Topic::Alerts, 2, &["ack #12", "ack #db"])
        .in_shell(
            Subcommand::new(Section::Alerts, 3, "Take an alert, by default the latest")
                .about("Take an alert, by default the latest that calls you")
                .takes(&[
                    Parameter::operand("alert", "MESSAGE", MESSAGE.help).optional().sent_as("message"),
                    room_option("Take the latest alert of this room").conflicts_with("alert"),
                ])
                .after_help(ACK_EXAMPLES)
                .reports(Report::Taken),
        ),
    define("alerts")
        .read_by(alerts)
        .typed("[take ID]", "lists the open alerts and who has them, or takes one; also give-back ID, close ID")
        .yields_to_person()
        .in_terminal_help(Topic::Alerts, 1, &["alerts", "alerts take 7c1e90ab"])
        .in_shell(
            Subcommand::new(Section::Alerts, 2, "List the open alerts, or take or close one")
                .about("List the open alerts and who has them, or take, give back or close one")
                .takes(&[
                    Parameter::action(&["take", "give-back", "close"], "What to do").requires("name"),
                    Parameter::operand("name", "ID", "The id of the alert, or its first digits").optional().not_sent(),
                    ROOM_FILTER.conflicts_with(Parameter::ACTION),
                ])
                .after_help(ALERTS_EXAMPLES)
                .adds_fields(add_alerts_action),
        ),
];

/// The text of a message, which is either given as arguments or read from stdin.
const TEXT: Parameter =
    Parameter::operand("text", "TEXT", "The text, or - for what is piped in; several words are joined by spaces")
        .of(ValueKind::Text)
        .needed(Need::Unless(Parameter::STDIN))
        .conflicts_with(Parameter::STDIN);

const STDIN: Parameter = Parameter::switch(Parameter::STDIN, "Take the text from stdin, as one message").not_sent();

const EMOJI: Parameter = Parameter::operand("with", "EMOJI", "One emoji, +1, -1 or ack");

const SAY_EXAMPLES: &str = "\
It succeeds once the message would survive the death of the member. If it says
that the message is shown but not stored, do not send the message again.

EXAMPLES:
    folkmoot say --room db 'Backup done'  write to the room db
    folkmoot say --reply-to 12 'I agree'  reply to message #12
    folkmoot say --stdin <report.txt      send a file's text as one message";

const MSG_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot msg bob 'Are you free?'   write to bob alone
    folkmoot msg bob --keep 'Call me'  deliver it later if bob is away";

const RETRACT_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot retract 12  take back message #12";

const EDIT_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot edit 12 'See you at six'  replace the text of message #12";

const REACT_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot react 12 +1  agree with message #12";

const UNREACT_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot unreact 12 +1   withdraw your +1 from message #12
    folkmoot unreact 12 ack  withdraw your ack of the alert in message #12";

const ACK_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot ack 12         take the alert in message #12
    folkmoot ack --room db  take the latest alert of the room db";

const ALERTS_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot alerts                     list the open alerts, with their ids
    folkmoot alerts take 7c1e90ab       tell everyone that you handle this one
    folkmoot alerts give-back 7c1e90ab  leave it to somebody else
    folkmoot alerts close 7c1e90ab      close it by hand";

fn say(given: &mut dyn Arguments) -> Result<Command, String> {
    let text = given.text("text")?;
    let reply_to = given.option("reply_to")?.map(|message| message.parse::<Target>()).transpose()?;
    Ok(Command::Say { text, reply_to, key: key(given)? })
}

fn msg(given: &mut dyn Arguments) -> Result<Command, String> {
    let to = given.name("to")?;
    let text = given.text("text")?;
    let may_wait = given.switch("keep")?;
    let key = key(given)?;
    // The time only helps to recognise the repeat of a key, so without one the field is ignored.
    let written_at = if key.is_some() { given.number("written_ms")?.map(Timestamp::from_millis) } else { None };
    Ok(Command::Msg { to, text, may_wait, key, written_at })
}

fn reply(given: &mut dyn Arguments) -> Result<Command, String> {
    Ok(Command::Say { reply_to: Some(given.message("message")?), text: given.text("text")?, key: None })
}

fn react(given: &mut dyn Arguments, is_on: bool) -> Result<Command, String> {
    Ok(Command::React { message: given.message("message")?, with: given.name("with")?, is_on, key: key(given)? })
}

fn ack(given: &mut dyn Arguments) -> Result<Command, String> {
    let message = given.name_if_any("message")?.map(|message| message.parse()).transpose()?;
    Ok(Command::Ack { message, key: key(given)? })
}

fn alerts(given: &mut dyn Arguments) -> Result<Command, String> {
    let to_take = given.keyword("take")?;
    let to_give_back = given.keyword("give_back")?;
    let to_close = given.keyword("close")?;
    match (to_take, to_give_back, to_close) {
        (None, None, None) => Ok(Command::Alerts),
        (Some(id), None, None) => Ok(Command::TakeAlert(id)),
        (None, Some(id), None) => Ok(Command::GiveBackAlert(id)),
        (None, None, Some(id)) => Ok(Command::CloseAlert(id)),
        _ => Err("taking, giving back and closing exclude each other".into()),
    }
}

/// Sends `folkmoot alerts take 7c1e` as `"take":"7c1e"`.
fn add_alerts_action(given: &dyn Given, fields: &mut Value) {
    if let Some(action) = given.word(Parameter::ACTION)
        && let Some(id) = given.word("name")
    {
        fields[action.replace('-', "_")] = json!(id);
    }
}

/// Reads the key with which a program can safely repeat a request, if it gives one.
fn key(given: &mut dyn Arguments) -> Result<Option<MessageKey>, String> {
    given.option("key")?.map(|key| parse(&key, "a key")).transpose()
}
