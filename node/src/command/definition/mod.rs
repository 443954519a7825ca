//! The types with which the table of commands describes a command to every front end.
//!
//! A command can reach the program in three ways. A program sends JSON (`{"do":"unlock","name":"db"}`), a person types
//! a line (`@nick robert`), or a script runs a subcommand (`folkmoot unlock db`). Few commands allow all three. A
//! [`Definition`] starts as a bare name, and each method adds one way, with the help that belongs to it:
//!
//! ```text
//! define("leader")
//!     .read_by(|_| Ok(Command::Leader))                                    // JSON
//!     .typed("", "who leads")                                              // `@leader`, and its row in `@help`
//!     .in_terminal_help(Topic::Leader, 1, &["leader"])                     // its group and example in `/help`
//!     .in_shell(Subcommand::new(Section::Group, 4, "Show who leads"))      // `folkmoot leader`
//! ```

mod parameter;
mod subcommand;

pub(crate) use self::parameter::{Need, Parameter, Syntax, ValueKind};
pub(crate) use self::subcommand::{Given, Handling, Parser, Report, Section, Subcommand, Wait};
use super::Command;
use super::arguments::Arguments;

/// Makes a command from its arguments, whether they are JSON fields or typed words. An error is a sentence for people.
pub(super) type Reader = fn(&mut dyn Arguments) -> Result<Command, String>;

/// What the front ends know about one command.
pub(crate) struct Definition {
    pub(crate) name: &'static str,
    /// Reads the arguments. Exactly the commands that have a reader can be sent as JSON.
    pub(super) reader: Option<Reader>,
    pub(crate) typing: Typing,
    /// True if `@NAME` mentions a person of that name, if there is one, instead of running the command.
    pub(crate) yields_to_person: bool,
    pub(crate) terminal_help: Option<TerminalHelp>,
    pub(crate) subcommand: Option<Subcommand>,
}

/// Where a person can type a command.
pub(crate) enum Typing {
    Nowhere,
    /// In a terminal, in a pipe and on the page.
    Everywhere(Form),
    /// Only in a terminal. There, this form replaces one of the same name that can be typed everywhere.
    TerminalOnly(Form),
}

/// How a person types a command, as the help shows it.
pub(crate) struct Form {
    /// The name, without `@` or `/`.
    pub(crate) name: &'static str,
    /// The placeholders of the arguments, such as `NAME TEXT`. Optional ones stand in square brackets.
    pub(crate) arguments: &'static str,
    /// The effect, in a few words.
    pub(crate) does: &'static str,
}

/// What a terminal's `/help` shows of a command besides its form.
pub(crate) struct TerminalHelp {
    pub(crate) topic: Topic,
    /// The commands of a topic are sorted by this number.
    pub(crate) position: u8,
    /// Whole lines without their `/`, for `/help COMMAND`.
    pub(crate) examples: &'static [&'static str],
}

/// A group of commands in a terminal's `/help`. The help shows the groups in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Topic {
    Write,
    Respond,
    Read,
    Rooms,
    Files,
    Alerts,
    People,
    Decide,
    Leader,
    Health,
    Terminal,
}

impl Topic {
    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Write => "Write",
            Self::Respond => "Respond",
            Self::Read => "Read",
            Self::Rooms => "Rooms",
            Self::Files => "Files",
            Self::Alerts => "Alerts",
            Self::People => "People",
            Self::Decide => "Decide",
            Self::Leader => "Leader",
            Self::Health => "Health",
            Self::Terminal => "Terminal",
        }
    }
}

/// Starts the definition of a command, which no front end offers yet.
pub(super) const fn define(name: &'static str) -> Definition {
    Definition {
        name,
        reader: None,
        typing: Typing::Nowhere,
        yields_to_person: false,
        terminal_help: None,
        subcommand: None,
    }
}

impl Definition {
    /// Lets programs send the command as JSON. Typed lines and subcommands of this name end up at the same reader.
    pub(super) const fn read_by(mut self, reader: Reader) -> Self {
        self.reader = Some(reader);
        self
    }

    /// Lets a person type the command in a terminal, in a pipe and on the page.
    pub(super) const fn typed(mut self, arguments: &'static str, does: &'static str) -> Self {
        self.typing = Typing::Everywhere(Form { name: self.name, arguments, does });
        self
    }

    /// Describes a command that only a terminal has, or that does more there. The console parses it by itself.
    pub(super) const fn typed_in_terminal(mut self, arguments: &'static str, does: &'static str) -> Self {
        self.typing = Typing::TerminalOnly(Form { name: self.name, arguments, does });
        self
    }

    /// Keeps `@NAME` a mention where somebody has the command's name. `/NAME` still runs the command.
    ///
    /// This is for commands that were added after people could have that name, so that mentions of them keep working.
    pub(super) const fn yields_to_person(mut self) -> Self {
        self.yields_to_person = true;
        self
    }

    /// Lists the command in a terminal's `/help`, at this position among the commands of its topic.
    pub(super) const fn in_terminal_help(
        mut self,
        topic: Topic,
        position: u8,
        examples: &'static [&'static str],
    ) -> Self {
        self.terminal_help = Some(TerminalHelp { topic, position, examples });
        self
    }

    /// Offers the command as `folkmoot NAME`.
    pub(super) const fn in_shell(mut self, subcommand: Subcommand) -> Self {
        self.subcommand = Some(subcommand);
        self
    }
}
