//! Chooses between the two ways in which a text can speak of alerts.
//!
//! An alert is a problem that monitoring has posted to the chat. When Ana answers one with `/ack`, a person reads that
//! she "took" it, while a script that searches the output must still find "acknowledged".

/// Who reads a text about alerts.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Wording {
    /// The console on a terminal, and the page. An alert is named by its short form, and somebody "took" it.
    ForPeople,
    /// Pipes, JSON and the shell. Scripts may search these texts, so they keep their released form: an alert is named
    /// by its headline, and somebody "acknowledged" it.
    #[default]
    ForScripts,
}
