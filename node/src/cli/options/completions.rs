//! `folkmoot completions SHELL`: a script that completes the commands and their options.

use structopt::StructOpt;
use structopt::clap::{App, AppSettings, Shell};

use super::arguments::Arguments;
use super::help::HELP_WIDTH;
use super::run::JobArguments;
use super::{InviteOptions, SecretCommand, asking};

/// Prints a script with which a shell completes this program's commands and options
#[derive(StructOpt)]
#[structopt(setting = AppSettings::DisableVersion, setting = AppSettings::StrictUtf8, help_message = "Print this help", set_term_width = HELP_WIDTH)]
pub(super) struct Completions {
    /// The shell that is to read it
    #[structopt(value_name = "SHELL", possible_values = &Shell::variants())]
    shell: Shell,
}

impl Completions {
    pub(super) fn script(&self) -> String {
        let named = |name, command: App<'static, 'static>| command.name(name);
        let run = named("run", JobArguments::clap())
            .about("Run a command on one machine")
            .arg_from_usage("--once [KEY] 'Run it once for this key'");
        let join = named("join", Arguments::clap()).about("Join by pasting an invitation");
        let others = [
            named("secret", SecretCommand::clap()),
            named("invite", InviteOptions::clap()),
            named("completions", Self::clap()),
        ];
        let (mut program, mut script) =
            (asking::with_commands(Arguments::clap()).subcommands([run, join]).subcommands(others), Vec::new());
        program.gen_completions_to("folkmoot", self.shell, &mut script);
        String::from_utf8_lossy(&script).into_owned()
    }
}
