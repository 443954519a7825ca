//! Keeps the name that a member's owner chooses with `nick` for the next run.
//!
//! The event of a rename would not do: it also reports the numbered name that a member gets in a clash.

use std::sync::OnceLock;

use folkmoot::runtime;
use tracing::warn;

const LOG_TARGET: &str = "node::cli::command";

/// Writes a name to the disk, or says why it cannot.
type Save = Box<dyn Fn(String) -> Result<(), String> + Send + Sync>;

/// Set only for a saved group. One process has one member.
static SAVE: OnceLock<Save> = OnceLock::new();

/// Has each chosen name saved from now on.
pub(crate) fn save_with(save: Save) {
    let _ = SAVE.set(save);
}

/// Waits until a name would survive a crash, if this member saves its name.
pub(super) async fn save(name: String) {
    let Some(save) = SAVE.get() else { return };
    let saved = runtime::spawn_blocking(move || save(name)).await;
    if let Err(why) = saved.unwrap_or_else(|error| Err(error.to_string())) {
        warn!(target: LOG_TARGET, "the new name lasts only until this member leaves: {why}");
    }
}
