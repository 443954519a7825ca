//! The command `folkmoot invite`: prints an invitation.
//!
//! An invitation is a line of text with which a newcomer finds the group and gets in. Usually a running member makes
//! it. With `--secret-file` and `--advertise`, it is made here, so that no member has to be running yet. A one-time
//! invitation always needs the member, which has to remember it.
//!
//! The notices about an invitation go to stderr, so that a script gets the bare line on stdout.

use std::path::Path;

use folkmoot::{Address, Config, PeerId, PrivateFile, SecretFile};
use secure::{Identity, Invitation};
use serde_json::json;

use super::find::find;
use crate::command::DAY;
use crate::command::text::phrases::notices;
use crate::command::wire::{Invited, Text};
use crate::display::qr;
use crate::logs::diagnostics;
use crate::options::InviteOptions;
use crate::process::exit::Failure;
use crate::settings::place::Target;
use crate::stdio::stdout::print;

/// The longest file with an identity, in bytes.
const MAX_IDENTITY_BYTES: usize = 1024;

/// Prints an invitation for a newcomer. It comes from a secret file, or else from a running member.
///
/// # Errors
///
/// A file is not usable, or no member answers.
pub(crate) fn run(options: InviteOptions) -> Result<(), Failure> {
    let InviteOptions { secret_file, advertise, data_dir, group, qr, once, lifetime, member, control, .. } = options;
    let secret_file = if once { None } else { secret_file };
    let Some(secret_file) = secret_file else {
        let target = Target { control: control.unwrap_or_default(), member, group };
        return ask_member(&target, once.then(|| lifetime.unwrap_or(DAY)), advertise, qr);
    };
    if member.is_some() || control.is_some() {
        return Err(Failure::Arguments("--member and --control ask a running member: leave out --secret-file".into()));
    }
    if advertise.is_empty() {
        let remedy = "add --advertise <HOST:PORT>, or leave out --secret-file to ask a running member";
        return Err(Failure::Arguments(format!("an invitation needs the address of a member: {remedy}")));
    }
    let secret = SecretFile::open(secret_file)?.secrets().first().clone();
    let inviter = data_dir.map(|directory| id_in(&directory)).transpose()?;
    let group = group.unwrap_or_else(|| Config::DEFAULT_GROUP.into());
    let invitation = Invitation::new(&group, secret, inviter, advertise)?;
    notices(&invitation, None).iter().for_each(|notice| diagnostics::tell(notice));
    print(&text(&invitation, qr)).map_err(Failure::Output)
}

/// Prints the invitation of a running member. One with a `lifetime`, in seconds, admits a single newcomer.
fn ask_member(target: &Target, lifetime: Option<u64>, advertise: Vec<Address>, qr: bool) -> Result<(), Failure> {
    let command = match lifetime {
        Some(seconds) => json!({ "do": "invite", "seconds": seconds }),
        None => json!({ "do": "invite", "reusable": true, "shown": true }),
    };
    let answer = find(target)?.ask(&command)?;
    let invited: Invited = answer.reply()?;
    let Some(line) = invited.invitation else {
        diagnostics::tell("this group has no secret, so nobody needs an invitation");
        return Ok(print(answer.reply::<Text>()?.shown.unwrap_or_default().trim_matches('*'))?);
    };
    let mut invitation: Invitation = line.parse()?;
    if !advertise.is_empty() {
        let rebuild = if invitation.is_once() { Invitation::once } else { Invitation::new };
        invitation = rebuild(invitation.group(), invitation.secret().clone(), invitation.inviter(), advertise)?;
    }
    notices(&invitation, invited.seconds).iter().for_each(|notice| diagnostics::tell(notice));
    Ok(print(&text(&invitation, qr))?)
}

/// Returns the id of the member with this data directory.
fn id_in(directory: &Path) -> Result<PeerId, Failure> {
    let path = directory.join("identity");
    let text = PrivateFile::open(&path)?.read(MAX_IDENTITY_BYTES)?;
    let no_identity = |error| {
        Failure::Arguments(format!("{} has no identity: {error}: name the --data-dir of a member", path.display()))
    };
    text.trim().parse::<Identity>().map(|identity| identity.id()).map_err(no_identity)
}

/// Returns the invitation as a line, below its picture if somebody wants one.
fn text(invitation: &Invitation, qr: bool) -> String {
    let line = invitation.to_text();
    let picture = qr.then(|| qr::draw(&line)).flatten();
    picture.map_or_else(|| line.to_string(), |picture| format!("{picture}\n{}", *line))
}
