//! `folkmoot open --rejoin`: follows a group to its new secret, or to its restored successor.
//!
//! A [`Visitor`] first finds out whose invitation it is. Only then does the member start, and only after its admission
//! is the secret replaced. So a failure or a crash leaves the saved group usable, and the command can be repeated.

use std::fs;
use std::path::{Path, PathBuf};

use folkmoot::internal::Visitor;
use folkmoot::text::escape;
use folkmoot::{Config, Node, Secret, SecretFile, Secrets};
use group::kinship::Kinship;
use secure::Invitation;

use crate::admission::former_secrets;
use crate::admission::joining::{self, Guest};
use crate::discovery::Search;
use crate::logs::diagnostics;
use crate::process::exit::Failure;
use crate::settings::saved::{Profile, SavedGroup};
use crate::settings::{Wanted, directories};

/// The group behind an invitation.
pub(super) struct Inviter {
    pub(super) kinship: Kinship,
    pub(super) secret: Secret,
}

/// Returns true if this invitation has brought the secret that is saved now.
pub(super) fn is_repeated(invitation: &Invitation, profile: &Profile, secret_file: &Path) -> bool {
    let Some(last) = &profile.rejoined else { return false };
    let has_its_secret = |file: SecretFile| file.secrets().iter().any(|secret| secret.id().to_string() == last.secret);
    last.invitation == invitation.secret().id().to_string() && SecretFile::open(secret_file).is_ok_and(has_its_secret)
}

/// Finds out which group an invitation leads to, without joining it.
///
/// # Errors
///
/// The invitation brings neither a new secret nor another group, or nobody who has it lets this member in.
pub(super) async fn examine(
    invitation: &Invitation,
    saved: &SavedGroup,
    secret_file: &Path,
    wanted: Wanted,
) -> Result<Inviter, Failure> {
    let mut config = wanted.builder.config;
    let mut secret = invitation.secret().clone();
    joining::check_place(&config)?;
    let mut visitor = Visitor::read(&saved.directory).await?;
    // A restored group usually keeps its secret, so only a visit tells it from the saved one.
    let may_be_restored = |secret: &Secret| former_secrets::holds(secret_file, secret);
    if !may_be_restored(&secret) {
        check_is_new(&secret, secret_file, &config.group)?;
    }
    diagnostics::tell("looking for the group of this invitation ...");
    if invitation.is_once() {
        secret = Guest::returning(invitation.clone(), visitor.identity().clone()).redeem(&config).await?;
    }
    config.secrets = Secrets::new(secret.clone());
    config.leaders.extend_from_slice(invitation.addresses());
    if may_be_restored(&secret) {
        visitor.forget_addresses();
    } else {
        check_is_new(&secret, secret_file, &config.group)?;
        if let Some(settings) = &wanted.discovery {
            Search::run(settings, &mut config, false).await?;
        }
    }
    // Without a history there is nothing to recognise the group by, and nothing to disclose.
    let is_blank = visitor.is_blank() && !visitor.has_fixed_voters();
    let visited = if is_blank { Ok(Kinship::Same) } else { visitor.visit(&config).await };
    // Laptops are seldom restored, so if nobody answers, their old invitation is the likelier mistake.
    if visited.is_err() && !visitor.has_fixed_voters() {
        check_is_new(&secret, secret_file, &config.group)?;
    }
    let kinship = visited?;
    if kinship == Kinship::Same {
        check_is_new(&secret, secret_file, &config.group)?;
        check_order(&secret, secret_file, &visitor, &config.group)?;
    }
    Ok(Inviter { kinship, secret })
}

