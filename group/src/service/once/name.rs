//! The text of a once-key, which names one run of a job that must not run twice.
//!
//! A nightly job uses the names `backup-2026-12-29`, `backup-2026-12-30` and so on. The group decides who runs each by
//! its [`RunKey`], a hash of fixed size. Without their digits the names are all `backup---`, and the hash of that is
//! their [`Family`]. It lets the group recognise a recurring job without being told, and keep that job's newest keys
//! when a more frequent one would push them out (see `level4.rs`).

use std::str::FromStr;

use history::sha256;
use serde::{Deserialize, Serialize};

use super::{RunKey, RunKeyError};

/// The name of a job that runs once, such as `backup-2026-12-29`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct RunName(String);

/// The hash of a name without its digits, which the runs of one recurring job share.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Family(pub(super) [u8; 8]);

/// A name without its digits, such as `backup---`, which stands for one recurring job.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct FamilyName(String);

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

    /// Returns the name of its family.
    pub fn family_name(&self) -> FamilyName {
        FamilyName(self.stem())
    }

    pub(crate) fn family(&self) -> Family {
        self.family_name().family()
    }
}

impl FamilyName {
    /// Returns the text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Returns what stands for the name where strangers can read it, such as `ed6e23cf59c5d0e2---`. It keeps the
    /// punctuation at the end, by which a rule of Prometheus recognises keys that end with a date.
    pub fn alias(&self) -> String {
        let words = self.0.trim_end_matches(|sign: char| sign.is_ascii_punctuation());
        format!("{:016x}{}", u64::from_be_bytes(self.family().0), &self.0[words.len()..])
    }

    /// Returns true if a person who types this text means this family. The punctuation around it may be left out.
    pub fn is_called(&self, text: &str) -> bool {
        text == self.0 || text == self.0.trim_matches(|sign: char| sign.is_ascii_punctuation()) || text == self.alias()
    }

    fn family(&self) -> Family {
        Family(*sha256(&[self.0.as_bytes()]).first_chunk().expect("a hash has 32 bytes"))
    }
}

impl TryFrom<String> for RunName {
    type Error = RunKeyError;

    fn try_from(text: String) -> Result<Self, RunKeyError> {
        // Decoding goes through here too, so every name has a valid key, even one that a peer has sent.
        text.parse::<RunKey>().map(|_| Self(text))
    }
}

impl FromStr for RunName {
    type Err = RunKeyError;

    fn from_str(text: &str) -> Result<Self, RunKeyError> {
        text.to_owned().try_into()
    }
}
