//! The runs of once-keys as a table.

use folkmoot::text::escape;

use super::format::table;
use crate::command::wire::{KeyedRun, Run, RunState};

pub(crate) fn list(runs: &[KeyedRun], is_current: bool) -> String {
    let mut rows = vec![["key", "host", "start", "state", "code"].map(String::from)];
    rows.extend(runs.iter().map(row));
    let list = if runs.is_empty() { "no run is on record".into() } else { table(&rows) };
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
    [key, runner, since, state, &code].map(|cell: &str| escape(cell).replace('\n', "\\n"))
}