/// Refuses the present secret and the former ones. A removed person still has those, and may well be online.
fn check_is_new(secret: &Secret, secret_file: &Path, group: &str) -> Result<(), Failure> {
    if former_secrets::holds(secret_file, secret) {
        return Err(Failure::Arguments(format!(
            "this invitation has the secret that you already have: ask for one that was made after `folkmoot open \
             {group} --new-secret`, or leave out --rejoin to resume; to follow a group that was restored, try again \
             while its inviter is online"
        )));
    }
    match former_secrets::find(secret_file, secret) {
        Some(old) => Err(Failure::Arguments(format!(
            "this invitation has an old secret, which you have replaced: ask for a new one, or, if that change was a \
             mistake, copy {} over {}",
            old.display(),
            secret_file.display()
        ))),
        None => Ok(()),
    }
}

/// Refuses a secret that this member never had, but that the group used before the present one.
fn check_order(secret: &Secret, secret_file: &Path, visitor: &Visitor, group: &str) -> Result<(), Failure> {
    let is_older = |file: SecretFile| visitor.is_older_secret(secret.id(), file.secrets().first().id());
    if !SecretFile::open(secret_file).is_ok_and(is_older) {
        return Ok(());
    }
    Err(Failure::Arguments(format!(
        "this invitation has an older secret than yours, so its sender has missed a change: resume with `folkmoot open \
         {group}`, and tell them (only if the whole group has gone back to that secret, move {} aside and open the \
         group with this invitation)",
        secret_file.display()
    )))
}

/// Saves the secret with which a member has started, if others have admitted it. Otherwise the member leaves.
pub(crate) async fn keep_secret(
    saved: &SavedGroup,
    profile: &Profile,
    secret_file: &Path,
    node: &Node,
    config: &Config,
) -> Result<SecretFile, Failure> {
    // A member with a history goes on alone if the inviter has left in the meantime.
    let kept = if node.admitted_with().len() == 1 {
        let attempts = config.leaders.iter().map(|address| (address.clone(), None)).collect();
        Err(Failure::NotReached { limit: config.join_timeout, attempts })
    } else {
        // The profile goes first, because it is what tells a repeated command from one with an outdated invitation.
        saved.write(profile).and_then(|()| Ok(joining::replace(secret_file, config)?))
    };
    if kept.is_err() {
        node.leave().await;
    }
    kept
}

/// Returns the error for an invitation to another group of the same name.
pub(super) fn other_group(invitation: &Invitation, directory: &Path) -> Failure {
    let group = invitation.group();
    let spent = if invitation.is_once() { "; nobody else can use this one-time invitation now" } else { "" };
    Failure::Arguments(format!(
        "this invitation is to another group named {group}, so {} stays as it is: ask a member of your group for one, \
         or run `folkmoot open {group} --rejoin` in a terminal and agree to set your history aside{spent}",
        directory.display()
    ))
}

/// Returns the error for an invitation to a group that was restored from a backup, where nobody has asked to follow one.
pub(super) fn restored_group(invitation: &Invitation, directory: &Path) -> Failure {
    let group = invitation.group();
    Failure::Arguments(format!(
        "this invitation is to a group {group} that was restored from a backup, so {} stays as it is: to set your history \
         aside and join that group, run `folkmoot open {group} --rejoin` with this invitation",
        directory.display()
    ))
}

/// Renames the directory of a saved group, and leaves an empty one in its place.
pub(super) fn set_aside(saved: SavedGroup) -> Result<(), Failure> {
    let directory = saved.directory.clone();
    // Windows renames no directory with an open file in it.
    drop(saved);
    let aside = rename(&directory).map_err(|error| {
        let remedy = "join the other group with another --data-dir";
        Failure::Directory(format!("cannot set {} aside: {error}: {remedy}", directory.display()))
    })?;
    diagnostics::tell(&escape(&format!("your earlier history is kept in {}", aside.display())));
    Ok(())
}

fn rename(directory: &Path) -> std::io::Result<PathBuf> {
    let directory = directory.canonicalize()?;
    let aside = former_secrets::free_name(&directory);
    fs::rename(&directory, &aside)?;
    // This link would lead commands to the member of the other group.
    let _ = fs::remove_file(aside.join(directories::SOCKET));
    fs::create_dir(&directory)?;
    directory.parent().map_or(Ok(()), store::platform::sync_directory)?;
    Ok(aside)
}
