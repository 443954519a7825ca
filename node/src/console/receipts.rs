//! Puts the number of a person's own message beside the row in which they typed it (pure).
//!
//! Only the thread that prints knows whether that row is still the last. So a receipt passes through the output as one
//! line with both forms: the label alone, and the whole message. No text can imitate it, since control characters in
//! messages are written out.

use std::collections::VecDeque;

/// Begins each field of a receipt.
const FIELD: char = '\x1f';

/// Stands for a line break within a receipt.
const BREAK: &str = "\x1e";

/// The most entered texts that are remembered. They tell apart equal messages that await their numbers together.
const MAX_ENTERED: usize = 64;

/// Returns the receipt for a message with this text. The `label` begins in `column`, counted from 1.
pub(super) fn encode(text: &str, column: usize, label: &str, whole: &str) -> String {
    if text.contains(char::is_control) {
        return whole.into();
    }
    format!("{FIELD}{text}{FIELD}{column}{FIELD}{label}{FIELD}{}", whole.replace('\n', BREAK))
}

#[derive(Default)]
pub(super) struct Receipts {
    entered: VecDeque<String>,
    /// The columns that the last of them takes in its last row, while that row is right above the prompt.
    taken: Option<usize>,
}

impl Receipts {
    pub(super) fn handle_entered(&mut self, text: String, taken: usize) {
        self.entered.push_back(text);
        self.entered.drain(..self.entered.len().saturating_sub(MAX_ENTERED));
        // Terminals differ on where the cursor is after a row that is exactly full.
        self.taken = Some(taken).filter(|taken| *taken > 0);
    }

    /// Notes that other rows may follow the entered one.
    pub(super) fn handle_scrolled(&mut self) {
        self.taken = None;
    }

    /// Returns what to print for whole lines of output.
    pub(super) fn resolve(&mut self, lines: &str) -> String {
        let mut printed = String::new();
        for line in lines.split_inclusive('\n') {
            let taken = self.taken.take();
            let fields: Vec<_> = line.split(FIELD).collect();
            let ["", text, column, label, whole] = fields[..] else {
                printed += line;
                continue;
            };
            let fits = taken.zip(column.parse::<usize>().ok()).is_some_and(|(taken, column)| taken + 1 < column);
            if self.forget(text) && fits {
                printed += &format!("\x1b[A\x1b[{column}G{label}\n");
            } else {
                printed += &whole.replace(BREAK, "\n");
            }
        }
        printed
    }

    /// Forgets the oldest entry with this text. Returns true if it was the last one entered.
    fn forget(&mut self, text: &str) -> bool {
        let Some(position) = self.entered.iter().position(|entered| entered == text) else { return false };
        self.entered.remove(position);
        position == self.entered.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn printed(entered: &[&str], taken: usize, before: &str) -> String {
        let mut receipts = Receipts::default();
        for text in entered {
            receipts.handle_entered((*text).into(), taken);
        }
        receipts.resolve(&format!("{before}{}\n", encode("ok", 79, "#7", "[Bob]\n  ok")))
    }

    #[test]
    fn a_number_goes_beside_its_own_row_or_else_the_message_is_repeated() {
        assert_eq!(printed(&["/who", "ok"], 7, ""), "\x1b[A\x1b[79G#7\n");
        assert_eq!(printed(&["ok"], 7, "news\n"), "news\n[Bob]\n  ok\n");
        for repeated in [printed(&["ok"], 78, ""), printed(&["ok", "ok"], 7, ""), printed(&["ok", ""], 5, "")] {
            assert_eq!(repeated, "[Bob]\n  ok\n");
        }
    }
}
