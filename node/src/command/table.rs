//! The table of commands: the name, arguments and help of each, and how its arguments are read.

mod readers;

use group::service::VoterCount;

use self::readers::{history, hook, key, person, react, room, say, search, web};
use super::arguments::{Arguments, level};
use super::error::BadCommand;
use super::held::{self, Held};
use super::{Command, Destination, Streamed};

/// The definition of a command.
pub(crate) struct Definition {
    /// The form of the command.
    pub(crate) form: Form,
    /// For a shell subcommand: the JSON field of each argument that it shares with `form`, and the line for the help.
    pub(crate) shell: Option<(&'static [&'static str], &'static str)>,
    pub(crate) handling: Handling,
    /// Reads the arguments.
    read: fn(&mut dyn Arguments) -> Result<Command, String>,
}

/// The form of a command, for the help.
pub(crate) struct Form {
    /// The name.
    pub(crate) name: &'static str,
    /// The arguments, as a person names them.
    pub(crate) arguments: &'static str,
    /// The effect, in a few words.
    pub(crate) does: &'static str,
}

/// How the shell treats the reply to a command.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Handling {
    pub(crate) wait: Wait,
    pub(crate) report: Report,
}

/// How long the shell waits for a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Wait {
    /// A few seconds, after which the member counts as stopped.
    Briefly,
    /// Without a limit, because the member itself waits for a quorum, or for the leader's work to stop.
    AtLength,
}

/// What the shell makes of a reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Report {
    /// Prints it.
    Text,
    /// Fails unless the private message has arrived or waits.
    Delivery,
    /// Prints it, and exits with 1 if a finding is more than advice.
    Findings,
    /// Fetches as many earlier pages as were asked for, and prints the messages. Only a terminal folds alerts.
    History { folds_alerts: bool },
    /// Prints the messages that were found.
    Matches,
    /// Prints it. Only a terminal is also told which alerts are still untaken.
    Taken,
    /// Prints the events that follow it.
    Events,
    /// Prints it, and says on stderr what to check after a takeover.
    Takeover,
}

const fn define(
    name: &'static str,
    arguments: &'static str,
    does: &'static str,
    read: fn(&mut dyn Arguments) -> Result<Command, String>,
) -> Definition {
    let handling = Handling { wait: Wait::Briefly, report: Report::Text };
    Definition { form: Form { name, arguments, does }, shell: None, handling, read }
}

impl Definition {
    const fn in_shell(self, fields: &'static [&'static str], help: &'static str) -> Self {
        Self { shell: Some((fields, help)), ..self }
    }

    const fn waits(mut self, wait: Wait) -> Self {
        self.handling.wait = wait;
        self
    }

    const fn reports(mut self, report: Report) -> Self {
        self.handling.report = report;
        self
    }
}

/// The time for which a one-time invitation is good, unless somebody wants another, in seconds.
pub(crate) const DAY: u64 = 24 * 60 * 60;

/// The longest such time: 30 days.
const MAX_INVITED: u64 = 30 * DAY;

