//! Unwraps the body of a post to a webhook, to get at the text or the JSON of its alert.
//!
//! The same alert may arrive as `{"text":"disk full"}`, as the form `payload=%7B...`, as `text=disk+full`, or in a
//! multipart form. Senders label these wrongly, so [`open()`] goes by the body's shape and not by its `Content-Type`.
//! What fits no shape is taken as plain text.
//!
//! Scripts often build their JSON by pasting strings together. An alert should not be lost for that, so [`parse()`]
//! mends the usual flaws and tries again.

use std::collections::BTreeMap;

use folkmoot::internal::charset::{self, Encoding, Source};
use percent_encoding::percent_decode_str;
use serde_json::{Map, Value};

use super::credentials::is_secret;
use super::fields::TEXT_FIELDS;
use super::{Unreadable, tree};

/// The most fields of a form. Each takes a few hundred bytes of memory, however short it is.
pub(super) const MAX_FORM_FIELDS: usize = 100_000;

/// Returns the content of a body. Slack's senders may put it into the form field `payload`, scripts into `text`, and Uptime
/// Kuma into the only part of a multipart form. A form with several fields becomes a JSON object.
pub(super) fn open(body: &[u8], encoding: Option<&'static Encoding>) -> Result<String, Unreadable> {
    let decoded = charset::decode(body, Source::Request(encoding));
    let body = decoded.text.trim_matches(['\r', '\n']);
    // `curl -d` encodes nothing.
    let unencoded =
        body.strip_prefix("payload=").filter(|json| json.starts_with('{') && matches!(parse(json), Some(Ok(_))));
    let form = || multipart(body).or_else(|| urlencoded(body, encoding)).map(content_of);
    unencoded.map(|json| Ok(json.into())).or_else(form).unwrap_or_else(|| Ok(body.into()))
}

/// `curl` declares any text as a form, so only the shape and a known field tell them apart.
fn urlencoded(body: &str, encoding: Option<&'static Encoding>) -> Option<Vec<(String, String)>> {
    let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.%".contains(c));
    let is_field = |field: &str| field.split_once('=').is_some_and(|(name, _)| is_name(name));
    if !body.split_terminator('&').all(is_field) {
        return None;
    }
    // A form in UTF-16 escapes the bytes of UTF-8.
    let escaped_in = encoding.map(Encoding::output_encoding);
    let fields = || body.split_terminator('&').filter_map(|field| decode_field(field, escaped_in));
    // A blank suggests prose, but showing the body as it is must not reveal a credential.
    if body.contains(char::is_whitespace) && !fields().any(|(name, _)| is_secret(&name)) {
        return None;
    }
    let is_known = fields().any(|(name, _)| name == "payload" || TEXT_FIELDS.contains(&name.as_str()));
    is_known.then(|| fields().take(MAX_FORM_FIELDS + 1).collect())
}

/// Decodes one `name=value` of a form or a query. A field with a blank was not encoded.
pub(crate) fn decode_field(field: &str, encoding: Option<&'static Encoding>) -> Option<(String, String)> {
    let (name, value) = field.split_once('=')?;
    if field.contains(char::is_whitespace) {
        return Some((name.to_owned(), value.to_owned()));
    }
    let unescape = |text: &str| {
        let bytes: Vec<u8> = percent_decode_str(&text.replace('+', " ")).collect();
        charset::decode(&bytes, Source::Request(encoding)).text.into_owned()
    };
    Some((unescape(name), unescape(value)))
}

fn multipart(body: &str) -> Option<Vec<(String, String)>> {
    let (boundary, rest) = body.split_once("\r\n").filter(|(boundary, _)| boundary.starts_with("--"))?;
    let parts = rest.strip_suffix("--")?.strip_suffix(boundary)?.strip_suffix("\r\n")?;
    let field = |part: &str| {
        let (head, value) = part.split_once("\r\n\r\n")?;
        let name = head.split_once(" name=").and_then(|(_, rest)| rest.split([';', '\r']).next()).unwrap_or_default();
        let is_field = head.to_ascii_lowercase().contains("content-disposition: form-data");
        is_field.then(|| (name.trim_matches('"').to_owned(), value.to_owned()))
    };
    let separator = format!("\r\n{boundary}\r\n");
    parts.split(separator.as_str()).take(MAX_FORM_FIELDS + 1).map(field).collect()
}

fn content_of(form: Vec<(String, String)>) -> Result<String, Unreadable> {
    if form.len() > MAX_FORM_FIELDS {
        return Err(Unreadable::TooManyFields);
    }
    if let [(_, only)] = form.as_slice() {
        return Ok(only.clone());
    }
    let mut object = Map::new();
    let mut texts = BTreeMap::<String, Vec<String>>::new();
    for (name, value) in form {
        match object.is_empty().then(|| parse(&value)).flatten() {
            Some(Ok(Value::Object(payload))) => object = payload,
            _ => texts.entry(name).or_default().push(value),
        }
    }
    for (name, lines) in texts {
        let mut value = Value::String(lines.join("\n"));
        if let Some(other) = object.remove(&name) {
            value = Value::Array(vec![other, value]);
        }
        object.insert(name, value);
    }
    Ok(Value::Object(object).to_string())
}

/// Parses content that begins like JSON; `[FIRING] disk` does not. Like Slack, it accepts the line breaks and tabs that
/// scripts leave in strings, and an emoji that was cut in half.
pub(super) fn parse(content: &str) -> Option<serde_json::Result<Value>> {
    let start = content.trim_start();
    let inner = start.strip_prefix('[').map(str::trim_start);
    let is_json = start.starts_with('{') || inner.is_some_and(|inner| inner.starts_with(['{', '[', ']']));
    is_json.then(|| tree::parse(content).or_else(|error| tree::parse(&mend(content)).or(Err(error))))
}

fn mend(mut json: &str) -> String {
    let mut mended = String::with_capacity(json.len());
    let mut in_string = false;
    let unit = |text: &str, at: usize| u16::from_str_radix(text.get(at..at + 6)?.strip_prefix("\\u")?, 16).ok();
    while let Some(c) = json.chars().next() {
        let (length, replacement) = match (c, unit(json, 0), unit(json, 6)) {
            (_, Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => (12, None),
            (_, Some(0xd800..=0xdfff), _) => (6, Some(char::REPLACEMENT_CHARACTER)),
            ('\\', ..) if json[1..].starts_with(['\\', '"']) => (2, None),
            _ => (c.len_utf8(), Some(c).filter(|c| in_string && *c < ' ')),
        };
        match replacement {
            Some(c) => mended += &format!("\\u{:04x}", u32::from(c)),
            None => mended += &json[..length],
        }
        in_string ^= c == '"';
        json = &json[length..];
    }
    mended
}
