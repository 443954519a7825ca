//! The file with the secrets of a group, which a running member reads again.
//!
//! A group changes its secret without stopping, so the file can hold several. A member accepts them all, and dials with
//! the first. Ana adds the new secret on every host, then moves it to the top on each, and then drops the old one. At
//! every step, any two members have a secret that both accept.

use std::path::{Path, PathBuf};

use secure::{MAX_SECRET_FILE_BYTES, Secret, Secrets, SecretsError};
use thiserror::Error;

use crate::admission::followed::{Content, Followed};
use crate::admission::private_file::{self, PrivateFile, PrivateFileError};

/// A file with the secrets of a group, one on each line. It must belong to this user or to root.
///
/// A member follows its file with a loop like this one, so that a group can change its secret without a restart:
///
/// ```no_run
/// use folkmoot::{Config, Node, SecretFile, runtime};
///
/// # async fn start() -> Result<(), Box<dyn std::error::Error>> {
/// let mut file = SecretFile::open("secret")?;
/// let mut config = Config::new("alice".parse()?);
/// config.secrets = file.secrets().clone();
/// let (alice, events) = Node::start(config).await?;
/// let member = alice.clone();
/// runtime::spawn(async move {
///     loop {
///         member.access().set_secrets(file.changed().await.clone());
///     }
/// });
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct SecretFile(Followed<Secrets>);

/// The reasons why a secret file is not usable. None of them quotes a secret.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum SecretFileError {
    /// The file cannot be read or written, or others can.
    #[error(transparent)]
    File(#[from] PrivateFileError),
    /// The file has no valid secrets.
    #[error("cannot use the secrets in {}: {error}", path.display())]
    Content {
        /// The path of the file.
        path: PathBuf,
        /// The reason.
        error: SecretsError,
    },
}

impl SecretFile {
    /// Reads a file. It may also be a pipe. Then this call waits for the text, and [`changed`](Self::changed) for ever.
    ///
    /// # Errors
    ///
    /// The file cannot be read, others can read or change it, or it has no valid secrets.
    pub fn open(path: impl Into<PathBuf>) -> Result<Self, SecretFileError> {
        Followed::open(path.into()).map(Self)
    }

    /// Writes a new file that only its owner can read.
    ///
    /// # Errors
    ///
    /// There is a file already, or the disk takes none.
    pub fn create(path: impl Into<PathBuf>, secrets: Secrets) -> Result<Self, SecretFileError> {
        let path = path.into();
        private_file::create(&path, &secrets.to_text())?;
        Ok(Self(Followed::written(path, secrets)))
    }

    /// Replaces the secrets in the file. Members that follow it never see half of them.
    ///
    /// # Errors
    ///
    /// The disk takes no file. Then the old one stays.
    pub fn write(&mut self, secrets: Secrets) -> Result<(), SecretFileError> {
        private_file::replace(&self.0.path, &secrets.to_text())?;
        self.0.content = secrets;
        Ok(())
    }

    /// Returns the path of the file.
    pub fn path(&self) -> &Path {
        &self.0.path
    }

    /// Returns the secrets that the file had when it was last usable.
    pub fn secrets(&self) -> &Secrets {
        &self.0.content
    }

    /// Reads the file again. Returns true if it has other secrets now. A file that is not usable changes nothing, and
    /// leads to one warning.
    pub async fn read_again(&mut self) -> bool {
        self.0.read_again().await
    }

    /// Resolves to the secrets when the file has other ones. You may drop the future at any time.
    pub async fn changed(&mut self) -> &Secrets {
        self.0.changed().await
    }
}

impl Content for Secrets {
    type Error = SecretFileError;

    const NAME: &'static str = "secrets";

    fn open(path: &Path) -> Result<PrivateFile, PrivateFileError> {
        PrivateFile::open(path)
    }

    fn read(path: &Path, file: PrivateFile) -> Result<Self, SecretFileError> {
        let text = file.read(MAX_SECRET_FILE_BYTES)?;
        text.parse().map_err(|error| SecretFileError::Content { path: path.to_owned(), error })
    }

    /// Another order is another content, since a member uses the first secret.
    fn is_same(&self, other: &Self) -> bool {
        self.iter().map(Secret::id).eq(other.iter().map(Secret::id))
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use transport::runtime;

    use super::*;

    fn ids(secrets: &Secrets) -> Vec<String> {
        secrets.iter().map(|secret| secret.id().to_string()).collect()
    }

    #[test]
    fn a_member_follows_its_file_and_keeps_its_secrets_while_the_file_is_not_usable() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        let mut written = SecretFile::create(&path, Secrets::new(Secret::random())).unwrap();
        let mut followed = SecretFile::open(&path).unwrap();
        let old = ids(followed.secrets());
        assert!(!runtime::block_on(followed.read_again()));

        let whole = fs::read(&path).unwrap();
        for spoilt in [&whole[..whole.len() - 9], b"", b"\xff"] {
            fs::write(&path, spoilt).unwrap();
            assert!(!runtime::block_on(followed.read_again()) && ids(followed.secrets()) == old, "{followed:?}");
        }
        let away = folder.path().join("away");
        fs::rename(&path, &away).unwrap();
        assert!(!runtime::block_on(followed.read_again()));
        fs::rename(&away, &path).unwrap();
        fs::write(&path, whole).unwrap();
        assert!(!runtime::block_on(followed.read_again()));

        let mut more = written.secrets().clone();
        more.add(Secret::random()).unwrap();
        written.write(more.clone()).unwrap();
        assert!(runtime::block_on(followed.read_again()) && ids(followed.secrets()) == ids(&more));
        more.promote();
        written.write(more.clone()).unwrap();
        assert_eq!(ids(runtime::block_on(followed.changed())), ids(&more), "another order is a change too");
    }

    #[test]
    fn an_error_names_the_file_and_the_line_and_quotes_nothing() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("secret");
        let secrets = Secrets::new(Secret::random());
        drop(SecretFile::create(&path, secrets.clone()).unwrap());
        let text = fs::read_to_string(&path).unwrap();
        fs::write(&path, text.replace("folksecret1 ", "folksecret1 a")).unwrap();
        let why = SecretFile::open(&path).unwrap_err().to_string();
        assert!(why.contains(path.to_str().unwrap()) && why.contains("line 3"), "{why}");
        let secret = secrets.first().to_text();
        assert!(!why.contains(&secret[12..20]), "{why}");
    }
}
