//! The format of Slack's incoming webhooks: a text, blocks and attachments, written in *mrkdwn*.
//!
//! See <https://docs.slack.dev/messaging/formatting-message-text/>.

use serde_json::Value;

use super::draft::{Draft, bold, list, text, web_url};

/// The fields of a message. Nobody may choose the name or the place under which an alert appears, so most are ignored.
pub(super) const FIELDS: [&str; 9] =
    ["text", "blocks", "attachments", "channel", "username", "icon_emoji", "icon_url", "link_names", "mrkdwn"];

pub(super) fn add(message: &Value, draft: &mut Draft) {
    draft.line(&mrkdwn(&message["text"]));
    add_blocks(list(&message["blocks"]), draft);
    match &message["attachments"] {
        single @ Value::Object(_) => add_attachment(single, draft),
        several => list(several).iter().for_each(|attachment| add_attachment(attachment, draft)),
    }
    // These alone do not identify a format, and unknown JSON is shown whole.
    if !draft.is_empty() {
        for name in ["pretext", "body", "description"] {
            draft.line_once(&mrkdwn(&message[name]));
        }
        add_fields(list(&message["fields"]), draft);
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

/// Turns Slack's calls in a plain text into ours.
pub(super) fn replace_calls(text: &str) -> String {
    text.replace("<!channel>", "@all").replace("<!everyone>", "@all").replace("<!here>", "@here")
}

fn add_attachment(attachment: &Value, draft: &mut Draft) {
    let field = |name: &str| mrkdwn(&attachment[name]);
    draft.line(&field("pretext"));
    let before = draft.len();
    draft.heading(&field("title"));
    draft.line(&field("text"));
    add_fields(list(&attachment["fields"]), draft);
    add_blocks(list(&attachment["blocks"]), draft);
    if draft.len() == before {
        draft.line_once(&field("fallback"));
    }
    draft.link("", &text(&attachment["title_link"]));
    draft.link("Image", &text(&attachment["image_url"]));
    add_blocks(list(&attachment["actions"]), draft);
    draft.line_once(&field("footer"));
}

fn add_fields(fields: &[Value], draft: &mut Draft) {
    for field in fields {
        let value = &field["value"];
        let value = if value.is_array() || value.is_object() { value.to_string() } else { mrkdwn(value) };
        let parts = [bold(&mrkdwn(&field["title"])), value];
        draft.line(&parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(": "));
    }
}

/// Adds blocks, and the elements within them. The message's own text often repeats one.
fn add_blocks(blocks: &[Value], draft: &mut Draft) {
    for block in blocks {
        let written = mrkdwn(if block["text"].is_object() { &block["text"]["text"] } else { &block["text"] });
        match block["type"].as_str().unwrap_or_default() {
            "header" => draft.line(&bold(if draft.has(&written) { "" } else { &written })),
            "button" => draft.link(&written, &text(&block["url"])),
            "image" => draft.link(&text(&block["alt_text"]), &text(&block["image_url"])),
            "rich_text_section" | "rich_text_preformatted" | "rich_text_quote" => {
                draft.line(&list(&block["elements"]).iter().map(rich_text).collect::<String>());
            }
            _ => {
                // Uptime Kuma repeats its sentence below a label.
                let sentence = written.split_once('\n').map(|(_, rest)| rest).filter(|rest| rest.contains("] ["));
                draft.line_once(sentence.filter(|sentence| draft.has(sentence)).unwrap_or(&written));
                add_blocks(list(&block["fields"]), draft);
                add_blocks(list(&block["elements"]), draft);
                add_blocks(block.get("accessory").map_or(&[], std::slice::from_ref), draft);
            }
        }
    }
}

fn rich_text(element: &Value) -> String {
    match element["type"].as_str().unwrap_or_default() {
        "broadcast" => replace_calls(&format!("<!{}>", text(&element["range"]))),
        "link" => link(&text(&element["url"]), &text(&element["text"])),
        "emoji" => format!(":{}:", text(&element["name"])),
        _ => text(&element["text"]),
    }
}

/// Translates links, calls and entities. Templates do not escape, so any other `<` stays as it is.
fn mrkdwn(value: &Value) -> String {
    let source = text(value);
    let mut parts = source.split('<');
    let first = unescape(parts.next().unwrap_or_default());
    let translate = |part: &str| match part.split_once('>').and_then(|(tag, rest)| Some((translate_tag(tag)?, rest))) {
        Some((translated, rest)) => translated + &unescape(rest),
        None => format!("<{}", unescape(part)),
    };
    embolden(&(first + &parts.map(translate).collect::<String>()))
}

fn translate_tag(tag: &str) -> Option<String> {
    let (target, label) = tag.split_once('|').unwrap_or((tag, ""));
    let (target, label) = (unescape(target), unescape(label));
    Some(match &*target {
        "!channel" | "!everyone" => "@all".into(),
        "!here" => "@here".into(),
        _ if target.starts_with("!date^") && !label.is_empty() => label,
        _ if target.contains(char::is_whitespace) && web_url(&target).is_none() => return None,
        _ if target.starts_with(['@', '#']) && !label.is_empty() => format!("{}{label}", &target[..1]),
        _ if target.starts_with('!') && !label.is_empty() => label,
        _ if target.starts_with(['@', '#']) => target,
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
    let parts = text.split("&lt;!").map(|part| part.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"));
    parts.collect::<Vec<_>>().join("&lt;!")
}

/// Doubles the asterisks of Slack's `*bold*`, which here would mean italics. A line with code or `**` stays as it is.
fn embolden(text: &str) -> String {
    let mut in_block = false;
    let line = |line: &str| {
        let is_code = in_block || line.contains('`');
        in_block ^= line.matches("```").count() % 2 == 1;
        let parts: Vec<_> = line.split('*').collect();
        let is_emphasis = |(at, part): (usize, &&str)| match at % 2 {
            1 => !part.is_empty() && part.trim() == *part,
            _ => {
                (at == 0 || !part.starts_with(char::is_alphanumeric))
                    && (at + 1 == parts.len() || part.is_empty() || part.ends_with(char::is_whitespace))
            }
        };
        if !is_code && parts.len() % 2 == 1 && parts.iter().enumerate().all(is_emphasis) {
            parts.join("**")
        } else {
            line.into()
        }
    };
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}
