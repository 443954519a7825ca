//! What the chat asks of its member, sorted by destination.
//!
//! The chat does no I/O. When Ben's private message reaches Ana, for example, her chat emits an [`Output::Store`] with
//! the message, the [`Output::News`] that shows it, and a [`ChatDiskAction::Flush`] after which Ben gets his receipt.
//! The member passes each output on to its driver, in one queue with all others.

mod actions;
mod answer;
mod barrier;
mod file_reports;
mod settlement;
mod whereabouts;

use group::layer::{OutgoingEnvelope, RequestNumber};
use group::{Event, News, Record};
use history::MessageId;

pub use self::actions::{ChatAction, ChatDiskAction, FileAction};
pub use self::answer::ChatAnswer;
pub use self::barrier::{Barrier, Flush};
pub use self::file_reports::{FileCount, FileDescription, Lack};
pub use self::settlement::{NotStored, Settlement, Storage};
pub use self::whereabouts::Whereabouts;
use crate::alert::Alert;
use crate::update::Update;

/// The member's queue of outputs, as the chat sees it.
pub type Outbox = dyn group::layer::Outbox<Output>;

/// Something for the driver to do or to pass on.
#[derive(Clone, Debug)]
pub enum Output {
    /// An output of the group that the chat has seen, and leaves as it is.
    Group(group::Output),
    /// Send an envelope.
    Send(OutgoingEnvelope),
    /// Write these records.
    Store(Vec<Record>),
    /// Another action on the database in the data directory.
    Disk(ChatDiskAction),
    /// An action on shared files.
    File(FileAction),
    /// An action of the program around the member.
    App(ChatAction),
    /// Events for the application.
    News(News),
    /// An event with more to say, or news that has no event.
    Update(Update),
    /// The answer to the request that the driver gave this number.
    Answer(RequestNumber, ChatAnswer),
    /// Something that only the simulator's checks need to know.
    Observation(ChatObservation),
}

/// A decision of the chat that has no other effect on the driver.
#[derive(Clone, Debug)]
pub enum ChatObservation {
    /// An event about a retracted, repeated or [omitted](Update::Omitted) message, which the application must not get.
    Hidden(Event),
    /// An event that waits for the facts of the peers. It comes again in another output.
    Held(Event),
    /// This message carries an alert, or the one that the alert repeats.
    AlertPosted(MessageId, Box<Alert>),
}

impl From<OutgoingEnvelope> for Output {
    fn from(envelope: OutgoingEnvelope) -> Self {
        Self::Send(envelope)
    }
}
