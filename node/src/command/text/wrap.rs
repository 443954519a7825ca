//! The width of a text on a terminal, and its rows (pure).
//!
//! A terminal would break a long line in the middle of a word, and continue it in the first column. The console breaks
//! lines itself, so that it can indent the further rows. [`rows()`] is a greedy word wrap that counts columns instead
//! of characters: `日本` takes four, and a combining accent none. The caller chooses where a row may end, at any blank
//! for prose, or preferably between the columns of a table.

use unicode_width::UnicodeWidthChar as _;

/// Returns the columns that a text takes. Joined emoji, which only some terminals draw as one, count as their parts.
pub(crate) fn width(text: &str) -> usize {
    text.chars().map(columns).sum()
}

fn columns(c: char) -> usize {
    c.width().unwrap_or(0)
}

/// Returns the position of the last blank in a row.
pub(crate) fn at_blank(row: &str) -> Option<usize> {
    row.rfind(' ')
}

/// Returns the last gap between two columns of a table if it leaves at least half of the row, or else the last blank.
pub(crate) fn at_gap(row: &str) -> Option<usize> {
    row.rfind("  ").filter(|gap| *gap >= row.len() / 2).or_else(|| at_blank(row))
}

/// Splits a line into rows. The first has room for `first` columns, the others for `rest`. `at` finds the end of a row
/// that is too long. A word breaks only if it fits no row.
pub(crate) fn rows(line: &str, first: usize, rest: usize, at: fn(&str) -> Option<usize>) -> Vec<&str> {
    let mut rows = Vec::new();
    let mut left = line;
    let mut room = first;
    loop {
        let full = fitting(left, room);
        if full == left.len() {
            rows.push(left);
            return rows;
        }
        // A blank right behind the row ends it as well.
        let blank = at(&left[..full + usize::from(left[full..].starts_with(' '))]);
        let fits = |blank: &usize| {
            // This looks at one row at most: somebody may send one word of half a million letters.
            let next = left[*blank..].trim_start_matches(' ');
            let (row, more) = next.split_at(fitting(next, rest));
            let ends = row.contains(' ') || more.is_empty() || more.starts_with(' ');
            ends && !left[..*blank].trim_start_matches(' ').is_empty()
        };
        let (row, more) = left.split_at(blank.filter(fits).unwrap_or(full));
        rows.push(row.trim_end_matches(' '));
        left = more.trim_start_matches(' ');
        room = rest;
        if left.is_empty() {
            return rows;
        }
    }
}

/// Returns the number of bytes of a text that fit so many columns. At least one character fits.
fn fitting(text: &str, room: usize) -> usize {
    let mut taken = 0;
    let beyond = text.char_indices().find(|(start, c)| {
        taken += columns(*c);
        taken > room && *start > 0
    });
    beyond.map_or(text.len(), |(start, _)| start)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn wide_characters_take_two_columns_and_accents_none() {
        for (text, columns) in [("abc", 3), ("漢字", 4), ("e\u{301}", 1), ("👋", 2), ("ä", 1), ("", 0)] {
            assert_eq!(width(text), columns, "{text}");
        }
    }

    #[test]
    fn a_line_is_broken_at_its_blanks() {
        assert_eq!(rows("one two three", 8, 8, at_blank), ["one two", "three"]);
        assert_eq!(rows("one two three", 7, 5, at_blank), ["one two", "three"]);
        assert_eq!(rows("one  two ", 4, 9, at_blank), ["one", "two "]);
        assert_eq!(rows("fits", 4, 4, at_blank), ["fits"]);
        assert_eq!(rows("", 4, 4, at_blank), [""]);
    }

    #[test]
    fn a_word_that_fits_no_row_is_broken_where_the_row_ends() {
        assert_eq!(rows("abcdefgh", 5, 2, at_blank), ["abcde", "fg", "h"]);
        assert_eq!(rows("a 漢字漢字", 5, 5, at_blank), ["a 漢", "字漢", "字"]);
        assert_eq!(rows("  abcdef", 4, 4, at_blank), ["  ab", "cdef"]);
    }

    #[test]
    fn a_word_without_an_end_is_broken_in_no_time() {
        let line = format!("a {}", "x".repeat(1 << 20));
        assert_eq!(rows(&line, 64, 64, at_blank).len(), (1 << 14) + 1);
    }

    #[test]
    fn a_table_is_broken_between_its_columns() {
        assert_eq!(rows("alice  leads  12 s", 16, 16, at_gap), ["alice  leads", "12 s"]);
        assert_eq!(rows("@help  says what there is to say", 20, 20, at_gap), ["@help  says what", "there is to say"]);
    }

    proptest! {
        #[test]
        fn nothing_but_blanks_is_lost_and_no_row_is_too_long(line in "[a-c漢 ]{0,60}", room in 2..20_usize) {
            let rows = rows(&line, room, room, at_gap);
            prop_assert!(rows.iter().all(|row| width(row) <= room), "{rows:?}");
            let letters = |text: &str| text.replace(' ', "");
            prop_assert_eq!(letters(&rows.concat()), letters(&line));
        }
    }
}
