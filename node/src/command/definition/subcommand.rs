//! Describes a command as the shell offers it, such as `folkmoot unlock db`.
//!
//! Most subcommands only turn their arguments into a JSON request, here `{"do":"unlock","name":"db"}`, send it to a
//! running member, and print the reply. A [`Subcommand`] has all that is needed for this as plain data: its row in
//! `folkmoot help`, its parameters, and what to do with the reply. `options/operands.rs` builds the parser from it.
//! Subcommands that do more, such as `folkmoot init`, have a [`Parser`] in `options/`, and only their row here.

use serde_json::Value;

use super::parameter::Parameter;

/// A command of the shell.
pub(crate) struct Subcommand {
    pub(crate) section: Section,
    /// The subcommands of a section are sorted by this number.
    pub(crate) position: u8,
    /// Its row in `folkmoot help`.
    pub(crate) summary: &'static str,
    /// Who parses its arguments. The fields below matter only for [`Parser::Generated`].
    pub(crate) parser: Parser,
    /// The first line of `folkmoot NAME --help`, which completion scripts show too.
    pub(crate) about: &'static str,
    /// Its operands, in the order in which they are typed, and its options, in the order of the help.
    pub(crate) parameters: &'static [Parameter],
    /// The end of `folkmoot NAME --help`. A subcommand with parameters needs a section `EXAMPLES:` here.
    pub(crate) after_help: Option<&'static str>,
    /// Adds the fields of the request that do not follow from a single parameter.
    pub(crate) add_fields: fn(&dyn Given, &mut Value),
    pub(crate) handling: Handling,
}

/// Who parses the arguments of a subcommand.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Parser {
    /// A parser that is built from [`Subcommand::parameters`].
    Generated,
    /// A parser that is written out in `options/asking.rs`. It shares options such as `--member` with generated ones.
    Asking,
    /// A parser of its own, which `dispatch` in `options/mod.rs` chooses by the name.
    Separate,
}

/// The arguments that somebody gave to a subcommand, by the ids of its parameters.
pub(crate) trait Given {
    /// Returns true if the parameter was given.
    fn has(&self, id: &str) -> bool;

    /// Returns the first word that was given for the parameter.
    fn word(&self, id: &str) -> Option<&str>;

    /// Returns all words that were given for the parameter.
    fn words(&self, id: &str) -> Vec<&str>;
}

/// A group of subcommands in `folkmoot help`. The help shows the groups in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Section {
    Starting,
    Messages,
    Files,
    RoomsAndPeople,
    Alerts,
    JobsAndLocks,
    Group,
    Setup,
}

impl Section {
    /// Returns the heading. The man pages are made from the sections whose headings end in `COMMANDS`.
    pub(crate) fn heading(self) -> &'static str {
        match self {
            Self::Starting => "STARTING COMMANDS",
            Self::Messages => "MESSAGE COMMANDS",
            Self::Files => "FILE COMMANDS",
            Self::RoomsAndPeople => "ROOM AND PEOPLE COMMANDS",
            Self::Alerts => "ALERT COMMANDS",
            Self::JobsAndLocks => "JOB AND LOCK COMMANDS",
            Self::Group => "GROUP COMMANDS",
            Self::Setup => "SETUP COMMANDS",
        }
    }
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
    /// Until the member has stored the message, for as long as it answers other questions.
    UntilStored,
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

impl Subcommand {
    /// Describes a subcommand that takes no arguments, waits briefly for the reply, and prints it.
    pub(crate) const fn new(section: Section, position: u8, summary: &'static str) -> Self {
        Self {
            section,
            position,
            summary,
            parser: Parser::Generated,
            about: summary,
            parameters: &[],
            after_help: None,
            add_fields: |_, _| {},
            handling: Handling { wait: Wait::Briefly, report: Report::Text },
        }
    }

    pub(crate) const fn parsed_by(mut self, parser: Parser) -> Self {
        self.parser = parser;
        self
    }

    /// Gives the subcommand's own help a fuller description than the summary.
    pub(crate) const fn about(mut self, about: &'static str) -> Self {
        self.about = about;
        self
    }

    pub(crate) const fn takes(mut self, parameters: &'static [Parameter]) -> Self {
        self.parameters = parameters;
        self
    }

    /// Ends the subcommand's own help with this text. `options/example_tests.rs` describes the layout of examples.
    pub(crate) const fn after_help(mut self, text: &'static str) -> Self {
        self.after_help = Some(text);
        self
    }

    pub(crate) const fn adds_fields(mut self, add_fields: fn(&dyn Given, &mut Value)) -> Self {
        self.add_fields = add_fields;
        self
    }

    pub(crate) const fn waits(mut self, wait: Wait) -> Self {
        self.handling.wait = wait;
        self
    }

    pub(crate) const fn reports(mut self, report: Report) -> Self {
        self.handling.report = report;
        self
    }
}
