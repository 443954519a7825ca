//! The secrets that a member accepts, and their file.
//!
//! Members cannot all change their secret at the same instant. If Ana's member accepted only the new one while Ben's
//! still dialled with the old, the two could not link. So a member accepts a short list, and dials with its first item.

use std::str::FromStr;

use zeroize::Zeroizing;

use crate::secret::{Secret, SecretId};
use crate::text::TextError;

/// The most secrets of one member: an old one, a new one, and two for people who rotate while others still do.
const MAX_SECRETS: usize = 4;

/// The longest secret file, in bytes: four secrets with room for comments.
pub const MAX_SECRET_FILE_BYTES: usize = 4096;

/// The secrets that a member accepts. It uses the first one when it dials.
///
/// A group changes its secret in three steps, and nobody loses a link. All members [`add`](Self::add) the new one, then
/// all [`promote`](Self::promote) it, then all [`drop`](Self::drop) the old one.
#[derive(Clone, Debug)]
pub struct Secrets(Vec<Secret>);

/// The reasons why a text or a change gives no valid secrets. None of them quotes a secret.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SecretsError {
    /// The file is too long to be one.
    #[error(
        "the file has {0} bytes, at most {MAX_SECRET_FILE_BYTES} are allowed: remove comments, or name another file"
    )]
    TooLong(usize),
    /// A line of the file is wrong. Lines count from 1.
    #[error("line {number}: {error}")]
    Line {
        /// The number of the line.
        number: usize,
        /// The reason.
        error: Box<Self>,
    },
    /// The text is neither a secret nor a comment.
    #[error("this is not a secret: {0}")]
    Text(#[from] TextError),
    /// The file has comments at most.
    #[error("there is no secret in the file: add one")]
    Empty,
    /// The secret is there already.
    #[error("the secret {0} is there twice: remove one of the two")]
    Repeated(SecretId),
    /// There are as many secrets as a member accepts.
    #[error("there are more than {MAX_SECRETS} secrets: drop those that nobody uses")]
    Full,
    /// No secret has this id.
    #[error("there is no secret {0}: name one of the others")]
    Unknown(SecretId),
    /// This is the only secret.
    #[error("{0} is the only secret: add another first")]
    Only(SecretId),
}

impl Secrets {
    /// Creates a list of one secret.
    pub fn new(secret: Secret) -> Self {
        Self(vec![secret])
    }

    /// Returns the secret that this member uses when it dials.
    pub fn first(&self) -> &Secret {
        &self.0[0]
    }

    /// Returns all accepted secrets, the first one first.
    pub fn iter(&self) -> impl Iterator<Item = &Secret> {
        self.0.iter()
    }

    /// Returns true if one of the secrets has this id.
    pub fn contains(&self, id: SecretId) -> bool {
        self.iter().any(|secret| secret.id() == id)
    }

    /// Returns the list with another secret in the place of one.
    #[doc(hidden)]
    #[must_use]
    pub fn with_replaced(&self, id: SecretId, other: Secret) -> Self {
        let mut secrets = Self(Vec::with_capacity(MAX_SECRETS));
        for secret in self {
            // The list may have had the other secret already.
            let _ = secrets.add(if secret.id() == id { other.clone() } else { secret.clone() });
        }
        secrets
    }

    /// Adds a secret behind the others.
    ///
    /// # Errors
    ///
    /// The secret is there already, or the list is full. The list stays as it was.
    pub fn add(&mut self, secret: Secret) -> Result<(), SecretsError> {
        if self.contains(secret.id()) {
            return Err(SecretsError::Repeated(secret.id()));
        }
        if self.0.len() == MAX_SECRETS {
            return Err(SecretsError::Full);
        }
        self.0.push(secret);
        Ok(())
    }

    /// Makes the last secret the first. The others keep their order.
    pub fn promote(&mut self) {
        self.0.rotate_right(1);
    }

    /// Removes a secret.
    ///
    /// # Errors
    ///
    /// The list has no such secret, or no other. It stays as it was.
    pub fn drop(&mut self, id: SecretId) -> Result<(), SecretsError> {
        let at = self.iter().position(|secret| secret.id() == id).ok_or(SecretsError::Unknown(id))?;
        if self.0.len() == 1 {
            return Err(SecretsError::Only(id));
        }
        self.0.remove(at);
        Ok(())
    }

