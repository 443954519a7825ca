//! The command line of `folkmoot invite`.

use std::path::PathBuf;

use folkmoot::Address;
use structopt::StructOpt;

use super::values::{lifetime, member};
use super::{HELP_WIDTH, SETTINGS, path};
use crate::settings::place::Place;

const ABOUT: &str = "Prints an invitation: one line with which a newcomer joins, by `folkmoot open` or \
                     `folkmoot join`. It asks a running member, unless it gets --secret-file. Anybody who \
                     reads that line can join until the group changes its secret. With --once, only the first one can.";

const EXAMPLES: &str = "\
EXAMPLES:
    folkmoot invite --once --for 2h  admit one newcomer within two hours
    folkmoot invite --qr             admit anybody who gets the line or the code";

/// The wishes for an invitation.
#[derive(StructOpt, Debug)]
#[structopt(
    name = "invite",
    about = ABOUT,
    after_help = EXAMPLES,
    global_settings = &SETTINGS,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
pub(crate) struct InviteOptions {
    /// The file with the group's secrets. The invitation has the first one. It needs --advertise
    #[structopt(long, value_name = "PATH", parse(try_from_str = path))]
    pub(crate) secret_file: Option<PathBuf>,

    /// Ask a running member of this user for an invitation that only one newcomer can use
    #[structopt(long)]
    pub(crate) once: bool,

    /// The time in which the newcomer must use it, such as 30m, 24h or 7d [default: 24h]
    #[structopt(long = "for", value_name = "TIME", parse(try_from_str = lifetime), requires = "once")]
    pub(crate) lifetime: Option<u64>,

    /// The name of the member to ask, if several run on this machine
    #[structopt(long, value_name = "NAME")]
    pub(crate) member: Option<String>,

    /// The settings of the member to ask, as `folkmoot init` writes them
    #[structopt(name = "config", long = "config", value_name = "FILE", parse(try_from_str = path), conflicts_with = "secret-file")]
    _config: Option<PathBuf>,

    /// The control socket of the member to ask, if it has a --control
    #[structopt(long, value_name = "PATH")]
    pub(crate) control: Option<Place>,

    /// An address at which the newcomer finds a member, up to 4 [default: those of the running member]
    #[structopt(long, value_name = "HOST:PORT", number_of_values = 1, parse(try_from_str = member))]
    pub(crate) advertise: Vec<Address>,

    /// The data directory of the member at these addresses. The newcomer then checks that no other member answers there
    #[structopt(long, value_name = "PATH", parse(try_from_str = path), conflicts_with = "once", requires = "secret-file")]
    pub(crate) data_dir: Option<PathBuf>,

    /// The group's name [default: that of the running member, or with --secret-file `default`]
    #[structopt(long, value_name = "NAME")]
    pub(crate) group: Option<String>,

    /// Show the line as a QR code too
    #[structopt(long)]
    pub(crate) qr: bool,
}
