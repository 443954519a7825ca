//! The format of Slack's incoming webhooks: a text, blocks and attachments, written in *mrkdwn*.
//!
//! See <https://docs.slack.dev/messaging/formatting-message-text/>.
//!
//! Many monitoring systems can post to Slack, so accepting this format lets them post to the chat too. [`add()`]
//! flattens such a message into lines of text. For example, `*Disk full* <!here> <https://x.org|graph>` becomes
//! `**Disk full** @here graph (https://x.org)`.
//!
//! Each field is taken out of the JSON as it is shown. Those that only concern the look are dropped, and whatever is
//! left is shown too, so that an unknown field is not lost. A colour becomes a word, since it may be all that tells an
//! alarm from its recovery.

use chat::alerting::layout::is_receiver_link;
use chat::markup::without_colours;
use serde_json::Value;

use super::calls::{Spaced, replace_tags, translate_call};
use super::draft::{Draft, bold, labelled, says_more, web_url};
use super::fields::{add_rest, children, describe, discard, take, take_link, text};

/// The fields that say how a message looks, also at Discord.
const MESSAGE_STYLE: [&str; 10] = [
    "icon_emoji",
    "icon_url",
    "avatar_url",
    "link_names",
    "mrkdwn",
    "parse",
    "unfurl_links",
    "unfurl_media",
    "thread_ts",
    "tts",
];

/// The same for an attachment.
const ATTACHMENT_STYLE: [&str; 5] = ["mrkdwn_in", "callback_id", "author_icon", "footer_icon", "thumb_url"];

/// The same for a block or an element.
const BLOCK_STYLE: [&str; 9] =
    ["type", "block_id", "action_id", "style", "emoji", "verbatim", "indent", "border", "unicode"];

/// Returns true if a body has a field in which Slack expects the content of a message.
pub(super) fn is_message(json: &Value) -> bool {
    ["text", "blocks", "attachments"].iter().any(|name| json.get(name).is_some())
}

pub(super) fn add(message: &mut Value, draft: &mut Draft) {
    draft.line(&take_mrkdwn(message, "text"));
    add_blocks(message, "blocks", draft);
    for attachment in children(message, "attachments") {
        add_attachment(attachment, draft);
    }
    for embed in children(message, "embeds") {
        if let Some(rgb) = embed["color"].as_u64() {
            embed["color"] = Value::from(hue(rgb));
        }
    }
    for name in ["pretext", "body", "description"] {
        draft.line(&take_mrkdwn(message, name));
    }
    add_fields(message, draft);
    // In other JSON, a `channel` may be what the alert is about.
    if is_message(message) || ["content", "embeds"].iter().any(|name| message.get(name).is_some()) {
        discard_style(message, draft);
    }
}

/// No sender chooses an alert's author or readers. But `username` may name the host, and `channel` somebody to call.
fn discard_style(message: &mut Value, draft: &Draft) {
    discard(message, &MESSAGE_STYLE);
    let is_blank = draft.is_empty() && message.get("embeds").is_none();
    if is_blank || !text(&message["channel"]).starts_with('@') {
        discard(message, &["channel"]);
    }
    if is_blank || matches!(text(&message["username"]).to_lowercase().as_str(), "alertmanager" | "grafana") {
        discard(message, &["username"]);
    }
}

/// Returns the labels of Alertmanager's group from its default fallback, `[FIRING:2] LABELS (OTHERS) | LINK`. A title is often
/// a template, which may word one group differently each time.
pub(super) fn series(message: &Value) -> String {
    let fallback = text(&message["attachments"][0]["fallback"]);
    let title = fallback.rsplit_once(" | ").filter(|(_, link)| link.contains("/#/alerts?receiver="));
    let labels = title.and_then(|(title, _)| title.split_once("] "));
    let labels = labels.filter(|(state, _)| state.starts_with("[FIRING:") || *state == "[RESOLVED");
    labels.and_then(|(_, labels)| labels.split('(').next()).unwrap_or_default().trim().into()
}

