//! The command line. Only this folder names structopt.
//!
//! One program does three kinds of work. `folkmoot --name ana` runs a member of a group chat, `folkmoot status` asks a
//! running member, and `folkmoot init` works by itself. They share few options, so [`parse()`] finds the command's word
//! and hands the rest to that command's own parser. The result is a [`Parsed`], and nothing is started here.
//!
//! An option may also come from a variable, such as `FOLKMOOT_PORT`, or from the file of `--config`. The command line
//! wins over the file, and the file over the environment. The file is merged into the environment, and the variables
//! become further arguments, so that all three pass through the same checks.

mod admission;
mod arguments;
mod asking;
mod completions;
mod config;
mod consul;
mod dev;
mod environment;
mod gateway;
mod help;
mod invite;
mod lock;
mod member;
mod network;
mod open;
mod operands;
mod overview;
mod page;
mod paging;
mod restore;
mod run;
mod secret;
mod service;
mod setup;
mod suggestions;
mod target;
mod values;
pub(crate) mod variables;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use folkmoot::internal::input;
use secure::is_confidential;
use structopt::StructOpt;
use structopt::clap::{Error, ErrorKind};

use self::arguments::Arguments;
pub(crate) use self::asking::{Asking, Backup, Export, Format, Own, Question, TextSource};
use self::completions::Completions;
use self::help::{HELP_WIDTH, SETTINGS, grouped, one_line, without_title};
pub(crate) use self::invite::InviteOptions;
use self::lock::LockArguments;
pub(crate) use self::lock::Locked;
pub(crate) use self::member::{Mode, Opening, Options, allows_colours};
use self::open::OpenArguments;
pub(crate) use self::restore::RestoreOptions;
pub(crate) use self::run::{CommandLine, Job, Once, Restart};
use self::run::{JobArguments, OnceArguments};
pub(crate) use self::secret::SecretCommand;
pub(crate) use self::setup::{CheckOptions, InitOptions, host};
use self::values::path;
use crate::admission::invitation::InvitationAt;
use crate::command;
use crate::command::definition::Parser;
use crate::platform::orders::Leftovers;
use crate::process::exit::Failure;
use crate::process::program;
use crate::settings::config_file::Purpose;

/// The outcome of parsing the command line.
pub(crate) enum Parsed {
    /// The text of the help or the version, to print.
    Told(String),
    /// The options of a member, to run.
    Run(Box<Options>),
    /// The options of a member, and the command to run while it leads.
    Job(Box<Options>, Job),
    /// A command to run unless another member does.
    Once(Once),
    /// A command to run under a named lock.
    Lock(Locked),
    /// A command for a running member.
    Ask(Asking),
    /// A question about a secret file, or a change of it.
    Secret(SecretCommand),
    /// The wishes for an invitation, to print.
    Invite(InviteOptions),
    /// A group whose secret and settings are to be written.
    Init(InitOptions),
    /// A settings file to check.
    Check(CheckOptions),
    /// A backup to verify or restore.
    Restore(RestoreOptions),
}

/// Prints the version of this program
#[derive(StructOpt)]
#[structopt(global_settings = &SETTINGS, help_message = "Print this help", set_term_width = HELP_WIDTH)]
struct Version {}

