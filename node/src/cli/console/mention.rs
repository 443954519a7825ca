//! The search for a reader's name in a text (pure).

use crate::Name;

/// Returns true if a text has the name as a word of its own, in upper or lower case.
pub(super) fn calls(text: &str, name: &Name) -> bool {
    let (text, name) = (Name::key_of(text), name.key());
    text.match_indices(&name).any(|(start, name)| {
        let before = text[..start].chars().next_back();
        let behind = text[start + name.len()..].chars().next();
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
}
