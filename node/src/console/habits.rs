//! The commands that people bring from IRC clients (pure).
//!
//! Only a terminal has them. A piped `/quit` must not end a script's member, and on the page it would cost a guest
//! their seat without the question that `/exit` asks there.

use folkmoot::Name;

use super::help;
use super::unseen::read::Extent;
use crate::command::text::message::action_prefix;
use crate::command::{Command, RoomCommand, typed};

#[derive(PartialEq, Eq, Debug)]
pub(super) enum Habit {
    Run(Command),
    Local(Local),
    /// The command has the wrong arguments, as this sentence says.
    Misused(String),
}

/// What the console answers by itself.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Local {
    Names,
    Clear,
    Unread(Extent),
    /// The help for one command.
    Help(String),
}

/// Reads a draft of the person `me`, if it is such a command. After an `@`, somebody among `names` wins.
pub(super) fn parse(draft: &str, began_command: bool, me: &Name, names: &[Name]) -> Option<Habit> {
    let draft = draft.trim_end();
    let (word, rest) = draft.split_once(char::is_whitespace).unwrap_or((draft, ""));
    let rest = rest.trim_start();
    let command = word.strip_prefix(['/', '@'])?.to_lowercase();
    let is_person = word.starts_with('@') && names.iter().any(|name| name.key() == command);
    let is_block = draft.contains('\n');
    if is_person || is_block && !began_command {
        return None;
    }
    let is_one_word = !rest.is_empty() && !rest.contains(char::is_whitespace);
    // Everybody is in every room.
    let asks_for_all = rest.is_empty() || is_one_word && rest.starts_with('#');
    Some(match command.as_str() {
        "quit" if rest.is_empty() || word.starts_with('/') && !is_block => Habit::Run(Command::Leave),
        "who" if asks_for_all => Habit::Run(Command::Members),
        "names" if asks_for_all => Habit::Local(Local::Names),
        "join" if is_one_word => Habit::Run(Command::Room(RoomCommand::Show(rest.into()))),
        "me" if !rest.is_empty() => Habit::Run(Command::say(action_prefix(me.as_str()) + rest)),
        "clear" if rest.is_empty() => Habit::Local(Local::Clear),
        "unread" if rest.is_empty() => Habit::Local(Local::Unread(Extent::Latest)),
        "unread" if rest == "all" => Habit::Local(Local::Unread(Extent::All)),
        "help" if is_one_word => Habit::Local(Local::Help(rest.into())),
        // The help for `/room` covers `/room new` too.
        "help" if word.starts_with('/') && !is_block => {
            let name = rest.split_whitespace().next()?;
            Habit::Local(Local::Help(name.into()))
        }
        // The shared parser would demand a path, which a terminal does not need.
        "fetch" if rest.is_empty() => misused(&command)?,
        "quit" | "who" | "names" | "join" | "me" | "clear" | "unread" => misused(&command)?,
        _ => return None,
    })
}

fn misused(command: &str) -> Option<Habit> {
    Some(Habit::Misused(format!("nothing was sent: type `{}`", help::usage(help::form(command)?))))
}

/// Rewords the parser's complaint about an unknown command, so that it can suggest the terminal's own too.
pub(super) fn reword(draft: &str, complaint: String) -> String {
    match draft.split_whitespace().next() {
        Some(word) if word.starts_with('/') && complaint.starts_with(typed::NO_COMMAND) => {
            typed::unknown(word, '/', help::forms())
        }
        _ => complaint,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(draft: &str, began_command: bool, names: &[Name]) -> Option<Habit> {
        parse(draft, began_command, &"Bob".parse().unwrap(), names)
    }

    #[test]
    fn a_habit_takes_no_name_away_and_means_nothing_in_a_pipe() {
        for name in ["quit", "who", "names", "join", "me", "clear"] {
            let names = [name.parse::<Name>().unwrap()];
            assert_eq!(read(&format!("@{name} hi"), true, &names), None);
            assert!(read(&format!("/{name}"), true, &names).is_some());
            assert!(typed::parse_piped(&format!("/{name}"), &[]).is_err());
        }
    }

    #[test]
    fn only_a_deliberate_command_acts() {
        assert_eq!(read("/ME a\nb", true, &[]), Some(Habit::Run(Command::say("* Bob a\nb"))));
        assert_eq!(read("/quit\npasted", false, &[]), None);
        assert_eq!(read("/memory", true, &[]), None);
        for draft in ["/me", "/join", "/join new db", "@quit smoking", "@who is there"] {
            assert!(matches!(read(draft, true, &[]), Some(Habit::Misused(_))), "{draft}");
        }
    }

    #[test]
    fn only_a_close_command_is_suggested() {
        let complaint = |draft: &str| reword(draft, typed::parse(draft).unwrap_err());
        for (draft, meant) in [("/quti", "/quit?"), ("/histroy 5", "/history?"), ("/w bob hi", "/msg?")] {
            assert!(complaint(draft).contains(meant), "{draft}");
        }
        for draft in ["/xyzzy", "/memory", "/part", "/x"] {
            assert!(!complaint(draft).contains("did you mean"), "{draft}");
        }
    }
}
