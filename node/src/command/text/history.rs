//! Pages of the history as a person reads them (pure).

use folkmoot::{Index, Line, Post, Posts};
use serde::Deserialize;

use super::notices;
use super::shown::Shown;
use crate::command::wire::File;

/// The mark before a line that has no place yet.
const NO_PLACE: &str = "·";

/// The fields of a message that the table shows, named as in JSON.
#[derive(Debug, Deserialize)]
pub(crate) struct Row {
    pub(crate) index: Option<u64>,
    sent_at: String,
    from: String,
    text: String,
    file: Option<File>,
}

pub(crate) fn rows(page: &Posts) -> Vec<Row> {
    let row = |Post { line: Line { index, message }, annotation, .. }: &Post| Row {
        index: index.map(Index::number),
        sent_at: message.sent_at.to_string(),
        from: message.from.to_string(),
        text: message.text.clone(),
        file: annotation.file.as_ref().map(File::from),
    };
    page.posts.iter().map(row).collect()
}

/// Formats the answer to `@history`.
pub(crate) fn last(rows: Vec<Row>, more: bool) -> Shown {
    let note = more.then_some("earlier lines: @history N shows the last N");
    Shown::Messages(rows.is_empty().then_some("nothing has been said").or(note), table(rows))
}

/// Formats the answer to `@search`.
pub(crate) fn found(rows: Vec<Row>, more: bool) -> Shown {
    let note = more.then_some("the last of them:");
    Shown::Messages(rows.is_empty().then_some("no confirmed line has all these words").or(note), table(rows))
}

/// Formats each line as a row: its place, its time by the author's clock, the author and the text.
fn table(rows: Vec<Row>) -> Vec<(String, String)> {
    let place = |index: Option<u64>| index.map_or_else(|| NO_PLACE.to_owned(), |index| format!("#{index}"));
    let width = rows.iter().map(|row| place(row.index).chars().count()).max().unwrap_or_default();
    let row = |Row { index, sent_at, from, text, file }| {
        let text =
            file.map_or_else(|| text.clone(), |file| notices::with_fetch(&text, folkmoot::text::escape(&file.id)));
        // The time ends with the seconds: nobody reads the rest.
        (format!("{:>width$}  {:.19}Z  [{from}]", place(index), sent_at.replace('T', " ")), text)
    };
    rows.into_iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use folkmoot::{Message, Page, PeerId, Timestamp};

    use super::*;

    fn posts(page: &Page) -> Posts {
        Posts::new(page.lines.iter().cloned().map(Post::plain).collect(), page.more)
    }

    fn last(page: &Page) -> String {
        super::last(rows(&posts(page)), page.more).to_string()
    }

    fn found(page: &Page) -> String {
        super::found(rows(&posts(page)), page.more).to_string()
    }

    fn line(place: Option<u64>, text: &str) -> Line {
        let message = Message {
            id: "01890a5d-ac96-774b-bcce-b302099a8057:7".parse().unwrap(),
            from: "Alice".parse().unwrap(),
            from_id: PeerId::random(),
            text: text.into(),
            sent_at: Timestamp::from_millis(1_769_860_800_042),
            earlier: false,
        };
        Line { index: place.map(|place| Index::new(place).unwrap()), message }
    }

    #[test]
    fn a_line_has_its_place_and_time_and_one_without_a_place_a_dot() {
        let lines = vec![line(Some(9), "Hi"), line(Some(812), "a\nb\u{1b}[2J"), line(None, "wait")];
        assert_eq!(
            last(&Page { lines, more: false }),
            "  #9  2026-01-31 12:00:00Z  [Alice] Hi\n\
             #812  2026-01-31 12:00:00Z  [Alice] a\\nb\\u{1b}[2J\n   \
             ·  2026-01-31 12:00:00Z  [Alice] wait"
        );
    }

    #[test]
    fn a_page_says_that_there_is_more_and_that_there_is_nothing() {
        let page = Page { lines: vec![line(Some(9), "Hi")], more: true };
        assert!(last(&page).starts_with("earlier lines") && found(&page).starts_with("the last of them"));
        assert_eq!(last(&Page::default()), "nothing has been said");
        assert_eq!(found(&Page::default()), "no confirmed line has all these words");
    }
}
