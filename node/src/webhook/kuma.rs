//! The formats of Uptime Kuma: that of its webhook, and the text that it posts to Slack.
//!
//! Uptime Kuma posts when a monitor goes down or comes up, as in `[shop] [🔴 Down] timeout`. Each post becomes a chat
//! message, and the one about the recovery must end the alert that the outage has opened. So each post gets a *series*,
//! a key that both have in common.
//!
//! The webhook has the monitor's id for that, and its state as a number. A post in Slack's format has only text, from
//! which the name, the group and the state have to be read.

use folkmoot::AlertState;
use serde_json::Value;

use super::credentials::hide_query_secrets;
use super::draft::Draft;
use super::fields::{take, take_link, text};

/// What follows the monitor's name in a line such as `[shop] [🔴 Down] timeout`.
const STATES: [&str; 2] = ["] [🔴 Down]", "] [✅ Up]"];

/// A monitor that belongs to a group, as Kuma reports it in Slack's format.
///
/// The line with its state has only its name, which monitors in other groups may have too. So the post gets a series of
/// both names, and the recovery of `Staging / API` does not end the alert of `Production / API`.
pub(super) struct GroupedMonitor {
    /// The path of its group, as in `_Shop / Production_`.
    pub(super) group_line: String,
    name: String,
    pub(super) is_up: bool,
}

impl GroupedMonitor {
    /// Reads a plain message, which has the group, the name and the state on a line each, or a rich one, which has the
    /// group in the block below its header.
    pub(super) fn in_slack_message(json: &Value) -> Option<Self> {
        let mut lines = json["text"].as_str()?.lines();
        let first_line = lines.next()?;
        let block = &json["attachments"][0]["blocks"][1];
        let (group_line, state_line) = if block["type"] == "context" {
            (block["elements"][0]["text"].as_str()?, first_line)
        } else {
            (first_line, lines.nth(1)?)
        };
        if !group_line.starts_with('_') || !group_line.ends_with('_') {
            return None;
        }
        let name = monitor_in(state_line)?;
        let is_up = state_line.trim_start().starts_with(&format!("[{name}{}", STATES[1]));
        Some(Self { group_line: group_line.into(), name: name.into(), is_up })
    }

    pub(super) fn series(&self) -> String {
        format!("{}\n{}", self.group_line, self.name)
    }
}

pub(super) fn is_heartbeat(json: &Value) -> bool {
    let monitor = &json["monitor"];
    monitor.get("id").is_some() && (monitor.get("interval").is_some() || json.get("heartbeat").is_some())
}

/// Returns the series and the state. The rest of `monitor` is dropped, because it may hold passwords.
pub(super) fn add(json: &mut Value, draft: &mut Draft) -> (String, Option<AlertState>) {
    let mut monitor = json["monitor"].take();
    let heartbeat = if json["heartbeat"]["status"].is_u64() { json["heartbeat"].take() } else { Value::Null };
    let (words, state) = match heartbeat["status"].as_u64() {
        Some(0) => ("is down", Some(AlertState::Firing)),
        Some(1) => ("is up", Some(AlertState::Resolved)),
        _ => ("", None),
    };
    let start = draft.len();
    draft.line(&take(json, "msg"));
    if draft.len() == start {
        draft.line(&format!("{} {words} {}", text(&monitor["name"]), text(&heartbeat["msg"])));
    }
    draft.line_once(&text(&monitor["name"]));
    draft.line_once(&text(&heartbeat["msg"]));
    draft.line_once(&hide_query_secrets(&monitored_address(&mut monitor)));
    (text(&monitor["id"]), state)
}

/// A monitor that was cloned or edited keeps the fields of its former type, so only the type says which one counts.
fn monitored_address(monitor: &mut Value) -> String {
    let url = take_link(monitor, "url", "");
    let host = take(monitor, "hostname");
    let port = take(monitor, "port");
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

/// Returns a text with another spelling of the monitor's name, if the parser would take that name for marks. A monitor
/// called `[prod] API` would otherwise have no state, and its recovery would open an alert.
pub(super) fn with_plain_name(text: &str) -> Option<String> {
    let name = text.lines().find_map(monitor_in)?;
    let mut plain = name.replace('[', "(").replace(']', ")");
    if AlertState::of_line(&format!("[{plain}]")).is_some() {
        plain.insert_str(0, "monitor ");
    }
    // A line such as `[prod] [shop] [🔴 Down]` has a tag of the sender's own, and is read correctly.
    let is_tagged = name.find(']').is_some_and(|closing| !name[..closing].contains('['));
    if plain == name || is_tagged {
        return None;
    }
    let respell = |line: &str| match monitor_in(line) {
        Some(found) if found == name => line.replacen(name, &plain, 1),
        _ if line.trim().trim_matches('*') == name => plain.clone(),
        _ => line.to_owned(),
    };
    Some(text.lines().map(respell).collect::<Vec<_>>().join("\n"))
}

/// Returns the name of the monitor whose state a line gives.
fn monitor_in(line: &str) -> Option<&str> {
    let rest = line.trim_start().strip_prefix('[')?;
    STATES.iter().find_map(|state| Some(rest.split_once(state)?.0))
}
