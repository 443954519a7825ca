//! Reactions: replies that consist of `[+]` or `[-]` and one emoji or the word `ack`.

use group::text;
use thiserror::Error;
use unicode_properties::{EmojiStatus, UnicodeEmoji as _};
use unicode_segmentation::UnicodeSegmentation as _;

use crate::annotation::Annotation;
use crate::label;

/// The longest emoji in bytes. Unicode's longest sequence has 35.
const MAX_EMOJI_BYTES: usize = 64;

/// Asks for the colourful form of the character before it. Keyboards disagree on when to send it.
const SELECTOR: char = '\u{fe0f}';

/// Turns the digit before it into an emoji.
const KEYCAP: char = '\u{20e3}';

/// A reaction to a message. Each person's last one with each emoji counts.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Reaction {
    /// [`ACK`](Self::ACK), or an emoji in its fully qualified form (Unicode Technical Standard 51, ED-18).
    pub with: String,
    /// False if it withdraws an earlier one.
    pub is_on: bool,
}

/// A text that nobody can react with.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("`{}` is not a reaction: give exactly one emoji, `+1`, `-1` or `ack`", text::quote(.0))]
pub struct ReactionError(String);

impl Reaction {
    /// The reaction of somebody who takes an alert.
    pub const ACK: &str = "ack";

    /// Creates a reaction. `+1` and `-1` stand for the thumbs, which are hard to type in a terminal.
    ///
    /// # Errors
    ///
    /// `with` is none of these, nor one emoji, nor `ack`.
    pub fn new(with: &str, is_on: bool) -> Result<Self, ReactionError> {
        let meant = match with {
            "+1" => "👍",
            "-1" => "👎",
            other => other,
        };
        Ok(Self { with: normalise(meant).ok_or_else(|| ReactionError(with.into()))?, is_on })
    }

    /// Returns the reaction that a message is, if any. Its room need not be known, or a late fact would make it call.
    pub fn of(text: &str, annotation: &Annotation) -> Option<Self> {
        annotation.reply_to?;
        let (is_on, with) = match label::strip(text).split_at_checked(4)? {
            ("[+] ", with) => (true, with),
            ("[-] ", with) => (false, with),
            _ => return None,
        };
        Some(Self { with: normalise(with)?, is_on })
    }

    /// Returns the text of its message, without a label.
    pub fn text(&self) -> String {
        format!("[{}] {}", if self.is_on { '+' } else { '-' }, self.with)
    }
}

fn normalise(with: &str) -> Option<String> {
    if with.eq_ignore_ascii_case(Reaction::ACK) {
        return Some(Reaction::ACK.into());
    }
    // Checked again because the selectors make it longer.
    is_emoji(with).then(|| qualify(with)).filter(|qualified| is_emoji(qualified))
}

fn is_emoji(text: &str) -> bool {
    text.len() <= MAX_EMOJI_BYTES
        && text.graphemes(true).count() == 1
        && text.starts_with(|c: char| c.is_emoji_char() && (!c.is_ascii() || text.ends_with(KEYCAP)))
        && text.chars().all(|c| c.is_emoji_char_or_emoji_component())
}

/// Puts a selector after exactly those characters that need one.
fn qualify(emoji: &str) -> String {
    use EmojiStatus::{EmojiModifierBase, EmojiOther, EmojiOtherAndEmojiComponent};
    let is_skin_tone = |c: &char| c.emoji_status() == EmojiStatus::EmojiPresentationAndModifierAndEmojiComponent;
    let mut qualified = String::new();
    let mut chars = emoji.chars().filter(|c| *c != SELECTOR).peekable();
    while let Some(c) = chars.next() {
        qualified.push(c);
        let is_text_by_default =
            matches!(c.emoji_status(), EmojiModifierBase | EmojiOther | EmojiOtherAndEmojiComponent);
        if is_text_by_default && !chars.peek().is_some_and(is_skin_tone) {
            qualified.push(SELECTOR);
        }
    }
    qualified
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_emoji_is_the_same_reaction_from_every_keyboard() {
        for emoji in ["👍", "👍🏽", "❤\u{fe0f}", "✌🏽", "🇩🇪", "1\u{fe0f}\u{20e3}", "🤷\u{200d}♀\u{fe0f}"]
        {
            for typed in [emoji.to_owned(), emoji.replace(SELECTOR, "")] {
                assert_eq!(in_reply(&format!("[#db] [+] {typed}")).unwrap().with, emoji);
            }
        }
        assert_eq!(in_reply("[-] 👍\u{fe0f}"), Reaction::new("+1", false).ok());
    }

    #[test]
    fn anything_else_is_an_ordinary_message() {
        for text in ["[+] 👍👍", "[+] 👍 ok", "[+] 1", "[+] é", "[+] ", "[+]👍", "[+] acked", "[+] +1", "[+] 👍\u{301}"]
        {
            assert_eq!(in_reply(text), None, "{text}");
        }
        assert_eq!(Reaction::of("[+] ack", &Annotation::default()), None);
    }

    fn in_reply(text: &str) -> Option<Reaction> {
        let reply_to = format!("{}:1", uuid::Uuid::nil()).parse().ok();
        Reaction::of(text, &Annotation { reply_to, ..Annotation::default() })
    }
}
