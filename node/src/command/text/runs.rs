//! Formats the answer to `folkmoot runs` as a table.
//!
//! `folkmoot run --once backup-2026-12-30` runs a command on only one host of the group, which records the run under
//! that key. The table shows who ran each, and how it ended. A run is lost if nobody reported its end, and missed if no
//! host could start it. A family is the keys that differ only in their digits, such as those of all nightly backups. If
//! the person asks for one key, the end of a failed run's stderr follows.

use std::time::Duration;

use folkmoot::text::escape;

use super::format::{span, table};
use crate::command::wire::{KeyedRun, MissedRun, Run, RunState};

/// Formats the runs of the key or family that the `filter` names, or all.
pub(crate) fn list(runs: &[KeyedRun], missed: &[MissedRun], filter: Option<&str>, is_current: bool) -> String {
    let mut rows = vec![["key", "host", "start", "duration", "state", "code"].map(String::from)];
    rows.extend(runs.iter().map(row));
    let mut misses = vec![["missed", "host", "asked", "reason"].map(String::from)];
    misses.extend(missed.iter().map(|run| [&run.key, &run.host, &run.since, &run.reason].map(|text| cell(text))));
    let mut list = match (runs, missed) {
        ([], []) => nothing(filter),
        (_, []) => table(&rows),
        ([], _) => table(&misses),
        _ => format!("{}\n\n{}", table(&rows), table(&misses)),
    };
    if let Some(asked_for) = runs.iter().find(|run| Some(run.key.as_str()) == filter) {
        list += &output(asked_for);
    }
    if is_current { list } else { list + "\nno quorum has answered, so this may be out of date" }
}

/// Returns the line that follows the list in a group below level 4, if a finished run lacks its duration.
pub(crate) fn why_incomplete(runs: &[KeyedRun]) -> &'static str {
    if runs.iter().any(|listed| listed.run.code.is_some() && listed.duration_ms.is_none()) {
        "\nsome durations and outputs are unknown: a member of 0.1.6 records none, and a restart can lose them until \
         `folkmoot upgrade --to 4`"
    } else {
        ""
    }
}

fn nothing(filter: Option<&str>) -> String {
    match filter {
        Some(filter) => {
            format!("no run of `{}` is on record: give a whole key, or one without any digits", cell(filter))
        }
        None => "no run is on record".into(),
    }
}

fn row(KeyedRun { key, run: Run { code, runner, since, state }, duration_ms, .. }: &KeyedRun) -> [String; 6] {
    let state = match state {
        RunState::Running => "running",
        RunState::Finished if *code == Some(0) => "finished",
        RunState::Finished => "failed",
        RunState::Lost => "lost",
    };
    let duration = match *duration_ms {
        Some(millis @ ..1_000) => format!("{millis} ms"),
        Some(millis) => span(Duration::from_millis(millis)),
        None => "-".into(),
    };
    let code = code.map_or("-".into(), |code| code.to_string());
    [key, runner.as_deref().unwrap_or("-"), since, &duration, state, &code].map(cell)
}

/// Returns what follows the table for a single run, which is nothing unless it has failed.
fn output(KeyedRun { run, output, .. }: &KeyedRun) -> String {
    match output {
        Some(output) => {
            // Another host's command must not be able to control this terminal.
            let lines: Vec<_> = output.lines().map(|line| escape(&line.replace('\t', "    ")).into_owned()).collect();
            format!("\n\nthe end of its stderr:\n{}", lines.join("\n"))
        }
        None if run.code.is_some_and(|code| code != 0) => {
            "\n\nno output is on record: the run had no --record-output or wrote nothing to stderr, or later failures \
             have taken its room"
                .into()
        }
        None => String::new(),
    }
}

fn cell(text: &str) -> String {
    escape(text).replace('\n', "\\n")
}
