//! `folkmoot run --once`: a command that one member of the group runs for each key.

use std::io::{self, IsTerminal as _};
use std::os::unix::process::ExitStatusExt as _;
use std::process::{Child, Command};

use async_signal::{Signal, Signals};
use futures::StreamExt as _;
use rustix::process::{self, Pid};
use serde_json::{Value, json};
use transport::runtime::block_on;

use super::find::find;
use crate::cli::exit::Failure;
use crate::cli::options::Once;
use crate::cli::{executable, stderr};
use crate::text::escape;

/// Claims the key, and runs the command if the claim is the first. Returns the command's exit code, or else 0.
///
/// # Errors
///
/// No member answers, nobody was named, or the command cannot be started.
pub(crate) fn run(Once { key, target, command }: Once) -> Result<u8, Failure> {
    // A machine that lacks the command must not use up the key.
    executable::check(&command.program)?;
    let mut member = find(&target)?;
    let claim = member.ask(&json!({ "do": "once", "key": key }))?.reply()?;
    if claim["won"] != true {
        stderr::write(&escape(&format!("`{key}` is not run here: {}", describe(&claim))));
        return Ok(0);
    }
    let signals = Signals::new([Signal::Child, Signal::Hup, Signal::Int, Signal::Quit, Signal::Term]);
    let child =
        signals.and_then(|signals| Ok((Command::new(&command.program).args(command.arguments).spawn()?, signals)));
    let ended = child.and_then(|(child, signals)| block_on(wait(child, signals)));
    let ended = ended.map_err(|source| Failure::Command { program: command.program, source });
    let finish = json!({ "do": "finish", "code": ended.as_ref().map_or_else(Failure::code, |code| *code) });
    if !member.ask(&finish).is_ok_and(|answer| answer.fields["confirmed"] == true) {
        stderr::write("the command has ended, but the group has not confirmed that yet; nobody will repeat it");
    }
    ended
}

/// Says who has a key, and what has become of the run.
fn describe(run: &Value) -> String {
    let [runner, since] = ["runner", "since"].map(|field| run[field].as_str().unwrap_or_default());
    let fate = match run["state"].as_str() {
        Some("running") => "is still running it".into(),
        Some("finished") => format!("it ended with {}", run["code"]),
        _ => "vanished before its end, so it may be half done".into(),
    };
    format!("{runner} began it at {since}, and {fate}")
}

/// Waits for the command, passes signals on to it, and returns its exit code in the shell's form.
async fn wait(mut child: Child, mut signals: Signals) -> io::Result<u8> {
    loop {
        if let Some(status) = child.try_wait()? {
            let code = status.code().or(status.signal().map(|signal| 128 + signal));
            return Ok(code.and_then(|code| code.try_into().ok()).unwrap_or(u8::MAX));
        }
        let signal = match signals.next().await.transpose()? {
            Some(Signal::Child) | None => None,
            // A terminal sends these to the command as well.
            Some(Signal::Int | Signal::Quit) if io::stdin().is_terminal() => None,
            Some(signal) => process::Signal::from_named_raw(signal as i32),
        };
        signal.into_iter().for_each(|signal| _ = process::kill_process(Pid::from_child(&child), signal));
    }
}
