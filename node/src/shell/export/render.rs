//! The history as a document (pure). Whatever people wrote stays text or code in it: no image, no script, and no
//! link other than a bare address that a Markdown renderer recognises.
//!
//! `folkmoot export` writes the chat as Markdown, HTML or lines of JSON, for example as the record of an incident. It
//! calls [`head()`], then [`entry()`] for each message, and then [`foot()`], so it never holds the whole document.
//!
//! Any guest or webhook may have written a message, and the document is opened elsewhere. So a message that contains
//! `![](http://...)` or `<script>` is escaped, and each stays within its own quote, where it cannot imitate another
//! author's heading.

use chat::markup::{Span, spans};
use folkmoot::text;

use super::entry::Entry;
use crate::options::Format;

const HTML_HEAD: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<style>
:root { color-scheme: light dark; font: 16px/1.45 system-ui, sans-serif; max-width: 50rem; margin: auto; padding: 1rem; }
article { margin: 1rem 0; } :target { outline: 2px solid; outline-offset: .5rem; }
pre { margin: 0; overflow-x: auto; } pre, code { background: #8882; }
div { white-space: pre-wrap; overflow-wrap: anywhere; unicode-bidi: plaintext; border-left: 2px solid gray; padding-left: .75rem; }
</style>
"#;

pub(super) fn head(format: Format, title: &str) -> String {
    match format {
        Format::Markdown => format!("# {}\n\n", markdown(title).replace(" #", " \\#").replace("\t#", "\t\\#")),
        Format::Html => format!("{HTML_HEAD}<title>{0}</title>\n<main>\n<h1>{0}</h1>\n", html(title)),
        Format::Jsonl => String::new(),
    }
}

pub(super) fn foot(format: Format) -> &'static str {
    if format == Format::Html { "</main>\n</html>\n" } else { "" }
}

