//! The commands that ask a running member, such as `folkmoot status`.
//!
//! [`ask()`] finds the member's Unix socket, sends the command as a line of JSON, and prints the answer. The member
//! words the text for people itself, in the field `shown`, so most commands need no code here. With `--json`, its line
//! is printed as it came.
//!
//! What remains is what scripts depend on: how long to wait, and the exit code. For example, `folkmoot leader --check`
//! exits with 0 only if the member leads and holds the lease, and `folkmoot msg` fails if the message may be lost.

use std::io::{self, IsTerminal as _};

use serde_json::{Value, json};

use super::answer::Answer;
use super::find::find;
use super::member::Member;
use super::{fetch, pages, people, piped, rooms, send};
use crate::command::doctor::Verdicts;
use crate::command::paging::USUAL_LINES;
use crate::command::text::alerts::STILL_UNTAKEN;
use crate::command::text::history;
use crate::command::wire::{Leadership, Sent, SentState, Text};
use crate::command::{Handling, Report, Wait};
use crate::options::{Asking, Own, Question};
use crate::process::exit::{AskError, Failure};
use crate::stdio::stderr;
use crate::stdio::stdout::{print, print_on};

/// The exit codes of `leader --check`.
const LEADS: u8 = 0;
const FOLLOWS: u8 = 1;
const NOBODY_LEADS: u8 = 3;

/// No survivor can know what it has missed, so only the operator can check.
const AFTER_TAKEOVER: &str = "removals and revocations that only the lost voters knew are undone: check `person list`, \
                              `hook` and `status`, and repeat them, as well as any recent `person renew` or `hook new`";

/// Asks a member, and prints its answer. Returns the exit code.
///
/// # Errors
///
/// No member answers, or it refuses the command.
pub(crate) fn ask(Asking { target, json, question }: Asking) -> Result<u8, Failure> {
    match question {
        Question::Own(own) => {
            let done = match own {
                Own::Backup(backup) => super::backup::run(&target, &backup, json),
                Own::Send { path, name, room } => send::run(&target, &path, name.as_deref(), room.as_deref(), json),
                Own::Fetch { file, output } => fetch::run(&target, &file, &output, json),
                Own::Export(export) => super::export::run(&target, &export, json),
            };
            done.map(|()| 0)
        }
        Question::Command { name, mut handling, mut fields, check, source } => {
            rooms::check_arguments(name, &fields)?;
            if name == "person" {
                people::check_arguments(&fields)?;
                people::check_list(&fields, json)?;
            }
            if let Some(text) = piped::text(source)? {
                fields["text"] = json!(text);
            }
            fields["do"] = json!(name);
            fields["shown"] = json!(!json);
            let mut member = find(&target)?;
            // A paging command may take half a minute to fail.
            if name == "person" && fields.get("test").is_some() {
                handling.wait = Wait::AtLength;
            }
            if name == "takeover" {
                fields["forward"] = json!(true);
            }
            if name == "remove" && fields.get("lost").is_some() {
                handling.wait = Wait::AtLength;
            }
            if handling.wait == Wait::UntilStored {
                fields["stored"] = json!(true);
            }
            let answer = whole_answer(&mut member, &fields, handling)?;
            if handling.report == Report::Events {
                answer.check()?;
                return follow(member, json);
            }
            if name == "runs" && fields.get("key").is_some() {
                check_filtered(&answer)?;
            }
            // This comes before any field is read, so that a script gets even a reply that this version cannot read.
            if json {
                print(&answer.line)?;
            }
            if check { Ok(check_leader(&answer)?) } else { report(&answer, &fields, handling.report) }
        }
    }
}

/// Gives a command and returns its answer, which for a long history is put together from several.
fn whole_answer(member: &mut Member, command: &Value, handling: Handling) -> Result<Answer, Failure> {
    let mut answer = match handling.wait {
        Wait::Briefly => member.ask(command)?,
        Wait::AtLength => member.ask_at_length(command, |_| {})?,
        Wait::UntilStored => member.ask_patiently(command)?,
    };
    if matches!(handling.report, Report::History { .. }) && answer.check().is_ok() {
        answer.line = pages::complete(member, &answer.line, lines_wanted(command), command["room"].as_str())?;
    }
    Ok(answer)
}

/// Fails if a member of 0.1.6 has ignored the filter of `runs`. A script would take other keys' runs for its own.
fn check_filtered(answer: &Answer) -> Result<(), AskError> {
    if answer.reply::<Value>().is_ok_and(|reply| reply["key"].is_null()) {
        let message = "the member is too old to select runs: restart it with this version, or leave out the key".into();
        return Err(AskError::Refused { code: "needs_upgrade".into(), message });
    }
    Ok(())
}

/// Returns how many messages a `history` or a `search` asks for.
fn lines_wanted(command: &Value) -> usize {
    command["last"].as_u64().map_or(USUAL_LINES, |last| last.try_into().unwrap_or(usize::MAX))
}

