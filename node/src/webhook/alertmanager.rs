//! The format of Alertmanager's webhook receiver, which Grafana sends too.
//!
//! Such a post is a JSON group of alerts, and becomes one chat message. Each alert gets a header such as
//! `**[FIRING] DiskFull** (instance=db1)`, followed by its description and links. Fields that are shown or known to be
//! bookkeeping are taken out of the JSON, so that whatever is left can be shown too, and nothing is lost in silence.
//!
//! Other members get only this text, and parse it to learn which alerts are open. So the header must identify its
//! alert, and no label or description may pass for a header. For the same reason, a group that is too long loses its
//! details before it loses an alert.

use std::collections::BTreeSet;

use chat::alerting::layout::{DETAILS, LEFT_OUT, SHORTENED, start_line, through_parentheses};
use chat::markup::without_colours;
use folkmoot::AlertState;
use serde_json::Value;

use super::calls::without_open_tag;
use super::credentials::{HIDDEN, hide_query_secrets, is_secret, without_logins};
use super::draft::{Draft, MAX_ALERT_BYTES, labelled, lost_calls, says_more};
use super::fields::{add_rest, children, discard, list, take, take_link, text};
use crate::display::clock::parse_with_offset;

/// The links of an alert, with their labels.
const LINKS: [(&str, &str); 4] =
    [("Source", "generatorURL"), ("Dashboard", "dashboardURL"), ("Panel", "panelURL"), ("Silence", "silenceURL")];

/// The annotations that say what is wrong, and need no label.
const PROSE: [&str; 3] = ["summary", "description", "message"];

/// The fields of a group and of an alert that only programs read.
const GROUP_BOOKKEEPING: [&str; 6] = ["receiver", "status", "state", "version", "orgId", "notification_reason"];
const ALERT_BOOKKEEPING: [&str; 6] = ["status", "startsAt", "endsAt", "fingerprint", "ruleUID", "orgId"];

/// The longest label, in characters. A header that fills a message would hide the other alerts.
const MAX_LABEL_CHARS: usize = 4096;

/// An alert at both of its lengths.
struct Alert {
    is_resolved: bool,
    header: String,
    /// The line of the detailed text that says when the outage began.
    start: Option<String>,
    brief: String,
    detailed: String,
}

/// Returns true if there are alerts, and the body says of each whether it is firing or resolved.
pub(super) fn is_group(json: &Value) -> bool {
    let alerts = list(&json["alerts"]);
    let common = json["status"].as_str().unwrap_or_default();
    !alerts.is_empty()
        && alerts.iter().all(|alert| alert.is_object() && matches!(&*status(alert, common), "FIRING" | "RESOLVED"))
}

/// Adds a group of alerts, the firing ones first. If they are too many for all details, each gets one line.
/// Returns the lines that structure the group. `has_starts` says that those should include when each outage began.
pub(super) fn add(group: &mut Value, has_starts: bool, draft: &mut Draft) -> Vec<String> {
    let mut structure = Vec::new();
    let title = take(group, "title");
    let common = take(group, "status");
    let message = custom_lines(&take(group, "message"), list(&group["alerts"]));
    discard_repeats(group);
    discard(group, &GROUP_BOOKKEEPING);
    let mut alerts: Vec<_> =
        children(group, "alerts").into_iter().map(|alert| read(alert, &common, has_starts)).collect();
    alerts.sort_by_key(|alert| alert.is_resolved);
    if let [only] = alerts.as_slice() {
        if says_more(&title.replace("[FIRING:1]", "[FIRING]"), &only.brief) {
            draft.heading(&title);
        }
    } else {
        let resolved = alerts.iter().filter(|alert| alert.is_resolved).count();
        let title = on_one_line(&title).replace('*', "∗");
        draft.heading(&labelled(&title, &format!("{} firing, {resolved} resolved", alerts.len() - resolved)));
        structure.push(draft.last_line());
    }
    draft.line(&message);
    if let Ok(count @ 1..) = take(group, "truncatedAlerts").parse::<u64>() {
        // This line keeps the post from ending the alerts that it omits. They may fire even if the group's status is
        // `resolved`, because the sender cuts the list first, and works out the status from what remains.
        draft.line(&format!("{LEFT_OUT} {count} more."));
        structure.push(draft.last_line());
    }
    let mut details = Draft::default();
    alerts.iter().for_each(|alert| details.line(&alert.detailed));
    if draft.len() + details.len() < MAX_ALERT_BYTES {
        draft.line(details.as_str());
        draft.line(&take_link(group, "externalURL", ""));
        for alert in alerts {
            structure.push(alert.header);
            structure.extend(alert.start);
        }
        return structure;
    }
    draft.line(&format!("{SHORTENED}{}", lost_calls(details.as_str(), "")));
    draft.line(&take_link(group, "externalURL", DETAILS));
    for alert in alerts {
        draft.line(&alert.brief);
        structure.push(draft.last_line());
    }
    structure
}

fn status(alert: &Value, common: &str) -> String {
    alert["status"].as_str().unwrap_or(common).to_uppercase()
}

/// Drops the group's copies of its alerts' labels and annotations.
fn discard_repeats(group: &mut Value) {
    let first = group["alerts"][0].take();
    for (copy, original) in
        [("groupLabels", "labels"), ("commonLabels", "labels"), ("commonAnnotations", "annotations")]
    {
        if let Some(Value::Object(fields)) = group.get_mut(copy) {
            fields.retain(|name, value| !name.starts_with("__") && first[original][name.as_str()] != *value);
        }
    }
    group["alerts"][0] = first;
}

