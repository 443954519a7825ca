//! The completion scripts, with the Tab key in real shells.

use std::fs;

use mesh_tests::{PATIENCE, program};

/// Types unfinished command lines with a Tab, and lets a function named `folkmoot` print what has become of them.
fn completes(shell: &str, options: &[&str], setup: &str) -> Result<(), rexpect::error::Error> {
    if program::clean(shell).arg("--version").output().is_err() {
        testkit::skip(format!("{shell} is missing (apt-get install {shell})"));
        return Ok(());
    }
    let home = tempfile::tempdir()?;
    let script = program::clean(program::node()).args(["completions", shell]).output()?.stdout;
    fs::write(home.path().join(".script"), script)?;
    fs::write(home.path().join("report.txt"), "")?;
    let mut command = program::clean(shell);
    command.args(options).current_dir(&home).env("HOME", home.path()).env("TERM", "xterm");
    let mut terminal = rexpect::session::spawn_command(command, Some(PATIENCE.as_millis() as u64))?;
    terminal.send_line(&format!("{setup}; folkmoot ready"))?;
    terminal.exp_string("[ready]")?;
    for (typed, completed) in [
        ("step", "[step-down]"),
        ("--vot", "[--voters]"),
        ("run --on-", "[run][--on-leader]"),
        ("vers", "[version]"),
        ("status --config rep", "[status][--config][report.txt]"),
        ("send ", "[send][report.txt]"),
        ("check rep", "[check][report.txt]"),
        ("--secret-file rep", "[--secret-file][report.txt]"),
        ("fetch id --output rep", "[fetch][id][--output][report.txt]"),
    ] {
        terminal.send_line(&format!("folkmoot {typed}\t"))?;
        terminal.exp_string(&format!("{completed}."))?;
    }
    terminal.send_line("exit").map(drop)
}

const FUNCTION: &str = r#"folkmoot() { printf '[%s]' "$@"; echo .; }"#;

#[test]
fn bash_completes_commands_options_and_paths() -> Result<(), rexpect::error::Error> {
    completes("bash", &["--norc"], &format!("{FUNCTION}; bind 'set match-hidden-files off'; source .script"))
}

#[test]
fn zsh_completes_commands_options_and_paths() -> Result<(), rexpect::error::Error> {
    let load = "mkdir .f; cp .script .f/_folkmoot; fpath+=($PWD/.f); autoload compinit; compinit -u -D";
    completes("zsh", &["-f"], &format!("{FUNCTION}; {load}"))
}

#[test]
fn fish_completes_commands_options_and_paths() -> Result<(), rexpect::error::Error> {
    completes("fish", &["--no-config"], "function folkmoot; printf '[%s]' $argv; echo .; end; source .script")
}
