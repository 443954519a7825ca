//! The commands that ask a running member, such as `folkmoot status`.

use secure::Invitation;
use serde_json::{Value, json};

use super::find::{AskError, Member, Target, find};
use super::pages;
use crate::cli::exit::Failure;
use crate::cli::options::{Asking, Question};
use crate::cli::paging::USUAL_LINES;
use crate::cli::{stderr, stdout};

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
    if let Question::Backup { path, from } = &question {
        return super::backup::run(&target, from.as_deref(), path, json).map(|()| 0);
    }
    let mut member = find(&target)?;
    let mut answer = member.ask(&command(&question, !json))?;
    if matches!(question, Question::Events) {
        answer.reply()?;
        return follow(member, json);
    }
    if let Question::History { lines } = question
        && answer.reply().is_ok()
    {
        let wanted = lines.map_or(USUAL_LINES, |lines| lines.try_into().unwrap_or(usize::MAX));
        answer.line = pages::complete(&mut member, &answer.line, wanted)?;
    }
    if json {
        stdout::print(&answer.line).map_err(Failure::Output)?;
    }
    let reply = answer.reply()?;
    let shown = reply["shown"].as_str();
    match (question, shown) {
        (Question::Leader { check: true }, _) => return Ok(check(&reply)),
        (Question::Msg { name, .. }, _) if reply["delivered"] == false => {
            let lost = || format!("not known to be delivered to {name}");
            return Err(AskError::Undelivered(shown.map_or_else(lost, ToOwned::to_owned)).into());
        }
        (question @ (Question::History { .. } | Question::Search { .. }), _) if !json => {
            let text = pages::shown(&answer.line, matches!(question, Question::Search { .. }))?;
            stdout::print(&text).map_err(Failure::Output)?;
        }
        (_, Some(text)) => stdout::print(text).map_err(Failure::Output)?,
        (_, None) => {}
    }
    Ok(0)
}

/// Asks a member for an invitation that one newcomer can use, for so many seconds.
///
/// # Errors
///
/// No member answers, or its group has no secret.
pub(crate) fn invitation(target: &Target, seconds: u64) -> Result<Invitation, Failure> {
    let reply = find(target)?.ask(&json!({ "do": "invite", "seconds": seconds }))?.reply()?;
    Ok(reply["invitation"].as_str().unwrap_or_default().parse::<Invitation>()?)
}

/// Returns the command in JSON. With `shown`, the answer has a text for people.
fn command(question: &Question, shown: bool) -> Value {
    let mut command = match question {
        Question::Status | Question::Backup { .. } => json!({ "do": "status" }),
        Question::Members => json!({ "do": "members" }),
        Question::Leader { .. } => json!({ "do": "leader" }),
        Question::Leaders => json!({ "do": "leaders" }),
        Question::Say { text } => json!({ "do": "say", "text": text.join(" ") }),
        Question::Msg { name, text } => json!({ "do": "msg", "to": name, "text": text.join(" ") }),
        Question::Remove { name } => json!({ "do": "remove", "name": name }),
        Question::Allow { id } => json!({ "do": "allow", "id": id }),
        Question::History { lines } => json!({ "do": "history", "last": lines.unwrap_or(USUAL_LINES as u64) }),
        Question::Search { words } => json!({ "do": "search", "words": words.join(" ") }),
        Question::Events => json!({ "do": "events" }),
    };
    command["shown"] = json!(shown);
    command
}

/// Returns the exit code that says if the member leads. A leader without a quorum may have a successor, and not know
/// it.
fn check(leader: &Value) -> u8 {
    match (&leader["me"], &leader["id"], &leader["fence"]) {
        (Value::Bool(true), _, Value::String(_)) => LEADS,
        (Value::Bool(false), Value::String(_), _) => FOLLOWS,
        _ => NOBODY_LEADS,
    }
}

/// Prints events until the member leaves, or nobody reads them any longer.
fn follow(mut member: Member, json: bool) -> Result<u8, Failure> {
    while let Some(line) = member.event()? {
        let text = if json { Some(line) } else { shown(&line) };
        if let Some(text) = text
            && !stdout::print_on(&text).map_err(Failure::Output)?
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
