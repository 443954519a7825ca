//! Formats messages from the chat's history as a table, for `@history`, `@search` and `/show` (pure).
//!
//! A row reads `#812  2026-11-21 04:03:10Z  [ana] hi`. It begins with the message's index in the history. A message
//! that the group has not confirmed has no index yet, and gets a dot, or on a terminal a short handle.
//!
//! A pipe gets every text as it was sent, in words that scripts may depend on. For a terminal, the caller first applies
//! [`condense()`], which folds long alerts and puts reactions into words.

use std::collections::BTreeMap;

use folkmoot::{Post, Posts};

pub(crate) use super::message::Row;
use super::message::{Cells, View};
use super::shown::{Body, Shown};
use crate::display::clock::Clock;

/// A pipe's mark before a message that has no index yet.
const NO_PLACE: &str = "·";

/// The console's line below a table with folded alerts.
pub(crate) const UNFOLD: Shown = Shown::Heading("**/show #N unfolds an alert**");

/// The warning that goes with a page which is `incomplete`.
pub(crate) const INCOMPLETE: &str = "messages may be missing, because this member is still catching up with the others";

/// Adds that warning below the text of a page, if it needs one.
pub(crate) fn with_warning(shown: Shown, page: &Posts) -> Shown {
    if page.incomplete { Shown::Answer(format!("{shown}\n{INCOMPLETE}")) } else { shown }
}

pub(crate) fn rows(page: &Posts) -> Vec<Row> {
    page.posts.iter().map(Row::from).collect()
}

/// Gives rows the form that they have on a terminal. `targets` are further messages to which they may react. Returns true
/// if that hides a part of an alert.
pub(crate) fn condense(rows: &mut [Row], targets: &[Row], view: View) -> bool {
    let mut by_id = BTreeMap::new();
    by_id.extend(rows.iter().chain(targets).flat_map(|row| row.ids().map(move |id| (id, row))));
    let cells = |row: &Row| {
        let target = || Some(by_id.get(row.reply_to.as_ref()?)?.quote(view.wording));
        match row.as_alert_reply().or_else(|| row.as_reaction(view.wording, target)) {
            Some(line) => Cells { author: String::new(), body: Body::verbatim(line) },
            None => row.for_terminal(view),
        }
    };
    let condensed: Vec<_> = rows.iter().map(cells).collect();
    for (row, cells) in rows.iter_mut().zip(condensed) {
        row.condensed = Some(cells);
    }
    view.folds_alerts && rows.iter().any(|row| row.has_details(view.wording))
}

/// Gives rows the times of the reader's clock, which the conversation around them has too.
pub(crate) fn use_clock(rows: &mut [Row], clock: &Clock) {
    for row in rows {
        row.local_time = clock.convert(&row.sent_at);
    }
}

/// Formats the answer to `/show`: all of an alert, or a person's message with the marks that they typed.
pub(crate) fn whole(post: &Post, clock: &Clock) -> Shown {
    let mut row = Row::from(post);
    let mut cells = row.for_terminal(View::WHOLE);
    cells.body.is_verbatim = post.parts().alert.is_none();
    row.condensed = Some(cells);
    row.local_time = Some(clock.date_and_time(post.line.message.sent_at));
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

/// Formats each message as a row: its index or handle, its time by the author's clock, the author and the text.
pub(crate) fn table(rows: Vec<Row>) -> Vec<(String, Body)> {
    let place = |row: &Row| match row.index {
        Some(index) => format!("#{index}"),
        None => row.handle().map_or_else(|| NO_PLACE.to_owned(), |handle| handle.to_string()),
    };
    let width = rows.iter().map(|row| place(row).chars().count()).max().unwrap_or_default();
    let row = |mut row: Row| {
        let place = place(&row);
        let Cells { author, body } = row.condensed.take().unwrap_or_else(|| row.for_pipe());
        // The time ends with the seconds: nobody reads the rest.
        let time = row.local_time.unwrap_or_else(|| format!("{:.19}Z", row.sent_at.replace('T', " ")));
        (format!("{place:>width$}  {time} {author}"), body)
    };
    rows.into_iter().map(row).collect()
}

#[cfg(test)]
mod tests {
    use folkmoot::{Index, Line, Message, Page, PeerId, Timestamp};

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
