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
        generate(asking::with_commands(Arguments::clap()).subcommands([run, join]).subcommands(others), self.shell)
    }
}

fn generate(mut program: App<'_, '_>, shell: Shell) -> String {
    if matches!(shell, Shell::Zsh) {
        escape_for_zsh(&mut program);
    }
    let mut script = Vec::new();
    program.gen_completions_to("folkmoot", shell, &mut script);
    String::from_utf8_lossy(&script).into_owned()
}

/// Escapes the texts that clap copies into a zsh script as they are: those of commands, between double quotes, and those
/// of operands, between single quotes. The completion system would run what follows a bare colon.
fn escape_for_zsh(command: &mut App<'_, '_>) {
    let escape = |text: &str, special: &str| {
        special.chars().fold(text.to_owned(), |text, sign| text.replace(sign, &format!(r"\{sign}")))
    };
    // clap only borrows its texts, and the program ends once the script is printed.
    command.p.meta.about = command.p.meta.about.map(|about| &*escape(&escape(about, r"\:"), r#"\"`$"#).leak());
    for mut operand in command.p.positionals.clone().values().cloned() {
        operand.b.help = operand.b.help.map(|help| &*escape(help, r"\:").replace('\'', r"'\''").leak());
        command.p.positionals.insert(operand.index as usize, operand);
    }
    command.p.subcommands.iter_mut().for_each(escape_for_zsh);
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use structopt::clap::Arg;

    use super::*;

    const HELP: &str = r#"it's `one` $(two) (three) "$four": five; \"#;

    /// Returns the script of a program that has [`HELP`] in every place for a help text.
    fn awkward(shell: Shell) -> String {
        let command = |name| {
            let options =
                [Arg::with_name("flag").long("flag"), Arg::with_name("value").long("value").takes_value(true)];
            App::new(name).about(HELP).args(&options.map(|option| option.help(HELP)))
        };
        let inner = command("inner").arg(Arg::with_name("operand").help(HELP));
        generate(command("folkmoot").subcommand(command("outer").subcommand(inner)), shell)
    }

    /// Runs code in a shell that finds no programs, and returns its output. It must not complain.
    fn run(shell: &str, code: &str) -> Option<String> {
        let no_programs = if shell == "fish" { "set PATH /nonexistent" } else { "PATH=/nonexistent" };
        let no_settings = if shell == "fish" { "--no-config" } else { "-f" };
        let Ok(output) = Command::new(shell).args([no_settings, "-c", &format!("{no_programs}\n{code}")]).output()
        else {
            testkit::skip(format!("{shell} is missing (apt-get install {shell})"));
            return None;
        };
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        Some(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    /// Returns the words that a script passes to zsh's completion system, for all of its commands.
    fn words_in_zsh(script: &str) -> Option<String> {
        let calls = script.replace("\\\n", " ");
        let calls: Vec<_> = calls.lines().filter(|line| line.trim_start().starts_with("_arguments ")).collect();
        let print = "_arguments() { print -rl -- $@ }; _describe() { print -rl -- $commands }";
        let lists = "for list in ${(k)functions[(I)_folkmoot*_commands]}; $list";
        run("zsh", &[print, script, &calls.join("\n"), lists].join("\n"))
    }

    #[test]
    fn zsh_runs_no_help_text() {
        let Some(words) = words_in_zsh(&Completions { shell: Shell::Zsh }.script()) else { return };
        assert!(words.contains("join:Join by pasting an invitation\n"), "{words}");
        let words = words_in_zsh(&awkward(Shell::Zsh)).unwrap();
        // The completion system removes one level of backslashes. After a bare colon, it would run the rest.
        let quoted = HELP.replace('\\', r"\\").replace(':', r"\:");
        for word in [format!("outer:{quoted}"), format!("inner:{quoted}"), format!("::operand -- {quoted}:_files")] {
            assert!(words.lines().any(|line| line == word), "{word} is not in {words}");
        }
    }

    #[test]
    fn fish_runs_no_help_text() {
        let complete = |script| run("fish", &format!("{script}\ncomplete -C 'folkmoot '; complete -C 'folkmoot --'"));
        let Some(offers) = complete(Completions { shell: Shell::Fish }.script()) else { return };
        assert!(offers.contains("join\tJoin by pasting an invitation\n"), "{offers}");
        let offers = complete(awkward(Shell::Fish)).unwrap();
        assert!(["outer", "--flag", "--value"].iter().all(|word| offers.contains(&format!("{word}\t{HELP}\n"))));
    }

    #[test]
    fn the_other_shells_get_help_texts_in_single_quotes_or_not_at_all() {
        assert!(!awkward(Shell::Bash).contains("`one`"));
        for shell in [Shell::Elvish, Shell::PowerShell] {
            let rest = awkward(shell).replace(&format!("'{}'", HELP.replace('\'', "''")), "");
            assert!(!rest.contains("`one`"), "{rest}");
        }
        // PowerShell also ends a string at a typographic quote, which clap does not escape.
        assert!(!Completions { shell: Shell::PowerShell }.script().contains(['‘', '’', '‚', '‛']));
    }
}
