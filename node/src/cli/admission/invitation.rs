//! The invitation by which a member joins.

use std::path::PathBuf;
use std::thread;

use futures::channel::oneshot;
use futures::future::{Either, select};
use secure::{Invitation, InviteError, TextError};

use super::pasted;
use crate::PrivateFile;
use crate::admission::input;
use crate::cli::process::exit::Failure;
use crate::cli::process::signals::Signals;

/// The longest file with an invitation, in bytes.
const MAX_FILE_BYTES: usize = 4096;

/// The place of an invitation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum InvitationAt {
    /// Stdin, where a person pastes it.
    Stdin,
    /// A file that nobody else can read.
    File(PathBuf),
}

impl InvitationAt {
    /// Reads the invitation. Returns `None` if a signal comes first.
    ///
    /// # Errors
    ///
    /// There is no invitation, or it is damaged.
    pub(crate) async fn read(&self, signals: &mut Signals) -> Result<Option<Invitation>, Failure> {
        match self {
            Self::Stdin => from_stdin(signals).await,
            Self::File(path) => {
                Ok(Some(input::unquote(&PrivateFile::open(path)?.read(MAX_FILE_BYTES)?).parse::<Invitation>()?))
            }
        }
    }
}

async fn from_stdin(signals: &mut Signals) -> Result<Option<Invitation>, Failure> {
    let _hidden = crate::platform::terminal::Hidden::start();
    pasted::ask("paste the invitation, which stays hidden, and press Enter:");
    // A broken line may go on.
    let is_part = |error: &InviteError| *error == InviteError::Text(TextError::Damaged);
    let (sender, read) = oneshot::channel();
    // Reading blocks, and a signal must restore the terminal.
    let reading = move || _ = sender.send(pasted::read(str::parse::<Invitation>, is_part));
    thread::Builder::new().name("stdin".into()).spawn(reading).map_err(Failure::no_thread)?;
    match select(read, signals.next()).await {
        Either::Left((Ok(outcome), _)) => Ok(Some(outcome.map_err(Failure::stdin)??)),
        _ => Ok(None),
    }
}
