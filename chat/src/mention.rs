//! Whom a message calls.
//!
//! A [`Callee`] answers for one reader, and an [`Audience`] for all at once. Both use the same search, so the console,
//! JSON, `--notify` and the page agree.

mod audience;
mod prose;
mod search;

use std::collections::{BTreeMap, BTreeSet};

use group::{Event, Message, Name};
use overlay::PeerId;

pub use self::audience::Audience;
use self::prose::prose;
pub use self::search::Mention;
use self::search::Search;
use crate::label;

/// The words that call everyone after an `@`, unless somebody here has that name.
pub const EVERYONE: [&str; 2] = ["all", "here"];

/// Slack's marks that call everyone. No name can be mistaken for them.
pub const BROADCASTS: [&str; 2] = ["<!channel>", "<!here>"];

/// Punctuation that no space follows. In front of an `@`, it ends a link.
const WIDE_PUNCTUATION: [char; 7] = ['，', '。', '、', '；', '：', '！', '？'];

/// Somebody whom messages may call.
#[derive(Clone, Debug)]
pub struct Callee {
    id: PeerId,
    name: Name,
    /// The words of [`EVERYONE`] that are the names of people who are here.
    namesakes: BTreeSet<&'static str>,
}

impl Callee {
    /// Creates a reader. `is_here` says whether somebody of a name is in the chat. One who has left no longer counts,
    /// or a passing guest could silence `@all` for good.
    pub fn new(id: PeerId, name: Name, is_here: impl Fn(&str) -> bool) -> Self {
        Self { id, name, namesakes: EVERYONE.into_iter().filter(|word| is_here(word)).collect() }
    }

    /// Follows the changes of names.
    pub fn handle_event(&mut self, event: &Event) {
        let word = |name: &Name| EVERYONE.into_iter().find(|word| name.key() == *word);
        match event {
            Event::Joined { name, .. } => self.namesakes.extend(word(name)),
            Event::Left { name, .. } => self.namesakes.retain(|known| Some(*known) != word(name)),
            Event::Renamed { id, from, to } => {
                self.namesakes.retain(|known| Some(*known) != word(from));
                self.namesakes.extend(word(to));
                if *id == self.id {
                    self.name.clone_from(to);
                }
            }
            _ => {}
        }
    }

    /// Returns the reader's present name.
    pub fn name(&self) -> &Name {
        &self.name
    }

    /// Returns true if somebody else's message mentions the reader or calls everyone, outside code and links.
    pub fn is_mentioned(&self, message: &Message) -> bool {
        if message.from_id == self.id || !may_mention(&message.text) {
            return false;
        }
        let names = BTreeMap::from([(self.name.key(), self.name.clone())]);
        let search = Search::new(&names, Some(message.from_id), |word| self.namesakes.contains(word));
        !search.run(&message.text).is_empty()
    }

    /// Like [`is_mentioned`](Self::is_mentioned), but the reader's name needs no `@`.
    pub fn is_addressed(&self, message: &Message) -> bool {
        self.is_mentioned(message)
            || message.from_id != self.id && calls(&prose(label::strip(&message.text)), &self.name)
    }
}

/// Returns the words of a text that may call somebody, such as `@all` and `@bob,`, for a summary that must call them
/// too.
pub fn calling_words(text: &str) -> BTreeSet<String> {
    let prose = prose(text);
    let starts =
        prose.match_indices('@').map(|(at, _)| at).filter(|at| !prose[..*at].ends_with(|c: char| joins('@', c)));
    let word = |at: usize| prose[at..].chars().take(Name::MAX_CHARS + 2).take_while(|c| *c != ' ').collect();
    starts.map(word).chain(BROADCASTS.into_iter().filter(|mark| prose.contains(mark)).map(String::from)).collect()
}

/// Returns the start of a word that runs on into a script without spaces, such as `bob` in `bobさん` or `bob，看`.
pub fn before_unspaced(word: &str) -> Option<&str> {
    let mut pairs = word.chars().zip(word.char_indices().skip(1));
    let (_, (end, _)) = pairs
        .find(|&(last, (_, next))| WIDE_PUNCTUATION.contains(&next) || (is_unspaced(next) && !is_unspaced(last)))?;
    Some(&word[..end])
}

/// Returns false for most texts that mention nobody, at little cost.
pub fn may_mention(text: &str) -> bool {
    text.contains(['@', '<'])
}

/// Returns true if a text has `@name` as a word of its own, in upper or lower case.
pub fn mentions(text: &str, name: &Name) -> bool {
    text.contains('@') && has_word(text, &format!("@{}", name.key()))
}

/// Returns true if a text has the name as a word of its own, with or without an `@`.
pub fn calls(text: &str, name: &Name) -> bool {
    has_word(text, &name.key())
}

fn has_word(text: &str, word: &str) -> bool {
    let text = Name::key_of(text);
    text.match_indices(word).any(|(start, word)| {
        !text[..start].ends_with(is_part_of_a_name) && !text[start + word.len()..].starts_with(is_part_of_a_name)
    })
}

/// Returns true if a neighbour continues a word's first or last character. In `请@bob看`, neither does.
fn joins(edge: char, neighbour: char) -> bool {
    is_part_of_a_name(neighbour) && (is_unspaced(edge) || !is_unspaced(neighbour))
}

/// Returns true for the scripts that put no space beside a name: Thai, Lao, Burmese, Khmer, Japanese, Chinese and
/// Korean.
fn is_unspaced(c: char) -> bool {
    matches!(c, '\u{e00}'..='\u{eff}' | '\u{1000}'..='\u{109f}' | '\u{1780}'..='\u{17ff}' | '\u{3005}'..='\u{9fff}'
        | '\u{ac00}'..='\u{d7af}' | '\u{f900}'..='\u{faff}' | '\u{20000}'..='\u{3ffff}')
}

