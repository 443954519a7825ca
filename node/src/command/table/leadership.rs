//! The commands about the members, their leader, and the locks that the group hands out: `@members`,
//! `folkmoot step-down carol`, `folkmoot unlock db`.
//!
//! Each definition names the front ends that offer a command, and gives their help. A command without `typed` is only
//! for scripts and programs.

use group::service::VoterCount;

use super::parameters::NAME;
use crate::command::Command;
use crate::command::arguments::{Arguments, level};
use crate::command::definition::{Definition, Parameter, Section, Subcommand, Syntax, Topic, ValueKind, Wait, define};

pub(super) static COMMANDS: &[Definition] = &[
    define("nick")
        .read_by(|given| Ok(Command::Nick { name: given.name("name")? }))
        .typed("NAME", "asks for another name, which everybody sees")
        .in_terminal_help(Topic::People, 4, &["nick robert"]),
    define("members")
        .read_by(|_| Ok(Command::Members))
        .typed("", "the leader's list: name, id, address, priority, who leads, how long a member")
        .in_terminal_help(Topic::People, 3, &["members"])
        .in_shell(Subcommand::new(Section::Group, 3, "List the members and the missing voters")),
    define("leader")
        .read_by(|_| Ok(Command::Leader))
        .typed("", "who leads, since when, in which epoch, and why that member")
        .in_terminal_help(Topic::Leader, 1, &["leader"])
        .in_shell(
            Subcommand::new(Section::Group, 4, "Show who leads, and why")
                .takes(&[Parameter::switch("check", "Print nothing, and end with 0 if this member leads").not_sent()])
                .after_help(LEADER_EXAMPLES),
        ),
    define("leaders")
        .read_by(|_| Ok(Command::Leaders))
        .typed("", "the last 20 leaders, and why each of them led")
        .in_terminal_help(Topic::Leader, 2, &["leaders"])
        .in_shell(Subcommand::new(Section::Group, 5, "Show the last leaders, and why each of them led")),
    define("step-down")
        .read_by(|given| Ok(Command::StepDown { heir: given.name_if_any("name")? }))
        .typed("[NAME]", "hands the lead to that member, or yours to the next that can work")
        .in_terminal_help(Topic::Leader, 3, &["step-down carol"])
        .in_shell(
            Subcommand::new(Section::Group, 6, "Hand the lead over")
                .about("Hand the lead over, to NAME or to the next that can work")
                .takes(&[NAME.optional()])
                .after_help(STEP_DOWN_EXAMPLES)
                .waits(Wait::AtLength),
        ),
    define("upgrade").read_by(upgrade).in_shell(
        Subcommand::new(Section::Group, 8, "Raise the group to a level")
            .about("Raise the group to a level, and wait until it is there")
            .takes(&[GOAL])
            .after_help(UPGRADE_EXAMPLES)
            .waits(Wait::AtLength),
    ),
    define("voters").read_by(voters).in_shell(
        Subcommand::new(Section::Group, 7, "Change the number of voters")
            .about("Change the number of voters to 1, 3, 5 or 7")
            .takes(&[Parameter::operand("count", "N", "The number of voters").of(ValueKind::VoterCount)])
            .after_help("EXAMPLES:\n    folkmoot voters 5")
            .waits(Wait::AtLength),
    ),
    define("locks").read_by(|_| Ok(Command::Locks)).in_shell(Subcommand::new(
        Section::JobsAndLocks,
        4,
        "List the named locks, with their holders and waiters",
    )),
    define("unlock").read_by(|given| Ok(Command::Unlock(given.text("name")?))).in_shell(
        Subcommand::new(Section::JobsAndLocks, 5, "Revoke the holder of a named lock")
            .about("Revoke the holder of a named lock, which stops its command")
            .takes(&[NAME])
            .after_help("EXAMPLES:\n    folkmoot unlock mail"),
    ),
    define("runs").read_by(|given| Ok(Command::Runs(given.option("key")?))).in_shell(
        Subcommand::new(Section::JobsAndLocks, 2, "List the once-keys and their outcomes")
            .about("List the once-keys, with their hosts, durations, states and exit codes")
            .takes(&[RUN_FILTER])
            .after_help(RUNS_EXAMPLES),
    ),
];

/// The option `--to` of `upgrade`.
const GOAL: Parameter = Parameter::option("level", "LEVEL", "The level to reach [default: 3]")
    .written(Syntax::Long("to"))
    .of(ValueKind::Level)
    .sent_as("to");

const RUN_FILTER: Parameter =
    Parameter::operand("key", "KEY", "A key, or a family, which is a key without its digits").optional();

const RUNS_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot runs                    list all runs
    folkmoot runs backup             list the runs of one job
    folkmoot runs backup-2026-12-30  show one run, with its recorded output";

const LEADER_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot leader          show who leads
    folkmoot leader --check  test in a script whether this member leads";

const STEP_DOWN_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot step-down        let the next member lead
    folkmoot step-down carol  let carol lead";

const UPGRADE_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot upgrade --to 4  use all of 0.2.0, and give up the way back to 0.1.6";

fn upgrade(given: &mut dyn Arguments) -> Result<Command, String> {
    let goal = match given.number("to")? {
        Some(number) => Some(level(&number.to_string())?),
        None => None,
    };
    Ok(Command::Upgrade(goal))
}

fn voters(given: &mut dyn Arguments) -> Result<Command, String> {
    let number = given.number("count")?.ok_or("the number of voters is missing: give 1, 3, 5 or 7")?;
    let count = number.to_string().parse::<VoterCount>().map_err(|why| why.to_string())?;
    Ok(Command::Voters(count.get()))
}
