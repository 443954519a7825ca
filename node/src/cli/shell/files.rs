//! `folkmoot send` and `folkmoot fetch`. The member itself reads and writes the file, so it gets a whole path.

use std::path::Path;

use serde_json::{Value, json};

use super::find::find;
use super::progress;
use crate::cli::command::text::notices;
use crate::cli::process::exit::Failure;
use crate::cli::settings::place::Target;
use crate::cli::stdio::{stderr, stdout};

pub(super) fn send(target: &Target, path: &Path, json: bool) -> Result<(), Failure> {
    let reply = transfer(target, &json!({ "do": "send", "path": whole(path)? }), json)?;
    if reply["copies"] == 1 {
        stderr::write("no other member could take a copy, so the file is lost if this member is");
    }
    if json { Ok(()) } else { stdout::print(reply["file"]["id"].as_str().unwrap_or_default()).map_err(Failure::Output) }
}

pub(super) fn fetch(target: &Target, file: &str, output: &Path, json: bool) -> Result<(), Failure> {
    if ["-", "/dev/stdout"].map(Path::new).contains(&output) {
        return Err(Failure::Arguments("the member writes the file, so --output must be a path and not stdout".into()));
    }
    transfer(target, &json!({ "do": "fetch", "file": file.trim(), "output": whole(output)? }), json).map(drop)
}

/// Gives a command, and waits for its reply however long that takes.
fn transfer(target: &Target, command: &Value, json: bool) -> Result<Value, Failure> {
    let mut member = find(target)?;
    // This also shows that the member answers at all.
    member.ask(&json!({ "do": if progress::is_watched() { "events" } else { "leader" } }))?.reply()?;
    let mut command = command.clone();
    command["ref"] = json!("transfer");
    let answer = member.ask_at_length(&command, |event| {
        if let Ok(transfer) = serde_json::from_value(event.clone()) {
            progress::show(&notices::transfer(&transfer));
        }
    });
    progress::show("");
    let answer = answer?;
    if json {
        stdout::print(&answer.line)?;
    }
    Ok(answer.reply()?)
}

fn whole(path: &Path) -> Result<String, Failure> {
    let whole = std::path::absolute(path).map_err(|source| Failure::System { what: "find the directory", source })?;
    let not_text = |_| Failure::Arguments(format!("{} is not UTF-8: move there, or rename it", path.display()));
    whole.into_os_string().into_string().map_err(not_text)
}
