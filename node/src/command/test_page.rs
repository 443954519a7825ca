//! `person test`: runs this member's paging command at once.
//!
//! To page somebody is to notify them outside the chat, usually on their phone, by the operator's `--notify` or
//! `--notify-person` command. `person test Ana` gives that command a made-up message and reports how it failed, so that
//! a broken script shows before a real alert depends on it. The module `notify` registers the function that runs it.

use std::sync::OnceLock;

use folkmoot::internal::now;
use folkmoot::{AccountError, Name, Node, runtime};
use serde_json::{Value, json};

use super::error::CommandError;
use crate::display::permalink;

/// How a command fails that the member lacks.
pub(crate) const NOT_SET: &str = "is not set at this member";

/// Gives an event to the command for an account, or else to that for the owner. Returns how that has failed, if it has.
type Runner = dyn Fn(Option<&Name>, String) -> Option<String> + Send + Sync;

/// One process has one member.
static RUNNER: OnceLock<Box<Runner>> = OnceLock::new();

pub(crate) fn set_runner(run: impl Fn(Option<&Name>, String) -> Option<String> + Send + Sync + 'static) {
    let _ = RUNNER.set(Box::new(run));
}

/// Pages an account or the member's owner, and returns their name.
pub(super) async fn send(node: &Node, given: &str) -> Result<Name, CommandError> {
    let me = node.status().await?.name;
    let account = node.lobby().guests().reserved(given).map(|account| account.name.clone());
    let (name, option) = match &account {
        Some(name) => (name.clone(), "--notify-person"),
        None if Name::key_of(given) == me.key() => (me.clone(), "--notify"),
        None => return Err(AccountError::NoAccount(given.into()).into()),
    };
    // A script that drops repeated ids must let each test through.
    let mut event = Value::from_iter([
        ("event", json!("message")),
        ("at", json!(now().wall.to_string())),
        ("id", json!(format!("{}:{}", node.id(), now().wall.as_millis()))),
        ("from", json!(me)),
        ("from_id", json!(node.id().to_string())),
        ("text", json!(format!("This is a test page for {name}. Nothing is wrong."))),
        ("sent_at", json!(now().wall.to_string())),
        ("test", json!(true)),
    ]);
    if let Some(url) = permalink::to(None) {
        event["url"] = url.into();
    }
    let run = move || RUNNER.get().map_or_else(|| Some(NOT_SET.into()), |run| run(account.as_ref(), event.to_string()));
    match runtime::spawn_blocking(run).await.unwrap_or_else(|error| Some(format!("cannot run: {error}"))) {
        None => Ok(name),
        Some(how) => Err(CommandError::PagingFailed(format!("{name} was not paged: the {option} command {how}"))),
    }
}