    /// Returns the text of a secret file. Each secret has its id above it.
    pub fn to_text(&self) -> Zeroizing<String> {
        // A string that grew would leave copies behind.
        let mut text = Zeroizing::new(String::with_capacity(MAX_SECRET_FILE_BYTES));
        text.push_str("# Secrets of a Folkmoot group. Members use the first one and accept all.\n");
        for secret in self.iter() {
            for part in ["# ", &secret.id().to_string(), "\n", &secret.to_text(), "\n"] {
                text.push_str(part);
            }
        }
        text
    }
}

impl<'a> IntoIterator for &'a Secrets {
    type Item = &'a Secret;
    type IntoIter = std::slice::Iter<'a, Secret>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.iter()
    }
}

impl FromStr for Secrets {
    type Err = SecretsError;

    fn from_str(text: &str) -> Result<Self, SecretsError> {
        if text.len() > MAX_SECRET_FILE_BYTES {
            return Err(SecretsError::TooLong(text.len()));
        }
        let mut secrets = Self(Vec::with_capacity(MAX_SECRETS));
        for (number, line) in (1..).zip(text.lines()) {
            if !line.trim().is_empty() && !line.trim().starts_with('#') {
                let added = line.parse().map_err(SecretsError::Text).and_then(|secret| secrets.add(secret));
                added.map_err(|error| SecretsError::Line { number, error: error.into() })?;
            }
        }
        if secrets.0.is_empty() { Err(SecretsError::Empty) } else { Ok(secrets) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ids(secrets: &Secrets) -> Vec<SecretId> {
        secrets.iter().map(Secret::id).collect()
    }

    #[test]
    fn in_a_rotation_members_one_step_apart_accept_each_others_first_secret() {
        let (old, new) = (Secret::random(), Secret::random());
        let mut steps = vec![Secrets::new(old.clone()); 4];
        steps[1..].iter_mut().for_each(|secrets| secrets.add(new.clone()).unwrap());
        steps[2..].iter_mut().for_each(Secrets::promote);
        steps[3].drop(old.id()).unwrap();
        for pair in steps.windows(2) {
            assert!(ids(&pair[0]).contains(&pair[1].first().id()) && ids(&pair[1]).contains(&pair[0].first().id()));
        }
        assert_eq!(ids(&steps[3]), [new.id()]);
    }

    #[test]
    fn the_file_comes_back_as_it_was_and_may_have_comments() {
        let mut secrets = Secrets::new(Secret::random());
        while secrets.add(Secret::random()).is_ok() {}
        let text = format!("\n  # of the group \"ops\"\r\n{}\n", *secrets.to_text());
        let again: Secrets = text.parse().unwrap();
        assert_eq!((ids(&again), again.0.len()), (ids(&secrets), MAX_SECRETS));
    }

    #[test]
    fn an_error_names_the_line_and_never_quotes_it() {
        let good = Secret::random().to_text();
        let bad = good.replace("folksecret1 ", "folksecret1 a");
        let errors = [
            (format!("# ours\n{bad}"), "line 2: this is not a secret: a character is wrong"),
            (format!("{}\n{}", *good, *good), "line 2: the secret"),
            ("# none\n\n".into(), "no secret"),
            (" ".repeat(MAX_SECRET_FILE_BYTES + 1), "4097 bytes, at most 4096"),
            (
                (0..5).map(|_| format!("{}\n", *Secret::random().to_text())).collect(),
                "line 5: there are more than 4 secrets",
            ),
        ];
        for (text, says) in errors {
            let error = text.parse::<Secrets>().unwrap_err().to_string();
            assert!(error.contains(says) && !error.contains(&good[12..20]), "{error}");
        }
    }

    #[test]
    fn the_only_secret_and_an_unknown_one_cannot_be_dropped() {
        let mut secrets = Secrets::new(Secret::random());
        let (only, other) = (secrets.first().id(), Secret::random().id());
        assert_eq!(secrets.drop(only), Err(SecretsError::Only(only)));
        assert_eq!(secrets.drop(other), Err(SecretsError::Unknown(other)));
    }
}
