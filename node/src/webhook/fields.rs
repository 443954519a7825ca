//! The reading of JSON that may lack anything. A format takes out what it shows, and [`add_rest`] shows what is left.
//!
//! Monitoring systems post alerts as JSON, which becomes a chat message. Their fields vary between versions and
//! templates, and an alert must not be refused for an odd one. So these functions never fail, and return an empty text
//! for what is missing.
//!
//! Reading a field removes it. If a sender adds `"runbook":"https://..."`, which no format knows, it is still there at
//! the end, and appears as the line `runbook: https://...`. A field whose name suggests a credential is hidden.

use serde_json::Value;

use super::credentials::{HIDDEN, is_secret};
use super::draft::{Draft, labelled, web_url};

/// The fields in which senders usually put an alert's text.
pub(super) const TEXT_FIELDS: [&str; 6] = ["text", "title", "message", "msg", "content", "body"];

/// Returns a string, a number or a truth value as text, and nothing for anything else.
pub(super) fn text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Number(_) | Value::Bool(_) => value.to_string(),
        _ => String::new(),
    }
}

/// Returns the items of an array, and none for anything else.
pub(super) fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Takes a field's [`text`] out. An array or an object stays.
pub(super) fn take(object: &mut Value, name: &str) -> String {
    match object.get_mut(name) {
        Some(value) if !value.is_array() && !value.is_object() => text(&value.take()),
        _ => String::new(),
    }
}

/// Takes a field out if it leads to a web page, and returns it behind a label.
pub(super) fn take_link(object: &mut Value, name: &str, label: &str) -> String {
    let Some(url) = web_url(&text(&object[name])) else { return String::new() };
    discard(object, &[name]);
    labelled(label, &url)
}

/// Returns the objects in a field, which may hold an array or a single one.
pub(super) fn children<'a>(object: &'a mut Value, name: &str) -> Vec<&'a mut Value> {
    match object.get_mut(name) {
        Some(Value::Array(items)) => items.iter_mut().filter(|item| item.is_object()).collect(),
        Some(single) if single.is_object() => vec![single],
        _ => Vec::new(),
    }
}

/// Drops fields that are not meant for readers.
pub(super) fn discard(object: &mut Value, names: &[&str]) {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|name, _| !names.contains(&name.as_str()));
    }
}

/// Takes out all that is left, and adds a line for each field or item.
pub(super) fn add_rest(value: &mut Value, draft: &mut Draft) {
    for part in parts(&value.take()) {
        draft.line(&part);
    }
}

/// Returns any value as prose, in which a mention calls.
pub(super) fn describe(value: &Value) -> String {
    let joined = parts(value).join(", ");
    if value.is_object() && !joined.is_empty() { format!("({joined})") } else { joined }
}

fn parts(value: &Value) -> Vec<String> {
    let mut parts: Vec<String> = match value {
        Value::Object(fields) => fields.iter().map(|(name, field)| describe_field(name, field)).collect(),
        Value::Array(items) => items.iter().map(describe).collect(),
        Value::String(word) if !word.contains(char::is_whitespace) && !word.contains("<@") && !word.contains("<!") => {
            vec![web_url(word).unwrap_or_else(|| word.clone())]
        }
        other => vec![text(other)],
    };
    parts.retain(|part| !part.trim().is_empty());
    parts
}

fn describe_field(name: &str, value: &Value) -> String {
    let described = describe(value);
    if described.is_empty() {
        described
    } else if is_secret(name) {
        labelled(name, HIDDEN)
    } else {
        labelled(name, &described)
    }
}
