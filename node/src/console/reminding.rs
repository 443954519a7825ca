//! Prints what the reader has [not seen](super::unseen), when the screen needs it and when they ask for it.

use std::time::Instant;

use folkmoot::Event;
use futures::FutureExt as _;

use super::attendant::Attendant;
use super::printer::Printer;
use super::unseen::Need;
use super::unseen::digest::{self, Entries, Entry, FRAME_ROWS};
use crate::command::text::shown::{Shown, Watched};

impl Attendant {
    /// Takes note of what the person has seen, and of the calls that a restart should offer again.
    pub(super) fn note_seen(&mut self) {
        for seen in self.terminal.keys.take_seen() {
            self.unseen.remove(seen);
            if let Watched::Call(id) = seen {
                self.earlier.entry(id).and_modify(|is_seen| *is_seen = true);
            }
        }
        self.missed.remember_unseen(self.unseen.calls());
    }

    /// Begins to prepare a digest, if the screen needs one. `is_printing` says that lines are still on their way to it.
    pub(super) fn review_screen(&mut self, is_printing: bool, now: Instant) {
        self.note_seen();
        // A digest that comes before the start's count, or before the search for calls, would soon need a second one.
        let is_settled = !is_printing
            && self.digest.is_none()
            && !self.reading.is_counting()
            && !self.missed.is_about_to_report(now);
        if let Some(need) = self.unseen.review(&self.terminal.screen.visible(0), is_settled, now) {
            let entries = digest::look_up(self.unseen.subjects(need), self.node.clone());
            self.digest = Some(entries.map(move |entries| (need, entries)).boxed_local());
        }
    }

    /// Answers `/unread`.
    pub(super) async fn show_unread(&mut self, printer: &Printer) {
        self.note_seen();
        let entries = digest::look_up(self.unseen.subjects(Need::Page), self.node.clone()).await;
        if entries.all.is_empty() {
            printer.answer("no private message or call is unread");
        }
        self.print_digest(Need::Page, entries, printer);
    }

    /// Prints as many entries as fit the screen, and counts the rest.
    pub(super) fn print_digest(&mut self, need: Need, Entries { all, gone }: Entries, printer: &Printer) {
        gone.into_iter().for_each(|call| self.unseen.remove(call));
        let screen = &self.terminal.screen;
        let room = screen.rows_above_prompt().saturating_sub(FRAME_ROWS);
        let rows_of = |entry: &Entry| entry.lines.iter().map(|line| printer.rows_of(line)).sum::<usize>();

        // An entry need not be repeated if it is on the screen, and will stay there above the others.
        let added_rows = match need {
            Need::Count => 1,
            Need::Digest | Need::Page => FRAME_ROWS + room.min(all.iter().map(rows_of).sum()),
        };
        let staying = if need == Need::Page { Vec::new() } else { screen.visible(added_rows) };
        let hidden: Vec<_> = all.iter().filter(|entry| !staying.contains(&entry.watched)).collect();
        let chosen =
            if need == Need::Count { Vec::new() } else { digest::fit(&hidden, room, need == Need::Page, rows_of) };

        let dropped_calls = self.unseen.take_dropped_calls();
        if dropped_calls > 0 {
            printer.show(&digest::dropped_line(dropped_calls));
        }
        let mut last_heading = None;
        for entry in &chosen {
            let heading = digest::heading(entry.watched, &hidden);
            if heading != last_heading {
                heading.iter().for_each(|heading| printer.show(heading));
                last_heading = heading;
            }
            printer.show_watched(&entry.lines, entry.watched);
        }
        self.note_digest(&hidden, &chosen).iter().for_each(|hint| printer.show(hint));
        if chosen.len() < hidden.len() {
            printer.show_watched(&[digest::count_line(&Vec::from_iter(&all))], Watched::Count);
        }
    }

    /// Notes what a digest has offered. `/r` then answers the last private message that was new, so this may return a hint.
    fn note_digest(&mut self, offered: &[&Entry], printed: &[&Entry]) -> Option<Shown> {
        let watched = |entries: &[&Entry]| entries.iter().map(|entry| entry.watched).collect::<Vec<_>>();
        let mut hint = None;
        for private in self.unseen.handle_digest(&watched(offered), &watched(printed)) {
            let event = Event::Private(private);
            hint = self.privacy.handle(&event, self.terminal.began_answer(), Instant::now()).or(hint);
        }
        hint
    }
}
