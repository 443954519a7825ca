//! The search for a reader's name in a text.

use group::Name;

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
        let before = text[..start].chars().next_back();
        let behind = text[start + word.len()..].chars().next();
        !before.into_iter().chain(behind).any(is_part_of_a_name)
    })
}

/// Returns true if a character beside a name makes it another name: `Bob-2` is not `Bob`.
fn is_part_of_a_name(c: char) -> bool {
    c.is_alphanumeric() || matches!(c, '-' | '_')
}

#[cfg(test)]
mod tests {
    use super::*;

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

    #[test]
    fn a_mention_needs_its_sign_and_is_no_mail_address() {
        let bob = "Bob".parse().unwrap();
        assert!(["@bob", "ask @BOB!", "(@bob)"].iter().all(|text| mentions(text, &bob)));
        assert!(!["bob", "@bobby", "@bob-2", "al@bob.org"].iter().any(|text| mentions(text, &bob)));
    }
}
