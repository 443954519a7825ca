//! The settings with which a member of the group is to be started, as plain data.
//!
//! `options/` parses the command line into a [`Wanted`], and `start/` makes a running member of that. So the start
//! knows nothing of the parser, and `folkmoot check` can examine the settings without starting anything. Beside the
//! library's builder, a [`Wanted`] has what the program adds around the member: its control socket, its web page, the
//! Consul API, and the source of its secret.
//!
//! The modules below read settings files, and know where members keep their data and sockets on this machine.

pub(crate) mod config_file;
pub(crate) mod configured;
pub(crate) mod directories;
pub(crate) mod env_file;
pub(crate) mod host;
pub(crate) mod installed;
pub(crate) mod place;
pub(crate) mod public_url;
pub(crate) mod saved;
pub(crate) mod unexpanded;

use std::net::SocketAddr;
use std::path::PathBuf;

use folkmoot::{AllowFile, Builder, GatewayToken, SecretFile};

use crate::admission::joining::Guest;
use crate::discovery;
use crate::settings::place::Place;
use crate::settings::public_url::PublicUrl;
use crate::settings::saved::{Profile, SavedGroup};

/// The port of a member without `--port`.
pub(crate) const USUAL_PORT: u16 = 8000;

/// The secret file of a member with `--data-dir`, unless `--secret-file` names another.
pub(crate) const USUAL_SECRET_FILE: &str = "secret";

/// The member that the command line asks for.
#[derive(Clone, Debug)]
pub(crate) struct Wanted {
    pub(crate) builder: Builder,
    pub(crate) admission: Admission,
    /// The list of allowed members, which the member follows.
    pub(crate) allow_file: Option<AllowFile>,
    /// The place of its control socket.
    pub(crate) control: Place,
    /// True if it is started with `--config`, so that commands find its socket through a [link](configured).
    pub(crate) has_config_file: bool,
    /// The settings of its page, if it has one.
    pub(crate) page: Option<PageSettings>,
    pub(crate) consul: Option<ConsulSettings>,
    pub(crate) checks: CheckCommands,
    /// The shell command that gets the messages which call the member.
    pub(crate) notify: Option<String>,
    /// The same for the calls of accounts.
    pub(crate) notify_person: Option<String>,
    /// The search on the local network, if the person wants it.
    pub(crate) discovery: Option<discovery::Settings>,
    pub(crate) origin: Origin,
}

/// How a member comes by its group.
#[derive(Clone, Debug)]
pub(crate) enum Origin {
    /// The options name a group, a secret or a data directory.
    Configured,
    /// They name none of these, so the member may use an invitation that `spawn_mesh.sh` has left.
    Default,
    /// `folkmoot open`, with the profile to complete once the member has started.
    Saved(SavedGroup, Box<Profile>),
    /// `folkmoot dev`.
    Dev,
}

/// The shell commands of a member's checks.
#[derive(Clone, Debug)]
pub(crate) struct CheckCommands {
    pub(crate) host: Option<String>,
    pub(crate) job: Option<String>,
}

/// The source of a member's secrets.
#[derive(Clone, Debug)]
pub(crate) enum Admission {
    /// The group has no secret.
    Open,
    /// A file, which the member follows.
    SecretFile(SecretFile),
    /// An invitation.
    Invitation(Guest),
    /// The new secret of a saved group, which goes into this file once the member is admitted.
    Rejoining(PathBuf),
}

/// The settings of the page.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PageSettings {
    /// The address to listen on.
    pub(crate) address: SocketAddr,
    /// True if the program chose the port, so that another will do if it is taken.
    pub(crate) any_port: bool,
    /// The host that others dial, if the owner named one.
    pub(crate) advertised: Option<String>,
    /// The address behind a reverse proxy.
    pub(crate) url: Option<PublicUrl>,
    /// The DNS name that several members share.
    pub(crate) shared_name: Option<String>,
    /// The directory that keeps the links.
    pub(crate) data_dir: Option<PathBuf>,
    /// The files for HTTPS.
    pub(crate) tls: Option<TlsFiles>,
}

/// The settings of the API for Consul's clients.
#[derive(Clone, Debug)]
pub(crate) struct ConsulSettings {
    pub(crate) address: SocketAddr,
    /// True if the program chose the port, so that another will do if it is taken.
    pub(crate) any_port: bool,
    /// The host that others dial, if the owner named one.
    pub(crate) advertised: Option<String>,
    pub(crate) tls: Option<TlsFiles>,
    pub(crate) token: Option<GatewayToken>,
}

/// The PEM files of the page's certificate chain and of its key, which may be the same file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct TlsFiles {
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
}

impl Wanted {
    /// Says that no console or program reads the member's private messages. With a page and a disk, they are kept for the
    /// page's owner.
    pub(crate) fn leave_unattended(&mut self) {
        let can_keep = self.page.is_some() && self.builder.config.data_dir.is_some();
        self.builder.extras.reading = if can_keep { chat::Reading::Later } else { chat::Reading::Unattended };
    }

    /// Says that a terminal shows the member's private messages. With a disk, they are kept until its owner presses a key.
    pub(crate) fn at_terminal(mut self) -> Self {
        if self.builder.config.data_dir.is_some() {
            self.builder.extras.reading = chat::Reading::AtTerminal;
        }
        self
    }
}
