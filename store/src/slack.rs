//! Overwrites the *slack* in a database file: the unused bytes within the pages that hold rows.
//!
//! With `secure_delete`, SQLite overwrites the rows that it deletes. But when it rearranges a page, it copies rows to
//! the page's end, and leaves their old bytes where they were. Erasing such a row later does not reach that copy. It
//! happens to about one row in fifty if rows are inserted between others, and no statement clears these bytes without
//! rewriting the whole database.
//!
//! So a [`Sweep`] reads the file itself, and writes zeros over the slack that has anything else. The format of a page
//! is described at <https://www.sqlite.org/fileformat2.html#b_tree_pages>:
//!
//! ```text
//! | header | offsets of the rows | slack | rows |
//! ```
//!
//! SQLite never reads the slack, so readers are not disturbed, and a write that a crash interrupts does no harm.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, SeekFrom, Write as _};
use std::ops::Range;

use rusqlite::Connection;

use super::unsigned;

/// The bytes that one step reads, which takes well under a millisecond if the system has them in memory.
const STEP_BYTES: u64 = 1 << 20;

/// The number of pages with something in their slack from which the search pauses, and they are cleared.
const PAGES_AT_ONCE: usize = 256;

/// The offset of the page on which SQLite takes its locks. It has no content, and Windows refuses to read it.
const LOCK_PAGE: u64 = 1 << 30;

/// The number of pages from which their kinds cannot be told apart. A page without rows begins with the number of
/// another page, whose first byte is then as great as that of a page with rows. This is 137 GB by default.
const MAX_PAGES: u64 = 1 << 25;

/// One pass through a file.
#[derive(Debug)]
pub(super) struct Sweep {
    page_bytes: u64,
    /// The part of the file that is still to be searched.
    left: Range<u64>,
    /// The offsets of the pages that are to be cleared.
    found: Vec<u64>,
}

impl Sweep {
    /// Begins a sweep of a connection's database, unless its pages cannot be told apart.
    pub(super) fn begin(connection: &Connection) -> rusqlite::Result<Option<Self>> {
        let setting = |name| connection.pragma_query_value(None, name, unsigned::first);
        let page_bytes = setting("page_size")?;
        let pages = setting("page_count")?;
        // Only a person can switch this on. It adds a kind of page that can begin with any byte.
        if setting("auto_vacuum")? != 0 || pages >= MAX_PAGES / 2 {
            return Ok(None);
        }
        // The first page has only the schema.
        Ok(Some(Self { page_bytes, left: page_bytes..pages * page_bytes, found: Vec::new() }))
    }

    /// Returns true if the next step is to [search](Self::search), and false if it is to [clear](Self::clear).
    pub(super) fn is_searching(&self) -> bool {
        !self.left.is_empty() && self.found.len() < PAGES_AT_ONCE
    }

    pub(super) fn is_done(&self) -> bool {
        self.left.is_empty() && self.found.is_empty()
    }

    /// Searches the next part of the file. It may be in use.
    pub(super) fn search(&mut self, file: &File) -> io::Result<()> {
        let start = if self.left.start == LOCK_PAGE { LOCK_PAGE + self.page_bytes } else { self.left.start };
        // Steps end at multiples of their size, so one of them begins exactly at the lock page.
        let end = (start + 1).next_multiple_of(STEP_BYTES).min(self.left.end).max(start);
        let bytes = read(file, start..end)?;
        let offsets = (start..end).step_by(self.page_bytes as usize);
        for (offset, page) in offsets.zip(bytes.chunks_exact(self.page_bytes as usize)) {
            if used_slack(page).is_some() {
                self.found.push(offset);
            }
        }
        self.left.start = end;
        Ok(())
    }

    /// Clears the pages that were found. Nobody else may write to the file meanwhile, and the write-ahead log must be
    /// empty, or an old version of a page would come back from there.
    pub(super) fn clear(&mut self, mut file: &File) -> io::Result<()> {
        for offset in std::mem::take(&mut self.found) {
            // The page may have changed since the search.
            let page = read(file, offset..offset + self.page_bytes)?;
            if let Some(slack) = used_slack(&page) {
                file.seek(SeekFrom::Start(offset + slack.start as u64))?;
                file.write_all(&vec![0; slack.len()])?;
            }
        }
        Ok(())
    }

