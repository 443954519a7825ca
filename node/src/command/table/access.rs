//! The commands that let others in over HTTP: guests (`web`), people with accounts (`person`) and webhooks (`hook`).
//!
//! Each of them has several actions. In JSON, the action is the name of a field: `folkmoot person add ana` and
//! `@person add ana` both mean `{"do":"person","add":"ana"}`. So each command has two functions below the table. One
//! reads the fields or the typed words, and the other turns the shell's operands into those fields.

use serde_json::{Value, json};

use super::parameters::{NAME, room_option};
use crate::command::Command;
use crate::command::arguments::{Arguments, HookCommand, PeopleCommand, parse};
use crate::command::definition::{Definition, Given, Need, Parameter, Section, Subcommand, Topic, ValueKind, define};

pub(super) static COMMANDS: &[Definition] = &[
    define("web")
        .read_by(web)
        .typed("[new|close|open]", "the guest URL; new: revokes it and its guests; close: admits nobody new")
        .in_terminal_help(Topic::People, 6, &["web close"])
        .in_shell(
            Subcommand::new(Section::RoomsAndPeople, 4, "Print, replace, close or open the guest URL")
                .about("Print the guest URL, revoke it and its guests (new), or close or open it to newcomers")
                .takes(&[WEB_ACTION])
                .after_help(WEB_EXAMPLES)
                .adds_fields(add_web_action),
        ),
    define("person")
        .read_by(person)
        .typed("[add|renew|remove NAME]", "manages accounts; also add NAME moderator, confirm NAME|--all, test NAME")
        .yields_to_person()
        .in_terminal_help(Topic::People, 7, &["person add ana"])
        .in_shell(
            Subcommand::new(Section::RoomsAndPeople, 3, "List, add, remove or renew accounts")
                .about("List accounts and guests, add, remove or test-page an account, or renew or confirm its link")
                .takes(PERSON_PARAMETERS)
                .after_help(PERSON_HELP)
                .adds_fields(add_person_action),
        ),
    define("hook")
        .read_by(hook)
        .typed("[new|revoke NAME]", "lists, creates or revokes webhooks; also confirm NAME, move NAME room ROOM")
        .yields_to_person()
        .in_terminal_help(Topic::Alerts, 3, &["hook new grafana room db"])
        .in_shell(
            Subcommand::new(Section::Alerts, 1, "List, add, remove or move incoming webhooks")
                .about(
                    "List the incoming webhooks, create one and print its URLs, move or revoke one, or confirm a \
                     restored one",
                )
                .takes(HOOK_PARAMETERS)
                .after_help(HOOK_EXAMPLES)
                .adds_fields(add_hook_action),
        ),
];

const WEB_ACTION: Parameter =
    Parameter::operand("switch", "action", "What to do").of(ValueKind::Choice(&["new", "close", "open"])).optional();

const PERSON_PARAMETERS: &[Parameter] = &[
    Parameter::action(&["add", "renew", "confirm", "test", "remove", "list"], "What to do"),
    NAME.needed(Need::ForActions(&["add", "renew", "test", "remove"])).not_sent(),
    Parameter::operand("more", "NAMES", "With confirm, further names").of(ValueKind::Names).optional().not_sent(),
    Parameter::switch("all", "With confirm, keep the links of all accounts")
        .conflicts_with("name")
        .requires(Parameter::ACTION)
        .not_sent(),
    Parameter::switch("moderator", "Let the account manage rooms and topics, take messages down and keep guests out"),
    Parameter::switch("no-moderator", "With renew, take that role away").conflicts_with("moderator").not_sent(),
];

const HOOK_PARAMETERS: &[Parameter] = &[
    Parameter::action(
        &["list", "add", "remove", "move", "confirm", "new", "revoke"],
        "What to do; new is the same as add, and revoke as remove",
    ),
    NAME.needed(Need::ForActions(&["add", "remove", "move", "confirm", "new", "revoke"])).not_sent(),
    room_option("With add or move, the room for its alerts, which may be main").needed(Need::ForActions(&["move"])),
];

const WEB_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot web        print the guest URL
    folkmoot web close  admit no new guests, and sign nobody out";

const PERSON_HELP: &str = "\
ACTIONS:
    list              Show the accounts and the guests. This is the default.
    add NAME          Create an account for somebody who chats in a browser, and
                      print its sign-in link. The link is that person's
                      password, and is not shown again.
    renew NAME        Print a new link, for example after a phone was lost. The
                      old link stops working, and all devices are signed out.
                      The account keeps its private messages, so do not use this
                      to give the name to somebody else.
    confirm NAMES...  Make the existing links of these accounts work again after
                      `web new` or a change of the group's secret. If the secret
                      was stolen, or you have restored a backup, use renew.
    test NAME         Send that person a test notification now, by running this
                      member's --notify-person command.
    remove NAME       Sign an account or a guest out for good. An account's
                      private messages are deleted. Public messages and files
                      stay. The reply gives a new guest URL, because the
                      person knows the former one.

EXAMPLES:
    folkmoot person add ana --moderator
    folkmoot person renew ana
    folkmoot person confirm --all
    folkmoot person test ana
    folkmoot person remove ana";

