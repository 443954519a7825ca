//! The command `folkmoot secret`: questions about secret files, and their changes.
//!
//! Whoever has the group's secret can join. A file can hold several, so that an operator can rotate the secret without
//! cutting members off: `add` a new one, `promote` it once every host has it, and `drop` the old one. This command only
//! edits the file, which a running member reads again by itself. A secret can also be dictated as 24 words.

use folkmoot::{Secret, SecretFile, SecretFileError, Secrets};
use secure::{SecretsError, WordsError};

use crate::admission::pasted;
use crate::options::SecretCommand;
use crate::process::exit::Failure;
use crate::stdio::stdout::print;

/// Carries out the command.
///
/// # Errors
///
/// The file is not usable, or the change makes no sense. Then the file stays as it was.
pub(crate) fn run(command: SecretCommand) -> Result<(), Failure> {
    let told = match command {
        SecretCommand::New { path, words } => {
            let secret = if words { read_words()? } else { Secret::random() };
            let id = secret.id();
            SecretFile::create(path, Secrets::new(secret))?;
            id.to_string()
        }
        SecretCommand::Id { path } => {
            let file = SecretFile::open(path)?;
            let ids: Vec<_> = file.secrets().iter().map(|secret| secret.id().to_string()).collect();
            ids.join("\n")
        }
        SecretCommand::Add { path } => {
            let secret = Secret::random();
            let id = secret.id();
            change(SecretFile::open(path)?, |secrets| secrets.add(secret))?;
            id.to_string()
        }
        SecretCommand::Promote { path } => {
            change(SecretFile::open(path)?, |secrets| {
                secrets.promote();
                Ok(())
            })?;
            crate::stdio::stderr::write(
                "to keep accounts signed in, run `folkmoot web close` and `folkmoot person confirm --all` before \
                 `secret drop`",
            );
            return Ok(());
        }
        SecretCommand::Drop { path, id } => {
            change(SecretFile::open(path)?, |secrets| secrets.drop(id))?;
            crate::stdio::stderr::write(
                "this signs out all guests and accounts of that secret, except those that `person confirm` has kept: \
                 `folkmoot doctor` names the accounts that you can still confirm",
            );
            return Ok(());
        }
        SecretCommand::Words { path } => {
            let file = SecretFile::open(path)?;
            return print(&file.secrets().first().to_words()).map_err(Failure::Output);
        }
    };
    print(&told).map_err(Failure::Output)
}

fn change(mut file: SecretFile, edit: impl FnOnce(&mut Secrets) -> Result<(), SecretsError>) -> Result<(), Failure> {
    let mut secrets = file.secrets().clone();
    edit(&mut secrets).map_err(|error| SecretFileError::Content { path: file.path().to_owned(), error })?;
    Ok(file.write(secrets)?)
}

/// Reads the words of a secret from stdin. They may stand on several lines, as somebody dictates them.
fn read_words() -> Result<Secret, Failure> {
    pasted::ask("type the 24 words, on as many lines as you like; an empty line ends them:");
    let is_part = |error: &WordsError| matches!(error, WordsError::Count(0..24));
    let read = pasted::read(Secret::from_words, is_part).map_err(Failure::stdin)?;
    read.map_err(|error| Failure::Arguments(format!("these words are no secret: {error}")))
}