/// Parses the command line, which begins with the program's own name. The file of `--config` and the environment have
/// the options that it lacks.
pub(crate) fn parse(
    arguments: impl IntoIterator<Item = OsString>,
    environment: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<Parsed, Failure> {
    let mut arguments: Vec<_> = arguments.into_iter().collect();
    put_command_first(&mut arguments);
    let runs = arguments.get(1).is_some_and(|word| word == "run" || word == "lock");
    let command = runs.then(|| run::take_command(&mut arguments)).flatten();
    if arguments.iter().any(|argument| tells_a_secret(&argument.to_string_lossy())) {
        let what = "an argument is a secret or an invitation, and all users of this machine can see arguments";
        return Err(Failure::Arguments(format!(
            "{what}: give a file, or paste an invitation when `folkmoot open GROUP` or `folkmoot join` asks"
        )));
    }
    let mut environment: BTreeMap<_, _> = environment.into_iter().collect();
    let warnings = read_config(&arguments, &mut environment)?;
    let mut parsed = dispatch(arguments, command, environment)?;
    if let Parsed::Run(options) | Parsed::Job(options, _) = &mut parsed {
        options.warnings.extend(warnings);
    }
    Ok(parsed)
}

/// Adds what the command needs of the file of `--config` to the environment. Returns the warnings about that file.
fn read_config(arguments: &[OsString], environment: &mut BTreeMap<OsString, OsString>) -> Result<Vec<String>, Failure> {
    let Some(file) = config::find(arguments) else { return Ok(Vec::new()) };
    let purpose = match asking::find_command(arguments).and_then(|position| arguments[position].to_str()) {
        Some(preset @ ("open" | "dev")) => {
            let remedy = "leave out --config, or run `folkmoot --config FILE`";
            return Err(Failure::Arguments(format!("`{preset}` chooses its own settings: {remedy}")));
        }
        // `check` reads the file itself, and the others have no use for it.
        Some("check" | "init" | "secret" | "restore" | "completions" | "version" | "help") => return Ok(Vec::new()),
        Some("run") if !has_option(arguments, "--once") => Purpose::Start,
        None | Some("join") => Purpose::Start,
        Some(_) => Purpose::Ask,
    };
    config::apply(&file, purpose, environment)
}

/// Chooses the parser by the first argument. `command` is what stood behind `--`, for `run` and `lock`.
fn dispatch(
    mut arguments: Vec<OsString>,
    command: Option<CommandLine>,
    environment: BTreeMap<OsString, OsString>,
) -> Result<Parsed, Failure> {
    let program = arguments.first().map_or_else(program::name, |path| program::name_in(path));
    let word = arguments.get(1).and_then(|word| word.to_str()).unwrap_or_default().to_owned();
    let help = format!("{program} {word} --help");
    if separate_commands().any(|name| name == word) {
        arguments.remove(1);
        arguments[0] = format!("{program} {word}").into();
    }
    match &*word {
        "secret" => parse_command(arguments, environment, &help, Parsed::Secret),
        "invite" => {
            // The variables for a member concern it only if it asks one, and that member knows its own files.
            let asks = has_option(&arguments, "--once") || !has_option(&arguments, "--secret-file");
            let is_of_files = |name: &OsString| name == "FOLKMOOT_DATA_DIR" || name == "FOLKMOOT_SECRET_FILE";
            let concerning = environment.into_iter().filter(|(name, _)| asks && !is_of_files(name));
            parse_command(arguments, concerning, &help, Parsed::Invite)
        }
        "completions" => parse_command(arguments, [], &help, |wanted: Completions| Parsed::Told(wanted.script())),
        "version" => parse_command(arguments, [], &help, |_: Version| version()),
        "init" => parse_command(arguments, [], &help, Parsed::Init),
        "check" => parse_command(arguments, [], &help, Parsed::Check),
        "restore" => parse_command(arguments, [], &help, Parsed::Restore),
        "run" => parse_run(arguments, command, environment.into_iter().collect(), &help),
        "lock" => parse_lock(arguments, command, environment, &help),
        "open" => {
            // The operand names the group, and only the user can ask for a new group or another secret.
            let typed_only = ["FOLKMOOT_GROUP", "FOLKMOOT_NEW", "FOLKMOOT_NEW_SECRET", "FOLKMOOT_REJOIN"];
            let applies = |(name, _): &(OsString, _)| typed_only.iter().all(|ignored| name != *ignored);
            let environment = environment.into_iter().filter(applies).collect();
            parse_preset(arguments, environment, &help, open::HELP, OpenArguments::into_options)
        }
        // The variables describe a real member, whose data and socket a throwaway one must not touch.
        "dev" => parse_preset(arguments, Vec::new(), &help, dev::HELP, dev::into_options),
        "join" => parse_member(&program, arguments, environment, Some(InvitationAt::Stdin)),
        option if option.is_empty() || option.starts_with('-') && asking::find_command(&arguments).is_none() => {
            parse_member(&program, arguments, environment, None)
        }
        _ => parse_question(arguments, environment, &format!("{program} help")),
    }
}

/// Returns the names of the commands that have a parser of their own. Each needs an arm in [`dispatch`].
fn separate_commands() -> impl Iterator<Item = &'static str> {
    command::subcommands().filter(|(_, subcommand)| subcommand.parser == Parser::Separate).map(|(name, _)| name)
}

