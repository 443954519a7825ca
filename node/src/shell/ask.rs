//! The commands that ask a running member, such as `folkmoot status`.

use std::io::{self, Read as _};

use folkmoot::internal::input;
use folkmoot::text::MAX_TEXT_BYTES;
use serde_json::{Value, json};

use super::find::find;
use super::member::Member;
use super::{fetch, pages, send};
use crate::command::paging::USUAL_LINES;
use crate::options::{Asking, Own, Question};
use crate::process::exit::{AskError, Failure};
use crate::stdio::stderr;
use crate::stdio::stdout::{print, print_on};

/// The exit codes of `leader --check`.
const LEADS: u8 = 0;
const FOLLOWS: u8 = 1;
const NOBODY_LEADS: u8 = 3;

/// Asks a member, and prints its answer. Returns the exit code.
///
/// # Errors
///
/// No member answers, or it refuses the command.
pub(crate) fn ask(Asking { target, json, question }: Asking) -> Result<u8, Failure> {
    let (name, mut command, checks) = match question {
        Question::Own(own) => {
            let done = match own {
                Own::Backup { path, from } => super::backup::run(&target, from.as_deref(), &path, json),
                Own::Send { path, name } => send::run(&target, &path, name.as_deref(), json),
                Own::Fetch { file, output } => fetch::run(&target, &file, &output, json),
                Own::Export(export) => super::export::run(&target, &export, json),
            };
            return done.map(|()| 0);
        }
        Question::Command { name, mut fields, check, stdin } => {
            if stdin {
                fields["text"] = json!(read_text()?);
            }
            (name, fields, check)
        }
    };
    (command["do"], command["shown"]) = (json!(name), json!(!json));
    let mut member = find(&target)?;
    // A handover waits for the leader's work to stop, and the others for a quorum.
    let answer = if ["step-down", "upgrade", "voters"].contains(&name) {
        member.ask_at_length(&command, |_| {})?
    } else {
        member.ask(&command)?
    };
    let reply = answer.reply();
    let line = match name {
        "events" => return reply.map_err(Failure::from).and_then(|_| follow(member, json)),
        "history" if reply.is_ok() => {
            let wanted = command["last"].as_u64().map_or(USUAL_LINES, |last| last.try_into().unwrap_or(usize::MAX));
            pages::complete(&mut member, &answer.line, wanted)?
        }
        _ => answer.line,
    };
    if json {
        print(&line)?;
    }
    // The usual exit code of a refusal would say that another member leads.
    let is_misleading = |error: &AskError| checks && error.exit_code() == FOLLOWS;
    let reply =
        reply.map_err(|error| if is_misleading(&error) { AskError::Unanswered(error.to_string()) } else { error })?;
    match reply["shown"].as_str() {
        _ if checks => return Ok(check(&reply)),
        shown if reply["delivered"] == false && reply["state"] != "waiting" => {
            let lost = || format!("not known to be delivered to {}", command["to"].as_str().unwrap_or_default());
            return Err(AskError::Undelivered(shown.map_or_else(lost, ToOwned::to_owned)).into());
        }
        Some(_) if reply["entries"].is_array() => print(&pages::shown(&line, name == "search")?)?,
        shown => shown.map_or(Ok(()), print)?,
    }
    // Advice is no fault, and must not make a script press for a restart, or for a step that cannot be undone.
    let mut findings = reply["findings"].as_array().into_iter().flatten();
    Ok(u8::from(findings.any(|finding| !matches!(finding["kind"].as_str(), Some("old_level" | "outdated_voters")))))
}

/// Reads the text of a message from stdin, without the line break that ends it.
fn read_text() -> Result<String, Failure> {
    // UTF-16 takes twice the room, and a byte order mark and a line break some more.
    let (limit, mut bytes) = (2 * MAX_TEXT_BYTES + 8, Vec::new());
    let read = io::stdin().take(limit as u64 + 1).read_to_end(&mut bytes);
    read.map_err(Failure::stdin)?;
    let refuse = |why: &str| Failure::Arguments(format!("stdin {why}, so nothing was sent: `send` takes it as a file"));
    let too_long = || refuse(&format!("has more than the {MAX_TEXT_BYTES} bytes of a message"));
    if bytes.len() > limit {
        return Err(too_long());
    }
    let text = input::decode(&bytes).ok_or_else(|| refuse("is not UTF-8 or UTF-16 text"))?;
    let text = input::without_colours(&text);
    let text = text.strip_suffix("\r\n").or_else(|| text.strip_suffix('\n')).unwrap_or(&text);
    (text.len() <= MAX_TEXT_BYTES).then(|| text.into()).ok_or_else(too_long)
}

/// Returns the exit code that says if the member leads. A leader without a quorum may have a successor, and not know
/// it.
fn check(leader: &Value) -> u8 {
    match (&leader["me"], &leader["id"], &leader["fence"]) {
        // Version 0.1.0 says nothing of a lease.
        (Value::Bool(true), _, Value::String(_)) if leader["lease"] != false => LEADS,
        (Value::Bool(false), Value::String(_), _) => FOLLOWS,
        _ => NOBODY_LEADS,
    }
}

/// Prints events until the member leaves, or nobody reads them any longer.
fn follow(mut member: Member, json: bool) -> Result<u8, Failure> {
    loop {
        if member.hangs() {
            stderr::write("the member does not answer, so events are delayed: check whether its process is stopped");
        }
        let Some(line) = member.event()? else { break };
        let text = if json { Some(line) } else { shown(&line) };
        if let Some(text) = text
            && !print_on(&text)?
        {
            break;
        }
    }
    Ok(0)
}

/// Returns the line for a person, with its time. An error goes to stderr.
fn shown(line: &str) -> Option<String> {
    let event: Value = serde_json::from_str(line).ok()?;
    if let Some(message) = event["message"].as_str() {
        stderr::write(message);
    }
    Some(format!("{} {}", event["at"].as_str()?, event["shown"].as_str()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_leader_with_a_quorum_counts_as_one() {
        for (leader, code) in [
            (json!({ "id": "a", "me": true, "fence": "00" }), 0),
            (json!({ "id": "a", "me": true, "fence": "00", "lease": false }), 3),
            (json!({ "id": "a", "me": true, "fence": null }), 3),
            (json!({ "id": "b", "me": false, "fence": "00" }), 1),
            (json!({ "id": "b", "me": false, "fence": null }), 1),
            (json!({ "id": null, "me": false, "fence": null }), 3),
        ] {
            assert_eq!(check(&leader), code, "{leader}");
        }
    }

    #[test]
    fn an_event_for_people_is_a_line_with_its_time() {
        let event = r#"{"event":"shown","at":"2026-01-31T12:00:00.042Z","shown":"[Bob] Hi"}"#;
        assert_eq!(shown(event).as_deref(), Some("2026-01-31T12:00:00.042Z [Bob] Hi"));
    }
}
