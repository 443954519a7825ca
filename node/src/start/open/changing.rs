//! The course of `folkmoot open` when a saved group gets another secret: with `--new-secret`, with `--rejoin`, or
//! because its secret file is gone.
//!
//! Whoever has a group's secret can join, so after removing somebody, Ana runs `folkmoot open crew --new-secret`. She
//! gets a new invitation, which Ben pastes into `folkmoot open crew --rejoin`. Both keep their identities and
//! histories.
//!
//! The danger is an invitation to another group of the same name, which would get Ben's saved history. So the inviter
//! is examined first. If its group is the same, the member starts with the new secret, and saves that only once it is
//! admitted. If it is another group, or one restored from a backup, `--rejoin` can set the saved group aside and join
//! as a newcomer.

use std::ops::ControlFlow;
use std::path::PathBuf;
use std::pin::pin;

use folkmoot::text::escape;
use folkmoot::{Secret, Secrets};
use futures::future::{Either, select};
use group::kinship::Kinship;
use secure::Invitation;

use super::plan::Found;
use super::rejoin::{self, Inviter};
use super::{Contents, can_ask, carry_out, check_group, new_secret, questions, use_profile};
use crate::admission::joining;
use crate::logs::diagnostics;
use crate::options::{Opening, Options};
use crate::process::exit::Failure;
use crate::process::signals::Signals;
use crate::settings::saved::{Profile, Rejoined, SavedGroup, SecretChange};
use crate::settings::{Admission, USUAL_SECRET_FILE, Wanted};

/// Checks that there is a saved group whose secret could be replaced.
pub(super) fn check(change: SecretChange, contents: &Contents, opening: &Opening, group: &str) -> Result<(), Failure> {
    let option = change.option();
    if matches!(contents.found, Found::Nothing | Found::Secret) {
        return Err(Failure::Arguments(format!(
            "there is no saved group {group} in {}: check the name, or leave out {option} to create or join it",
            opening.directory.display()
        )));
    }
    if change == SecretChange::New && !contents.has_store {
        let remedy = "open it without --new-secret first, while another member is running";
        return Err(Failure::Arguments(format!("the group {group} has lost its history here: {remedy}")));
    }
    let path = &contents.secret_file;
    if path.exists() && !path.is_file() {
        let remedy = "name an ordinary file with --secret-file";
        return Err(Failure::Arguments(format!("{option} cannot write a secret to {}: {remedy}", path.display())));
    }
    Ok(())
}

/// Sets the member up to start with another secret. Breaks if the user gives up.
pub(super) async fn prepare(
    change: SecretChange,
    opening: &Opening,
    mut invitation: Option<Invitation>,
    options: &mut Options,
    signals: &mut Signals,
) -> Result<ControlFlow<()>, Failure> {
    let config = options.wanted()?.builder.config;
    let mut saved = SavedGroup::lock(&opening.directory, &config.group)?;
    if change == SecretChange::New {
        new_secret::replace(&saved, &Contents::read(opening)?.secret_file, &config).await?;
        saved.change = Some(change);
        return carry_out(saved, opening, None, options).map(ControlFlow::Continue);
    }
    if invitation.is_none() {
        invitation = questions::new_invitation(options.mode, can_ask(options), signals).await?;
    }
    let Some(invitation) = invitation else { return Ok(ControlFlow::Break(())) };
    check_group(&invitation, &config.group)?;
    follow(invitation, saved, opening, options, signals).await
}

/// Follows an invitation to the saved group's new secret, or to another group if the user agrees.
async fn follow(
    invitation: Invitation,
    mut saved: SavedGroup,
    opening: &Opening,
    options: &mut Options,
    signals: &mut Signals,
) -> Result<ControlFlow<()>, Failure> {
    let Contents { profile, secret_file, .. } = Contents::read(opening)?;
    let group = invitation.group();
    let is_repeated = rejoin::is_repeated(&invitation, &profile, &secret_file);
    if is_repeated && invitation.is_once() {
        return resume(invitation, saved, opening, options).map(ControlFlow::Continue);
    }
    let examining = rejoin::examine(&invitation, &saved, &secret_file, options.wanted()?);
    let Some(examined) = unless_interrupted(examining, signals).await else { return Ok(ControlFlow::Break(())) };
    // A lasting invitation that has been followed before may lead to a restored group by now.
    if is_repeated && examined.is_err() {
        return resume(invitation, saved, opening, options).map(ControlFlow::Continue);
    }
    let Inviter { kinship, secret } = examined.map_err(Failure::of_guest)?;
    if kinship != Kinship::Same {
        let agrees = if can_ask(options) {
            questions::agrees_to_set_aside(group, kinship, signals).await?
        } else {
            kinship == Kinship::Restored
        };
        if !agrees {
            return Err(rejoin::other_group(&invitation, &opening.directory));
        }
        let reusable = Invitation::new(group, secret, None, invitation.addresses().to_vec())?;
        return join_anew(reusable, saved, opening, options).map(ControlFlow::Continue);
    }
    saved.change = Some(SecretChange::Rejoin);
    start_with(secret, &invitation, saved, profile, secret_file, &mut options.wanted);
    Ok(ControlFlow::Continue(()))
}

