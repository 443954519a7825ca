//! Pages of the history as a person reads them (pure).

use std::collections::BTreeMap;

use folkmoot::{Index, Post, Posts};

pub(crate) use super::message::Row;
use super::message::{Cells, View};
use super::shown::{Body, Shown};

/// A pipe's mark before a line that has no place yet.
const NO_PLACE: &str = "·";

/// The console's line below a table with folded alerts.
pub(crate) const UNFOLD: Shown = Shown::Heading("**/show #N unfolds an alert**");

pub(crate) fn rows(page: &Posts) -> Vec<Row> {
    page.posts.iter().map(Row::from).collect()
}

/// Gives rows the form that they have on a terminal. `targets` are further messages to which they may react. Returns true
/// if that hides a part of an alert.
pub(crate) fn condense(rows: &mut [Row], targets: &[Row], view: View) -> bool {
    let mut by_id = BTreeMap::new();
    by_id.extend(rows.iter().chain(targets).flat_map(|row| row.ids().map(move |id| (id, row))));
    let cells = |row: &Row| match row.as_reaction(|| Some(by_id.get(row.reply_to.as_ref()?)?.quote())) {
        Some(line) => Cells { author: String::new(), body: Body::verbatim(line) },
        None => row.for_terminal(view),
    };
    let condensed: Vec<_> = rows.iter().map(cells).collect();
    for (row, cells) in rows.iter_mut().zip(condensed) {
        row.condensed = Some(cells);
    }
    view.folds_alerts && rows.iter().any(Row::has_details)
}

/// Formats the answer to `/show`: all of an alert, or a person's message with the marks that they typed.
pub(crate) fn whole(post: &Post) -> Shown {
    let mut row = Row::from(post);
    let mut cells = row.for_terminal(View::WHOLE);
    cells.body.is_verbatim = post.parts().alert.is_none();
    row.condensed = Some(cells);
    Shown::Messages(None, table(vec![row]))
}

/// Formats the answer to `@history`.
pub(crate) fn last(rows: Vec<Row>, more: bool) -> Shown {
    // Scripts may depend on a pipe's words.
    let is_on_terminal = rows.iter().any(|row| row.condensed.is_some());
    let note = more.then_some(if is_on_terminal {
        "earlier messages: @history N shows the last N"
    } else {
        "earlier lines: @history N shows the last N"
    });
    Shown::Messages(rows.is_empty().then_some("nothing has been said").or(note), table(rows))
}

/// Formats the answer to `@search`.
pub(crate) fn found(rows: Vec<Row>, more: bool) -> Shown {
    let note = more.then_some("the last of them:");
    Shown::Messages(rows.is_empty().then_some("no confirmed line has all these words").or(note), table(rows))
}

/// Does the same for a terminal. Scripts may depend on the words with which a pipe reports no match.
pub(crate) fn found_on_terminal(rows: Vec<Row>, more: bool) -> Shown {
    if rows.is_empty() { Shown::Answer("no message has all these words".into()) } else { found(rows, more) }
}

/// Formats the calls that a terminal's user has missed, and says if there are or may be more.
pub(crate) fn missed(calls: Vec<Post>, unlisted: usize, unsearched_before: Option<Index>) -> Vec<Shown> {
    let mut lines = Vec::new();
    let count = |count, kind| format!("{count} {kind}{}", if count == 1 { "" } else { "s" });
    if !calls.is_empty() {
        lines.push(Shown::Answer(format!("**you may have missed {}:**", count(calls.len() + unlisted, "call"))));
        let mut rows = rows(&Posts::new(calls, false));
        let has_folded = condense(&mut rows, &[], View::BRIEF);
        lines.push(Shown::Messages(None, table(rows)));
        lines.extend(has_folded.then_some(UNFOLD));
    }
    if unlisted > 0 {
        lines.push(Shown::Answer(format!("**and {}: try @search or @history N**", count(unlisted, "older call"))));
    }
    if let Some(index) = unsearched_before {
        lines.push(Shown::News(format!("**messages before #{index} could not be checked for missed calls**")));
    }
    lines
}

/// Formats each line as a row: its index or handle, its time by the author's clock, the author and the text.
fn table(rows: Vec<Row>) -> Vec<(String, Body)> {
    let place = |row: &Row| match row.index {
        Some(index) => format!("#{index}"),
        None => row.handle().map_or_else(|| NO_PLACE.to_owned(), |handle| handle.to_string()),
    };
    let width = rows.iter().map(|row| place(row).chars().count()).max().unwrap_or_default();
    let row = |mut row: Row| {
        let place = place(&row);
        let Cells { author, body } = row.condensed.take().unwrap_or_else(|| row.for_pipe());
        // The time ends with the seconds: nobody reads the rest.
        (format!("{place:>width$}  {:.19}Z {author}", row.sent_at.replace('T', " ")), body)
    };
    rows.into_iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use folkmoot::{Line, Message, Page, PeerId, Timestamp};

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
