//! The bodies that monitoring systems post to a hook, as messages that a person can read (pure).
//!
//! The content decides the format, because senders label it wrongly. Every field is optional and may have any type: an
//! alert with an odd field must still arrive. `docs/reference/hooks.md` shows what each format becomes.
//!
//! For example, Alertmanager posts its JSON to `/hooks/TOKEN`, and [`render()`] returns the text of one chat message,
//! with a line such as `**[FIRING] DiskFull**`. Beside the text, a [`Rendered`] has two keys. The *series* is what an
//! alert and its later recovery have in common. The content is what the copies of one post have in common, since a
//! sender may post to several members, and the chat should get the message once.

mod alertmanager;
mod calls;
mod copies;
mod credentials;
mod draft;
mod envelope;
mod fields;
mod kuma;
mod marks;
mod mentions;
#[cfg(any(test, fuzzing))]
mod round_trip;
mod slack;
mod tree;

use chat::alerting::layout::{NOTE, is_header};
use serde_json::Value;
use thiserror::Error;

use self::draft::{Draft, labelled, lost_calls};
pub(crate) use self::envelope::decode_field;
use self::fields::{add_rest, children, discard, take, take_link, text};
pub(crate) use self::marks::Hints;
use self::marks::Known;
pub(crate) use self::mentions::Mentions;

/// An alert, ready to be posted.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Rendered {
    pub(crate) text: String,
    /// What alerts share that supersede each other, if the sender says.
    pub(crate) series: String,
    /// The title and the body without its envelope and its time of sending, which are the same in each copy.
    pub(crate) content: String,
    /// What the sender should correct, if anything. No alert is dropped for that.
    pub(crate) complaint: Option<Complaint>,
    /// The line that names the group of a monitor of Uptime Kuma, if the text says that this monitor has recovered.
    pub(crate) recovered_group: Option<String>,
}

/// A mistake in a hook's URL, by where it is reported. The message may have it as a note too.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Complaint {
    /// It follows the `ok` of the answer.
    InAnswer(String),
    /// The sender cannot be told, and the message has no note.
    InLog(String),
}

/// What JSON says beside its text.
struct Found {
    series: String,
    known: Known,
    /// The mentions in a group's own fields, each after a blank. They are meant for all its alerts.
    shared_calls: String,
}

/// The reasons why a body is no alert.
#[derive(PartialEq, Eq, Debug, Error)]
pub(crate) enum Unreadable {
    #[error("there is nothing to post: send plain text, or JSON such as {{\"text\":\"the disk is full\"}}")]
    Empty,
    #[error("the body is not valid JSON: {0}")]
    Json(String),
    #[error("the form has more than {} fields: send fewer, or send JSON", envelope::MAX_FORM_FIELDS)]
    TooManyFields,
}

/// Renders a body. `is_json` says that the sender has declared it so.
pub(crate) fn render(mut hints: Hints, body: &[u8], is_json: bool) -> Result<Rendered, Unreadable> {
    let mut content = envelope::open(body, hints.encoding)?;
    let mut draft = Draft::default();
    draft.heading(&hints.title);
    let status_in_url = hints.status.clone();
    let mut is_slack = false;
    let mut monitor = None;
    let Found { mut series, known, shared_calls } = match envelope::parse(&content) {
        Some(Ok(mut json)) => {
            is_slack = slack::is_message(&json);
            monitor = kuma::GroupedMonitor::in_slack_message(&json);
            content = copies::without_time_of_sending(&mut json).unwrap_or(content);
            hints.status = hints.status.or_else(|| status_in(&json));
            add_json(json, &hints, &mut draft)
        }
        Some(Err(error)) if is_json => return Err(Unreadable::Json(error.to_string())),
        _ => {
            draft.line(&content);
            Found { series: String::new(), known: Known::Nothing, shared_calls: String::new() }
        }
    };
    // A key in the URL identifies the alert by itself.
    let mut recovered_group = None;
    if let Some(monitor) = monitor
        && hints.key.is_empty()
    {
        series = monitor.series();
        if monitor.is_up {
            recovered_group = Some(monitor.group_line);
        }
    }
    let lacks_state = hints.lacks_state(&series, &draft);
    let series = hints.apply(known, series, &mut draft);
    let mentions = hints.mentions.words();
    mentions::call_for_all(&(shared_calls + &mentions), &series, &mut draft);

    // Posts that differ in any of these are no copies of each other.
    let status = match status_in_url {
        Some((_, value)) if lacks_state => value,
        _ => String::new(),
    };
    for hint in [&hints.title, &hints.state, &hints.key, &status, &mentions] {
        content = labelled(hint, &content);
    }

    let mut text = draft.finish().ok_or(Unreadable::Empty)?;
    // Without a series every word is part of an alert's identity, and a mistake may be gone by its resolution.
    let has_room_for_notes = !series.is_empty();
    let mut notes = Vec::new();
    if has_room_for_notes || !is_slack {
        notes.extend(hints.complaint());
    }
    // This is only a note, and no complaint to the sender. Its `status` may mean anything, and a script that retries
    // until the answer is `ok` would never stop.
    if lacks_state {
        notes.extend(hints.doubt_status());
    }
    if has_room_for_notes {
        notes.extend(hints.mentions.complaint());
    }
    for note in notes {
        text += &format!("\n{NOTE}{note}");
    }

    let mistakes: Vec<_> = hints.complaint().into_iter().chain(hints.mentions.complaint()).collect();
    // Alertmanager and Grafana take any answer to Slack's format but `ok` for a failure, and then send no resolution.
    let complaint = if mistakes.is_empty() || (is_slack && has_room_for_notes) {
        None
    } else if is_slack {
        Some(Complaint::InLog(mistakes.join("; ")))
    } else {
        Some(Complaint::InAnswer(mistakes.join("; ")))
    };
    Ok(Rendered { text, series, content, complaint, recovered_group })
}

