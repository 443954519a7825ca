//! `folkmoot open --new-secret`: the first step of a change of the secret, which the others follow with `--rejoin`.
//!
//! After Ana has removed Ben from a group of laptops, he still has its secret. She restarts with this option, which
//! gives her member a new one and cuts everybody off until she invites them again. A group with a fixed number of
//! voters is refused, because that would only cut her off from the voters.

use std::path::Path;

use folkmoot::internal::Visitor;
use folkmoot::text::escape;
use folkmoot::{Config, Secret, Secrets};

use crate::admission::joining;
use crate::logs::diagnostics;
use crate::process::exit::Failure;
use crate::settings::saved::SavedGroup;

/// Replaces the secret before the member starts, so that it never hands out one that a crash could lose.
///
/// # Errors
///
/// The group has fixed voters, the member could not start here, or the file cannot be written. The old secret stays.
pub(super) async fn replace(saved: &SavedGroup, secret_file: &Path, config: &Config) -> Result<(), Failure> {
    let group = &config.group;
    joining::check_place(config)?;
    if Visitor::read(&saved.directory).await?.has_fixed_voters() {
        return Err(Failure::Arguments(format!(
            "the group {group} has fixed voters, and --new-secret would cut this member off from them: rotate the \
             secret on their hosts, as `folkmoot secret --help` says, and then run `folkmoot open {group} --rejoin`"
        )));
    }
    let mut renewed = config.clone();
    renewed.secrets = Secrets::new(Secret::random());
    joining::replace(secret_file, &renewed)?;
    diagnostics::tell(&escape(&format!(
        "the group {group} has a new secret: this signs out all guests and accounts, and ends earlier invitations"
    )));
    diagnostics::tell(&escape(&format!(
        "the others are cut off until they run `folkmoot open {group} --rejoin` with a new invitation"
    )));
    Ok(())
}
