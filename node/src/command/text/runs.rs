//! The runs of once-keys as a table.

use folkmoot::text::escape;

use super::format::table;
use crate::command::wire::{KeyedRun, MissedRun, Run, RunState};

pub(crate) fn list(runs: &[KeyedRun], missed: &[MissedRun], is_current: bool) -> String {
    let mut rows = vec![["key", "host", "start", "state", "code"].map(String::from)];
    rows.extend(runs.iter().map(row));
    let mut misses = vec![["missed", "host", "asked", "reason"].map(String::from)];
    misses.extend(missed.iter().map(|run| [&run.key, &run.host, &run.since, &run.reason].map(|text| cell(text))));
    let list = match (runs, missed) {
        ([], []) => "no run is on record".into(),
        (_, []) => table(&rows),
        ([], _) => table(&misses),
        _ => format!("{}\n\n{}", table(&rows), table(&misses)),
    };
    if is_current { list } else { list + "\nno quorum has answered, so this may be out of date" }
}

fn row(KeyedRun { key, run: Run { code, runner, since, state } }: &KeyedRun) -> [String; 5] {
    let state = match state {
        RunState::Running => "running",
        RunState::Finished if *code == Some(0) => "finished",
        RunState::Finished => "failed",
        RunState::Lost => "lost",
    };
    let code = code.map_or("-".into(), |code| code.to_string());
    [key, runner.as_deref().unwrap_or("-"), since, state, &code].map(cell)
}

fn cell(text: &str) -> String {
    escape(text).replace('\n', "\\n")
}
