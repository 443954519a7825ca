//! `folkmoot completions SHELL`: a script that completes the commands and their options.
//!
//! Clap generates such a script from one tree of commands, but this program has several separate parsers. So
//! [`Completions::script()`] assembles a tree from them, only for this purpose.
//!
//! The rest mends clap's output. It would offer placeholders such as `<PATH>` as words in bash, complete no file names
//! after `--data-dir` in fish and zsh, and let zsh run parts of the help texts as commands.

use structopt::StructOpt;
use structopt::clap::{App, AppSettings, Shell};

use super::arguments::Arguments;
use super::help::HELP_WIDTH;
use super::lock::LockArguments;
use super::open::OpenArguments;
use super::run::JobArguments;
use super::{CheckOptions, InitOptions, InviteOptions, RestoreOptions, SecretCommand, Version, asking};

const EXAMPLES: &str = "\
EXAMPLES:
    folkmoot completions fish >~/.config/fish/completions/folkmoot.fish";

/// Prints a script with which a shell completes this program's commands and options
#[derive(StructOpt)]
#[structopt(
    after_help = EXAMPLES,
    setting = AppSettings::DisableVersion,
    setting = AppSettings::StrictUtf8,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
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
            .arg_from_usage("--once [KEY] 'Run it once for this key'")
            .arg_from_usage("--wait [DURATION] 'With --once, how long to wait for a quorum'")
            .arg_from_usage("--max-time [DURATION] 'With --once, how long the command may run'")
            .arg_from_usage("--quiet 'With --once, say nothing if somebody else has the key'")
            .arg_from_usage("--record-output 'With --once, keep the end of stderr if the command fails'")
            .arg_from_usage("--signal [WHOM] 'With --once, who gets signals: staged, all or first'");
        let join = named("join", Arguments::clap()).about("Join by pasting an invitation");
        let others = [
            named("open", OpenArguments::clap()).about("Create, join or resume a saved group"),
            named("dev", Arguments::clap()).about("Run a throwaway group with locks"),
            named("lock", LockArguments::clap()).about("Run a command under a named lock"),
            named("secret", SecretCommand::clap()),
            named("invite", InviteOptions::clap()),
            named("completions", Self::clap()),
            named("version", Version::clap()),
            named("init", InitOptions::clap()),
            named("check", CheckOptions::clap()),
            named("restore", RestoreOptions::clap()).about("Verify a backup, and make a data directory from it"),
        ];
        let program = Arguments::clap().subcommands(asking::standalone_commands());
        generate(program.subcommands([run, join]).subcommands(others), self.shell)
    }
}

fn generate(mut program: App<'_, '_>, shell: Shell) -> String {
    if matches!(shell, Shell::Zsh) {
        escape_for_zsh(&mut program);
    }
    let mut script = Vec::new();
    program.gen_completions_to("folkmoot", shell, &mut script);
    let script = String::from_utf8_lossy(&script);
    let paths = path_options(&program);
    let has_path = |line: &str, before: &str, after: char| {
        let option = line.split_once(before).and_then(|(_, rest)| rest.split(after).next());
        option.is_some_and(|option| paths.iter().any(|path| path == option))
    };
    let mend = |line: &str| match shell {
        Shell::Bash => without_placeholders(line),
        Shell::Fish if has_path(line, " -l ", ' ') => format!("{line} --require-parameter --force-files"),
        Shell::Zsh if has_path(line, "'--", '=') => line.replace("]' \\", "]:path:_files' \\"),
        _ => line.into(),
    };
    script.lines().map(|line| mend(line) + "\n").collect()
}

/// The placeholders that stand for a path.
const PATHS: [&str; 3] = ["PATH", "FILE", "DIR"];

/// Removes the placeholders of operands, which clap lets bash offer as words. Where one is a path, bash offers options only
/// after a hyphen, and otherwise falls back on file names.
fn without_placeholders(line: &str) -> String {
    let Some((indent, words)) = line.split_once("opts=\"").filter(|(indent, _)| indent.trim().is_empty()) else {
        return line.into();
    };
    let (placeholders, words): (Vec<_>, Vec<_>) =
        words.trim_end_matches('"').split_whitespace().partition(|word| word.starts_with('<'));
    let takes_path = placeholders.iter().any(|word| PATHS.contains(&word.trim_matches(['<', '>', '.'])));
    let fallback = if takes_path { "; [[ ${cur} == -* ]] || opts=" } else { "" };
    format!("{indent}opts=\"{}\"{fallback}", words.join(" "))
}

/// Returns the options that take a path, in a command and all below it. Clap completes no file names after them.
fn path_options(command: &App<'_, '_>) -> Vec<String> {
    let own =
        command.p.opts.iter().filter(|option| {
            option.v.val_names.iter().flat_map(|names| names.values()).any(|name| PATHS.contains(name))
        });
    let own = own.filter_map(|option| option.s.long.map(str::to_owned));
    own.chain(command.p.subcommands.iter().flat_map(path_options)).collect()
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
        // The code is too long for an argument.
        let script = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&script, format!("{no_programs}\n{code}")).unwrap();
        let Ok(output) = Command::new(shell).arg(no_settings).arg(script.path()).output() else {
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