/// Removes the attachments' timestamps, and returns true if there were any. Grafana stamps each copy as it sends it.
pub(super) fn remove_timestamps(message: &mut Value) -> bool {
    let mut had_any = false;
    for attachment in children(message, "attachments") {
        had_any |= attachment.get("ts").is_some();
        discard(attachment, &["ts"]);
    }
    had_any
}

fn add_attachment(attachment: &mut Value, draft: &mut Draft) {
    let start = draft.len();
    draft.line(&take_mrkdwn(attachment, "pretext"));
    draft.line(&take_mrkdwn(attachment, "author_name"));
    draft.heading(&take_mrkdwn(attachment, "title"));
    draft.line(&take_mrkdwn(attachment, "text"));
    add_fields(attachment, draft);
    add_blocks(attachment, "blocks", draft);
    let fallback = take_mrkdwn(attachment, "fallback");
    let link = take_link(attachment, "title_link", "");
    // Alertmanager's default ends in the title's link.
    let fallback = fallback.strip_suffix(format!(" | {link}").as_str()).unwrap_or(&fallback);
    // Its values tell the alerts of one group apart, so they must stand together.
    let identifies = is_receiver_link(&link) && fallback.ends_with(')') && !draft.as_str()[start..].contains(fallback);
    if identifies || fallback != draft.as_str() && says_more(fallback, &draft.as_str()[start..]) {
        draft.line(fallback);
    }
    draft.line(&link);
    draft.line(&take_link(attachment, "image_url", "Image"));
    add_blocks(attachment, "actions", draft);
    draft.line(&take_mrkdwn(attachment, "footer"));
    // A template may word an alarm and its recovery alike.
    let colour = take(attachment, "color");
    match colour_name(&colour) {
        "red" if draft.as_str()[start..].contains("[FIRING") => {}
        "green" if draft.as_str()[start..].contains("[RESOLVED") => {}
        name if name.is_empty() || draft.is_empty() => {}
        name => draft.line(&labelled("color", name)),
    }
    discard(attachment, &ATTACHMENT_STYLE);
    add_rest(attachment, draft);
}

fn colour_name(colour: &str) -> &str {
    match colour.trim_start_matches('#') {
        "danger" => "red",
        "warning" => "yellow",
        "good" => "green",
        hex => match u64::from_str_radix(hex, 16) {
            Ok(rgb) if hex.len() == 6 => hue(rgb),
            _ => colour,
        },
    }
}

/// Returns the nearest of the colours that senders use for a status.
fn hue(rgb: u64) -> &'static str {
    let [.., red, green, blue] = rgb.to_be_bytes();
    let least = red.min(green).min(blue);
    let most = red.max(green).max(blue);
    let spread = most - least;
    if spread < 32 {
        "grey"
    } else if most == blue {
        "blue"
    } else if most != red {
        "green"
    } else if green - least < spread / 3 {
        "red"
    } else {
        "yellow"
    }
}

fn add_fields(parent: &mut Value, draft: &mut Draft) {
    for field in children(parent, "fields") {
        let value = take_mrkdwn(field, "value") + &describe(&field["value"]);
        draft.line(&labelled(&bold(&take_mrkdwn(field, "title")), &value));
        discard(field, &["value", "short"]);
        add_rest(field, draft);
    }
}

/// Adds the blocks in a field, and the elements within them.
fn add_blocks(parent: &mut Value, name: &str, draft: &mut Draft) {
    for block in children(parent, name) {
        let kind = take(block, "type");
        let written = take_mrkdwn(block, "text") + &take_mrkdwn(&mut block["text"], "text");
        if kind == "button" {
            draft.line(&labelled(&written, &take_link(block, "url", "")));
            discard(block, &["name", "value"]);
        } else if !repeats_the_text(&written, draft) {
            draft.line(&if kind == "header" { bold(&written) } else { written });
        }
        if matches!(&*kind, "rich_text_section" | "rich_text_preformatted" | "rich_text_quote") {
            draft.line(&rich_text(block));
        }
        draft.line(&labelled(&take(block, "alt_text"), &take_link(block, "image_url", "")));
        for inner in ["text", "title", "fields", "elements", "accessory"] {
            add_blocks(block, inner, draft);
        }
        discard(block, &BLOCK_STYLE);
        add_rest(block, draft);
    }
}

