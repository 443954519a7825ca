//! Prints the private messages and mentions that have scrolled away before the reader saw them.
//!
//! Suppose that Ana writes privately to Ben, and forty public messages push her line off his screen. When the output
//! comes to rest, the console repeats her message above the prompt, in a digest. `/unread` prints a digest on request.
//!
//! [`Unseen`](super::unseen::Unseen) knows what the reader has not seen and when a digest is needed, and [`digest`]
//! formats it. This file connects the two with the terminal: it passes on what was on the screen at each key press,
//! works out how much fits, and prints.

use std::time::Instant;

use folkmoot::Event;
use futures::FutureExt as _;

use super::attendant::Attendant;
use super::printer::Printer;
use super::unseen::digest::{self, Entries, Entry, FRAME_ROWS};
use super::unseen::read::Extent;
use super::unseen::{Need, Subject};
use crate::command::text::shown::{Shown, Watched};

impl Attendant {
    /// Takes note of what the person has seen, and of the calls that a restart should offer again.
    pub(super) fn note_seen(&mut self) {
        for seen in self.terminal.keys.take_seen() {
            if let Some(Subject::Private { private, .. }) = self.unseen.remove(seen) {
                self.read.add(private);
            }
            // A search may still find that a message from before this start is a call. It then need not be repeated.
            if let Watched::Call(id) = seen
                && let Some(is_seen) = self.earlier.get_mut(&id)
            {
                *is_seen = true;
            }
        }
        self.missed.remember_unseen(self.unseen.calls());
    }

    /// Begins to prepare a digest, if the screen needs one. `is_printing` says that lines are still on their way to it.
    pub(super) fn review_screen(&mut self, is_printing: bool, now: Instant) {
        self.note_seen();
        // At a start, the console still has to say how many old messages it has left out, and a search may find more calls.
        // A digest that came before those would soon need a second one.
        let is_settled = !is_printing
            && self.digest.is_none()
            && !self.reading.is_counting()
            && !self.missed.is_about_to_report(now);
        let visible = self.terminal.screen.visible(0);
        let Some(need) = self.unseen.review(&visible, is_settled, now) else { return };
        // Looking up the calls may need the disk, so the digest is printed later, when this future is ready.
        let lookup = digest::look_up(self.unseen.subjects(need), self.node.clone());
        self.digest = Some(lookup.map(move |entries| (need, entries)).boxed_local());
    }

    /// Answers `/unread`. If nothing is unread, the reader probably looks for a message that counts as read by mistake.
    pub(super) async fn show_unread(&mut self, extent: Extent, printer: &Printer) {
        self.note_seen();
        let entries = digest::look_up(self.unseen.subjects(Need::Page), self.node.clone()).await;
        if entries.all.is_empty() || extent == Extent::All {
            self.read.lines(extent).iter().for_each(|line| printer.show(line));
        }
        if entries.all.is_empty() {
            printer.answer("no private message or call is unread");
        }
        self.print_digest(Need::Page, entries, printer);
    }

    /// Prints as many entries as fit the screen, and counts the rest.
    pub(super) fn print_digest(&mut self, need: Need, entries: Entries, printer: &Printer) {
        let Entries { all, gone } = entries;
        for retracted in gone {
            self.unseen.remove(retracted);
        }
        let screen = &self.terminal.screen;
        let free_rows = screen.rows_above_prompt().saturating_sub(FRAME_ROWS);
        let rows_of = |entry: &Entry| entry.lines.iter().map(|line| printer.rows_of(line)).sum::<usize>();

        // An entry need not be repeated if it is on the screen, and will still be there after the rows that are added here.
        let staying = match need {
            Need::Count => screen.visible(1),
            Need::Digest => {
                let wanted_rows: usize = all.iter().map(rows_of).sum();
                screen.visible(FRAME_ROWS + wanted_rows.min(free_rows))
            }
            // The reader has asked, so everything is repeated.
            Need::Page => Vec::new(),
        };
        let offered: Vec<_> = all.iter().filter(|entry| !staying.contains(&entry.watched)).collect();
        let printed = match need {
            Need::Count => Vec::new(),
            Need::Digest => digest::fit(&offered, free_rows, false, rows_of),
            Need::Page => digest::fit(&offered, free_rows, true, rows_of),
        };

        let dropped_calls = self.unseen.take_dropped_calls();
        if dropped_calls > 0 {
            printer.show(&digest::dropped_line(dropped_calls));
        }
        print_under_headings(&printed, &offered, printer);
        if let Some(hint) = self.note_digest(&offered, &printed) {
            printer.show(&hint);
        }
        if printed.len() < offered.len() {
            let count_line = digest::count_line(&Vec::from_iter(&all));
            printer.show_watched(&[count_line], Watched::Count);
        }
    }

    /// Notes what a digest has offered, and which part of that it has printed. It may return a hint about `/r`.
    fn note_digest(&mut self, offered: &[&Entry], printed: &[&Entry]) -> Option<Shown> {
        let first_printed = self.unseen.handle_digest(&tags_of(offered), &tags_of(printed));
        // For the reader, these private messages have only just arrived, so `/r` must answer the last of them.
        let mut last_hint = None;
        for private in first_printed {
            let event = Event::Private(private);
            let hint = self.privacy.handle(&event, self.terminal.began_answer(), Instant::now());
            if hint.is_some() {
                last_hint = hint;
            }
        }
        last_hint
    }
}

/// Prints entries, with a heading above the calls and one above the private messages. These count all `offered` entries.
fn print_under_headings(printed: &[&Entry], offered: &[&Entry], printer: &Printer) {
    let mut last_heading = None;
    for entry in printed {
        let heading = digest::heading(entry.watched, offered);
        if heading != last_heading
            && let Some(heading) = &heading
        {
            printer.show(heading);
        }
        last_heading = heading;
        printer.show_watched(&entry.lines, entry.watched);
    }
}

fn tags_of(entries: &[&Entry]) -> Vec<Watched> {
    entries.iter().map(|entry| entry.watched).collect()
}
