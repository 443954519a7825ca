//! Reads and writes reactions, such as a thumbs-up on a message or the `ack` with which somebody takes an alert.
//!
//! Older members know nothing of reactions, so one travels as an ordinary reply. Its text is `[+]` to add the reaction
//! or `[-]` to withdraw it, followed by exactly one emoji or the word `ack`:
//!
//! ```text
//! [+] 👍          adds a thumbs-up to the message that it replies to
//! [#db] [-] ack   withdraws an acknowledgement, in the room `db`
//! [+] 👍 thanks   is an ordinary reply
//! ```
//!
//! Keyboards encode the same emoji in different ways: `❤` may or may not be followed by an invisible variation
//! selector. So each emoji is normalised to one form, in which equal reactions have equal bytes.

use group::text;
use thiserror::Error;
use unicode_properties::{EmojiStatus, UnicodeEmoji as _};
use unicode_segmentation::UnicodeSegmentation as _;

use crate::annotation::Annotation;
use crate::label;

/// The longest emoji in bytes. Unicode's longest sequence has 35.
const MAX_EMOJI_BYTES: usize = 64;

/// The variation selector that asks for the colourful form of the character before it.
const SELECTOR: char = '\u{fe0f}';

/// Turns the digit, `#` or `*` before it into an emoji.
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
        match normalise(meant) {
            Some(with) => Ok(Self { with, is_on }),
            None => Err(ReactionError(with.into())),
        }
    }

    /// Returns the reaction that a message is, if any.
    pub fn of(text: &str, annotation: &Annotation) -> Option<Self> {
        // Only a reply has something to react to.
        annotation.reply_to?;
        // The label is removed even if this member has not heard of the room yet. Otherwise the reaction would count as
        // a reply until then, and call the author of its target.
        let body = label::strip(text);
        if let Some(with) = body.strip_prefix("[+] ") {
            return Some(Self { with: normalise(with)?, is_on: true });
        }
        if let Some(with) = body.strip_prefix("[-] ") {
            return Some(Self { with: normalise(with)?, is_on: false });
        }
        None
    }

    /// Returns the text of its message, without a label.
    pub fn text(&self) -> String {
        let sign = if self.is_on { '+' } else { '-' };
        format!("[{sign}] {}", self.with)
    }
}

/// Returns the one form of `ack` or of an emoji, or `None` for any other text.
fn normalise(with: &str) -> Option<String> {
    if with.eq_ignore_ascii_case(Reaction::ACK) {
        return Some(Reaction::ACK.into());
    }
    if !is_emoji(with) {
        return None;
    }
    // The added selectors may make it too long, and readers would then not take it for a reaction.
    let qualified = qualify(with);
    if is_emoji(&qualified) { Some(qualified) } else { None }
}

/// Returns true if a text is exactly one emoji, which may consist of several characters.
fn is_emoji(text: &str) -> bool {
    if text.len() > MAX_EMOJI_BYTES || text.graphemes(true).count() != 1 {
        return false;
    }
    let Some(first) = text.chars().next() else { return false };
    // Unicode counts the digits, `#` and `*` as emoji characters, but they look like one only as a keycap.
    if first.is_ascii() && !text.ends_with(KEYCAP) {
        return false;
    }
    first.is_emoji_char() && text.chars().all(|c| c.is_emoji_char_or_emoji_component())
}

/// Returns the fully qualified form of an emoji, which has a selector after exactly those characters that need one.
fn qualify(emoji: &str) -> String {
    let mut qualified = String::new();
    let mut chars = emoji.chars().filter(|c| *c != SELECTOR).peekable();
    while let Some(c) = chars.next() {
        qualified.push(c);
        // A skin tone makes the character before it colourful too, and takes the place of the selector.
        let has_skin_tone = chars.peek().is_some_and(|next| is_skin_tone(*next));
        if is_text_by_default(c) && !has_skin_tone {
            qualified.push(SELECTOR);
        }
    }
    qualified
}

/// Returns true for an emoji character that is drawn like a letter unless a selector follows it.
fn is_text_by_default(c: char) -> bool {
    use EmojiStatus::{EmojiModifierBase, EmojiOther, EmojiOtherAndEmojiComponent};
    matches!(c.emoji_status(), EmojiModifierBase | EmojiOther | EmojiOtherAndEmojiComponent)
}

fn is_skin_tone(c: char) -> bool {
    c.emoji_status() == EmojiStatus::EmojiPresentationAndModifierAndEmojiComponent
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