/// The first block often repeats the message's own text, and Uptime Kuma repeats it below a label.
fn repeats_the_text(written: &str, draft: &Draft) -> bool {
    let sentence = written.strip_prefix("**Message**\n").filter(|sentence| sentence.contains("] ["));
    written == draft.as_str() || sentence.is_some_and(|sentence| draft.has(sentence))
}

fn rich_text(block: &mut Value) -> String {
    let mut spaced = Spaced::default();
    for element in children(block, "elements") {
        match take(element, "type").as_str() {
            "broadcast" => spaced.push_text(&format!("<!{}>", take(element, "range"))),
            "user" => spaced.push_text(&format!("<@{}>", take(element, "user_id"))),
            "link" => spaced.push_tag(&link(&take(element, "url"), &take(element, "text"))),
            "emoji" => spaced.push_text(&format!(":{}:", take(element, "name"))),
            _ => spaced.push_text(&take(element, "text")),
        }
    }
    spaced.finish()
}

/// Translates a field's links, calls and entities. Templates do not escape, so any other `<` stays as it is.
fn take_mrkdwn(object: &mut Value, name: &str) -> String {
    embolden(&replace_tags(&without_colours(&take(object, name)), translate_tag, unescape))
}

fn translate_tag(tag: &str) -> Option<String> {
    if let Some(call) = translate_call(tag) {
        return Some(unescape(&call));
    }
    let (target, label) = tag.split_once('|').unwrap_or((tag, ""));
    let target = unescape(target);
    let label = unescape(label);
    Some(match &*target {
        _ if target.starts_with("!date^") && !label.is_empty() => label,
        _ if target.contains(char::is_whitespace) && web_url(&target).is_none() => return None,
        _ if target.starts_with('#') && !label.is_empty() => format!("#{label}"),
        _ if target.starts_with('!') && !label.is_empty() => label,
        _ if target.starts_with('#') => target,
        _ if web_url(&target).is_some() || target.starts_with("mailto:") => link(&target, &label),
        _ => return None,
    })
}

/// Shows a link's target beside its label, so that no label can disguise it.
fn link(target: &str, label: &str) -> String {
    let url = web_url(target).unwrap_or_else(|| target.into());
    if label.is_empty() || label == target { url } else { format!("{label} ({url})") }
}

/// An escaped call stays so, because it would otherwise call everyone.
fn unescape(text: &str) -> String {
    let unescape_part = |part: &str| {
        let plain = part.strip_suffix("&lt;!").unwrap_or(part);
        plain.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&") + &part[plain.len()..]
    };
    text.split_inclusive("&lt;!").map(unescape_part).collect()
}

/// Doubles the asterisks of Slack's `*bold*`, which here would mean italics. A line with code or `**` stays as it is.
fn embolden(text: &str) -> String {
    let mut in_block = false;
    let line = |line: &str| {
        let is_code = in_block || line.contains('`');
        in_block ^= line.matches("```").count() % 2 == 1;
        let marks = line.matches('*').count();
        let is_emphasis = |(at, part): (usize, &str)| match at % 2 {
            1 => !part.is_empty() && part.trim() == part,
            _ => {
                (at == 0 || !part.starts_with(char::is_alphanumeric))
                    && (at == marks || part.is_empty() || part.ends_with(char::is_whitespace))
            }
        };
        if !is_code && marks.is_multiple_of(2) && line.split('*').enumerate().all(is_emphasis) {
            line.replace('*', "**")
        } else {
            line.into()
        }
    };
    text.split_inclusive('\n').map(line).collect()
}
