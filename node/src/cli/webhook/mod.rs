//! The bodies that monitoring systems post to a hook, as messages that a person can read (pure).
//!
//! The content decides the format, because senders label it wrongly. Every field is optional and may have any type: an
//! alert with an odd field must still arrive. `docs/guide/alerts.md` shows what each format becomes.

mod alertmanager;
mod draft;
mod envelope;
mod slack;

use serde_json::Value;
use thiserror::Error;

use self::draft::{Draft, list, text};

/// An alert, ready to be posted.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Rendered {
    pub(crate) text: String,
    /// What alerts share that supersede each other, if the sender says.
    pub(crate) series: String,
    /// The body without its envelope, which is the same in each copy.
    pub(crate) content: String,
}

/// The reasons why a body is no alert.
#[derive(PartialEq, Eq, Debug, Error)]
pub(crate) enum Unreadable {
    #[error("there is nothing to post: send plain text, or JSON such as {{\"text\":\"the disk is full\"}}")]
    Empty,
    #[error("the body is not valid JSON: {0}")]
    Json(String),
}

/// Renders a body. `is_json` says that the sender has declared it so.
pub(crate) fn render(body: &[u8], is_json: bool) -> Result<Rendered, Unreadable> {
    let content = envelope::open(&envelope::decode(body));
    let mut draft = Draft::default();
    let series = match envelope::parse(&content) {
        Some(Ok(json)) => add_json(&json, &mut draft),
        Some(Err(error)) if is_json => return Err(Unreadable::Json(error.to_string())),
        _ => {
            draft.line(&slack::replace_calls(&content));
            String::new()
        }
    };
    Ok(Rendered { text: draft.finish().ok_or(Unreadable::Empty)?, series, content })
}

/// Adds what JSON says, and returns its series.
fn add_json(json: &Value, draft: &mut Draft) -> String {
    if !list(&json["alerts"]).is_empty() {
        alertmanager::add(json, draft);
        return text(&json["groupKey"]);
    }
    if json.get("monitor").is_some() || json.get("heartbeat").is_some() {
        add_uptime_kuma(json, draft);
        return text(&json["monitor"]["id"]);
    }
    add_plain_fields(json, draft);
    slack::add(json, draft);
    let says_more = |fields: &serde_json::Map<_, _>| fields.keys().any(|key| !slack::FIELDS.contains(&key.as_str()));
    if draft.is_empty() && json.as_object().map_or(!list(json).is_empty(), says_more) {
        draft.line(&format!("```\n{json:#}\n```"));
    }
    slack::series(json)
}

/// The rest of `monitor` may hold passwords.
fn add_uptime_kuma(json: &Value, draft: &mut Draft) {
    let (monitor, heartbeat) = (&json["monitor"], &json["heartbeat"]);
    let state = match heartbeat["status"].as_u64() {
        Some(0) => "is down",
        Some(1) => "is up",
        _ => "",
    };
    draft.line(&text(&json["msg"]));
    if draft.is_empty() {
        draft.line(&format!("{} {state} {}", text(&monitor["name"]), text(&heartbeat["msg"])));
    }
    draft.line_once(&text(&monitor["name"]));
    draft.link("", &text(&monitor["url"]));
    draft.line_once(&text(&monitor["hostname"]));
}

/// Adds the fields of Grafana's legacy alerts, and those in which other senders put their text.
fn add_plain_fields(json: &Value, draft: &mut Draft) {
    draft.heading(&text(&json["title"]));
    for field in ["message", "msg", "content"] {
        draft.line(&slack::replace_calls(&text(&json[field])));
    }
    for found in list(&json["evalMatches"]) {
        draft.line(&format!("{}: {}", text(&found["metric"]), text(&found["value"])));
    }
    draft.link("Rule", &text(&json["ruleUrl"]));
    draft.link("Graph", &text(&json["imageUrl"]));
}

/// Reads any bytes as the body of an alert.
///
/// # Panics
///
/// The result could not be sent.
#[cfg(any(test, fuzzing))]
pub fn fuzz(body: &[u8]) {
    if let Ok(rendered) = render(body, false) {
        assert_eq!(crate::text::check(&rendered.text), Ok(()));
    }
}

#[cfg(test)]
mod tests;
