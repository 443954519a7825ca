//! The options that say who may join: secrets, invitations and allowed ids.
//!
//! A member gets the group's secret either from a file or, at its first start, from an invitation. A service passes
//! `--invite-file` at every start, so the invitation is used only while the data directory has no identity or the
//! secret file is missing. Until the invitation has been read, a random secret stands in.

use std::path::PathBuf;

use folkmoot::internal::private_file;
use folkmoot::{AllowFile, Secret, SecretFile, Secrets};
use structopt::StructOpt;

use super::values::member_path;
use crate::admission::invitation::InvitationAt;
use crate::process::exit::Failure;
use crate::settings::{Admission, USUAL_SECRET_FILE, Wanted};

// A doc comment here would replace the description of the whole program.
#[derive(StructOpt)]
pub(super) struct AdmissionOptions {
    /// The file with the group's secrets: peers without one of them stay out. The member reads a changed file again.
    /// `folkmoot secret` makes one [default: `secret` in --data-dir, if it exists]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    pub(super) secret_file: Option<PathBuf>,

    /// A file with the invitation by which to join. Its secret goes to --secret-file, which counts from then on
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    pub(super) invite_file: Option<PathBuf>,

    /// A file with the ids of the only members that may be linked, one a line. The member reads a changed file again.
    /// `status` shows a member's id [default: everybody with a secret]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    allow_file: Option<PathBuf>,

    /// Allow an address other than loopback without a secret, so that everybody who reaches it can join and read
    #[structopt(long)]
    pub(super) insecure: bool,
}

impl AdmissionOptions {
    /// Opens the files that these options name. `pasted` is the source of the invitation of `folkmoot join`.
    ///
    /// Returns the source of the invitation, if there is one, and the file for the secret that it will bring.
    pub(super) fn apply(
        self,
        pasted: Option<InvitationAt>,
        wanted: &mut Wanted,
    ) -> Result<(Option<InvitationAt>, Option<PathBuf>), Failure> {
        let config = &mut wanted.builder.config;
        let is_given = self.secret_file.is_some();
        let data_dir = config.data_dir.as_ref();
        let mut path = self.secret_file.or(data_dir.map(|directory| directory.join(USUAL_SECRET_FILE)));
        // A service gives its invitation at each start. A person who types `join` wants to join anew.
        let is_member = pasted.is_none()
            && data_dir.is_some_and(|directory| directory.join("identity").exists())
            && path.as_ref().is_some_and(|path| path.exists());
        let invitation = self.invite_file.map(InvitationAt::File).or(pasted);
        let is_new = invitation.is_some() && !is_member;
        if is_new {
            config.secrets = Secrets::new(Secret::random());
        } else if let Some(path) = path.take().filter(|path| is_given || path.exists()) {
            if invitation.is_some() || data_dir.is_some_and(|own| path.starts_with(own)) {
                private_file::reclaim(&path);
            }
            let file = SecretFile::open(path)?;
            config.secrets = file.secrets().clone();
            wanted.admission = Admission::SecretFile(file);
        }
        wanted.allow_file = self.allow_file.map(AllowFile::open).transpose()?;
        config.allowed = wanted.allow_file.as_ref().map(|file| file.ids().clone());
        config.insecure = self.insecure;
        Ok((invitation, path))
    }
}
