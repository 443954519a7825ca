//! Follows a file that may change while a member runs, such as that of its secrets or its allowed ids.
//!
//! An operator must be able to change these without a restart, so the member reads the file every two seconds. It may
//! then meet a mistake: Ana's editor has saved only half of the file, or she has mistyped a line. That must not cut the
//! member off from its group. So while the file is not usable, its last good content counts, and the log gets one
//! warning.

use std::fmt::{Debug, Display};
use std::future;
use std::path::{Path, PathBuf};
use std::time::Duration;

use tracing::{info, warn};
use transport::runtime;

use crate::admission::private_file::{PrivateFile, PrivateFileError};

const LOG_TARGET: &str = "node::admission::followed";

/// The pause between two looks at a file. A member notices a change within 5 s, even if it is busy.
const READ_INTERVAL: Duration = Duration::from_secs(2);

/// The content of such a file.
pub(crate) trait Content: Debug + Sized + Send + 'static {
    /// The reasons why a file is not usable.
    type Error: Display + From<PrivateFileError> + Send;

    /// The content of the file, as a plural noun for messages.
    const NAME: &'static str;

    /// Opens a file, if others have no more rights to it than they may.
    fn open(path: &Path) -> Result<PrivateFile, PrivateFileError>;

    /// Reads an open file.
    fn read(path: &Path, file: PrivateFile) -> Result<Self, Self::Error>;

    /// Returns true if another content means the same.
    fn is_same(&self, other: &Self) -> bool;
}

/// A file and its last usable content.
#[derive(Clone, Debug)]
pub(crate) struct Followed<C> {
    pub(crate) path: PathBuf,
    pub(crate) content: C,
    /// False for a pipe, which can be read only once.
    is_regular: bool,
    /// The last reason why the file was not usable, which the log then has once.
    trouble: Option<String>,
}

impl<C: Content> Followed<C> {
    /// Reads a file, or waits for the text of a pipe.
    pub(crate) fn open(path: PathBuf) -> Result<Self, C::Error> {
        let file = C::open(&path)?;
        let is_regular = file.is_regular();
        Ok(Self { content: C::read(&path, file)?, path, is_regular, trouble: None })
    }

    /// Follows a file that has just been written.
    pub(crate) fn written(path: PathBuf, content: C) -> Self {
        Self { path, content, is_regular: true, trouble: None }
    }

    /// Reads the file again. Returns true if it has another content now.
    pub(crate) async fn read_again(&mut self) -> bool {
        if !self.is_regular {
            return false;
        }
        let path = self.path.clone();
        // The file may be on another machine that does not answer, so another thread reads it.
        let read = runtime::spawn_blocking(move || read_regular::<C>(&path)).await;
        let no_thread = |source| Err(PrivateFileError::System { path: self.path.clone(), source }.into());
        let found = match read.unwrap_or_else(no_thread) {
            Ok(found) => found,
            Err(error) => {
                let trouble = Some(error.to_string());
                if self.trouble != trouble {
                    warn!(target: LOG_TARGET, %error, "the {} stay as they were", C::NAME);
                    self.trouble = trouble;
                }
                return false;
            }
        };
        self.trouble = None;
        let has_changed = !found.is_same(&self.content);
        if has_changed {
            info!(target: LOG_TARGET, path = %self.path.display(), ?found, "other {}", C::NAME);
            self.content = found;
        }
        has_changed
    }

    /// Resolves to the content when the file has another one.
    pub(crate) async fn changed(&mut self) -> &C {
        if !self.is_regular {
            return future::pending().await;
        }
        loop {
            runtime::sleep(READ_INTERVAL).await;
            // The content is compared, because the file's modification time would miss a quick second change.
            if self.read_again().await {
                return &self.content;
            }
        }
    }
}

/// Reads a file that was an ordinary one before. A pipe in its place would stop the member.
fn read_regular<C: Content>(path: &Path) -> Result<C, C::Error> {
    let file = C::open(path)?;
    if !file.is_regular() {
        return Err(PrivateFileError::NotRegular(path.to_owned()).into());
    }
    C::read(path, file)
}
