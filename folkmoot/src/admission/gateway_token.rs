//! The token that the clients of a gateway must say before they join.
//!
//! The gateway's clients do not have the group's secret. Even on loopback, every user of the machine could connect and
//! read the chat. So Ana puts a random text into a private file, and gives it to her bot, which sends it as its first
//! frame.

use std::fmt;
use std::path::{Path, PathBuf};

use secure::Zeroizing;
use subtle::ConstantTimeEq as _;
use thiserror::Error;

use crate::admission::input::BOM;
use crate::admission::private_file::{PrivateFile, PrivateFileError};

/// The shortest token in bytes. Nobody guesses 16 random letters at the pace that a gateway allows.
const MIN_TOKEN_BYTES: usize = 16;

/// The longest token file in bytes: more than anybody needs.
const MAX_TOKEN_BYTES: usize = 1024;

/// The token of a gateway. Its `Debug` shows nothing.
#[derive(Clone)]
pub struct GatewayToken(Zeroizing<String>);

/// The reasons why a file has no usable token. None of them quotes the file.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum GatewayTokenError {
    /// The file cannot be read, or others can.
    #[error(transparent)]
    File(#[from] PrivateFileError),
    /// The token is too easy to guess.
    #[error(
        "the token in {} has fewer than {MIN_TOKEN_BYTES} characters: make one with head -c 24 /dev/urandom | base64",
        .0.display()
    )]
    TooShort(PathBuf),
}

impl GatewayToken {
    /// Reads a token from a file that only its owner may change. White space around the token does not count.
    ///
    /// # Errors
    ///
    /// The file cannot be read, others can read or change it, or the token is too short.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, GatewayTokenError> {
        let path = path.as_ref();
        let text = PrivateFile::open(path)?.read(MAX_TOKEN_BYTES)?;
        let token = Zeroizing::new(text.trim().to_owned());
        if token.len() < MIN_TOKEN_BYTES { Err(GatewayTokenError::TooShort(path.into())) } else { Ok(Self(token)) }
    }

    /// Returns the explicit choice to ask for no token, which a gateway beyond loopback or in a group with a secret
    /// otherwise needs.
    pub fn waived() -> Self {
        Self(Zeroizing::default())
    }

    /// Returns true if the gateway asks for no token.
    pub(crate) fn is_waived(&self) -> bool {
        self.0.is_empty()
    }

    /// Compares the token in a time that says nothing about it but its length.
    #[doc(hidden)]
    pub fn is(&self, given: &[u8]) -> bool {
        // A client may have read the same file, byte order mark included.
        self.0.as_bytes().ct_eq(given.strip_prefix(BOM.as_bytes()).unwrap_or(given)).into()
    }
}

impl fmt::Debug for GatewayToken {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("GatewayToken(..)")
    }
}

#[cfg(test)]
impl From<&str> for GatewayToken {
    fn from(token: &str) -> Self {
        Self(Zeroizing::new(token.into()))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    const TOKEN: &str = "a token that nobody guesses";

    #[test]
    fn a_token_is_read_without_its_line_end_and_a_short_one_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("token");
        fs::write(&path, format!("{TOKEN}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        let token = GatewayToken::read(&path).unwrap();
        assert!(token.is(TOKEN.as_bytes()) && !format!("{token:?}").contains("nobody"));
        fs::write(&path, "hunter2").unwrap();
        let why = GatewayToken::read(&path).unwrap_err().to_string();
        assert!(why.contains("fewer than 16") && !why.contains("hunter2"), "{why}");
    }
}
