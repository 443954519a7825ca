//! The history as a document (pure). Whatever people wrote stays text in it: no markup, link, image or script.

use serde::Deserialize;

use crate::cli::command::text::history::File;
use crate::cli::options::Format;
use crate::text;

/// A message, as the reply to `history` has it.
#[derive(Deserialize)]
pub(super) struct Entry {
    pub(super) index: Option<u64>,
    pub(super) sent_at: String,
    id: String,
    from: String,
    text: String,
    reply_to: Option<String>,
    file: Option<File>,
}

const HTML_HEAD: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
:root { color-scheme: light dark; font: 16px/1.45 system-ui, sans-serif; max-width: 50rem; margin: auto; padding: 1rem; }
article { margin: 1rem 0; } :target { outline: 2px solid; outline-offset: .5rem; }
p { margin: 0; white-space: pre-wrap; overflow-wrap: anywhere; unicode-bidi: plaintext; border-left: 2px solid gray; padding-left: .75rem; }
</style>
"#;

pub(super) fn head(format: Format, group: &str) -> String {
    match format {
        Format::Markdown => format!("# {}\n\n", markdown(group)),
        Format::Html => format!("{HTML_HEAD}<title>{0}</title>\n<main>\n<h1>{0}</h1>\n", html(group)),
        Format::Jsonl => String::new(),
    }
}

pub(super) fn foot(format: Format) -> &'static str {
    if format == Format::Html { "</main>\n</html>\n" } else { "" }
}

/// `json` is the same entry as the member wrote it.
pub(super) fn entry(format: Format, entry: &Entry, json: &str) -> String {
    let Entry { index, sent_at, id, from, text, reply_to, file } = entry;
    let place = index.map_or("unconfirmed".into(), |index| format!("#{index}"));
    let escape = if format == Format::Html { html } else { markdown };
    let file = file.as_ref().map(|file| format!(" · file {}", escape(&file.id))).unwrap_or_default();
    let about = format!("{} · {place}{file}", escape(sent_at));
    match format {
        Format::Jsonl => format!("{json}\n"),
        Format::Markdown => {
            let reply = reply_to.as_ref().map(|id| format!(" · in reply to {}", markdown(id))).unwrap_or_default();
            let lines: Vec<_> = text.lines().map(markdown).collect();
            format!("**{}** · {about} · {}{reply}\n\n> {}\n\n", markdown(from), markdown(id), lines.join("  \n> "))
        }
        Format::Html => {
            let reply =
                reply_to.as_ref().map(|id| format!(r##" · <a href="#{}">in reply</a>"##, html(id))).unwrap_or_default();
            let lines: Vec<_> = text.split('\n').map(|line| html(line.trim_end_matches('\r'))).collect();
            let head = format!("<b><bdi>{}</bdi></b> <small>{about}{reply}</small>", html(from));
            format!("<article id=\"{}\">{head}<p>{}</p></article>\n", html(id), lines.join("\n"))
        }
    }
}

/// Escapes one line. Tabs and direction marks stay, and other invisible characters are written out.
fn escape_with(line: &str, special: impl Fn(usize, char) -> Option<String>) -> String {
    let escape = |(at, c): (usize, char)| match c {
        '&' => "&amp;".into(),
        '<' => "&lt;".into(),
        '>' => "&gt;".into(),
        _ if text::acts_unseen(c) && !matches!(c, '\t' | '\u{61c}' | '\u{200e}' | '\u{200f}') => {
            c.escape_unicode().to_string()
        }
        _ => special(at, c).unwrap_or_else(|| c.into()),
    };
    line.char_indices().map(escape).collect()
}

fn html(line: &str) -> String {
    escape_with(line, |_, c| matches!(c, '"' | '\'').then(|| format!("&#{};", u32::from(c))))
}

fn markdown(line: &str) -> String {
    let indent = line.len() - line.trim_start_matches([' ', '\t']).len();
    let digits = line.len() - line.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    escape_with(line, |at, c| match c {
        ' ' if at < indent => Some("&nbsp;".into()),
        '\t' if at < indent => Some("&nbsp;".repeat(4)),
        '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '~' | '$' => Some(format!("\\{c}")),
        '#' | '-' | '+' | '=' if at == 0 => Some(format!("\\{c}")),
        '.' | ')' if at == digits && at > 0 => Some(format!("\\{c}")),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rendered(format: Format, text: &str) -> String {
        let entry = serde_json::json!({"index": 1, "sent_at": "t", "id": "i", "from": "<b>\"*", "text": text});
        super::entry(format, &serde_json::from_value(entry).unwrap(), "")
    }

    #[test]
    fn markup_stays_text_in_html() {
        let shown = rendered(Format::Html, "</p><script>a</script>\n\u{202e}&amp;");
        assert!(shown.contains("<bdi>&lt;b&gt;&#34;*</bdi>"), "{shown}");
        assert!(shown.contains("<p>&lt;/p&gt;&lt;script&gt;a&lt;/script&gt;\n\\u{202e}&amp;amp;</p>"), "{shown}");
    }

    #[test]
    fn no_line_of_a_text_leaves_its_quote_or_becomes_markup_in_markdown() {
        let shown = rendered(Format::Markdown, "![x](http://a)\n\n**bob** <i>\r# h\n1. `a`\n  b\n---");
        let quote = "> !\\[x\\](http://a)  \n>   \n> \\*\\*bob\\*\\* &lt;i&gt;\\u{d}# h  \n> 1\\. \\`a\\`  \n> &nbsp;&nbsp;b  \n> \\---\n\n";
        assert_eq!(shown, format!("**&lt;b&gt;\"\\*** · t · #1 · i\n\n{quote}"));
    }
}
