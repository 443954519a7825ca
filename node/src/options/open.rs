//! The command line of `folkmoot open`: a member's options, with defaults that suit a laptop.
//!
//! `folkmoot open crew` should be all that a person has to type. So [`OpenArguments::into_options()`] derives the data
//! directory and the ports from the group's name, listens on all addresses, and turns on the web page and discovery on
//! the local network. Options that the person gives still win. Since the member can be reached from the network, a
//! secret is required.
//!
//! The group's secret and the saved choices are not read here. `start/open/` adds them before the member starts.

use std::net::Ipv4Addr;

use folkmoot::text::{is_unseen, quote};
use folkmoot::{Secret, Secrets};
use history::sha256;
use structopt::StructOpt;

use super::arguments::Arguments;
use super::member::{Opening, Options};
use super::values::address;
use crate::discovery;
use crate::process::exit::Failure;
use crate::settings::saved::{self, SecretChange};

pub(super) const HELP: &str = "\
Creates, joins or resumes a saved group. The first time, it asks for your name
and for an invitation. Without one, it creates the group and prints one.

USAGE:
    folkmoot open GROUP [--new | --invite-file PATH] [options of a member]
    folkmoot open GROUP --new-secret
    folkmoot open GROUP --rejoin [--invite-file PATH]

OPTIONS:
    --new                 Create the group without asking
    --invite-file <PATH>  Join by the invitation in this file without asking
    --new-secret          Replace the group's secret, and print an invitation.
                          This signs out all guests and accounts;
                          `person confirm` lets accounts back in
    --rejoin              Follow the group to its new secret, by that invitation
    --name <NAME>         Your name, which is saved
    --json                Speak JSON instead of the console
    --leader <HOST:PORT>  Another member, if the network blocks discovery
    --port <PORT>         The port for other members, which is saved
    --web <PORT>          The port of the page on loopback, which is saved
    --data-dir <PATH>     Where the group is saved [default: folkmoot/GROUP in
                          XDG_DATA_HOME, or else in ~/.local/share]

The member listens on all addresses, and finds the others on the local network.
`folkmoot --help` has the other options, which override these choices for one
run, and the exit codes.

EXAMPLES:
    folkmoot open crew                   create, join or resume crew
    folkmoot open crew --new --name ana  create it without any question";

/// The ports that are derived from a group's name lie below those that systems use for outgoing connections.
const FIRST_PORT: u16 = 20_000;
const PORT_PAIRS: u16 = 5_000;

#[derive(StructOpt)]
pub(super) struct OpenArguments {
    /// The name of the group
    #[structopt(value_name = "GROUP")]
    saved: Option<String>,

    /// Create the group without asking
    #[structopt(long, conflicts_with_all = &["invite-file", "leader"])]
    new: bool,

    /// Replace the group's secret, and print an invitation
    #[structopt(long, conflicts_with_all = &["new", "rejoin", "invite-file"])]
    new_secret: bool,

    /// Follow the group to its new secret
    #[structopt(long, conflicts_with = "new")]
    rejoin: bool,

    #[structopt(flatten)]
    member: Arguments,
}

impl OpenArguments {
    pub(super) fn into_options(self) -> Result<Options, Failure> {
        let Self { saved, new, new_secret, rejoin, mut member } = self;
        let change = new_secret.then_some(SecretChange::New).or(rejoin.then_some(SecretChange::Rejoin));
        let group = group_name(saved, member.network.group.take()).map_err(Failure::Arguments)?;
        if member.admission.insecure {
            return Err(Failure::Arguments("a saved group always has a secret: leave out --insecure".into()));
        }
        let directory = match member.data_dir.take() {
            Some(given) => given,
            None => saved::directory_of(&group)?,
        };
        member.data_dir = Some(directory.clone());
        let invite_file = member.admission.invite_file.take();
        let secret_file = member.admission.secret_file.take();

        let port = preferred_port(&group);
        let network = &mut member.network;
        network.group = Some(group);
        network.bind.get_or_insert((Ipv4Addr::UNSPECIFIED.into(), 0));
        if let Some(advertised) = &network.advertise {
            network.port.get_or_insert(address(advertised, port).map_err(Failure::Arguments)?.host_and_port().1);
        }
        let implies_discovery = network.discover.is_none();
        let chooses_web_port = member.page.web.is_none();
        member.page.web.get_or_insert(port + 1);

        let mut options = member.into_options(None)?;
        options.opening = Some(Opening { directory, is_new: new, change, invite_file, secret_file });
        let wanted = &mut options.wanted;
        wanted.builder.extras.is_roaming = true;
        // This stands in until the group's own secret is known.
        wanted.builder.config.secrets = Secrets::new(Secret::random());
        if wanted.builder.config.any_port {
            wanted.builder.config.port = port;
        }
        if let Some(page) = &mut wanted.page {
            page.any_port = chooses_web_port;
        }
        if implies_discovery {
            wanted.discovery = Some(discovery::Settings { interface: None, is_implied: true });
        }
        Ok(options)
    }
}

/// Returns the name of the group, which also names its directory.
fn group_name(operand: Option<String>, option: Option<String>) -> Result<String, String> {
    let name = match (operand, option) {
        (Some(name), Some(other)) if name != other => {
            return Err(format!("`{}` is already the group's name: leave out --group", quote(&name)));
        }
        (Some(name), _) | (None, Some(name)) => name,
        (None, None) => {
            let known = saved::names().map(|names| format!("; you have {names}")).unwrap_or_default();
            return Err(format!("name the group, as in `folkmoot open crew`{known}"));
        }
    };
    let is_forbidden = |c: char| matches!(c, '/' | '\\' | ':') || is_unseen(c);
    if name.is_empty() || name.starts_with('.') || name.trim() != name || name.contains(is_forbidden) {
        let rule = "choose a name without slashes, colons, invisible characters or a leading dot";
        return Err(format!("`{}` cannot name a saved group: {rule}", quote(&name)));
    }
    Ok(name)
}

/// Returns an even port that is the same on all of a group's machines, so that one firewall rule fits them all.
fn preferred_port(group: &str) -> u16 {
    let hash = sha256(&[group.as_bytes()]);
    FIRST_PORT + u16::from_be_bytes([hash[0], hash[1]]) % PORT_PAIRS * 2
}