/// Returns the field of a script's JSON that may be meant as the state.
fn status_in(json: &Value) -> Option<(String, String)> {
    Hints::STATUS_NAMES.into_iter().find_map(|name| Some((name.to_owned(), text(json.get(name)?))))
}

/// Adds what JSON says. Each format takes its part, so a body may mix them.
fn add_json(mut json: Value, hints: &Hints, draft: &mut Draft) -> Found {
    let (series, known) = if alertmanager::is_group(&json) {
        let series = take(&mut json, "groupKey");
        // With a key, the whole post is one alert.
        let has_starts = !series.is_empty() && hints.key.is_empty();
        (series, Known::Group(alertmanager::add(&mut json, has_starts, draft)))
    } else if kuma::is_heartbeat(&json) {
        let (series, state) = kuma::add(&mut json, draft);
        (series, state.map_or(Known::Nothing, Known::State))
    } else {
        (slack::series(&json), Known::Nothing)
    };
    let end_of_alerts = draft.len();
    add_plain_fields(&mut json, draft);
    slack::add(&mut json, draft);
    add_rest(&mut json, draft);
    let shared_calls = match &known {
        Known::Group(structure) if structure.iter().filter(|line| is_header(line)).count() > 1 => {
            lost_calls(&draft.as_str()[end_of_alerts..], "")
        }
        _ => String::new(),
    };
    Found { series, known, shared_calls }
}

/// Adds the fields of Grafana's legacy alerts, and those in which other senders put their text.
fn add_plain_fields(json: &mut Value, draft: &mut Draft) {
    draft.heading(&take(json, "title"));
    for field in ["message", "msg", "content"] {
        draft.line(&take(json, field));
    }
    if json.get("evalMatches").is_some() {
        discard(json, &["ruleId", "orgId", "dashboardId", "panelId"]);
    }
    for found in children(json, "evalMatches") {
        draft.line(&labelled(&take(found, "metric"), &take(found, "value")));
        add_rest(found, draft);
    }
    draft.line(&take_link(json, "ruleUrl", "Rule"));
    draft.line(&take_link(json, "imageUrl", "Graph"));
}

/// Reads any bytes as the body of an alert.
///
/// # Panics
///
/// The result could not be sent or is misread, a small tree differs from `serde_json`'s, or the bytes
/// show as a URL's password.
#[cfg(any(test, fuzzing))]
pub fn fuzz(body: &[u8]) {
    if let Ok(rendered) = render(Hints::default(), body, false) {
        assert_eq!(folkmoot::text::check(&rendered.text), Ok(()));
    }
    let text = String::from_utf8_lossy(&body[..body.len().min(1 << 16)]);
    round_trip::check(&text.split('\0').take(16).collect::<Vec<_>>(), body.len());
    // `serde_json` gives a meaning to keys with its own name.
    if !text.contains("$serde_json") {
        assert_eq!(tree::parse(&text).ok(), serde_json::from_str(&text).ok());
    }
    let password = text.replace(|c: char| !c.is_ascii_alphanumeric() && !"-._~%!$&'()*+,;=:".contains(c), "");
    assert_eq!(credentials::without_logins(&format!("pg://app:{password}@db/shop")), "pg://db/shop");
}

#[cfg(test)]
mod outcomes;
#[cfg(test)]
mod tests;