    /// Sweeps all of a file that no connection has open.
    pub(super) fn finish(mut self, file: &File) -> io::Result<()> {
        while !self.is_done() {
            if self.is_searching() { self.search(file)? } else { self.clear(file)? }
        }
        Ok(())
    }
}

/// Returns the slack of a page with rows, if it has anything but zeros. Returns `None` for a page whose header is not
/// plausible, because that of a damaged page could name bytes that hold rows.
fn used_slack(page: &[u8]) -> Option<Range<usize>> {
    let number_at = |offset: usize| Some(usize::from(u16::from_be_bytes(*page.get(offset..)?.first_chunk()?)));
    let header_bytes = match page.first()? {
        // These are the interior pages of indexes and tables.
        2 | 5 => 12,
        // These are their leaves.
        10 | 13 => 8,
        _ => return None,
    };
    let row_count = number_at(3)?;
    let start = header_bytes + 2 * row_count;
    // The header says where the rows begin, and writes 65,536 as 0.
    let end = match number_at(5)? {
        0 => 1 << 16,
        end => end,
    };
    // Unlike a loop, this comparison is quick even without optimisation.
    let slack = page.get(start..end)?;
    if *slack == vec![0; slack.len()] {
        return None;
    }
    let first_free_block = number_at(1)?;
    let are_rows_behind = (header_bytes..start).step_by(2).all(|at| number_at(at).is_some_and(|row| end <= row));
    if are_rows_behind && (first_free_block == 0 || end <= first_free_block) { Some(start..end) } else { None }
}

/// Reads a part of a file, or less at its end.
fn read(mut file: &File, part: Range<u64>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity((part.end - part.start) as usize);
    file.seek(SeekFrom::Start(part.start))?;
    file.take(part.end - part.start).read_to_end(&mut bytes)?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::schema;

    #[test]
    fn a_sweep_removes_the_copies_that_secure_delete_leaves_and_changes_no_row() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("test.db");
        let connection = schema::connect(&path).unwrap();
        // Blocks of rows go in before the earlier ones, as when a hole in the history is filled.
        connection.execute_batch("BEGIN; CREATE TABLE notes (idx INTEGER PRIMARY KEY, text TEXT)").unwrap();
        for index in (0..10).rev().flat_map(|block| block * 300..(block + 1) * 300) {
            let text = "hunter2 ".repeat((index as usize).pow(2) % 97 + 1);
            connection.execute("INSERT INTO notes VALUES (?, ?)", (index, text)).unwrap();
        }
        connection.execute_batch("UPDATE notes SET text = replace(text, 'hunter2', 'nothing'); COMMIT").unwrap();
        let has_text = || std::fs::read(&path).unwrap().windows(7).any(|bytes| bytes == b"hunter2");
        let rows = |connection: &Connection| -> String {
            connection.query_row("SELECT group_concat(idx || text) FROM notes", [], |row| row.get(0)).unwrap()
        };
        assert!(has_text(), "SQLite leaves no copies, so no sweep is needed any more");
        let before = rows(&connection);
        let sweep = Sweep::begin(&connection).unwrap().unwrap();
        drop(connection);

        sweep.finish(&File::options().read(true).write(true).open(&path).unwrap()).unwrap();
        assert!(!has_text());
        let connection = schema::connect(&path).unwrap();
        schema::check(&connection, "integrity_check").unwrap();
        assert!(rows(&connection) == before);
    }

    proptest! {
        #[test]
        fn the_slack_of_any_page_lies_between_its_offsets_and_its_rows(
            kind in prop::sample::select(vec![2_u8, 5, 10, 13]),
            rest in prop::collection::vec(prop::sample::select(vec![0_u8, 0, 1, 2, 40, 255]), 0..600),
        ) {
            let page = [&[kind], &rest[..]].concat();
            if let Some(slack) = used_slack(&page) {
                prop_assert!(8 <= slack.start && slack.end <= page.len());
                let offsets = page[if kind < 10 { 12 } else { 8 }..slack.start].chunks(2);
                prop_assert!(offsets.map(|it| usize::from(it[0]) << 8 | usize::from(it[1])).all(|row| slack.end <= row));
            }
        }
    }
}