/// Returns Grafana's message without the lines of its default template, which repeat the alerts.
fn custom_lines(message: &str, alerts: &[Value]) -> String {
    if !message.starts_with("**Firing**") && !message.starts_with("**Resolved**") {
        return message.into();
    }
    let mut default = String::from("**Firing**\n**Resolved**\n\nLabels:\nAnnotations:\nValue: [no value]\n");
    for alert in alerts {
        for (name, value) in ["labels", "annotations"].iter().filter_map(|field| alert[field].as_object()).flatten() {
            default += &format!("- {name} = {}\n", text(value));
        }
        for (label, field) in LINKS.into_iter().chain([("Value", "valueString")]) {
            default += &format!("{label}: {}\n", text(&alert[field]));
        }
    }
    let mut default_lines = BTreeSet::new();
    default_lines.extend(default.lines().map(str::trim));
    // The template and the JSON spell numbers differently.
    let is_number = |pair: &str| pair.split_once('=').is_some_and(|(_, number)| number.parse::<f64>().is_ok());
    let has_values = alerts.iter().any(|alert| alert["values"].is_object());
    let repeats_values =
        |line: &str| has_values && line.strip_prefix("Value: ").is_some_and(|pairs| pairs.split(", ").all(is_number));
    message
        .lines()
        .filter(|line| !default_lines.contains(line.trim()) && !repeats_values(line))
        .flat_map(|line| [line, "\n"])
        .collect()
}

/// `alert` must be an object.
fn read(alert: &mut Value, common: &str, has_start: bool) -> Alert {
    let status = status(alert, common);
    let header = take_header(alert, &status);
    let prose = PROSE.map(|name| take(&mut alert["annotations"], name));
    let about = on_one_line(prose.iter().find_map(|about| about.lines().next()).unwrap_or_default());
    // Such prose would pass for labels, or for the count of the group.
    let is_misleading = about.starts_with('(') || about.contains(" firing, ");
    let brief = if is_misleading { format!("{header} “{about}”") } else { format!("{header} {about}") };

    let mut draft = Draft::default();
    draft.line(&header);
    prose.iter().for_each(|about| draft.line_once(about));
    if alert["values"].is_object() {
        discard(alert, &["valueString"]);
    }
    for field in ["annotations", "values"] {
        take_pairs(&mut alert[field], ": ").iter().for_each(|pair| draft.line(pair));
    }
    let is_resolved = status == "RESOLVED";
    let state = if is_resolved { AlertState::Resolved } else { AlertState::Firing };
    let started_at = if has_start { alert["startsAt"].as_str().and_then(parse_with_offset) } else { None };
    let start = started_at.map(|time| start_line(state, time));
    draft.line(start.as_deref().unwrap_or_default());
    let links = LINKS.map(|(label, field)| take_link(alert, field, label));
    draft.line(&links.into_iter().filter(|link| !link.is_empty()).collect::<Vec<_>>().join(" · "));
    discard(alert, &ALERT_BOOKKEEPING);
    add_rest(alert, &mut draft);
    Alert { is_resolved, header, start, brief, detailed: draft.finish().unwrap_or_default() }
}

/// Returns the one line that identifies an alert. If that cannot show the labels as they are, it has the fingerprint too.
fn take_header(alert: &mut Value, status: &str) -> String {
    let name = take(&mut alert["labels"], "alertname");
    let labels = take_pairs(&mut alert["labels"], "=");
    let shown_name = on_one_line(&name).replace('*', "∗");
    let mut shown: Vec<_> = labels.iter().map(|label| balanced(on_one_line(&hide_query_secrets(label)))).collect();
    let is_whole = shown_name == name && shown == labels && !labels.iter().any(|label| label.ends_with(HIDDEN));
    let fingerprint = balanced(on_one_line(&take(alert, "fingerprint")));
    if !is_whole && !fingerprint.is_empty() {
        shown.push(format!("fingerprint={fingerprint}"));
    }
    let title = format!("[{status}] {shown_name}");
    let labels = if shown.is_empty() { String::new() } else { format!(" ({})", shown.join(", ")) };
    let mut draft = Draft::default();
    draft.line(&format!("**{}**{labels}", title.trim()));
    draft.last_line()
}

fn on_one_line(text: &str) -> String {
    let text = without_logins(&without_colours(text)).replace(['\r', '\n'], " ").replace("```", "'''");
    without_open_tag(text.chars().take(MAX_LABEL_CHARS).collect())
}

/// In a shortened post, only the parentheses show where the labels end.
fn balanced(label: String) -> String {
    let enclosed = format!("({label})");
    if through_parentheses(&enclosed) == Some(&enclosed) { label } else { label.replace('(', "[").replace(')', "]") }
}

/// Takes out the fields that have a text, and returns those that are not internal to Grafana.
fn take_pairs(object: &mut Value, separator: &str) -> Vec<String> {
    let mut pairs = Vec::new();
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|name, value| {
            let value = text(value);
            if !value.is_empty() && !name.starts_with("__") {
                // In Kubernetes, the label `secret` names the object that the alert is about.
                let shown = if name.as_str() != "secret" && is_secret(name) { HIDDEN } else { value.as_str() };
                pairs.push(format!("{name}{separator}{shown}"));
            }
            value.is_empty()
        });
    }
    pairs
}
