//! Pages of the history, cut to a size that fits the output (pure).
//!
//! A program may ask for 10,000 messages, each of which can be long. The reply is one line of JSON, and a member whose
//! output buffer overflows leaves its group. So a page is limited in bytes too, and has `more` set if it was cut.
//!
//! It is cut at the end from which the reader goes on. Somebody who reads forwards from an index keeps the first
//! messages, and somebody who asks for the latest keeps the last.

use folkmoot::{Post, Posts, Query};

/// The usual number of messages on a page.
pub(crate) const USUAL_LINES: usize = 20;

/// The most messages on a page.
pub(crate) const MAX_LINES: usize = 10_000;

/// The most files in a list of them.
pub(crate) const MAX_FILES: usize = 1000;

/// The most text on one page, in bytes. With every character escaped, and the other fields of 10,000 messages, the
/// output is less than ten times as long. So it fits the output's buffer.
pub(crate) const MAX_PAGE_BYTES: usize = 1 << 20;

/// The most bytes that may wait in the output when a page follows them.
pub(crate) const MAX_BEFORE_PAGE_BYTES: usize = 4 << 20;

/// Keeps the first messages of a page, as many as fit. A reader goes on behind them.
pub(crate) fn keep_first(mut page: Posts) -> Posts {
    let fitting = fitting(page.posts.iter());
    page.more |= fitting < page.posts.len();
    page.posts.truncate(fitting);
    page
}

/// Keeps the last messages of a page, as many as fit.
pub(crate) fn keep_last(mut page: Posts) -> Posts {
    let cut = page.posts.len() - fitting(page.posts.iter().rev());
    page.more |= cut > 0;
    page.posts.drain(..cut);
    page
}

/// Does the same for a search, which has `more` only if an index leads to the rest.
pub(crate) fn keep_last_hits(mut page: Posts, query: &Query) -> Posts {
    let cut = page.posts.len() - fitting(page.posts.iter().rev());
    if cut == 0 {
        return page;
    }
    if page.posts[cut..].iter().any(|post| post.line.index.is_some()) {
        return keep_last(page);
    }

    // Unconfirmed results fill the page.
    page.truncated = true;
    let pages_by_id = matches!(query, Query::Beyond(..));
    match page.posts.iter().rposition(|post| post.line.index.is_some()) {
        // The latest confirmed result stays in front of them, or a reader who pages by index would never get further.
        Some(latest) if !pages_by_id => {
            let confirmed = page.posts.remove(latest);
            let kept = fitting([&confirmed].into_iter().chain(page.posts.iter().rev()));
            page.posts.splice(..page.posts.len() + 1 - kept, [confirmed]);
            page.more |= latest > 0;
        }
        _ => {
            page.posts.drain(..cut);
            page.more = false;
        }
    }
    page
}

/// Counts the messages that fit on one page.
fn fitting<'a>(lines: impl Iterator<Item = &'a Post>) -> usize {
    let bytes = lines.scan(0, |bytes, post| {
        *bytes += post.line.message.text.len();
        Some(*bytes)
    });
    bytes.take_while(|bytes| *bytes <= MAX_PAGE_BYTES).take(MAX_LINES).count()
}

#[cfg(test)]
mod tests {
    use folkmoot::{Line, Message, PeerId, Timestamp};

    use super::*;

    fn page(texts: &[&str]) -> Posts {
        let (id, from_id) = (PeerId::random(), PeerId::random());
        let line = |(number, text): (usize, &&str)| Line {
            index: None,
            message: Message {
                id: format!("{id}:{number}").parse().unwrap(),
                from: "al".parse().unwrap(),
                from_id,
                text: (*text).into(),
                sent_at: Timestamp::from_millis(0),
                earlier: false,
            },
        };
        Posts::new(texts.iter().enumerate().map(line).map(Post::plain).collect(), false)
    }

    fn lengths(page: &Posts) -> Vec<usize> {
        page.posts.iter().map(|post| post.line.message.text.len()).collect()
    }

    #[test]
    fn a_page_that_is_too_long_is_cut_where_it_is_not_missed_and_says_so() {
        let half = "x".repeat(MAX_PAGE_BYTES / 2);
        let long = page(&["a", &half, "bc", &half, "def"]);
        let first = keep_first(long.clone());
        assert_eq!((lengths(&first), first.more), (vec![1, half.len(), 2], true));
        let last = keep_last(long);
        assert_eq!((lengths(&last), last.more), (vec![2, half.len(), 3], true));
    }

    #[test]
    fn a_page_that_fits_is_left_as_it_is() {
        let short = page(&["a", "b"]);
        assert_eq!(keep_first(short.clone()), short);
        assert_eq!(keep_last(short.clone()), short);
    }
}
