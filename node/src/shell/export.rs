//! `folkmoot export`, which writes the chat's history to stdout as Markdown, HTML or lines of JSON.
//!
//! For example, `folkmoot export --room db --since 2h` gives the record of an incident. The command asks a running
//! member for one page of messages at a time, and prints it before it asks for the next, so its memory does not grow
//! with the history.
//!
//! A member may lack messages, because it has deleted old ones, is catching up or has no quorum. The export still
//! succeeds, but says so on stderr, so that nobody takes it for complete.

mod attachments;
mod entry;
#[cfg(test)]
mod markdown_tests;
mod render;

use serde_json::json;

use self::attachments::Attachments;
use self::entry::Entry;
use super::cursor::{Cursor, unreadable};
use super::find::find;
use super::member::Member;
use crate::command::wire::{Page, Status};
use crate::options::{Export, Format};
use crate::process::exit::Failure;
use crate::settings::place::Target;
use crate::stdio::{stderr, stdout};

pub(super) fn run(
    target: &Target,
    &Export { format, since, until, ref files, ref room }: &Export,
    json: bool,
) -> Result<(), Failure> {
    if since.zip(until).is_some_and(|(since, until)| until <= since) {
        return Err(Failure::Arguments("--until is not after --since, so there is nothing to export".into()));
    }
    let format = format.unwrap_or(if json { Format::Jsonl } else { Format::Markdown });
    let mut cursor = Cursor::new(json!({ "do": "history", "from": 1, "room": room })).within(since, until);
    // All times have one form, in which they compare as text. Authors' clocks may differ, so each message is looked at.
    let [since, until] = [since, until].map(|time| time.map(|time| time.to_string()));
    let is_wanted =
        |at: &String| since.as_ref().is_none_or(|since| since <= at) && until.as_ref().is_none_or(|until| at < until);
    let mut member = find(target)?;
    let status = begin(&mut member)?;
    let title = match room {
        Some(room) => format!("{} #{}", status.group, room.trim_start_matches('#')),
        None => status.group.clone(),
    };
    let mut text = render::head(format, &title);
    let mut is_current = status.is_current();
    let mut has_asked_again = false;
    let mut has_hole = false;
    let mut complete_from = None;
    let mut attachments = files.as_deref().map(Attachments::create).transpose()?;
    let mut has_more = true;
    while has_more {
        let page = cursor.read(&mut member)?;
        has_more = page.more;
        has_hole |= page.incomplete;
        // The member may have caught up while it was being read. It is asked only once more, so that an export ends even
        // at a member that always trails its group.
        if !has_more && !is_current && !has_hole && !has_asked_again {
            has_asked_again = true;
            is_current = has_caught_up_since(&status, &mut member)?;
            has_more = is_current;
        }
        // Every page up to the end of a gap reports it.
        if let Some(first) = page.first
            && complete_from < Some(first)
        {
            complete_from = Some(first);
            stderr::write(&format!(
                "the export is complete only from #{first}, because this member has deleted earlier messages, or never \
                 had them"
            ));
        }
        for raw in page.entries {
            let mut entry: Entry = serde_json::from_str(raw.get()).map_err(unreadable)?;
            // A later correction must not take a message out of the record of its incident.
            if is_wanted(&entry.sent_at) || entry.original.as_ref().is_some_and(|first| is_wanted(&first.sent_at)) {
                cursor.note_wanted();
                if let Some(id) = entry.acknowledged()
                    && format != Format::Jsonl
                {
                    entry.subject = headline(&mut member, id)?;
                }
                let file = attachments.as_mut().zip(entry.file.as_ref());
                let link = file.map(|(attachments, file)| attachments.save(target, file)).transpose()?.flatten();
                text += &render::entry(format, &entry, link.as_deref(), raw.get());
            }
        }
        if !has_more {
            text += render::foot(format);
        }
        let lines = std::mem::take(&mut text);
        if let Some(lines) = lines.strip_suffix('\n')
            && !stdout::print_on(lines)?
        {
            break;
        }
    }
    if has_hole {
        stderr::write(
            "the export may lack messages, because this member is still catching up: see `folkmoot doctor`, or export at \
             another member",
        );
    } else if !is_current {
        stderr::write(
            "the export may lack the latest messages, because this member has no quorum or is still catching up: see \
             `folkmoot doctor`, or export at another member",
        );
    }
    attachments.map_or(Ok(()), Attachments::finish)
}

/// Returns the member's status, after warning of the messages that it will never have.
fn begin(member: &mut Member) -> Result<Status, Failure> {
    let status = current_status(member)?;
    if let Some(stranded @ 1..) = status.disk.as_ref().map(|disk| disk.stranded) {
        stderr::write(&format!(
            "the export omits messages that are no longer part of the history ({stranded}): `folkmoot search` finds \
             them on this member, and the view former_lines in its history.db lists them"
        ));
    }
    Ok(status)
}

/// Asks for the status once the member has caught up with a quorum, or has given up waiting for that.
fn current_status(member: &mut Member) -> Result<Status, Failure> {
    Ok(member.ask_patiently(&json!({ "do": "status", "current": true }))?.reply()?)
}

fn has_caught_up_since(earlier: &Status, member: &mut Member) -> Result<bool, Failure> {
    // A member that has not advanced is probably alone, and would only wait for a quorum again.
    let status: Status = member.ask(&json!({ "do": "status" }))?.reply()?;
    Ok(status.has_advanced_since(earlier) && current_status(member)?.is_current())
}

/// Returns the headline of a message, if it is an alert that the member still has. It may lie outside the export.
fn headline(member: &mut Member, id: &str) -> Result<Option<String>, Failure> {
    let answer = member.ask(&json!({ "do": "history", "message": id }))?;
    if answer.failed().is_some_and(|failed| failed.code == "unknown_message") {
        return Ok(None);
    }
    let page: Page<Entry> = answer.reply()?;
    Ok(page.entries.into_iter().find_map(|entry| entry.alert).map(|alert| alert.headline))
}