/// All commands.
pub(crate) static COMMANDS: &[Definition] = &[
    define("say", "TEXT", "says a text to everyone", say).in_shell(&["text"], "Say a text to everyone"),
    define("msg", "NAME TEXT", "private: reaches that member alone", |given| {
        let (to, text) = (given.name("to")?, given.text("text")?);
        Ok(match (given.switch("keep")?, key(given)?) {
            (may_wait, Some(key)) => Command::KeyedMsg { to, text, may_wait, key },
            (true, None) => Command::Keep { to, text },
            (false, None) => Command::Msg { to, text },
        })
    })
    .in_shell(&["to", "text"], "Send a private message")
    .reports(Report::Delivery),
    define("waiting", "", "your private messages that wait for somebody who is away", |_| Ok(Command::Waiting))
        .in_shell(&[], "List the private messages that wait for their recipients"),
    define("reply", "MESSAGE TEXT", "replies to everyone; MESSAGE is a number or handle: #12, %kqxvtr", |given| {
        Ok(Command::Post { reply_to: Some(given.message("message")?), text: given.text("text")?, key: None })
    }),
    define("retract", "[MESSAGE]", "takes back your message, by default the last, or takes down a guest's", |given| {
        Ok(Command::Retract { message: given.message("message")? })
    })
    .in_shell(&["message"], "Take back a message of this member or a guest, by id, number or handle"),
    define("edit", "MESSAGE TEXT", "corrects your message; MESSAGE is its number, handle or `last`", |given| {
        Ok(Command::Edit { message: given.message("message")?, text: given.text("text")? })
    })
    .in_shell(&["message", "text"], "Correct a message of this member, by its id, number or handle")
    .waits(Wait::AtLength),
    define("react", "MESSAGE EMOJI", "reacts with one emoji, +1 or -1, and calls nobody", |given| react(given, true))
        .in_shell(&["message", "with"], "React to a message with one emoji"),
    define("unreact", "MESSAGE EMOJI", "withdraws your reaction, or your `ack`", |given| react(given, false))
        .in_shell(&["message", "with"], "Withdraw a reaction, or an ack"),
    define("ack", "[MESSAGE]", "tells everyone that you have taken an alert, by default the latest", |given| {
        Ok(Command::Ack {
            message: given.name_if_any("message")?.map(|message| message.parse()).transpose()?,
            key: key(given)?,
        })
    })
    .in_shell(&[], "Take an alert, by default the latest that calls you")
    .reports(Report::Taken),
    define(
        "alerts",
        "[take ID]",
        "lists the open alerts and who has them, or takes one; also close ID",
        |given| match (given.keyword("take")?, given.keyword("close")?) {
            (Some(_), Some(_)) => Err("`take` and `close` exclude each other".into()),
            (Some(id), None) => Ok(Command::TakeAlert(id)),
            (None, close) => Ok(close.map_or(Command::Alerts, Command::CloseAlert)),
        },
    )
    .in_shell(&[], "List the open alerts and who has them, or take or close one"),
    define("room", "[NAME]", "lists the rooms, or writes to one; also new, archive or reopen NAME", room)
        .in_shell(&[], "List the rooms, or create, archive or reopen one"),
    define("send", "PATH", "sends a file of up to 100 MiB to everyone", |given| {
        Ok(Command::Send { path: given.path("path")? })
    }),
    define("fetch", "ID PATH", "saves a file that somebody sent", |given| {
        Ok(Command::Fetch { file: given.name("file")?, output: Destination::Path(given.path("output")?) })
    }),
    define("files", "", "the files that take this member's space, the largest first", |_| Ok(Command::Files))
        .in_shell(&[], "List the files that take this member's space"),
    define("discard", "ID", "deletes this member's copy of a file, and no other", |given| {
        Ok(Command::Discard(given.name("file")?))
    })
    .in_shell(&["file"], "Delete this member's copy of a file, by the id that `files` shows"),
    define("nick", "NAME", "asks for another name, which everybody sees", |given| {
        Ok(Command::Nick { name: given.name("name")? })
    }),
    define("members", "", "the leader's list: name, id, address, priority, who leads, how long a member", |_| {
        Ok(Command::Members)
    })
    .in_shell(&[], "List the members"),
    define("leader", "", "who leads, since when, in which epoch, and why that member", |_| Ok(Command::Leader))
        .in_shell(&[], "Show who leads, and why"),
    define("leaders", "", "the last 20 leaders, and why each of them led", |_| Ok(Command::Leaders))
        .in_shell(&[], "Show the last leaders, and why each of them led"),
    define("step-down", "[NAME]", "hands the lead to that member, or yours to the next that can work", |given| {
        Ok(Command::StepDown { heir: given.name_if_any("name")? })
    })
    .in_shell(&["name"], "Hand the lead over, to NAME or to the next that can work")
    .waits(Wait::AtLength),
    define("upgrade", "", "raises a group with fixed voters to a higher level, for good", |given| {
        Ok(Command::Upgrade(given.number("to")?.map(|number| level(&number.to_string())).transpose()?))
    })
    .in_shell(&[], "Raise the group's level; there is no way back to earlier versions")
    .waits(Wait::AtLength),
    define("voters", "COUNT", "changes the number of fixed voters to 1, 3, 5 or 7", |given| {
        let count = given.number("count")?.ok_or("the number of voters is missing: give 1, 3, 5 or 7")?;
        count.to_string().parse::<VoterCount>().map(|count| Command::Voters(count.get())).map_err(|why| why.to_string())
    })
    .in_shell(&["count"], "Change the number of voters to 1, 3, 5 or 7")
    .waits(Wait::AtLength),
    define("locks", "", "the named locks, with their holders and waiters", |_| Ok(Command::Locks))
        .in_shell(&[], "List the named locks, with their holders and waiters"),
    define("unlock", "NAME", "revokes the holder of a named lock, whose command is then stopped", |given| {
        Ok(Command::Unlock(given.text("name")?))
    })
    .in_shell(&["name"], "Revoke the holder of a named lock, which stops its command"),
    define("runs", "", "the once-keys, each with its host, start, state and exit code", |_| Ok(Command::Runs))
        .in_shell(&[], "List the once-keys, with their hosts, states and exit codes"),
    define("history", "[N]", "the last N messages (20) with their numbers and times", history)
        .in_shell(&["last"], "Show the last N messages [default: 20]")
        .reports(Report::History { folds_alerts: true }),
    define("search", "WORDS", "the last 20 messages with all the words, \"phrases\", prefix* and from:NAME", search)
        .in_shell(&["query"], "Show the last 20 messages with all the words, \"phrases\", prefix* and from:NAME")
        .reports(Report::Matches),
    define("topic", "[TEXT]", "shows the topic, or sets it for everyone; - clears it", |given| {
        Ok(Command::Topic(given.text_if_any("text")?.map(|text| if text.trim() == "-" { String::new() } else { text })))
    })
    .in_shell(&["text"], "Show the topic, or set it; - clears it"),
    define("calc", "EXPRESSION", "asks the leader for the value of an expression, such as 2*(3+4)", |given| {
        Ok(Command::Calc { expression: given.text("expression")? })
    }),
    define("propose", "TEXT", "puts a proposal (a joke, a rule, a decision) to all members", |given| {
        Ok(Command::Propose { text: given.text("text")? })
    }),
    define("consent", "N", "consents to proposal number N, which is accepted when all do", |given| {
        Ok(Command::Vote { on: given.proposal("proposal")?, consent: true })
    }),
    define("reject", "N", "rejects proposal number N, for all", |given| {
        Ok(Command::Vote { on: given.proposal("proposal")?, consent: false })
    }),
    define("proposals", "", "open and decided proposals", |_| Ok(Command::Proposals)),
    define("remove", "NAME [--lost]", "removes a member or a guest for good; --lost also gives up its vote", |given| {
        let name = given.name("name")?;
        let is_lost = given.one_of(&["lost", "--lost"])?.is_some();
        Ok(if is_lost { Command::RemoveLost { name } } else { Command::Remove { name } })
    })
    .in_shell(&["name"], "Remove a member for good, or a guest with their files, by name or id"),
    define("allow", "ID", "lets a removed member back in; @status lists them", |given| {
        let id = given.name("id")?;
        let peer = id.parse().map_err(|_| {
            format!("`{}` is not an id: @status lists those of removed members", folkmoot::text::escape(&id))
        })?;
        Ok(Command::Allow { peer })
    })
    .in_shell(&["id"], "Let a removed member back in, by the id that `status` shows"),
    define("invite", "[once]", "prints an invitation, which one newcomer can use within a day", |given| {
        if given.switch("reusable")? {
            return Ok(Command::InviteAll);
        }
        let seconds = given.number("seconds")?.unwrap_or(DAY);
        if !(1..=MAX_INVITED).contains(&seconds) {
            return Err(format!("an invitation lasts for 1 to {MAX_INVITED} seconds, not {seconds}"));
        }
        Ok(Command::Invite { seconds })
    }),
    define("takeover", "NAMES", "goes on without members that are dead", |given| {
        let lost = given.names("lost")?;
        Ok(if given.switch("forward")? { Command::ForwardTakeover { lost } } else { Command::Takeover { lost } })
    })
    .in_shell(&["lost"], "Go on without these voters, which must be dead for good; it may lose messages")
    .waits(Wait::AtLength)
    .reports(Report::Takeover),
    define("status", "", "this member's links, its leader, what is confirmed, whether there is a quorum", |given| {
        Ok(if given.switch("current")? { Command::CurrentStatus } else { Command::Status })
    })
    .in_shell(&[], "Show its links, its leader, and whether there is a quorum"),
    define("doctor", "", "faults and risks in the group and on its hosts, each with its remedy", |_| {
        Ok(Command::Doctor)
    })
    .in_shell(&[], "Check the group and its hosts, and exit with 1 if there are findings")
    .reports(Report::Findings),
    define("web", "[new|close|open]", "the guest URL; new: revokes it and its guests; close: admits nobody new", web)
        .in_shell(&["switch"], "Print the guest URL, revoke it and its guests (new), or close or open it to newcomers"),
    define(
        "person",
        "[add|renew|remove NAME]",
        "manages accounts; also add NAME moderator, confirm NAME|--all, test NAME",
        person,
    )
    .in_shell(&[], "List accounts and guests, add, remove or test-page an account, or renew or confirm its link"),
    define(
        "hook",
        "[new|revoke NAME]",
        "lists, creates or revokes webhooks; also confirm NAME, move NAME room ROOM",
        hook,
    )
    .in_shell(
        &[],
        "List the incoming webhooks, create one and print its URLs, move or revoke one, or confirm a restored one",
    ),
    define("events", "", "shows what happens from now on", |_| Ok(Command::Events))
        .in_shell(&[], "Show what happens, until the member leaves")
        .reports(Report::Events),
    define("lead", "", "waits for the lease, and guards it while the connection lasts", |_| {
        Ok(Command::Held(Held::Lead))
    }),
    define("lock", "NAME", "waits for a named lock, and holds it while the connection lasts", |given| {
        held::lock(given).map(Command::Held)
    }),
    define("resume", "HANDLE", "takes over a named lock or a run after its connection has ended", |given| {
        held::resume(given).map(Command::Held)
    }),
    define("alive", "", "the heartbeat of a connection that holds a named lock", |_| Ok(Command::Held(Held::Alive))),
    define("release", "", "drops this connection's guard, and says whether the work has failed", |given| {
        held::release(given).map(Command::Held)
    }),
    define("once", "KEY", "claims a key, unless somebody in the group has had it", |given| {
        held::once(given).map(Command::Held)
    }),
    define("finish", "CODE", "records the exit code of the run that this connection has won", |given| {
        held::finish(given).map(Command::Held)
    }),
    define("upload", "NAME SIZE", "sends a file whose bytes follow on this connection", |given| {
        let size = given.number("size")?.ok_or("the field \"size\" is missing")?;
        Ok(Command::Streamed(Streamed::Upload { name: given.text("name")?, size, room: given.option("room")? }))
    }),
    define("download", "ID", "writes a file to this connection", |given| {
        let file = given.name("file")?;
        Ok(Command::Streamed(Streamed::Download { file, offset: given.number("offset")?.unwrap_or(0) }))
    }),
    define("backup", "", "writes a backup to this connection", |_| Ok(Command::Streamed(Streamed::Backup))),
    define("leave", "", "leaves the group and ends the program", |_| Ok(Command::Leave)),
];

/// Reads the command of this name.
///
/// # Errors
///
/// There is no such command, or its arguments are invalid.
pub(crate) fn read(name: &str, given: &mut dyn Arguments) -> Result<Command, BadCommand> {
    if let Some(command) = COMMANDS.iter().find(|command| command.form.name == name) {
        return (command.read)(given).map_err(BadCommand::Invalid);
    }
    let names: Vec<_> = COMMANDS.iter().map(|command| command.form.name).collect();
    let (last, others) = names.split_last().expect("there are commands");
    Err(BadCommand::Unknown(format!("there is no command {name:?}: {} and {last} are known", others.join(", "))))
}