/// Returns the names of all commands.
fn commands() -> Vec<String> {
    let asking = Asking::clap();
    let mut names: Vec<_> = separate_commands().map(String::from).collect();
    names.extend(asking.p.subcommands.iter().map(|command| command.get_name().to_owned()));
    names
}

/// Lets these commands be typed like the others: `--control PATH invite` becomes `invite --control PATH`, and
/// `help invite` becomes `invite --help`.
fn put_command_first(arguments: &mut Vec<OsString>) {
    let is_separate = |word: &OsString| separate_commands().any(|name| word == name);
    match asking::find_command(arguments) {
        Some(position) if is_separate(&arguments[position]) => arguments[1..=position].rotate_right(1),
        Some(1) if arguments[1] == "help" && arguments.get(2).is_some_and(is_separate) => {
            arguments.remove(1);
            arguments.push("--help".into());
        }
        _ => {}
    }
}

fn has_option(arguments: &[OsString], option: &str) -> bool {
    arguments.iter().any(|given| given.to_string_lossy().split('=').next() == Some(option))
}

/// Returns true for an argument, or the value in one, that begins like a secret. An error must not quote it.
fn tells_a_secret(argument: &str) -> bool {
    is_confidential(&input::unquote(argument.split_once('=').map_or(argument, |(_, value)| value)))
}

/// Parses a command other than that of a member. `help` is the command that says more.
fn parse_command<C: StructOpt>(
    arguments: Vec<OsString>,
    environment: impl IntoIterator<Item = (OsString, OsString)>,
    help: &str,
    parsed: fn(C) -> Parsed,
) -> Result<Parsed, Failure> {
    match parse_both(arguments, environment) {
        Ok(command) => Ok(parsed(command)),
        Err(error) if error.kind == ErrorKind::HelpDisplayed => Ok(Parsed::Told(without_title(&error.message))),
        Err(error) => Err(Failure::Arguments(one_line(&error, help))),
    }
}

/// Parses a command for a running member, or `help`.
fn parse_question(
    arguments: Vec<OsString>,
    environment: BTreeMap<OsString, OsString>,
    help: &str,
) -> Result<Parsed, Failure> {
    // A script that passes on any text puts it behind `--`, and may need its stdin for itself.
    let is_literal = arguments.iter().any(|argument| argument == "--");
    let mut parsed = parse_command(arguments, environment, help, Parsed::Ask)?;
    match &mut parsed {
        Parsed::Told(text) => *text = overview::with_all_commands(text),
        Parsed::Ask(Asking { question: Question::Command { source, .. }, .. })
            if is_literal && *source == TextSource::PipeIfAny =>
        {
            *source = TextSource::Arguments;
        }
        _ => {}
    }
    Ok(parsed)
}

fn version() -> Parsed {
    Parsed::Told(format!("{} {}", program::name(), env!("CARGO_PKG_VERSION")))
}