/// `link` leads to the copy of its file, and `json` is the same entry as the member wrote it.
pub(super) fn entry(format: Format, entry: &Entry, link: Option<&str>, json: &str) -> String {
    let Entry { index, sent_at, file, room, replaces, original, .. } = entry;
    let place = index.map_or("unconfirmed".into(), |index| format!("#{index}"));
    let escape = if format == Format::Html { html } else { markdown };
    let file = match (file, link) {
        (Some(file), Some(link)) if format == Format::Html => {
            format!(r#" · <a href="{link}" download>file {}</a>"#, html(&file.id))
        }
        (Some(file), Some(link)) => format!(" · [file {}]({link})", escape(&file.id)),
        (file, _) => file.as_ref().map(|file| format!(" · file {}", escape(&file.id))).unwrap_or_default(),
    };
    let room = room.as_ref().map(|room| format!(" · in #{}", escape(room))).unwrap_or_default();
    let edited = match original {
        _ if replaces.is_empty() => String::new(),
        Some(original) => format!(" · edited, first sent {}", escape(&original.sent_at)),
        None => " · edited".into(),
    };
    let about = format!("{} · {place}{room}{edited}{file}", escape(sent_at));
    match format {
        Format::Jsonl => format!("{json}\n"),
        Format::Markdown => markdown_entry(entry, &about),
        Format::Html => html_entry(entry, &about),
    }
}

/// A reaction stands outside the quote, where no message can imitate it.
fn markdown_entry(entry: &Entry, about: &str) -> String {
    let earlier: String = entry.replaces.iter().map(|id| format!(" · replaces {}", markdown(id))).collect();
    let reply = entry.reply_to.as_ref().map(|id| format!(" · in reply to {}", markdown(id))).unwrap_or_default();
    let body = match entry.action() {
        Some(action) => markdown(&action),
        None => format!("> {}", markdown_text(entry.body()).replace('\n', "\n> ")),
    };
    format!("**{}** · {about} · {}{earlier}{reply}\n\n{body}\n\n", markdown(&entry.from), markdown(&entry.id))
}

fn html_entry(entry: &Entry, about: &str) -> String {
    // Replies may link to any version.
    let earlier: String = entry.replaces.iter().map(|id| format!(r#"<span id="{}"></span>"#, html(id))).collect();
    let reply = entry.reply_to.as_ref().map(|id| format!(r##" · <a href="#{}">in reply</a>"##, html(id)));
    let head = format!("<b><bdi>{}</bdi></b> <small>{about}{}</small>", html(&entry.from), reply.unwrap_or_default());
    let body = match entry.action() {
        Some(action) => format!("<br><i>{}</i>", html(&action)),
        None => format!("<div>{}</div>", html_text(entry.body())),
    };
    format!("<article id=\"{}\">{earlier}{head}{body}</article>\n", html(&entry.id))
}

fn html_text(text: &str) -> String {
    let span = |span| match span {
        Span::Inline(code) => format!("<code>{}</code>", html(code)),
        Span::Block(code) => format!("<pre><code>{}</code></pre>", lines(trimmed(code), html, "\n")),
        Span::Prose(prose) => lines(prose, html, "\n"),
    };
    spans(text).into_iter().map(span).collect()
}

/// Markdown has no escapes within code, so the marks around it must hold: none touches another backtick.
fn markdown_text(text: &str) -> String {
    let mut written = String::new();
    let mut spans = spans(text.trim_end_matches(['\r', '\n'])).into_iter().peekable();
    while let Some(span) = spans.next() {
        match span {
            Span::Prose(prose) => {
                // A blank after code is no indentation.
                let (gap, rest) = prose.split_at(usize::from(written.ends_with('`') && prose.starts_with(' ')));
                let touches_code = matches!(spans.peek(), Some(Span::Inline(_)));
                written += gap;
                written += &confine_urls(&lines(rest, escape_markdown, "  \n"), touches_code);
            }
            Span::Inline(code) => {
                let gap = if written.ends_with('`') { " " } else { "" };
                // A renderer strips one space from each end, unless there is nothing else.
                let is_padded = code.starts_with(' ') && code.ends_with(' ') && code.contains(|c| c != ' ');
                let pad = if is_padded { " " } else { "" };
                written += &format!("{gap}`{pad}{}{pad}`", visible(code));
            }
            // No block contains three backticks in a row.
            Span::Block(code) => written += &format!("\n```\n{}\n```\n", lines(trimmed(code), visible, "\n")),
        }
    }
    written
}

fn lines(text: &str, escape: fn(&str) -> String, separator: &str) -> String {
    text.split('\n').map(|line| escape(line.trim_end_matches('\r'))).collect::<Vec<_>>().join(separator)
}

fn trimmed(code: &str) -> &str {
    code.trim_matches(['\r', '\n'])
}

fn visible(line: &str) -> String {
    line.chars().map(|c| written_out(c).unwrap_or_else(|| c.into())).collect()
}

/// Tabs and direction marks stay, and other invisible characters are written out.
fn written_out(c: char) -> Option<String> {
    let stays = matches!(c, '\t' | '\u{61c}' | '\u{200e}' | '\u{200f}');
    (text::acts_unseen(c) && !stays).then(|| c.escape_unicode().to_string())
}

/// Escapes one line.
fn escape_with(line: &str, special: impl Fn(usize, char) -> Option<String>) -> String {
    let escape = |(at, c): (usize, char)| match c {
        '&' => "&amp;".into(),
        '<' => "&lt;".into(),
        '>' => "&gt;".into(),
        _ => written_out(c).or_else(|| special(at, c)).unwrap_or_else(|| c.into()),
    };
    line.char_indices().map(escape).collect()
}

fn html(line: &str) -> String {
    escape_with(line, |_, c| matches!(c, '"' | '\'').then(|| format!("&#{};", u32::from(c))))
}

/// Escapes a name or an id, which markup may follow.
fn markdown(field: &str) -> String {
    confine_urls(&escape_markdown(field), true)
}

/// GitHub's Markdown takes all from a bare URL to the next space literally, even escapes and the backtick that opens code.
/// Where that would matter, this keeps the URL from being recognised.
fn confine_urls(escaped: &str, markup_follows: bool) -> String {
    let confine = |word: &str| {
        if word.contains(['\\', '&']) || (markup_follows && !word.ends_with(' ')) {
            word.replace("://", ":\\//").replace("www.", "www\\.")
        } else {
            word.into()
        }
    };
    escaped.split_inclusive(' ').map(confine).collect()
}

fn escape_markdown(line: &str) -> String {
    let indent = line.len() - line.trim_start_matches([' ', '\t']).len();
    let digits = line.len() - line.trim_start_matches(|c: char| c.is_ascii_digit()).len();
    escape_with(line, |at, c| match c {
        ' ' if at < indent => Some("&nbsp;".into()),
        '\t' if at < indent => Some("&nbsp;".repeat(4)),
        '\\' | '`' | '*' | '_' | '[' | ']' | '|' | '~' | '$' => Some(format!("\\{c}")),
        '#' | '-' | '+' | '=' if at == 0 => Some(format!("\\{c}")),
        // A line such as `:-:` would turn the one above it into a table.
        ':' if at == 0 && line.starts_with(":-") => Some("\\:".into()),
        '.' | ')' if at == digits && at > 0 => Some(format!("\\{c}")),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rendered(format: Format, text: &str) -> String {
        let entry = serde_json::json!({"index": 1, "sent_at": "t", "id": "i", "from": "<b>\"*", "text": text});
        super::entry(format, &serde_json::from_value(entry).unwrap(), None, "")
    }

    #[test]
    fn markup_stays_text_in_html() {
        let shown = rendered(Format::Html, "</p><script>a</script>\n\u{202e}&amp;");
        assert!(shown.contains("<bdi>&lt;b&gt;&#34;*</bdi>"), "{shown}");
        assert!(shown.contains("<div>&lt;/p&gt;&lt;script&gt;a&lt;/script&gt;\n\\u{202e}&amp;amp;</div>"), "{shown}");
    }

    #[test]
    fn code_stays_code_and_cannot_break_out() {
        let text = "see `<b>``<i>`:```DELETE *\n  </pre>\r~~~\n```<u>";
        let html = "<code>&lt;b&gt;</code><code>&lt;i&gt;</code>:<pre><code>DELETE *\n  &lt;/pre&gt;\\u{d}~~~</code></pre>&lt;u&gt;";
        assert!(rendered(Format::Html, text).contains(html));
        let markdown = "> see `<b>` `<i>`:\n> ```\n> DELETE *\n>   </pre>\\u{d}~~~\n> ```\n> &lt;u&gt;\n\n";
        assert!(rendered(Format::Markdown, text).ends_with(markdown));
    }

    #[test]
    fn no_line_of_a_text_leaves_its_quote_or_becomes_markup_in_markdown() {
        let shown = rendered(Format::Markdown, "![x](http://a)\n\n**bob** <i>\r# h\n1. `a`\n  b\n---");
        let quote = "> !\\[x\\](http:\\//a)  \n>   \n> \\*\\*bob\\*\\* &lt;i&gt;\\u{d}# h  \n> 1\\. `a`  \n> &nbsp;&nbsp;b  \n> \\---\n\n";
        assert_eq!(shown, format!("**&lt;b&gt;\"\\*** · t · #1 · i\n\n{quote}"));
    }
}