/// Returns true if a character beside a name makes it another name: `Bob-2` is not `Bob`.
fn is_part_of_a_name(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '-' | '_')
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::id::Person;

    #[test]
    fn a_name_calls_where_it_is_a_word_of_its_own() {
        let bob = "Bob".parse().unwrap();
        for text in ["Bob", "bob, are you there?", "ask @BOB!", "(bob)", "bobby and bob"] {
            assert!(calls(text, &bob), "{text}");
        }
        for text in ["", "bobby", "Bob-2 is here", "kebob", "b ob"] {
            assert!(!calls(text, &bob), "{text}");
        }
        assert!(calls("漢 ist da", &"漢".parse().unwrap()));
    }

    fn is_called(callee: &Callee, from: Person, text: &str) -> bool {
        let (id, from_id) = (format!("{}:0", callee.id).parse().unwrap(), from.user_id(callee.id, 0));
        let (from, sent_at) = ("al".parse().unwrap(), Default::default());
        callee.is_mentioned(&Message { id, from, from_id, text: text.into(), sent_at, earlier: false })
    }

    fn bob(known: &str) -> Callee {
        Callee::new(PeerId::new(Default::default()), "bob".parse().unwrap(), |name| name == known)
    }

    #[test]
    fn everyone_can_be_called_but_not_from_code_or_a_link() {
        for text in ["@bob", "@ALL: down", "look, @here", "<!channel> down", "`a` @bob `b`", "```\n@all"] {
            assert!(is_called(&bob(""), Person([1; 6]), text), "{text}");
        }
        for text in [
            "all",
            "@allen",
            "npm i @here/maps",
            "@all.example.org",
            "`@all`",
            "```\nat @bob/queue\n```",
            "https://a.example/@all",
            "`<!here>`",
        ] {
            assert!(!is_called(&bob(""), Person([1; 6]), text), "{text}");
        }
    }

    #[test]
    fn a_mention_ends_where_its_reader_sees_it_end() {
        for text in [
            "@bobさん確認して",
            "请@bob看一下",
            "磁盘已满@all",
            "@bob님",
            "@all.请看",
            "http://g.example/x，@bob",
            "@bob.",
            "@bob/@ann",
            "\x1b[1;31m@all\x1b[0m",
            "\x1b[31m@bob\x1b(B\x1b[m",
            "_@bob_",
        ] {
            let summary = calling_words(text).into_iter().collect::<Vec<_>>().join(" ");
            assert!(
                is_called(&bob(""), Person([1; 6]), text) && is_called(&bob(""), Person::HOOK, &summary),
                "{text:?}"
            );
        }
        for text in [
            "@bob.citizen",
            "张三@bob.example",
            "@bobé",
            "@bob-2",
            "http://g.example/x,@bob",
            "`@channel`",
            "@channels",
            "@channel/maps",
        ] {
            assert!(!is_called(&bob(""), Person::HOOK, text), "{text}");
        }
        let shorter = Callee { name: "王小".parse().unwrap(), ..bob("") };
        assert!(!is_called(&shorter, Person::HOOK, "@王小明"));
    }

    #[test]
    fn a_hook_calls_everyone_with_slacks_words() {
        for text in ["@channel down", "down @Everyone!"] {
            assert!(is_called(&bob(""), Person::HOOK, text) && !is_called(&bob(""), Person([1; 6]), text), "{text}");
        }
    }

    #[test]
    fn italics_hide_no_call_but_an_underscore_can_be_part_of_a_name() {
        for text in ["_@bob_", "_disk full @bob_!", "_@all four_", "(_`db1` is down @here_)"] {
            let summary = calling_words(text).into_iter().collect::<Vec<_>>().join(" ");
            assert!(is_called(&bob(""), Person::HOOK, text) && is_called(&bob(""), Person::HOOK, &summary), "{text}");
        }
        for text in ["@bob_", "@_bob", "_@bob_2_", "_ask al_@bob.org_", "_`@bob`_"] {
            assert!(!is_called(&bob(""), Person::HOOK, text), "{text}");
        }
        let other = Callee { name: "bob_".parse().unwrap(), ..bob("") };
        assert!(is_called(&other, Person::HOOK, "_now_ @bob_"));
    }

    #[test]
    fn a_person_called_all_wins_while_here_except_over_a_hook() {
        let (mut bob, guest) = (bob("all"), Person([1; 6]));
        assert!(!is_called(&bob, guest, "@all") && is_called(&bob, guest, "@here"));
        assert!(is_called(&bob, Person::HOOK, "@all"));
        let (from, to) = ("All".parse().unwrap(), "here".parse().unwrap());
        bob.handle_event(&Event::Renamed { id: guest.user_id(bob.id, 0), from, to });
        assert!(is_called(&bob, guest, "@all") && !is_called(&bob, guest, "@here"));
        let (id, name, reason) = (guest.user_id(bob.id, 0), "here".parse().unwrap(), group::LeftReason::Left);
        bob.handle_event(&Event::Left { id, name, reason, detail: String::new() });
        assert!(is_called(&bob, guest, "@here."));
    }

    #[test]
    fn a_mention_needs_its_sign_and_is_no_mail_address() {
        let bob = "Bob".parse().unwrap();
        assert!(["@bob", "ask @BOB!", "(@bob)"].iter().all(|text| mentions(text, &bob)));
        assert!(!["bob", "@bobby", "@bob-2", "al@bob.org"].iter().any(|text| mentions(text, &bob)));
    }
}
