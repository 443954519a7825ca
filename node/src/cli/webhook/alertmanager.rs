//! The format of Alertmanager's webhook receiver, which Grafana sends too.

use serde_json::Value;

use super::draft::{Draft, MAX_ALERT_BYTES, bold, list, lost_calls, text, web_url};
use super::slack::replace_calls;

/// The links of an alert, with their labels.
const LINKS: [(&str, &str); 4] =
    [("Source", "generatorURL"), ("Dashboard", "dashboardURL"), ("Panel", "panelURL"), ("Silence", "silenceURL")];

/// The annotations that say what is wrong, and need no label.
const PROSE: [&str; 3] = ["summary", "description", "message"];

/// Adds a group of alerts, the firing ones first. If they are too many for all details, each gets one line.
pub(super) fn add(group: &Value, draft: &mut Draft) {
    let mut alerts: Vec<_> = list(&group["alerts"]).iter().map(|alert| (status(alert, group), alert)).collect();
    alerts.sort_by_key(|(status, _)| status == "RESOLVED");
    let resolved = alerts.iter().filter(|(status, _)| status == "RESOLVED").count();
    // Grafana's own title and message may come from a template.
    let title = text(&group["title"]);
    if alerts.len() > 1 {
        let counts = format!("{} firing, {resolved} resolved", alerts.len() - resolved);
        draft.heading(&if title.is_empty() { counts } else { format!("{title}: {counts}") });
    } else if !title.starts_with("[FIRING") && !title.starts_with("[RESOLVED") {
        draft.heading(&title);
    }
    let message = text(&group["message"]);
    if !message.starts_with("**Firing**") && !message.starts_with("**Resolved**") {
        draft.line(&replace_calls(&message));
    }
    if let Some(count @ 1..) = group["truncatedAlerts"].as_u64() {
        draft.line(&format!("The sender has left out {count} more."));
    }
    let details: Vec<_> = alerts.iter().filter_map(|(status, alert)| detailed(status, alert)).collect();
    if draft.len() + details.iter().map(|alert| alert.len() + 1).sum::<usize>() <= MAX_ALERT_BYTES {
        details.iter().for_each(|alert| draft.line(alert));
        return draft.link("", &text(&group["externalURL"]));
    }
    draft.line(&format!("Shortened to the first line of each alert.{}", lost_calls(&details.join("\n"), "")));
    draft.link("Details", &text(&group["externalURL"]));
    for (status, alert) in alerts {
        let about = PROSE.iter().map(|name| text(&alert["annotations"][name])).find(|about| !about.is_empty());
        let about = about.unwrap_or_default();
        draft.line(&format!("{} {}", headline(&status, alert), about.lines().next().unwrap_or_default()));
    }
}

fn status(alert: &Value, group: &Value) -> String {
    alert["status"].as_str().or(group["status"].as_str()).unwrap_or("firing").to_uppercase()
}

/// Returns the status, the name and the other labels.
fn headline(status: &str, alert: &Value) -> String {
    let labels: Vec<_> = pairs(&alert["labels"])
        .filter(|(name, _)| *name != "alertname")
        .map(|(name, value)| format!("{name}={value}"))
        .collect();
    let name = bold(&format!("[{status}] {}", text(&alert["labels"]["alertname"])));
    if labels.is_empty() { name } else { format!("{name} ({})", labels.join(", ")) }
}

fn detailed(status: &str, alert: &Value) -> Option<String> {
    let mut draft = Draft::default();
    draft.line(&headline(status, alert));
    let annotations = &alert["annotations"];
    PROSE.iter().for_each(|name| draft.line_once(&replace_calls(&text(&annotations[name]))));
    for (name, value) in pairs(annotations).filter(|(name, _)| !PROSE.contains(name)).chain(pairs(&alert["values"])) {
        draft.line(&format!("{name}: {}", replace_calls(&value)));
    }
    let link = |(label, field): &(&str, &str)| Some(format!("{label}: {}", web_url(&text(&alert[field]))?));
    draft.line(&LINKS.iter().filter_map(link).collect::<Vec<_>>().join(" · "));
    draft.finish()
}

/// Returns the fields of an object that are not empty, and not internal to Grafana.
fn pairs(object: &Value) -> impl Iterator<Item = (&str, String)> {
    let fields = object.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), text(value)));
    fields.filter(|(name, value)| !value.is_empty() && !name.starts_with("__"))
}