const HOOK_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot hook add grafana             print URLs to post alerts to
    folkmoot hook move grafana --room db  show its alerts in the room db
    folkmoot hook remove grafana          make its URLs stop working";

fn web(given: &mut dyn Arguments) -> Result<Command, String> {
    Ok(match given.one_of(&["new", "close", "open"])? {
        None => Command::Web { is_new: false },
        Some("new") => Command::Web { is_new: true },
        Some(switch) => Command::People(PeopleCommand::SetClosed(switch == "close")),
    })
}

/// Sends `folkmoot web close` as `"close":true`.
fn add_web_action(given: &dyn Given, fields: &mut Value) {
    if let Some(action) = given.word(WEB_ACTION.id) {
        fields[action] = json!(true);
    }
}

fn person(given: &mut dyn Arguments) -> Result<Command, String> {
    const SWITCHES: &[&str] = &["list", "moderator", "--moderator"];
    const USAGE: &str =
        "give one of add, renew, confirm, test, remove and list; only add and renew can make a moderator";

    let add = given.keyword("add")?;
    let renew = given.keyword("renew")?;
    let remove = given.keyword("remove")?;
    let confirm = given.keyword_list("confirm")?;
    let test = given.keyword("test")?;
    let command = match (add, renew, remove, confirm, test) {
        (None, None, None, None, None) => match given.one_of(SWITCHES)? {
            None | Some("list") => PeopleCommand::List,
            Some(_) => return Err(USAGE.into()),
        },
        (Some(name), None, None, None, None) => match given.one_of(SWITCHES)? {
            Some("list") => return Err(USAGE.into()),
            role => PeopleCommand::Add { name, is_moderator: role.is_some() },
        },
        (None, Some(name), None, None, None) => {
            PeopleCommand::Renew { name, is_moderator: given.setting("moderator")? }
        }
        (None, None, Some(name), None, None) => match given.one_of(SWITCHES)? {
            None => PeopleCommand::Remove(name),
            Some(_) => return Err(USAGE.into()),
        },
        (None, None, None, Some(names), None) => {
            let switch = given.one_of(SWITCHES)?;
            let command = confirmation(names)?;
            if switch.is_some() {
                return Err(USAGE.into());
            }
            command
        }
        (None, None, None, None, Some(name)) => match given.one_of(SWITCHES)? {
            None => PeopleCommand::Test(name),
            Some(_) => return Err(USAGE.into()),
        },
        _ => return Err(USAGE.into()),
    };
    Ok(Command::People(command))
}

/// Reads the names behind `person confirm`. A lone `all` means every account, because none can have that name.
fn confirmation(names: Vec<String>) -> Result<PeopleCommand, String> {
    match names.as_slice() {
        [] => Err("give the names of the accounts to confirm, or --all".into()),
        [only] if matches!(only.as_str(), "all" | "--all") => Ok(PeopleCommand::Confirm(None)),
        _ if names.iter().any(|name| name == "--all") => Err("give either names or --all".into()),
        _ => Ok(PeopleCommand::Confirm(Some(names))),
    }
}

/// Sends `folkmoot person add ana` as `"add":"ana"`, and `folkmoot person confirm ana bo` as `"confirm":["ana","bo"]`.
fn add_person_action(given: &dyn Given, fields: &mut Value) {
    let action = given.word(Parameter::ACTION);
    if let Some(action) = action {
        fields[action] = match given.word("name") {
            Some(name) => json!(name),
            None => json!(true),
        };
    }
    if given.has("no-moderator") {
        fields["moderator"] = json!(false);
    }
    // Only `confirm` takes several accounts. Beside another action, the field makes the request invalid, so that
    // `person remove ana bo` is refused instead of removing only ana.
    let has_several = given.has("more") || given.has("all");
    if has_several || action == Some("confirm") {
        let mut names = given.words("name");
        names.extend(given.words("more"));
        if given.has("all") {
            names.push("all");
        }
        fields["confirm"] = json!(names);
    }
}

fn hook(given: &mut dyn Arguments) -> Result<Command, String> {
    let names = [given.keyword("new")?, given.keyword("move")?, given.keyword("revoke")?, given.keyword("confirm")?];
    Ok(Command::Hook(match (names, given.keyword("room")?) {
        ([None, None, None, None], None) => HookCommand::List,
        ([Some(name), None, None, None], room) => HookCommand::New { name: parse(&name, "a name")?, room },
        ([None, Some(name), None, None], Some(room)) => HookCommand::Move { name, room },
        ([None, None, Some(name), None], None) => HookCommand::Revoke(name),
        ([None, None, None, Some(name)], None) => HookCommand::Confirm(name),
        _ => return Err("give one of new, move, revoke and confirm; move needs a room, and new may have one".into()),
    }))
}

/// Sends `folkmoot hook add grafana` as `"new":"grafana"`. `folkmoot hook list` needs no field.
fn add_hook_action(given: &dyn Given, fields: &mut Value) {
    let Some(action) = given.word(Parameter::ACTION) else { return };
    let Some(name) = given.word("name") else { return };
    // Only the shell knows the words `add` and `remove`. Members know them as `new` and `revoke`.
    let field = match action {
        "add" => "new",
        "remove" => "revoke",
        other => other,
    };
    fields[field] = json!(name);
}
