//! Code and colours within a message. The page has the same rules, in `syntax.js`.
//!
//! People paste commands and logs into the chat. An `@ben` between backticks must not notify Ben, and a terminal's
//! colour codes must not hide a word from a search. So this file tells code from prose, and removes the colours.

/// The marks around a block of code.
const FENCE: &str = "```";

/// A part of a message. Code comes without its backticks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Span<'a> {
    /// Ordinary text.
    Prose(&'a str),
    /// Code within a line.
    Inline(&'a str),
    /// Code between two fences.
    Block(&'a str),
}

/// Splits a text into prose and code. Backticks that are never closed are prose.
pub fn spans(mut text: &str) -> Vec<Span<'_>> {
    let mut spans = Vec::new();
    while let Some((before, rest)) = text.split_once(FENCE)
        && let Some((code, after)) = rest.split_once(FENCE)
    {
        add_inline(before, &mut spans);
        spans.push(Span::Block(code));
        text = after;
    }
    add_inline(text, &mut spans);
    spans.retain(|span| *span != Span::Prose(""));
    spans
}

/// Removes the escape sequences that colour a program's output. Their last letter would join the next word, and so hide
/// it from mentions and searches.
pub fn without_colours(text: &str) -> String {
    let mut parts = text.split('\x1b');
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let command =
            part.strip_prefix(['[', '(']).map(|rest| rest.trim_start_matches(|c: char| matches!(c, '0'..='?')));
        match command.and_then(|rest| rest.strip_prefix(|c: char| c.is_ascii_alphabetic())) {
            Some(rest) => plain += rest,
            None => plain.extend(["\x1b", part]),
        }
    }
    plain
}

fn add_inline<'a>(text: &'a str, spans: &mut Vec<Span<'a>>) {
    let mut done = 0;
    let mut open = None;
    for (at, mark) in text.match_indices(['`', '\n']) {
        match open.take().filter(|open| open + 1 < at) {
            Some(start) if mark == "`" => {
                spans.extend([Span::Prose(&text[done..start]), Span::Inline(&text[start + 1..at])]);
                done = at + 1;
            }
            _ => open = (mark == "`").then_some(at),
        }
    }
    spans.push(Span::Prose(&text[done..]));
}

#[cfg(test)]
mod tests {
    use super::Span::{Block, Inline, Prose};
    use super::*;

    #[test]
    fn code_stands_between_backticks() {
        assert_eq!(spans("run `ls` now"), [Prose("run "), Inline("ls"), Prose(" now")]);
        assert_eq!(spans("```DELETE\n`a`\n```\nok"), [Block("DELETE\n`a`\n"), Prose("\nok")]);
    }

    #[test]
    fn backticks_that_are_not_closed_are_prose() {
        for text in ["it`s\nthat`s", "```\nopen", "``"] {
            assert_eq!(spans(text), [Prose(text)]);
        }
    }
}