/// Prints an answer's text for people, if it has one. Returns the exit code.
fn report(answer: &Answer, command: &Value, report: Report) -> Result<u8, Failure> {
    let Text { shown } = answer.reply()?;
    if report == Report::Delivery && may_be_lost(&answer.reply()?) {
        let lost = || format!("not known to be delivered to {}", command["to"].as_str().unwrap_or_default());
        return Err(AskError::Undelivered(shown.unwrap_or_else(lost)).into());
    }
    if let Some(shown) = shown {
        let wanted = lines_wanted(command);
        let text = match report {
            Report::History { folds_alerts } => pages::shown(&answer.line, wanted, history::last, folds_alerts)?,
            Report::Matches if io::stdout().is_terminal() => {
                pages::shown(&answer.line, wanted, history::found_on_terminal, false)?
            }
            Report::Matches => pages::shown(&answer.line, wanted, history::found, false)?,
            // A script that looks for a headline in the output must find only the one that it has taken.
            Report::Taken if !io::stdout().is_terminal() => match shown.split_once(STILL_UNTAKEN) {
                Some((taken, _untaken)) => taken.into(),
                None => shown,
            },
            _ => shown,
        };
        print(&text)?;
        if report == Report::Takeover {
            stderr::write(AFTER_TAKEOVER);
        }
    }
    if matches!(report, Report::History { .. } | Report::Matches) {
        pages::warn_if_incomplete(&answer.line)?;
    }
    Ok(u8::from(report == Report::Findings && answer.reply::<Verdicts>()?.has_fault(command["cluster"] == true)))
}

fn may_be_lost(sent: &Sent) -> bool {
    !sent.delivered && sent.state != Some(SentState::Waiting)
}

/// Returns the exit code that says if the member leads. A leader without a quorum may have a successor, and not know
/// it.
fn check_leader(answer: &Answer) -> Result<u8, AskError> {
    match answer.reply() {
        Ok(Leadership { me: true, fence: Some(_), lease: true, .. }) => Ok(LEADS),
        Ok(Leadership { me: false, id: Some(_), .. }) => Ok(FOLLOWS),
        Ok(_) => Ok(NOBODY_LEADS),
        // The usual exit code of a refusal would say that another member leads.
        Err(error) if error.exit_code() == FOLLOWS => Err(AskError::Unanswered(error.to_string())),
        Err(error) => Err(error),
    }
}

/// Prints events until the member leaves, or nobody reads them any longer.
fn follow(mut member: Member, json: bool) -> Result<u8, Failure> {
    let mut has_left = false;
    loop {
        if member.hangs() {
            stderr::write("the member does not answer, so events are delayed: check whether its process is stopped");
        }
        let Some(line) = member.event()? else {
            return if has_left { Ok(0) } else { Err(AskError::CutOff.into()) };
        };
        has_left |= is_goodbye(&line);
        let text = if json { Some(line) } else { shown(&line) };
        if let Some(text) = text
            && !print_on(&text)?
        {
            return Ok(0);
        }
    }
}

fn is_goodbye(line: &str) -> bool {
    // The search spares nearly all lines the parsing.
    line.contains("\"bye\"") && serde_json::from_str::<Value>(line).is_ok_and(|line| line["event"] == "bye")
}

/// Returns the line for a person, with its time. An error goes to stderr.
fn shown(line: &str) -> Option<String> {
    let event = Answer::parse(line.into()).ok()?;
    if let Some(failed) = event.failed() {
        stderr::write(&failed.message);
    }
    let Text { shown } = event.fields().ok()?;
    Some(format!("{} {}", event.at?, shown?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_leader_with_a_quorum_counts_as_one() {
        for (leader, code) in [
            (json!({ "id": "a", "me": true, "fence": "00", "lease": true }), 0),
            (json!({ "id": "a", "me": true, "fence": "00", "lease": false }), 3),
            (json!({ "id": "a", "me": true, "fence": null, "lease": false }), 3),
            (json!({ "id": "b", "me": false, "fence": "00", "lease": false }), 1),
            (json!({ "id": "b", "me": false, "fence": null, "lease": false }), 1),
            (json!({ "id": null, "me": false, "fence": null, "lease": false }), 3),
        ] {
            assert_eq!(check_leader(&reply(leader.clone())).unwrap(), code, "{leader}");
        }
    }

    #[test]
    fn an_event_for_people_is_a_line_with_its_time() {
        let event = r#"{"event":"shown","at":"2026-01-31T12:00:00.042Z","shown":"[Bob] Hi"}"#;
        assert_eq!(shown(event).as_deref(), Some("2026-01-31T12:00:00.042Z [Bob] Hi"));
    }

    #[test]
    fn doctor_fails_for_any_finding_but_advice() {
        for (kind, code) in [("outdated_voters", 0), ("slow_disk", 1), ("from_a_later_release", 1)] {
            let answer = reply(json!({ "findings": [{ "kind": kind, "later": 1 }], "later": {} }));
            assert_eq!(report(&answer, &Value::Null, Report::Findings).unwrap(), code, "{kind}");
        }
    }

    #[test]
    fn an_undelivered_message_fails_unless_it_is_known_to_wait() {
        for (state, is_lost) in [(None, true), (Some("waiting"), false), (Some("from_a_later_release"), true)] {
            let answer = reply(json!({ "message": "a:1", "delivered": false, "state": state }));
            assert_eq!(may_be_lost(&answer.reply().unwrap()), is_lost, "{state:?}");
        }
    }

    fn reply(mut fields: Value) -> Answer {
        fields["event"] = json!("reply");
        Answer::of(fields.to_string())
    }
}
