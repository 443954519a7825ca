//! The options of a member, once they are parsed.
//!
//! Parsing the command line does not settle everything. A terminal may still have to ask for the person's name, an
//! invitation may still have to be pasted, and `folkmoot open` has yet to read its saved group.
//!
//! So [`Options`] holds the member's settings with a stand-in for the name, beside what is still open and what concerns
//! only this process, such as its logs. [`Options::accept()`] adds an invitation, and [`Options::wanted()`] returns the
//! settings with which the member starts.

use std::env;
use std::path::PathBuf;
use std::str::FromStr;

use folkmoot::{Builder, Config, Name, Secrets};
use secure::Invitation;

use crate::admission::invitation::InvitationAt;
use crate::admission::joining::{Guest, tell_that_it_has_the_secret};
use crate::platform::process::is_managed;
use crate::process::exit::Failure;
use crate::process::program;
use crate::settings::saved::SecretChange;
use crate::settings::{Admission, Wanted};

/// The interface of the member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Mode {
    /// The console, for a person.
    Console,
    /// JSON, for a program.
    Json {
        /// True if the program reads no input.
        events_only: bool,
    },
    /// No interface.
    Headless,
}

/// The options of a member from the command line.
#[derive(Clone, Debug)]
pub(crate) struct Options {
    /// The interface.
    pub(crate) mode: Mode,
    /// The directory for the logs.
    pub(crate) log_dir: Option<PathBuf>,
    /// The permissions of the logs, unless they are for their owner alone.
    pub(crate) log_mode: Option<u32>,
    /// Settings that probably do not do what the person meant.
    pub(crate) warnings: Vec<String>,
    /// The value of `FOLKMOOT_JOB`. Only the job's unit makes a command of it.
    pub(crate) job_variable: Option<String>,
    /// The given name, which may be invalid.
    pub(crate) name: Option<String>,
    /// The number of `-v` options.
    pub(crate) verbosity: u8,
    /// The invitation by which the member joins. [`Options::accept`] takes its content.
    pub(crate) invitation: Option<InvitationAt>,
    /// The file for the secret of that invitation.
    pub(crate) new_secret_file: Option<PathBuf>,
    /// The saved group to open, which completes these options.
    pub(crate) opening: Option<Opening>,
    /// True if the command line has `--no-color`.
    pub(super) no_color: bool,
    /// The member itself, with a stand-in for its name.
    pub(crate) wanted: Wanted,
}

/// What `folkmoot open` has to settle before its member can start.
#[derive(Clone, Debug)]
pub(crate) struct Opening {
    pub(crate) directory: PathBuf,
    pub(crate) is_new: bool,
    pub(crate) change: Option<SecretChange>,
    pub(crate) invite_file: Option<PathBuf>,
    pub(crate) secret_file: Option<PathBuf>,
}

impl Options {
    /// Returns the settings of a member with the name from the command line.
    pub(crate) fn wanted(&self) -> Result<Wanted, Failure> {
        let Some(given) = &self.name else {
            let what = "--name is missing: say who you are, for example --name alice, or";
            return Err(Failure::Arguments(format!("{what} see {} --help", program::name())));
        };
        let name = Name::from_str(given).map_err(|reason| Failure::Name { given: given.clone(), reason })?;
        Ok(self.wanted_as(name))
    }

    /// Returns the settings of a member with this name.
    pub(crate) fn wanted_as(&self, name: Name) -> Wanted {
        let mut wanted = self.wanted.clone();
        wanted.builder.config.name = name;
        wanted
    }

    /// Checks that an invitation is to the wanted group.
    pub(crate) fn check_group(&self, invitation: &Invitation) -> Result<(), Failure> {
        let asked = &self.wanted.builder.config.group;
        let group = invitation.group();
        if ![Config::DEFAULT_GROUP, group].contains(&asked.as_str()) {
            return Err(Failure::Arguments(format!(
                "the invitation is to the group `{group}`: leave out --group {asked}"
            )));
        }
        Ok(())
    }

    /// Takes over the group and the addresses of an invitation, and its secret unless a file has one.
    pub(crate) fn accept(&mut self, invitation: Invitation) {
        let Wanted { builder: Builder { config, .. }, admission, .. } = &mut self.wanted;
        config.group = invitation.group().to_owned();
        config.leaders.extend_from_slice(invitation.addresses());
        if let Admission::SecretFile(file) = admission {
            tell_that_it_has_the_secret(file.path(), &config.group);
        } else {
            config.secrets = Secrets::new(invitation.secret().clone());
            *admission = Admission::Invitation(Guest::new(invitation, self.new_secret_file.take()));
        }
    }

    /// Returns true if SIGHUP makes the member read its secret file again. It ends a member that a person uses, since a
    /// closed terminal sends it. From a service manager it always means a reload.
    pub(crate) fn reads_on_hangup(&self) -> bool {
        let is_headless = matches!(self.mode, Mode::Headless | Mode::Json { events_only: true });
        let has_file = self.new_secret_file.is_some() || matches!(self.wanted.admission, Admission::SecretFile(_));
        is_headless && (has_file || self.opening.is_some() || is_managed())
    }

    /// Returns true if a terminal shows more than plain text. `--no-color` and `NO_COLOR` prevent it: see
    /// <https://no-color.org>.
    pub(crate) fn wants_colours(&self) -> bool {
        !self.no_color && allows_colours()
    }
}

/// Returns true unless `NO_COLOR` is set.
pub(crate) fn allows_colours() -> bool {
    env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}