fn parse_member(
    program: &str,
    arguments: Vec<OsString>,
    environment: impl IntoIterator<Item = (OsString, OsString)>,
    invitation: Option<InvitationAt>,
) -> Result<Parsed, Failure> {
    let version = format!("{program} {}", env!("CARGO_PKG_VERSION"));
    let environment: Vec<_> = environment.into_iter().collect();
    let wants_all = has_option(&arguments, "--help");
    match parse_both::<Arguments>(arguments, environment.clone()) {
        Ok(Arguments { version: true, .. }) => Ok(Parsed::Told(version)),
        Ok(arguments) => checked::<Arguments>(arguments.into_options(invitation)?, &environment).map(Parsed::Run),
        Err(error) => match error.kind {
            ErrorKind::HelpDisplayed if !wants_all && invitation.is_none() => {
                Ok(Parsed::Told(format!("{version}\n{}", help::SUMMARY)))
            }
            ErrorKind::HelpDisplayed if !wants_all => {
                Ok(Parsed::Told(format!("{JOIN_ABOUT}\n\n{JOIN_USAGE}\n\n{JOIN_EXAMPLES}")))
            }
            ErrorKind::HelpDisplayed if invitation.is_some() => {
                let usage = help::with_examples(&grouped(&error.message), JOIN_EXAMPLES);
                Ok(Parsed::Told(format!("{JOIN_ABOUT}\n\n{}", &usage[usage.find("USAGE:").unwrap_or_default()..])))
            }
            ErrorKind::HelpDisplayed => {
                Ok(Parsed::Told(format!("{version}{}", grouped(&error.message).trim_start_matches(CLAPS_VERSION))))
            }
            ErrorKind::UnknownArgument if error.info.iter().flatten().any(|word| commands().contains(word)) => {
                let word = error.info.unwrap_or_default().concat();
                Err(Failure::Arguments(format!("`{word}` is a command: put it first; see {program} {word} --help")))
            }
            _ => Err(Failure::Arguments(one_line(&error, &format!("{program} --help")))),
        },
    }
}

/// Parses a command that runs a member with defaults of its own. `usage` is what the command `help` prints.
fn parse_preset<C: StructOpt>(
    arguments: Vec<OsString>,
    environment: Vec<(OsString, OsString)>,
    help: &str,
    usage: &str,
    into_options: fn(C) -> Result<Options, Failure>,
) -> Result<Parsed, Failure> {
    if has_option(&arguments, "--version") || has_option(&arguments, "-V") {
        return Ok(version());
    }
    match parse_both(arguments, environment.clone()) {
        Ok(command) => checked::<C>(into_options(command)?, &environment).map(Parsed::Run),
        Err(error) if error.kind == ErrorKind::HelpDisplayed => Ok(Parsed::Told(usage.into())),
        Err(error) => Err(Failure::Arguments(one_line(&error, help))),
    }
}

/// Parses `folkmoot run`, whose `command` stood behind `--`.
fn parse_run(
    arguments: Vec<OsString>,
    command: Option<CommandLine>,
    environment: Vec<(OsString, OsString)>,
    help: &str,
) -> Result<Parsed, Failure> {
    let has = |option| has_option(&arguments, option);
    let refuse = |why: &str| Failure::Arguments(format!("{why}; see {help}"));
    if has("--help") || has("-h") {
        return Ok(Parsed::Told(run::HELP.into()));
    }
    let is_once = has("--once");
    if is_once == has("--on-leader") {
        return Err(refuse("choose either --on-leader or --once KEY"));
    }
    let command = command.ok_or_else(|| refuse(NO_COMMAND))?;
    let invalid = |error| Failure::Arguments(one_line(&error, help));
    let has_wait = has("--wait");
    if is_once {
        let once = parse_both::<OnceArguments>(arguments, environment).map_err(invalid)?;
        // A longer FOLKMOOT_WAIT may be meant for `lock`, so that is only shortened.
        if has_wait && once.waits_too_long() {
            return Err(refuse("--wait is at most 1h, because the group may forget a key after that"));
        }
        return Ok(Parsed::Once(once.with(command)));
    }
    if has_wait {
        return Err(refuse("--wait needs --once, because a job waits for the lead anyway"));
    }
    if let Some(option) = ["--max-time", "--quiet", "--record-output"].into_iter().find(|option| has(option)) {
        return Err(refuse(&format!("{option} needs --once")));
    }
    if has("--signal") {
        return Err(refuse("--signal needs --once, because the end of a lease must stop all of a job's processes"));
    }
    let JobArguments { restart, mut member, .. } = parse_both(arguments, environment.clone()).map_err(invalid)?;
    if member.service.observer {
        return Err(refuse(
            "an observer never runs the job, so leave out either --observer (FOLKMOOT_OBSERVER) or --on-leader",
        ));
    }
    let stop_after = *member.service.stop_after.get_or_insert(run::STOP_AFTER);
    let mut options = checked::<JobArguments>(member.into_options(None)?, &environment)?;
    if matches!(options.mode, Mode::Json { .. }) {
        return Err(refuse("the command keeps stdout, so leave out --json and use `folkmoot events --json`"));
    }
    let extras = &mut options.wanted.builder.extras;
    let program = Path::new(&command.program);
    options.mode = Mode::Headless;
    extras.program = Some(program.file_name().unwrap_or_default().to_string_lossy().into());
    extras.needs_voters = Some("run --on-leader");
    options.wanted.leave_unattended();
    Ok(Parsed::Job(
        options,
        Job { command, restart: restart.unwrap_or_default(), stop_after, leftovers: Leftovers::Stop },
    ))
}