/// Sets a member whose secret file is gone up to take the secret from an invitation, if that leads to the saved group.
pub(super) async fn replace_lost_secret(
    invitation: Invitation,
    opening: &Opening,
    options: &mut Options,
    signals: &mut Signals,
) -> Result<ControlFlow<()>, Failure> {
    let wanted = options.wanted()?;
    let group = invitation.group();
    let saved = SavedGroup::lock(&opening.directory, group)?;
    let Contents { mut profile, secret_file, .. } = Contents::read(opening)?;
    let examining = rejoin::examine(&invitation, &saved, &secret_file, wanted);
    let Some(examined) = unless_interrupted(examining, signals).await else { return Ok(ControlFlow::Break(())) };
    let secret = match examined {
        Ok(Inviter { kinship: Kinship::Same, secret }) => secret,
        Ok(Inviter { kinship: Kinship::Restored, .. }) => {
            return Err(rejoin::restored_group(&invitation, &opening.directory));
        }
        Ok(Inviter { kinship: Kinship::Other, .. }) => {
            return Err(rejoin::other_group(&invitation, &opening.directory));
        }
        Err(failure) => {
            diagnostics::tell(&escape(&format!(
                "nothing has changed, because it could not be checked that this invitation is to your group: try again \
                 while another member is online, give the secret with --secret-file, or, if nobody has it any longer, \
                 run `folkmoot open {group} --new-secret`"
            )));
            return Err(failure.of_guest());
        }
    };
    profile.seeds = invitation.addresses().to_vec();
    profile.invitation = Some(invitation.secret().id().to_string());
    start_with(secret, &invitation, saved, profile, secret_file, &mut options.wanted);
    Ok(ControlFlow::Continue(()))
}

/// Returns `None` if a signal comes before the work is done.
async fn unless_interrupted<T>(work: impl Future<Output = T>, signals: &mut Signals) -> Option<T> {
    match select(pin!(work), signals.next()).await {
        Either::Left((outcome, _)) => Some(outcome),
        Either::Right(_) => None,
    }
}

/// Sets the member up to start with the secret that an invitation has brought. It is saved only after the admission.
fn start_with(
    secret: Secret,
    invitation: &Invitation,
    saved: SavedGroup,
    mut profile: Profile,
    secret_file: PathBuf,
    wanted: &mut Wanted,
) {
    profile.rejoined =
        Some(Rejoined { invitation: invitation.secret().id().to_string(), secret: secret.id().to_string() });
    wanted.builder.config.secrets = Secrets::new(secret);
    wanted.builder.config.leaders.extend_from_slice(invitation.addresses());
    wanted.admission = Admission::Rejoining(secret_file);
    use_profile(saved, profile, wanted);
}

fn resume(invitation: Invitation, saved: SavedGroup, opening: &Opening, options: &mut Options) -> Result<(), Failure> {
    diagnostics::tell(&escape(&format!("you have already rejoined {} with this invitation", invitation.group())));
    carry_out(saved, opening, Some(invitation), options)
}

/// Sets the saved group aside, and the member up to join another as a newcomer.
fn join_anew(invitation: Invitation, old: SavedGroup, opening: &Opening, options: &mut Options) -> Result<(), Failure> {
    rejoin::set_aside(old)?;
    let saved = SavedGroup::lock(&opening.directory, invitation.group())?;
    // A secret file elsewhere still belongs to the group that was set aside.
    carry_out(saved, &Opening { secret_file: None, ..opening.clone() }, Some(invitation), options)?;
    // A one-time invitation is spent by now, so a second attempt needs the secret.
    joining::write(&opening.directory.join(USUAL_SECRET_FILE), &options.wanted.builder.config)?;
    Ok(())
}
