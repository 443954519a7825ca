//! The commands that decide who is a member, and that check or repair the group: `@remove bob`, `folkmoot doctor`,
//! `folkmoot takeover ada bob`.
//!
//! Each definition names the front ends that offer a command, and gives their help. The functions below the table read
//! the arguments, which are either JSON fields or typed words.

use super::parameters::NAME;
use super::{DAY, MAX_INVITED};
use crate::command::Command;
use crate::command::arguments::{Arguments, TakeoverRoute};
use crate::command::definition::{
    Definition, Parameter, Parser, Report, Section, Subcommand, Syntax, Topic, ValueKind, Wait, define,
};

pub(super) static COMMANDS: &[Definition] = &[
    define("remove")
        .read_by(remove)
        .typed("NAME [--lost|--files]", "removes somebody for good, and if asked also their vote or files")
        .in_terminal_help(Topic::People, 8, &["remove bob"])
        .in_shell(
            Subcommand::new(Section::Group, 9, "Remove a member or a guest for good")
                .about("Remove a member or an account for good, or a plain guest with their files, by name or id")
                .takes(&[NAME, IS_LOST, WITH_FILES])
                .after_help(
                    "In a group with --voters, removing a voter or a spare needs a quorum.\n\n\
                     EXAMPLES:\n    folkmoot remove bob",
                ),
        ),
    define("allow")
        .read_by(allow)
        .typed("ID", "lets a removed member back in; @status lists them")
        .in_terminal_help(Topic::People, 9, &["allow 01890a5d-ac96-774b-bcce-b302099a8057"])
        .in_shell(
            Subcommand::new(Section::Group, 10, "Let a removed member back in")
                .about("Let a removed member back in, by the id that `status` shows")
                .takes(&[Parameter::operand("id", "ID", "The id")])
                .after_help("EXAMPLES:\n    folkmoot allow 01890a5d-ac96-774b-bcce-b302099a8057"),
        ),
    // A person types this in another form, which is in `console.rs`.
    define("invite").read_by(invite).in_shell(
        Subcommand::new(Section::Starting, 2, "Print an invitation to the group").parsed_by(Parser::Separate),
    ),
    // A person types this in another form, which is in `history.rs`.
    define("takeover").read_by(takeover).in_shell(
        Subcommand::new(Section::Group, 11, "Go on without voters that are dead for good")
            .about("Go on without these voters, which must be dead for good; it may lose data")
            .takes(&[Parameter::operand("lost", "NAMES", "The names of all voters that are gone").of(ValueKind::Names)])
            .after_help(TAKEOVER_HELP)
            .waits(Wait::AtLength)
            .reports(Report::Takeover),
    ),
    define("status")
        .read_by(|given| Ok(Command::Status { is_current: given.switch("current")? }))
        .typed("", "this member's links, its leader, what is confirmed, whether there is a quorum")
        .in_terminal_help(Topic::Health, 1, &["status"])
        .in_shell(
            Subcommand::new(Section::Group, 1, "Show the links, the leader and the quorum")
                .about("Show its links, its leader, and whether there is a quorum"),
        ),
    define("doctor")
        .read_by(|_| Ok(Command::Doctor))
        .typed("", "faults and risks in the group and on its hosts, each with its remedy")
        .in_terminal_help(Topic::Health, 2, &["doctor"])
        .in_shell(
            Subcommand::new(Section::Group, 2, "Find faults, and say how to fix them")
                .about("Check the group and its hosts, and exit with 1 if there are findings")
                .takes(&[Parameter::switch(
                    "cluster",
                    "Also fail if another host has a fault, does not answer, or is locked out",
                )])
                .after_help(DOCTOR_EXAMPLES)
                .reports(Report::Findings),
        ),
];

/// The switch `--lost` of `remove`.
const IS_LOST: Parameter =
    Parameter::switch("is-lost", "Also give up the vote of this absent member; what only it holds is lost")
        .written(Syntax::Long("lost"))
        .sent_as("lost");

/// The switch `--files` of `remove`.
const WITH_FILES: Parameter = Parameter::switch("with-files", "Also delete the files that this account has shared")
    .written(Syntax::Long("files"))
    .sent_as("files");

const DOCTOR_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot doctor            list the faults, each with its remedy
    folkmoot doctor --cluster  succeed only if all hosts are sound";

const TAKEOVER_HELP: &str = "\
WHEN TO TAKE OVER:
    Voters are the members that store a write before it counts. The group
    confirms writes only while it has a quorum, which is more than half of them.
    If the missing voters still have their disks, start them instead, and
    nothing is lost. If they are only cut off, repair the network, because after
    a takeover both sides could go on, and both could run the job.

WHAT CAN BE LOST:
    You lose everything that only the missing voters had stored, even if it was
    confirmed:

    Messages, keys  The latest messages and writes can be gone.
    Locks           A lock can get a second holder. Stop all programs that hold
                    locks before you take over.
    Once-keys       A command of `run --once` can run a second time.
    Access          Removals, renewed sign-in links, and new or revoked webhooks
                    can be undone. Check `person list`, `hook` and `status`
                    afterwards, and repeat the changes that are missing.

EXAMPLES:
    folkmoot status               see which voters are missing
    folkmoot takeover alpha beta  go on without alpha and beta";

fn remove(given: &mut dyn Arguments) -> Result<Command, String> {
    let name = given.name("name")?;
    Ok(match given.one_of(&["lost", "--lost", "files", "--files"])? {
        Some("lost" | "--lost") => Command::RemoveLost { name },
        files => Command::Remove { name, with_files: files.is_some() },
    })
}

fn allow(given: &mut dyn Arguments) -> Result<Command, String> {
    let id = given.name("id")?;
    match id.parse() {
        Ok(peer) => Ok(Command::Allow { peer }),
        Err(_) => Err(format!(
            "`{}` is not an id: `folkmoot status` (@status in the chat) lists the ids of removed members",
            folkmoot::text::escape(&id)
        )),
    }
}

fn invite(given: &mut dyn Arguments) -> Result<Command, String> {
    if given.switch("reusable")? {
        return Ok(Command::Invite { seconds: None });
    }
    let seconds = given.number("seconds")?.unwrap_or(DAY);
    if !(1..=MAX_INVITED).contains(&seconds) {
        return Err(format!("an invitation lasts for 1 to {MAX_INVITED} seconds, not {seconds}"));
    }
    Ok(Command::Invite { seconds: Some(seconds) })
}

fn takeover(given: &mut dyn Arguments) -> Result<Command, String> {
    let lost = given.names("lost")?;
    let route = if given.switch("forward")? { TakeoverRoute::Forward } else { TakeoverRoute::AtLeader };
    Ok(Command::Takeover { lost, route })
}
