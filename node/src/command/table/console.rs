//! The commands that only a person has, or types in another form than programs send: `@all lunch is here`, `/clear`.
//!
//! These definitions only provide the help, and have no function that reads arguments. `command/typed.rs` parses the
//! commands that can be typed everywhere, and the console parses those of a terminal.
//!
//! A name may stand here although it is defined elsewhere too. For example, `@fetch ID PATH` needs a path in a pipe,
//! while a terminal has `/fetch ID [PATH]`, and shows that form in its help instead.

use crate::command::definition::{Definition, Topic, define};

/// The commands that can be typed in a terminal, in a pipe and on the page.
pub(super) static EVERYWHERE: &[Definition] = &[
    define("all").typed("TEXT", "says a text that calls everyone").yields_to_person().in_terminal_help(
        Topic::Write,
        5,
        &["all lunch is here"],
    ),
    // `@help` lists this directly below `all`.
    define("here").typed("TEXT", "the same").yields_to_person(),
    define("invite")
        .typed("[once]", "prints an invitation for newcomers; once: for one, within a day")
        .in_terminal_help(Topic::People, 5, &["invite once"]),
    define("help").typed("", "this table"),
    define("exit").typed("", "leaves the group and ends the program; Ctrl-C and Ctrl-D do the same"),
];

/// The commands that only a terminal has, or that do more there.
pub(super) static TERMINAL: &[Definition] =
    &[
        define("me")
            .typed_in_terminal("TEXT", "tells everyone what you are doing, as in: * Bob waves")
            .in_terminal_help(Topic::Write, 1, &["me waves"]),
        define("r")
            .typed_in_terminal("TEXT", "answers the last private message, and reaches its sender alone")
            .in_terminal_help(Topic::Write, 3, &["r in five minutes"]),
        define("show")
            .typed_in_terminal("[MESSAGE]", "shows a message in full, by default the latest folded alert")
            .in_terminal_help(Topic::Read, 4, &["show #12"]),
        define("history")
            .typed_in_terminal("[#ROOM] [N]", "shows the last N messages (20) with their numbers and times")
            .in_terminal_help(Topic::Read, 2, &["history 50", "history #db"]),
        define("unread")
            .typed_in_terminal("[all]", "shows unseen private messages and calls, or else the private ones just read")
            .in_terminal_help(Topic::Read, 1, &["unread", "unread all"]),
        define("join")
            .typed_in_terminal("ROOM", "enters a room and shows its latest messages; /join main goes back")
            .in_terminal_help(Topic::Rooms, 1, &["join db"]),
        define("room")
            .typed_in_terminal("[NAME]", "lists the rooms with unread counts, or enters, creates or archives one")
            .in_terminal_help(Topic::Rooms, 2, &["room", "room new db Databases", "room archive db", "room reopen db"]),
        define("fetch")
            .typed_in_terminal("ID [PATH]", "saves a file, by default under its name in the current folder")
            .in_terminal_help(Topic::Files, 2, &["fetch 3fa9c1d2", "fetch 3fa9c1d2 ~/Downloads"]),
        define("who")
            .typed_in_terminal("", "lists the members with their addresses, as /members does")
            .in_terminal_help(Topic::People, 1, &["who"]),
        define("names").typed_in_terminal("", "lists the names of those who are here").in_terminal_help(
            Topic::People,
            2,
            &["names"],
        ),
        define("here").typed_in_terminal("TEXT", "says a text that calls everyone, as /all does").in_terminal_help(
            Topic::Write,
            6,
            &["here any news?"],
        ),
        define("clear").typed_in_terminal("", "clears the screen; /history still has the messages").in_terminal_help(
            Topic::Terminal,
            2,
            &["clear"],
        ),
        define("help").typed_in_terminal("[COMMAND]", "lists the commands, or explains one").in_terminal_help(
            Topic::Terminal,
            1,
            &["help reply"],
        ),
        define("quit")
            .typed_in_terminal("", "leaves the group and ends the program; words after it are not sent")
            .in_terminal_help(Topic::Terminal, 3, &["quit"]),
        define("exit")
            .typed_in_terminal("", "leaves, as do /quit, and Ctrl-C or Ctrl-D at an empty prompt")
            .in_terminal_help(Topic::Terminal, 4, &["exit"]),
    ];
