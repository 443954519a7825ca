//! The Markdown export, as GitHub's own renderer reads it.

use std::fs;
use std::process::Command;

use chat::markup::{Span, spans};
use serde_json::json;

use super::render;
use crate::options::Format;

/// Every sequence of three of these is tried.
const PIECES: [&str; 28] = [
    "https://a.example/",
    "www.a.example",
    "al@a.example",
    "`<img src=x>`",
    "` a|b `",
    "```",
    "`",
    "\\",
    "<i>",
    "&lt;",
    "![a](b)",
    "[^1]:",
    "*",
    "_",
    "~~",
    "|",
    ":-:",
    "-",
    "=",
    "#",
    "1.",
    ">",
    "(",
    "a",
    " ",
    "\t",
    "\n",
    "\n\n",
];

#[test]
fn any_message_is_rendered_as_its_text_and_its_code() {
    let texts = samples();
    let Some(pages) = to_html(texts.iter().map(|text| entry("al", text))) else { return };
    for (text, page) in texts.iter().zip(pages) {
        let (_, quote) = page.split_once("<blockquote>").unwrap();
        let quote = quote.strip_suffix("</blockquote>\n").unwrap();
        let mut wanted = String::new();
        for span in spans(text) {
            match span {
                Span::Prose(part) | Span::Block(part) => wanted += part,
                Span::Inline(code) => {
                    assert!(unescape(quote).contains(&format!("<code>{code}</code>")), "{text:?}: {quote}");
                    wanted += code;
                }
            }
        }
        assert_shows(quote, &["p", "br", "pre", "code", "a"], &wanted);
    }
}

#[test]
fn the_names_of_the_group_and_the_author_are_rendered_as_text() {
    let mut names = samples();
    names.retain(|name| !name.contains('\n') && name.trim() == name);
    let document = |name: &String| render::head(Format::Markdown, name) + &entry(name, "Hi");
    let Some(pages) = to_html(names.iter().map(document)) else { return };
    for (name, page) in names.iter().zip(pages) {
        assert_shows(&page, &["h1", "p", "strong", "blockquote", "a"], &format!("{name} {name} · t · #1 · i Hi"));
    }
}

#[test]
fn a_url_that_needs_no_escapes_stays_as_it_is() {
    let text = "see https://a.example/b?c=1 or www.a.example";
    assert!(entry("al", text).contains(text));
}

fn samples() -> Vec<String> {
    let extend = |start: String| PIECES.map(|piece| format!("{start}{piece}"));
    PIECES.into_iter().map(String::from).flat_map(extend).flat_map(extend).collect()
}

fn entry(from: &str, text: &str) -> String {
    let entry = json!({"index": 1, "sent_at": "t", "id": "i", "from": from, "text": text});
    render::entry(Format::Markdown, &serde_json::from_value(entry).unwrap(), None, "")
}

/// Renders all documents in one run. Returns `None` where the renderer is missing, and says so.
fn to_html(documents: impl Iterator<Item = String>) -> Option<Vec<String>> {
    const SEPARATOR: &str = "<!-- next -->\n";
    let documents: Vec<_> = documents.collect();
    let file = tempfile::NamedTempFile::new().unwrap();
    fs::write(&file, documents.join(SEPARATOR)).unwrap();
    let options = "--unsafe -e autolink -e footnotes -e strikethrough -e table -e tasklist";
    let Ok(output) = Command::new("cmark-gfm").args(options.split(' ')).arg(file.path()).output() else {
        testkit::skip("cmark-gfm is missing (apt-get install cmark-gfm)");
        return None;
    };
    let pages: Vec<_> = String::from_utf8(output.stdout).unwrap().split(SEPARATOR).map(String::from).collect();
    assert_eq!(pages.len(), documents.len());
    Some(pages)
}

/// Asserts that HTML has only these elements and, apart from white space, this text.
fn assert_shows(html: &str, elements: &[&str], wanted: &str) {
    let mut shown = String::new();
    for part in html.split('<').skip(1) {
        let (tag, text) = part.split_once('>').unwrap();
        let element = tag.trim_start_matches('/').split(' ').next().unwrap();
        assert!(elements.contains(&element), "{wanted:?}: {html}");
        shown += &unescape(text);
    }
    assert_eq!(shown.replace(char::is_whitespace, ""), wanted.replace(char::is_whitespace, ""), "{html}");
}

fn unescape(html: &str) -> String {
    html.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&")
}