/// Parses `folkmoot lock`, whose `command` stood behind `--`.
fn parse_lock(
    arguments: Vec<OsString>,
    command: Option<CommandLine>,
    environment: impl IntoIterator<Item = (OsString, OsString)>,
    help: &str,
) -> Result<Parsed, Failure> {
    let refuse = |why: &str| Failure::Arguments(format!("{why}; see {help}"));
    match (parse_both::<LockArguments>(arguments, environment), command) {
        (Err(error), _) if error.kind == ErrorKind::HelpDisplayed => Ok(Parsed::Told(without_title(&error.message))),
        (_, None) => Err(refuse(NO_COMMAND)),
        (Err(error), _) => Err(Failure::Arguments(one_line(&error, help))),
        (Ok(arguments), Some(command)) => arguments.with(command).map(Parsed::Lock).map_err(|why| refuse(&why)),
    }
}

/// Validates the options of a member, and adds a warning for each variable that the command `C` does not know.
fn checked<C: StructOpt>(mut options: Options, environment: &[(OsString, OsString)]) -> Result<Box<Options>, Failure> {
    options.warnings.extend(environment.iter().filter_map(environment::warning::<C>));
    let job = environment.iter().find(|(name, value)| name == "FOLKMOOT_JOB" && !value.is_empty());
    options.job_variable = job.map(|(_, value)| value.to_string_lossy().into());
    options.wanted.builder.config.validate().map_err(|error| Failure::Start(error.into()))?;
    Ok(Box::new(options))
}

/// Parses a command line, with the options of the environment that it lacks.
fn parse_both<C: StructOpt>(
    arguments: Vec<OsString>,
    environment: impl IntoIterator<Item = (OsString, OsString)>,
) -> Result<C, Error> {
    let completed = environment::complete::<C>(arguments.clone(), environment);
    completed.and_then(C::from_iter_safe).map_err(|error| suggestions::add(error, &C::clap(), &arguments, &commands()))
}

const NO_COMMAND: &str = "the command is missing: put it at the end, behind --";

const JOIN_ABOUT: &str = "\
Reads an invitation from stdin, where you can paste it, and joins its group.
With --data-dir, the member needs no invitation the next time.";

const JOIN_USAGE: &str = "\
USAGE:
    folkmoot join --name NAME [--data-dir PATH] [OPTIONS]

`folkmoot join --help` lists the options. `folkmoot open GROUP` needs none.";

const JOIN_EXAMPLES: &str = "\
EXAMPLES:
    folkmoot join --name bob --data-dir data";

/// The first line of clap's help.
const CLAPS_VERSION: &str = concat!("node ", env!("CARGO_PKG_VERSION"));

#[cfg(test)]
mod example_tests;
#[cfg(test)]
mod tests;
