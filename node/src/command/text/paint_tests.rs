//! Tests of the look on a terminal. It adds to the plain text, and no text from others can pass for an addition.

use super::*;

const NOON: Timestamp = Timestamp::from_millis(1_769_860_800_000);

fn said(name: &str, text: &str, calls: bool) -> Shown {
    Shown::Said(Said {
        room: String::new(),
        before: "",
        name: name.into(),
        after: "",
        body: Body::new(text),
        at: NOON,
        calls,
        is_action: false,
        reference: None,
        watched: None,
    })
}

fn news(text: &str) -> Shown {
    Shown::News(text.into())
}

fn painted(shown: &Shown, columns: usize) -> String {
    Paint::new(Some(Clock::east(0))).lines(shown, columns, NOON)
}

fn plain(shown: &Shown, columns: usize) -> String {
    Paint::new(None).lines(shown, columns, NOON)
}

/// Returns the rows as a person sees them: without colours, and with blanks up to a named column.
fn seen(painted: &str) -> Vec<String> {
    let row = |row: &str| {
        let mut seen = String::new();
        for (number, part) in row.split("\x1b[").enumerate() {
            let (code, text) = if number == 0 { ("", part) } else { part.split_once(['m', 'G']).unwrap() };
            if number > 0 && part[code.len()..].starts_with('G') {
                let column: usize = code.parse().unwrap();
                seen.extend(std::iter::repeat_n(' ', column - 1 - wrap::width(&seen)));
            }
            seen.push_str(text);
        }
        seen
    };
    painted.split('\n').map(row).collect()
}

#[test]
fn words_have_a_coloured_name_and_their_time_at_the_right_edge() {
    let line = painted(&said("Al", "Hi", false), 40);
    assert_eq!(line, format!("[\x1b[38;5;{}mAl\x1b[0m] Hi\x1b[36G\x1b[2m12:00\x1b[0m", colour("Al")));
    assert_eq!(seen(&line), [format!("{:35}12:00", "[Al] Hi")]);
    assert_eq!(seen(&painted(&said("Al", "Hi", false), 39)), ["[Al] Hi"], "there is no room for it");
}

#[test]
fn announcements_are_dim() {
    let line = painted(&news("**Al is joining the chat**"), 80);
    assert!(line.starts_with("\x1b[2m**Al is joining the chat**\x1b[0m\x1b[76G"), "{line:?}");
    assert_eq!(painted(&Shown::Heading("**earlier:**"), 80), "\x1b[2m**earlier:**\x1b[0m");
}

#[test]
fn ones_own_name_is_bold_and_rings_once() {
    let line = painted(&said("Al", "Bob, a word that is longer than what is left of this row", true), 40);
    assert!(line.contains("]\x1b[1m Bob, a word") && line.ends_with('\x07'), "{line:?}");
    assert_eq!(line.matches('\x07').count(), 1);
    assert!(!painted(&said("Al", "Hi", false), 40).contains('\x07'));
}

#[test]
fn a_row_that_continues_a_line_is_indented_so_that_it_looks_like_no_other_line() {
    let forged = said("Al", "this is what I think of that [Bob] I agree", false);
    let rows = ["[Al] this is what I think of that  12:00", "  [Bob] I agree"];
    assert_eq!(seen(&painted(&forged, 40)), rows);
    assert_eq!(plain(&forged, 35), "[Al] this is what I think of that\n  [Bob] I agree");
    let unbroken = plain(&said("Al", &"x".repeat(30), false), 20);
    assert!(unbroken.lines().skip(1).all(|row| row.starts_with("  ")), "{unbroken}");
}

#[test]
fn a_name_has_its_colour_also_where_its_words_begin_in_the_next_row() {
    let line = painted(&said("Al", &"x".repeat(32), false), 40);
    assert!(line.starts_with(&format!("[\x1b[38;5;{}mAl\x1b[0m]\x1b[36G", colour("Al"))), "{line:?}");
    assert_eq!(seen(&line)[1].trim(), "x".repeat(32));
}

#[test]
fn a_terminal_narrower_than_a_name_shows_it_all_the_same() {
    let name = "漢".repeat(32);
    let rows = seen(&painted(&said(&name, "Hi", true), 10));
    assert_eq!(rows.concat().replace(' ', "").trim_end_matches('\x07'), format!("[{name}]Hi"));
}

#[test]
fn without_colours_there_is_nothing_but_text() {
    for shown in [said("Al", "Bob!", true), news("**Al is joining the chat**"), Shown::Heading("**now:**")] {
        assert_eq!(plain(&shown, 80), shown.to_string());
    }
}

#[test]
fn a_row_of_a_table_goes_on_below_its_second_column() {
    let help = Shown::Answer("@search WORDS  the last lines that have them\n@help          this".into());
    assert_eq!(painted(&help, 32), "@search WORDS  the last lines\n               that have them\n@help          this");
}

#[test]
fn a_command_to_be_copied_stays_in_one_piece() {
    let command = Shown::Command(format!("**others join with: node {}**", "--group g ".repeat(20)));
    assert_eq!(painted(&command, 40), command.to_string());
}

#[test]
fn a_name_has_one_colour_however_it_is_typed_and_most_names_have_their_own() {
    assert_eq!(colour("alice"), colour("Alice"));
    let names = ["alice", "bob", "carol", "dave", "erin"];
    let colours: std::collections::BTreeSet<u8> = names.into_iter().map(colour).collect();
    assert!(colours.len() > 3, "{colours:?}");
}
