//! Reads the arguments of the commands that have several forms.

use folkmoot::{MessageKey, Query, RoomChange, Timestamp};

use crate::command::arguments::{Arguments, Target, parse};
use crate::command::paging::{MAX_LINES, USUAL_LINES};
use crate::command::{Command, HookCommand, PeopleCommand, RoomCommand};

pub(super) fn say(given: &mut dyn Arguments) -> Result<Command, String> {
    let text = given.text("text")?;
    let reply_to = given.option("reply_to")?.map(|message| message.parse::<Target>()).transpose()?;
    let key = key(given)?;
    Ok(if reply_to.is_none() && key.is_none() { Command::Say { text } } else { Command::Post { text, reply_to, key } })
}

pub(super) fn key(given: &mut dyn Arguments) -> Result<Option<MessageKey>, String> {
    given.option("key")?.map(|key| parse(&key, "a key")).transpose()
}

pub(super) fn react(given: &mut dyn Arguments, is_on: bool) -> Result<Command, String> {
    Ok(Command::React { message: given.message("message")?, with: given.name("with")?, is_on, key: key(given)? })
}

pub(super) fn room(given: &mut dyn Arguments) -> Result<Command, String> {
    // A typed topic takes the rest of the line, whatever word it begins with.
    let new = given.keyword("new")?;
    let topic = if new.is_some() { given.text_if_any("topic")? } else { given.option("topic")? };
    if new.is_none() && topic.is_some() {
        return Err("only a new room takes a topic here: the command `topic` changes it".into());
    }
    Ok(Command::Room(match (new, given.keyword("archive")?, given.keyword("reopen")?, given.name_if_any("name")?) {
        (None, None, None, Some(name)) if name != "list" => RoomCommand::Show(name),
        (None, None, None, _) => RoomCommand::List,
        (Some(name), None, None, None) => RoomCommand::Change(name, RoomChange::Create(topic.unwrap_or_default())),
        (None, Some(name), None, None) => RoomCommand::Change(name, RoomChange::Archive),
        (None, None, Some(name), None) => RoomCommand::Change(name, RoomChange::Reopen),
        _ => return Err("give only one of name, new, archive and reopen".into()),
    }))
}

/// Reads the command `search`. Programs may give plain `words` instead of a `query`.
pub(super) fn search(given: &mut dyn Arguments) -> Result<Command, String> {
    let (text, query): (_, fn(_, _, _) -> _) = match given.text_if_any("query")? {
        Some(query) => (query, Query::Matching),
        None => (given.text("words")?, Query::Search),
    };
    let query = query(text, lines(given.number("last")?), given.place("before")?);
    continued(query, given).map(Command::Search)
}

pub(super) fn web(given: &mut dyn Arguments) -> Result<Command, String> {
    Ok(match given.one_of(&["new", "close", "open"])? {
        None => Command::Web,
        Some("new") => Command::NewWeb,
        Some(switch) => Command::People(PeopleCommand::SetClosed(switch == "close")),
    })
}

pub(super) fn person(given: &mut dyn Arguments) -> Result<Command, String> {
    let names = [given.keyword("add")?, given.keyword("renew")?, given.keyword("remove")?];
    let confirmed = given.keyword_list("confirm")?;
    let tested = given.keyword("test")?;
    let mut switch = || given.one_of(&["list", "moderator", "--moderator"]);
    let command = match (names, confirmed) {
        ([None, None, None], None) if tested.is_some() && switch()?.is_none() => tested.map(PeopleCommand::Test),
        _ if tested.is_some() => None,
        ([None, None, None], None) => matches!(switch()?, None | Some("list")).then_some(PeopleCommand::List),
        ([Some(name), None, None], None) => match switch()? {
            Some("list") => None,
            role => Some(PeopleCommand::Add { name, is_moderator: role.is_some() }),
        },
        ([None, None, Some(name)], None) => switch()?.is_none().then_some(PeopleCommand::Remove(name)),
        ([None, None, None], Some(names)) => switch()?.is_none().then_some(confirmation(names)?),
        ([None, Some(name), None], None) => {
            Some(PeopleCommand::Renew { name, is_moderator: given.setting("moderator")? })
        }
        _ => None,
    };
    let usage = "give one of add, renew, confirm, test, remove and list; only add and renew can make a moderator";
    command.map(Command::People).ok_or_else(|| usage.into())
}

/// No account can be called `all`.
fn confirmation(names: Vec<String>) -> Result<PeopleCommand, String> {
    match names.as_slice() {
        [] => Err("give the names of the accounts to confirm, or --all".into()),
        [only] if matches!(only.as_str(), "all" | "--all") => Ok(PeopleCommand::Confirm(None)),
        _ if names.iter().any(|name| name == "--all") => Err("give either names or --all".into()),
        _ => Ok(PeopleCommand::Confirm(Some(names))),
    }
}

pub(super) fn hook(given: &mut dyn Arguments) -> Result<Command, String> {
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

/// Reads the command `history`, which returns the last lines, those from or before a place, or a single one.
pub(super) fn history(given: &mut dyn Arguments) -> Result<Command, String> {
    if let Some(id) = given.option("message")? {
        return Ok(Command::Find(parse(&id, "the id of a message")?));
    }
    let query = match (given.number("last"), given.place("from"), given.place("before")?) {
        (last, Ok(None), None) => Query::Last(lines(last?)),
        (last, Ok(None), Some(before)) => Query::Before(before, lines(last?)),
        (Ok(None), Ok(Some(from)), None) => {
            let most = lines(given.number("limit")?.or(Some(u64::MAX)));
            match given.number("since_ms")? {
                Some(time) => {
                    return Ok(Command::Since(
                        Timestamp::from_millis(time),
                        continued(Query::From(from, most), given)?,
                    ));
                }
                None => Query::From(from, most),
            }
        }
        (Ok(None), Err(invalid), _) => return Err(invalid),
        _ => return Err("the field \"from\" excludes \"last\" and \"before\"".into()),
    };
    continued(query, given).map(Command::History)
}

/// Adds the unconfirmed message beyond which a query continues, if one is given.
fn continued(query: Query, given: &mut dyn Arguments) -> Result<Query, String> {
    let goes_forward = matches!(query, Query::From(..));
    match (goes_forward, given.option("after_id")?, given.option("before_id")?) {
        (_, None, None) => Ok(query),
        (true, Some(id), None) | (false, None, Some(id)) => {
            Ok(Query::Beyond(parse(&id, "the id of a message")?, query.into()))
        }
        (true, ..) => Err("the field \"from\" excludes \"before_id\"".into()),
        (false, ..) => Err("the field \"after_id\" needs `history` with \"from\"".into()),
    }
}

/// Returns the number of lines to return, at most [`MAX_LINES`].
fn lines(wanted: Option<u64>) -> usize {
    wanted.map_or(USUAL_LINES, |wanted| usize::try_from(wanted).unwrap_or(usize::MAX).min(MAX_LINES))
}
