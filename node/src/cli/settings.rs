//! What the command line asks of a member.

use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use crate::cli::admission::joining::Guest;
use crate::cli::discovery;
use crate::cli::place::Place;
use crate::cli::public_url::PublicUrl;
use crate::{AllowFile, Config, Keep, SecretFile, Tag};

/// The port of a member without `--port`.
pub(crate) const USUAL_PORT: u16 = 8000;

/// The member that the command line asks for.
#[derive(Clone, Debug)]
pub(crate) struct Wanted {
    pub(crate) config: Config,
    pub(crate) admission: Admission,
    /// The list of allowed members, which the member follows.
    pub(crate) allow_file: Option<AllowFile>,
    /// The place of its control socket.
    pub(crate) control: Place,
    /// The settings of its page, if it has one.
    pub(crate) page: Option<PageSettings>,
    pub(crate) file_quota: Option<u64>,
    pub(crate) service: ServiceSettings,
    /// True if no front end shows the member's private messages.
    pub(crate) is_unattended: bool,
    /// The search on the local network, if the person wants it.
    pub(crate) discovery: Option<discovery::Settings>,
}

/// The settings that services rely on: see [`Builder`](crate::Builder).
#[derive(Clone, Debug)]
pub(crate) struct ServiceSettings {
    pub(crate) voters: Option<usize>,
    pub(crate) keep: Option<Keep>,
    pub(crate) stop_after: Option<Duration>,
    pub(crate) tags: Vec<Tag>,
    /// True for `run --on-leader`.
    pub(crate) runs_job: bool,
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
}

/// The settings of the page.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PageSettings {
    /// The address to listen on.
    pub(crate) address: SocketAddr,
    /// The host that others dial, if the owner named one.
    pub(crate) advertised: Option<String>,
    /// The address behind a reverse proxy.
    pub(crate) url: Option<PublicUrl>,
    /// The directory that keeps the links.
    pub(crate) data_dir: Option<PathBuf>,
}
