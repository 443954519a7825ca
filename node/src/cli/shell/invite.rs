//! The command `folkmoot invite`: prints an invitation.

use std::path::Path;

use secure::{Identity, Invitation};

use crate::cli::command::DAY;
use crate::cli::command::text::phrases::notices;
use crate::cli::display::qr;
use crate::cli::logs::diagnostics;
use crate::cli::options::InviteOptions;
use crate::cli::process::exit::Failure;
use crate::cli::settings::place::Target;
use crate::cli::stdio::stdout::print;
use crate::{Config, PeerId, PrivateFile, SecretFile};

/// The longest file with an identity, in bytes.
const MAX_IDENTITY_BYTES: usize = 1024;

/// Prints an invitation for a newcomer. Only a one-time invitation needs a running member.
///
/// # Errors
///
/// A file is not usable, or no member makes a one-time invitation.
pub(crate) fn run(options: InviteOptions) -> Result<(), Failure> {
    let InviteOptions { secret_file, advertise, data_dir, group, qr, once, lifetime, member, control } = options;
    let Some(secret_file) = secret_file.filter(|_| !once) else {
        let target = Target { control: control.unwrap_or_default(), member, group };
        let seconds = lifetime.unwrap_or(DAY);
        let mut invitation = super::ask::invitation(&target, seconds)?;
        if !advertise.is_empty() {
            let (group, ticket) = (invitation.group().to_owned(), invitation.secret().clone());
            invitation = Invitation::once(&group, ticket, invitation.inviter(), advertise)?;
        }
        notices(&invitation, Some(seconds)).iter().for_each(|notice| diagnostics::tell(notice));
        return print(&text(&invitation, qr)).map_err(Failure::Output);
    };
    let secret = SecretFile::open(secret_file)?.secrets().first().clone();
    let inviter = data_dir.map(|directory| id_in(&directory)).transpose()?;
    let group = group.unwrap_or_else(|| Config::DEFAULT_GROUP.into());
    let invitation = Invitation::new(&group, secret, inviter, advertise)?;
    notices(&invitation, None).iter().for_each(|notice| diagnostics::tell(notice));
    print(&text(&invitation, qr)).map_err(Failure::Output)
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
