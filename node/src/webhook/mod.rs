//! The bodies that monitoring systems post to a hook, as messages that a person can read (pure).
//!
//! The content decides the format, because senders label it wrongly. Every field is optional and may have any type: an
//! alert with an odd field must still arrive. `docs/reference/hooks.md` shows what each format becomes.

mod alertmanager;
mod calls;
mod credentials;
mod draft;
mod envelope;
mod fields;
mod marks;
#[cfg(any(test, fuzzing))]
mod round_trip;
mod slack;
mod tree;

use folkmoot::AlertState;
use serde_json::Value;
use thiserror::Error;

use self::credentials::hide_query_secrets;
use self::draft::{Draft, labelled};
pub(crate) use self::envelope::{decode, decode_field};
use self::fields::{add_rest, children, discard, take, take_link, text};
pub(crate) use self::marks::Hints;
use self::marks::Known;

/// An alert, ready to be posted.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Rendered {
    pub(crate) text: String,
    /// What alerts share that supersede each other, if the sender says.
    pub(crate) series: String,
    /// The title and the body without its envelope and its time of sending, which are the same in each copy.
    pub(crate) content: String,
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
pub(crate) fn render(hints: &Hints, body: &[u8], is_json: bool) -> Result<Rendered, Unreadable> {
    let mut content = envelope::open(&envelope::decode(body))?;
    let mut draft = Draft::default();
    draft.heading(&hints.title);
    let (series, known) = match envelope::parse(&content) {
        Some(Ok(mut json)) => {
            // Other bodies stay as they are, so that members of all versions agree on their copies.
            if slack::remove_timestamps(&mut json) {
                content = json.to_string();
            }
            add_json(json, &mut draft)
        }
        Some(Err(error)) if is_json => return Err(Unreadable::Json(error.to_string())),
        _ => {
            draft.line(&content);
            (String::new(), Known::Nothing)
        }
    };
    let series = hints.apply(known, series, &mut draft);
    let content =
        [&hints.title, &hints.state, &hints.key].into_iter().fold(content, |content, hint| labelled(hint, &content));
    let text = draft.finish().ok_or(Unreadable::Empty)?;
    let note = hints.complaint().map(|complaint| format!("\nNote: {complaint}")).unwrap_or_default();
    Ok(Rendered { text: text + &note, series, content })
}

/// Adds what JSON says, and returns its series and states. Each format takes its part, so a body may mix them.
fn add_json(mut json: Value, draft: &mut Draft) -> (String, Known) {
    let found = if alertmanager::is_group(&json) {
        let structure = alertmanager::add(&mut json, draft);
        (take(&mut json, "groupKey"), Known::Group(structure))
    } else if is_uptime_kuma(&json) {
        add_uptime_kuma(&mut json, draft)
    } else {
        (slack::series(&json), Known::Nothing)
    };
    add_plain_fields(&mut json, draft);
    slack::add(&mut json, draft);
    add_rest(&mut json, draft);
    found
}

fn is_uptime_kuma(json: &Value) -> bool {
    let monitor = &json["monitor"];
    monitor.get("id").is_some() && (monitor.get("interval").is_some() || json.get("heartbeat").is_some())
}

/// Returns the series and the state. The rest of `monitor` is dropped, because it may hold passwords.
fn add_uptime_kuma(json: &mut Value, draft: &mut Draft) -> (String, Known) {
    let mut monitor = json["monitor"].take();
    let heartbeat = if json["heartbeat"]["status"].is_u64() { json["heartbeat"].take() } else { Value::Null };
    let (state, known) = match heartbeat["status"].as_u64() {
        Some(0) => ("is down", Known::State(AlertState::Firing)),
        Some(1) => ("is up", Known::State(AlertState::Resolved)),
        _ => ("", Known::Nothing),
    };
    let start = draft.len();
    draft.line(&take(json, "msg"));
    if draft.len() == start {
        draft.line(&format!("{} {state} {}", text(&monitor["name"]), text(&heartbeat["msg"])));
    }
    draft.line_once(&text(&monitor["name"]));
    draft.line_once(&text(&heartbeat["msg"]));
    draft.line_once(&hide_query_secrets(&monitored_address(&mut monitor)));
    (text(&monitor["id"]), known)
}

/// A monitor that was cloned or edited keeps the fields of its former type, so only the type says which one counts.
fn monitored_address(monitor: &mut Value) -> String {
    let (url, host, port) = (take_link(monitor, "url", ""), take(monitor, "hostname"), take(monitor, "port"));
    match take(monitor, "type").as_str() {
        "" if url.is_empty() => host,
        "" | "http" | "keyword" | "json-query" | "real-browser" => url,
        "ping" | "tailscale-ping" | "dns" => host,
        "port" | "steam" | "gamedig" | "radius" | "smtp" | "snmp" => {
            if port.is_empty() {
                host
            } else if host.contains(':') {
                format!("[{host}]:{port}")
            } else {
                format!("{host}:{port}")
            }
        }
        _ => String::new(),
    }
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
    if let Ok(rendered) = render(&Hints::default(), body, false) {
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
mod tests;
