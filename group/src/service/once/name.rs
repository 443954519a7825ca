//! The text of a once-key.

use std::str::FromStr;

use history::sha256;
use serde::{Deserialize, Serialize};

use super::{RunKey, RunKeyError};

/// The name of a job that runs once, such as `backup-2026-12-29`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct RunName(String);

/// The hash of a name without its digits, which the runs of one cron line share.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Family([u8; 8]);

impl RunName {
    /// Returns its key.
    pub fn key(&self) -> RunKey {
        self.0.parse().expect("its length was checked")
    }

    /// Returns the text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns the text without its digits.
    pub fn stem(&self) -> String {
        self.0.replace(|sign: char| sign.is_ascii_digit(), "")
    }

    pub(crate) fn family(&self) -> Family {
        Family(*sha256(&[self.stem().as_bytes()]).first_chunk().expect("a hash has 32 bytes"))
    }
}

impl TryFrom<String> for RunName {
    type Error = RunKeyError;

    fn try_from(text: String) -> Result<Self, RunKeyError> {
        text.parse::<RunKey>().map(|_| Self(text))
    }
}

impl FromStr for RunName {
    type Err = RunKeyError;

    fn from_str(text: &str) -> Result<Self, RunKeyError> {
        text.to_owned().try_into()
    }
}
