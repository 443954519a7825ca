//! The completion scripts, with the Tab key in real shells.

use std::fs;
use std::process::Command;

use mesh_tests::{PATIENCE, program};
use tempfile::TempDir;

/// A home folder with the shell's completion script in `.script`, or `None` if the shell is not installed.
fn home_for(shell: &str) -> Option<TempDir> {
    if program::clean(shell).arg("--version").output().is_err() {
        testkit::skip(format!("{shell} is missing (apt-get install {shell})"));
        return None;
    }
    let home = tempfile::tempdir().expect("a folder can be made");
    let script =
        program::clean(program::node()).args(["completions", shell]).output().expect("the program runs").stdout;
    fs::write(home.path().join(".script"), script).expect("a file can be written");
    fs::write(home.path().join("report.txt"), "").expect("a file can be written");
    Some(home)
}

fn shell_in(home: &TempDir, shell: &str, options: &[&str]) -> Command {
    let mut command = program::clean(shell);
    command.args(options).current_dir(home).env("HOME", home.path()).env("TERM", "xterm");
    command
}

/// Types unfinished command lines with a Tab, and lets a function named `folkmoot` print what has become of them.
fn completes(shell: Command, setup: &str) -> Result<(), rexpect::error::Error> {
    let mut terminal = rexpect::session::spawn_command(shell, Some(PATIENCE.as_millis() as u64))?;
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
    let Some(home) = home_for("bash") else { return Ok(()) };
    let setup = format!("{FUNCTION}; bind 'set match-hidden-files off'; source .script");
    completes(shell_in(&home, "bash", &["--norc"]), &setup)
}

#[test]
fn zsh_completes_commands_options_and_paths() -> Result<(), rexpect::error::Error> {
    let Some(home) = home_for("zsh") else { return Ok(()) };
    // The first `compinit` reads all of zsh's own thousand scripts, which can outlast the terminal's time limit on a busy
    // machine. So it runs beforehand without a limit, and the terminal loads the index that it has written.
    let load = "fpath+=($PWD/.f); autoload compinit";
    let install = format!("mkdir .f; cp .script .f/_folkmoot; {load}; compinit -u");
    let installed = shell_in(&home, "zsh", &["-f", "-c", &install]).output()?;
    assert!(installed.status.success(), "{installed:?}");
    completes(shell_in(&home, "zsh", &["-f"]), &format!("{FUNCTION}; {load}; compinit -C"))
}

#[test]
fn fish_completes_commands_options_and_paths() -> Result<(), rexpect::error::Error> {
    let Some(home) = home_for("fish") else { return Ok(()) };
    let setup = "function folkmoot; printf '[%s]' $argv; echo .; end; source .script";
    completes(shell_in(&home, "fish", &["--no-config"]), setup)
}
