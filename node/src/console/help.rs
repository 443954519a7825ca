//! A terminal's help: all commands on one screen of 80 by 24, and each with an example (pure).

use folkmoot::text::quote;

use crate::command::{Form, typed};

/// The width of the overview, which leaves the last column of a standard terminal free.
const COLUMNS: usize = 79;

/// The width of the column with the groups' titles.
const TITLE_COLUMNS: usize = 9;

/// The longest arguments in the overview. Longer ones are left to the command's own help.
const MAX_ARGUMENTS: usize = 13;

/// The commands that only a terminal has, or that do more there.
static OWN: [Form; 15] = [
    own("me", "TEXT", "tells everyone what you are doing, as in: * Bob waves"),
    own("r", "TEXT", "answers the last private message, and reaches its sender alone"),
    own("show", "[MESSAGE]", "shows a message in full, by default the latest folded alert"),
    own("history", "[#ROOM] [N]", "shows the last N messages (20) with their numbers and times"),
    own("unread", "", "shows the private messages and calls that you have not seen"),
    own("join", "ROOM", "enters a room and shows its latest messages; /join main goes back"),
    own("room", "[NAME]", "lists the rooms with unread counts, or enters, creates or archives one"),
    own("fetch", "ID [PATH]", "saves a file, by default under its name in the current folder"),
    own("who", "", "lists the members with their addresses, as /members does"),
    own("names", "", "lists the names of those who are here"),
    own("here", "TEXT", "says a text that calls everyone, as /all does"),
    own("clear", "", "clears the screen; /history still has the messages"),
    own("help", "[COMMAND]", "lists the commands, or explains one"),
    own("quit", "", "leaves the group and ends the program; words after it are not sent"),
    own("exit", "", "leaves, as do /quit, and Ctrl-C or Ctrl-D at an empty prompt"),
];

/// The groups with their examples. A command belongs to the group that has its examples, which stand together.
const GROUPS: [(&str, &[&str]); 11] = [
    (
        "Write",
        &["me waves", "msg bob are you free?", "r in five minutes", "waiting", "all lunch is here", "here any news?"],
    ),
    ("Respond", &["reply #12 I agree", "react #12 +1", "unreact #12 +1", "edit last see you at six", "retract #12"]),
    (
        "Read",
        &["unread", "history 50", "history #db", "search \"disk full\" from:bob", "search #db backup*", "show #12"],
    ),
    (
        "Rooms",
        &["join db", "room", "room new db Databases", "room archive db", "room reopen db", "topic Release on Friday"],
    ),
    (
        "Files",
        &["send ~/notes.txt", "fetch 3fa9c1d2", "fetch 3fa9c1d2 ~/Downloads", "files", "files #db", "discard 3fa9c1d2"],
    ),
    ("Alerts", &["alerts", "alerts take 7c1e90ab", "ack #12", "ack #db", "hook new grafana room db"]),
    (
        "People",
        &[
            "who",
            "names",
            "members",
            "nick robert",
            "invite once",
            "web close",
            "person add ana",
            "remove bob",
            "allow 01890a5d-ac96-774b-bcce-b302099a8057",
        ],
    ),
    ("Decide", &["propose tea at five", "consent 3", "reject 3", "proposals"]),
    ("Leader", &["leader", "leaders", "step-down carol", "calc 2*(3+4)"]),
    ("Health", &["status", "doctor", "takeover"]),
    ("Terminal", &["help reply", "clear", "quit", "exit"]),
];

const INTRODUCTION: &str = "Type a message and press Enter. Alt-Enter adds a line. @NAME calls somebody.";

const NOTES: &str = "\
MESSAGE is the number beside a message (#12), or its handle (%kqxvtr).
Tab completes commands, names, rooms and paths. Ctrl-C clears a draft.
@ works like /. To begin a message with either, type it twice.
/help COMMAND explains a command, with an example.";

/// Returns the forms of all commands that a terminal has.
pub(super) fn forms() -> impl Iterator<Item = &'static Form> {
    typed::forms().filter(|form| OWN.iter().all(|own| own.name != form.name)).chain(&OWN)
}

pub(super) fn form(name: &str) -> Option<&'static Form> {
    forms().find(|form| form.name.eq_ignore_ascii_case(name))
}

pub(super) fn usage(form: &Form) -> String {
    format!("/{} {}", form.name, form.arguments).trim_end().to_owned()
}

/// Returns the answer to `/help`.
pub(super) fn overview() -> String {
    let mut rows = vec![INTRODUCTION.to_owned()];
    for (title, examples) in GROUPS {
        let mut names: Vec<_> = examples.iter().copied().map(command_of).collect();
        names.dedup();
        let mut row = format!("{title:TITLE_COLUMNS$}");
        for form in names.into_iter().filter_map(form) {
            let entry = if form.arguments.len() > MAX_ARGUMENTS { format!("/{} ...", form.name) } else { usage(form) };
            let entry = format!("  {entry}");
            if row.len() + entry.len() > COLUMNS {
                rows.push(std::mem::replace(&mut row, " ".repeat(TITLE_COLUMNS)));
            }
            row += &entry;
        }
        rows.push(row);
    }
    format!("{}\n{NOTES}", rows.join("\n"))
}

/// Returns the answer to `/help COMMAND`.
///
/// # Errors
///
/// There is no such command.
pub(super) fn explain(given: &str) -> Result<String, String> {
    let name = given.trim_start_matches(['/', '@']);
    let Some(form) = form(name) else {
        let hint = typed::nearest(name, forms()).map(|meant| format!("did you mean /{meant}?"));
        return Err(format!(
            "there is no command `{}`: {}",
            quote(given),
            hint.as_deref().unwrap_or("/help lists them")
        ));
    };
    let mut rows = vec![usage(form), format!("  {}", form.does)];
    for (_, examples) in GROUPS {
        let own = examples.iter().filter(|example| command_of(example) == form.name);
        rows.extend(own.map(|example| format!("  example: /{example}")));
    }
    Ok(rows.join("\n"))
}

fn command_of(example: &str) -> &str {
    example.split(' ').next().unwrap_or(example)
}

const fn own(name: &'static str, arguments: &'static str, does: &'static str) -> Form {
    Form { name, arguments, does }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_on_one_screen_and_has_an_example() {
        let overview = overview();
        assert!(overview.lines().count() <= 22 && overview.lines().all(|row| row.len() <= COLUMNS), "{overview}");
        for Form { name, .. } in forms() {
            assert!(overview.split_whitespace().any(|word| word.strip_prefix('/') == Some(*name)), "{name}");
            assert!(explain(name).unwrap().contains(&format!("example: /{name}")), "{name}");
        }
        assert!(explain("/jion").unwrap_err().ends_with("did you mean /join?"));
    }
}
