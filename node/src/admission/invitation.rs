//! Reads the invitation with which a newcomer joins a group, from a file or from stdin.
//!
//! An invitation is one long word that begins with `folkinvite`, and lets its holder in. So it is never taken from the
//! command line, which other users can see, and a terminal does not show it while it is pasted.
//!
//! It usually arrives by mail or chat, broken into lines and with other text around it. Its checksum tells when it is
//! whole, so the reader can take further lines until it is, and ignore what follows.

use std::path::{Path, PathBuf};

use folkmoot::PrivateFile;
use folkmoot::internal::input;
use secure::{Invitation, InviteError, TextError};

use super::pasted;
use crate::platform::terminal::{Hidden, has_more_input};
use crate::process::exit::Failure;
use crate::process::signals::Signals;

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
            Self::File(path) => from_file(path).map(Some),
        }
    }
}

pub(crate) fn from_file(path: &Path) -> Result<Invitation, Failure> {
    Ok(find_in(&input::unquote(&PrivateFile::open(path)?.read(MAX_FILE_BYTES)?))?)
}

/// Reads the one invitation in a text. People copy the notice above it and the prompt below it along with it.
pub(crate) fn find_in(text: &str) -> Result<Invitation, InviteError> {
    const PREFIX: &str = "folkinvite";
    let text = &text[text.find(PREFIX).unwrap_or(0)..];
    text.parse().or_else(|error| {
        let is_only_one = text.matches(PREFIX).count() == 1;
        // The checksum shows where it ends.
        let shorter = text.match_indices(char::is_whitespace).find_map(|(end, _)| text[..end].parse().ok());
        if is_only_one { shorter.ok_or(error) } else { Err(error) }
    })
}

async fn from_stdin(signals: &mut Signals) -> Result<Option<Invitation>, Failure> {
    let _hidden = Hidden::start();
    pasted::ask("paste the invitation, which stays hidden, and press Enter:");
    let read = pasted::unless_signalled(signals, || pasted::read(str::parse::<Invitation>, is_part)).await?;
    Ok(read.transpose()?)
}

/// What a person answers when an invitation is optional.
pub(crate) enum Answer {
    Invitation(Invitation),
    /// An empty line.
    Nothing,
    /// A signal, or the end of the input.
    Cancelled,
}

/// Asks a person for an invitation, if they have one.
///
/// # Errors
///
/// The answer is not an invitation.
pub(crate) async fn ask(question: &str, signals: &mut Signals) -> Result<Answer, Failure> {
    let _hidden = Hidden::start();
    pasted::ask(question);
    let parse = |text: &str| match text {
        "" => Ok(Answer::Cancelled),
        // A paste may begin with an empty line, and must not create a group then.
        "\n" if !has_more_input() => Ok(Answer::Nothing),
        text => find_in(text).map(Answer::Invitation),
    };
    let read = pasted::unless_signalled(signals, move || pasted::read(parse, |_| has_more_input())).await?;
    Ok(read.unwrap_or(Ok(Answer::Cancelled))?)
}

/// Returns true if the text may be the start of an invitation that was broken into lines.
fn is_part(error: &InviteError) -> bool {
    *error == InviteError::Text(TextError::Damaged)
}
