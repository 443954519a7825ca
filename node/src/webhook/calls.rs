//! Keeps an alert's mentions working when it is translated or shortened.
//!
//! An alert pages Bob only if its text has `@bob` as a word of its own, outside code. Such a mention is named a call
//! here. Senders often write Slack's tags instead, such as `<@bob>` or `<!channel>`, which [`replace_calls()`]
//! translates. A tag needs no space around it, but a mention does, so [`Spaced`] adds one where the words would run
//! together.
//!
//! [`find_calls()`] lists the mentions of a text that is too long for a message, so that the shortened text can repeat
//! them.

use std::collections::BTreeSet;

use folkmoot::mention::calling_words;

/// How much text is searched for mentions at once, in bytes. The search may need a hundred times as much memory.
const SEARCH_WINDOW: usize = 64 << 10;

/// Text in which translated tags stay words of their own: `<@bob><@carol>` must not become `@bob@carol`.
#[derive(Default)]
pub(super) struct Spaced {
    text: String,
    /// The offset of the latest tag.
    tag_start: usize,
    ends_in_tag: bool,
    /// True once a word has begun with `_`. From then on, `@bob_` calls `bob`.
    has_italics: bool,
}

impl Spaced {
    pub(super) fn push_text(&mut self, text: &str) {
        if text.is_empty() {
            return;
        }
        if self.ends_in_tag && self.would_extend_tag(text) {
            self.text.push(' ');
        }
        let start = self.text.len();
        self.text += text;
        self.ends_in_tag = false;
        self.has_italics |= text.match_indices('_').any(|(at, _)| !self.text[..start + at].ends_with(is_in_name));
    }

    pub(super) fn push_tag(&mut self, translated: &str) {
        let before = self.text.strip_suffix('_').unwrap_or(&self.text);
        let before = if translated.starts_with('@') { before } else { before.trim_end_matches(['.', '/']) };
        if self.ends_in_tag || self.ends_in_url() || before.ends_with(is_in_name) {
            self.text.push(' ');
        }
        self.tag_start = self.text.len();
        self.text += translated;
        self.ends_in_tag = true;
    }

    pub(super) fn finish(self) -> String {
        self.text
    }

    fn would_extend_tag(&self, text: &str) -> bool {
        let word = text.split(char::is_whitespace).next().unwrap_or_default();
        if self.ends_in_url() && word.contains('@') {
            return true;
        }
        let word = if self.has_italics { word.strip_prefix('_').unwrap_or(word) } else { word };
        word.starts_with('@') || word.trim_start_matches(['.', '/']).starts_with(is_in_name)
    }

    fn ends_in_url(&self) -> bool {
        self.text[self.tag_start..].rsplit(char::is_whitespace).next().is_some_and(|word| word.contains("://"))
    }
}

fn is_in_name(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '-' | '_')
}

/// Replaces each `<tag>` that `translate` knows, and passes all other text through `plain`.
pub(super) fn replace_tags(source: &str, translate: fn(&str) -> Option<String>, plain: fn(&str) -> String) -> String {
    let mut spaced = Spaced::default();
    let mut done = 0;
    for ((at, _), part) in source.match_indices('<').zip(source.split('<').skip(1)) {
        if let Some((tag, _)) = part.split_once('>')
            && let Some(translated) = translate(tag)
        {
            spaced.push_text(&plain(&source[done..at]));
            spaced.push_tag(&translated);
            done = at + tag.len() + "<>".len();
        }
    }
    spaced.push_text(&plain(&source[done..]));
    spaced.finish()
}

/// Turns Slack's mentions in a plain text into ours.
pub(super) fn replace_calls(text: &str) -> String {
    replace_tags(text, translate_call, str::to_owned)
}

/// Disarms the tags of a text that leaves a mention's tag open. A `>` in the text that follows would close it, and the
/// translation would then change or drop everything in between.
pub(super) fn without_open_tag(text: String) -> String {
    const OPENINGS: [&str; 5] = ["<@", "<!here", "<!channel", "<!everyone", "<!subteam^"];
    let translated = replace_calls(&text);
    let is_open = OPENINGS.iter().any(|opening| translated.contains(opening));
    if is_open { text.replace('<', "‹") } else { text }
}

/// Translates the content of a tag, if it is a mention.
pub(super) fn translate_call(tag: &str) -> Option<String> {
    // A tag that is never closed must not swallow the following lines, which may be other alerts.
    if tag.contains('\n') {
        return None;
    }
    let (target, label) = tag.split_once('|').unwrap_or((tag, ""));
    let name = match target {
        "!channel" | "!everyone" => "all",
        "!here" => "here",
        _ if target.contains(char::is_whitespace) => return None,
        _ if label.is_empty() => target.strip_prefix('@')?,
        // Slack's own ids have no lower-case letters. Anything else may be the name of a member, and so may the label.
        _ if target.starts_with('@') && target.contains(char::is_lowercase) => {
            let label = label.trim_start_matches('@');
            return Some(if target[1..] == *label { target.into() } else { format!("{target} (@{label})") });
        }
        _ if target.starts_with('@') || target.starts_with("!subteam^") => label.trim_start_matches('@'),
        _ => return None,
    };
    Some(format!("@{name}"))
}

/// Returns the [`calling_words`] of a text of any length. A word may come more than once.
pub(super) fn find_calls(text: &str) -> impl Iterator<Item = String> {
    // A fence that is never closed begins no code.
    let fences = text.matches("```").count();
    let prose = text.split("```").enumerate().filter(move |(number, _)| number % 2 == 0 || *number == fences);
    let search = |window: &str| if may_call(window) { calling_words(window) } else { BTreeSet::new() };
    prose.flat_map(|(_, part)| windows(part)).flat_map(search)
}

/// Returns false if a text cannot have a mention.
pub(super) fn may_call(text: &str) -> bool {
    text.contains('@') || text.contains("<!")
}

fn windows(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let (window, rest) = text.split_at(window_length(text));
        text = rest;
        (!window.is_empty()).then_some(window)
    })
}

/// Ends a window between words and outside code, if it can.
fn window_length(text: &str) -> usize {
    let mut in_code = false;
    let mut gap = None;
    for (at, c) in text.char_indices() {
        match c {
            _ if at >= SEARCH_WINDOW => return gap.unwrap_or(at),
            '`' => in_code = !in_code,
            '\n' => in_code = false,
            _ => {}
        }
        if c.is_ascii_whitespace() && !in_code {
            gap = Some(at + 1);
        }
    }
    text.len()
}
