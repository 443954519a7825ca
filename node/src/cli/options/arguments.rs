//! The options of a member on the command line.

use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::time::Duration;

use structopt::StructOpt;
use structopt::clap::AppSettings;

use super::help::HELP_WIDTH;
use super::page::PageOptions;
use super::service::ServiceOptions;
use super::values::{address, boolean, ip, member, milliseconds, mode, path, port, priority, seconds, size, zoned};
use super::{Mode, Options};
use crate::cli::admission::invitation::InvitationAt;
use crate::cli::discovery;
use crate::cli::exit::Failure;
use crate::cli::place::Place;
use crate::cli::settings::{Admission, USUAL_PORT};
use crate::{Address, AllowFile, Config, GatewayToken, Name, Secret, SecretFile, Secrets, private_file};

/// The secret file of a member with `--data-dir`, unless `--secret-file` names another.
const USUAL_SECRET_FILE: &str = "secret";

const ABOUT: &str = "A group chat with no server: every member is linked to every other, one of them leads, and any of \
                     them may die.";

const MORE: &str = "\
EXAMPLES:
    folkmoot --name alice                        start a group on port 8000
    folkmoot --name bob --leader localhost:8000  join it, from another terminal

OTHER COMMANDS:
    folkmoot status                             ask a member: see folkmoot help
    folkmoot secret new PATH                    make a secret for a group
    folkmoot invite --once                      invite one person
    folkmoot join --name carol --data-dir PATH  join by pasting an invitation
    folkmoot run --help                         run a command on one machine
    folkmoot completions bash                   print a completion script

On the console, your text goes to everyone; @help lists the commands, @exit
leaves.

ENVIRONMENT:
    FOLKMOOT_JOIN_TIMEOUT=3 stands for --join-timeout 3, FOLKMOOT_JSON=1 for
    --json, and so on. The command line has precedence.

EXIT CODES:
    0  left the group: @exit, end of input, SIGINT or SIGTERM
    1  internal fault
    2  unusable arguments
    3  name refused: in use, or not a name
    4  could not join
    5  could not listen
    6  data directory locked, damaged or not writable
    7  removed from the group by another member

Diagnostics go to stderr: warnings, and more with -v and -vv. RUST_LOG replaces
-v and -vv: RUST_LOG=transport=trace shows all of one part.";

#[derive(StructOpt)]
#[structopt(
    name = "node",
    about = ABOUT,
    after_help = MORE,
    global_setting = AppSettings::AllowNegativeNumbers,
    global_setting = AppSettings::DeriveDisplayOrder,
    global_setting = AppSettings::UnifiedHelpMessage,
    // Otherwise clap panics at an argument that is not UTF-8, and prints the version itself.
    global_setting = AppSettings::StrictUtf8,
    global_setting = AppSettings::DisableVersion,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
// No option has a default in clap's sense: with one, clap takes an option without its value for the default.
pub(super) struct Arguments {
    /// Your name: 1 to 32 characters, no white space, not starting with @ or /, unique in the group. On a terminal
    /// the program asks for it; otherwise it is required
    #[structopt(long, value_name = "NAME")]
    name: Option<String>,

    /// A member to join through, leader or not; may be repeated. Without one, the member starts a group
    #[structopt(name = "leader", long, value_name = "HOST:PORT", number_of_values = 1, parse(try_from_str = member))]
    leaders: Vec<Address>,

    /// Find members on the local network by itself, and be found there. IFACE is the only interface to search on
    // An optional value needs `=`, or it would take the next argument.
    #[structopt(long, value_name = "IFACE", require_equals = true, min_values = 0)]
    discover: Option<Option<String>>,

    /// The group's name. Members refuse peers of another group [default: default]
    #[structopt(long, value_name = "NAME")]
    group: Option<String>,

    /// The longest search for a member to join, in seconds [default: 10]
    #[structopt(long, value_name = "S", parse(try_from_str = seconds))]
    join_timeout: Option<Duration>,

    /// The rank in elections, 0 to 65535. The highest leads; among equals the oldest member leads [default: 0]
    #[structopt(long, value_name = "N", parse(try_from_str = priority))]
    priority: Option<u16>,

    /// The port for other members; 0 takes any free port [default: with --data-dir the last one, else 8000; a
    /// member that joins takes another if that is in use]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    port: Option<u16>,

    /// The address to listen on. Anything but loopback needs a secret, or --insecure [default: 127.0.0.1]
    #[structopt(long, value_name = "IP", parse(try_from_str = zoned))]
    bind: Option<(IpAddr, u32)>,

    /// The address that other members dial [default: the listening address; on 0.0.0.0, the machine's own]
    #[structopt(long, value_name = "HOST:PORT", validator = |text| member(&text).map(drop))]
    advertise: Option<String>,

    /// The time between heartbeats of the leader, and on idle links, in milliseconds [default: 250]
    #[structopt(long, value_name = "MS", parse(try_from_str = milliseconds))]
    heartbeat: Option<Duration>,

    /// The silence after which a peer counts as lost, in milliseconds; at least twice the heartbeat. Slow links get up
    /// to ten times as long [default: 1000]
    #[structopt(long, value_name = "MS", parse(try_from_str = milliseconds))]
    timeout: Option<Duration>,

    /// The file with the group's secrets: peers without one of them stay out. The member reads a changed file again.
    /// `folkmoot secret` makes one [default: `secret` in --data-dir, if it exists]
    #[structopt(long, value_name = "PATH", parse(try_from_str = path))]
    secret_file: Option<PathBuf>,

    /// A file with the invitation by which to join. Its secret goes to --secret-file, which counts from then on
    #[structopt(long, value_name = "PATH", parse(try_from_str = path))]
    invite_file: Option<PathBuf>,

    /// A file with the ids of the only members that may be linked, one a line. The member reads a changed file again.
    /// `status` shows a member's id [default: everybody with a secret]
    #[structopt(long, value_name = "PATH", parse(try_from_str = path))]
    allow_file: Option<PathBuf>,

    /// Allow an address other than loopback without a secret, so that everybody who reaches it can join and read
    #[structopt(long)]
    insecure: bool,

    /// The directory for identity and history, so that a restarted member is the same one. The program creates it, but
    /// not the directories above it [default: none: every run is a new member]
    #[structopt(long, value_name = "PATH", parse(try_from_str = path))]
    data_dir: Option<PathBuf>,

    /// The most that this member holds of the group's files, such as 500MiB [default: 2GiB in --data-dir, or else 32MiB
    /// in memory]
    #[structopt(long, value_name = "SIZE", parse(try_from_str = size))]
    file_quota: Option<u64>,

    /// The directory for connections.log and chat.log, a file per day each. The program creates it [default: none]
    #[structopt(long, value_name = "PATH", parse(try_from_str = path))]
    log_dir: Option<PathBuf>,

    /// The permissions of the log files, such as 640 for a log shipper in your group [default: 600]
    #[structopt(long, value_name = "MODE", parse(try_from_str = mode))]
    log_mode: Option<u32>,

    #[structopt(flatten)]
    service: ServiceOptions,

    /// The port for clients of the byte protocol, traditionally 9000; 0 takes any free port [default: off]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    gateway: Option<u16>,

    /// The address for these clients, whatever --bind says. Anything but loopback needs --insecure-gateway, and a
    /// token or --gateway-no-token [default: 127.0.0.1]
    #[structopt(long, value_name = "IP", parse(try_from_str = ip))]
    gateway_bind: Option<IpAddr>,

    /// The file with a token of 16 characters or more, which clients must say before they join [default: none]
    #[structopt(long, value_name = "PATH", parse(try_from_str = path))]
    gateway_token_file: Option<PathBuf>,

    /// Allow clients from other machines, although nothing between them and this member is encrypted
    #[structopt(long)]
    insecure_gateway: bool,

    /// Let clients from other machines join without a token, so that everybody who reaches the port can read the chat
    #[structopt(long, conflicts_with = "gateway-token-file")]
    gateway_no_token: bool,

    #[structopt(flatten)]
    page: PageOptions,

    /// Speak newline-delimited JSON on stdin and stdout instead of the console
    #[structopt(long)]
    json: bool,

    /// Run without console and input until SIGINT or SIGTERM. With --json, print events only
    #[structopt(long)]
    headless: bool,

    /// The socket for commands such as `folkmoot status`, which only you can use, or `none` [default: a file in
    /// XDG_RUNTIME_DIR, if that is set]
    #[structopt(long, value_name = "PATH")]
    control: Option<Place>,

    /// Show plain text on a terminal: no colours, times or bells. The variable NO_COLOR does the same
    #[structopt(long)]
    no_color: bool,

    /// Show more diagnostics on stderr: links and decisions; with -vv each step
    #[structopt(long, short, parse(from_occurrences))]
    verbose: u8,

    /// Print the version
    #[structopt(long, short = "V")]
    pub(super) version: bool,
}

impl Arguments {
    /// Returns the options of a member. `pasted` is the place of its invitation, if it joins by one.
    ///
    /// # Errors
    ///
    /// A file that the command line names is not usable.
    pub(super) fn into_options(self, pasted: Option<InvitationAt>) -> Result<Options, Failure> {
        let mode = match (self.json, self.headless) {
            (true, events_only) => Mode::Json { events_only },
            (false, true) => Mode::Headless,
            (false, false) => Mode::Console,
        };
        // Other members dial the advertised port, so this member must listen on it.
        let any_port = self.port.is_none() && self.advertise.is_none();
        let usual = Config { port: USUAL_PORT, ..Config::new(stand_in()) };
        let (bind, zone) = self.bind.unwrap_or((usual.bind, usual.zone));
        let port = self.port.unwrap_or(usual.port);
        let advertise = self.advertise.map(|text| address(&text, port)).transpose().map_err(Failure::Arguments)?;
        let mut warnings = Vec::new();
        if self.gateway.is_some() && self.gateway_bind.is_none() && !bind.is_loopback() {
            warnings.push(format!(
                "the gateway listens on loopback only: for remote clients add --gateway-bind {bind} --insecure-gateway, \
                 and --gateway-token-file PATH or --gateway-no-token"
            ));
        }
        let page = self.page.settings(advertise.as_ref(), self.data_dir.as_deref())?;
        let in_data_dir = self.data_dir.as_ref().map(|directory| directory.join(USUAL_SECRET_FILE));
        // A service gives its invitation at each start. A person who types `join` wants to join anew.
        let is_member = pasted.is_none()
            && self.data_dir.as_ref().is_some_and(|directory| directory.join("identity").exists())
            && self.secret_file.as_ref().or(in_data_dir.as_ref()).is_some_and(|path| path.exists());
        let invitation = self.invite_file.map(InvitationAt::File).or(pasted);
        let secret_file = SecretPaths { given: self.secret_file, in_data_dir, data_dir: self.data_dir.as_deref() };
        let (secrets, admission, new_secret_file) = secret_file.open(invitation.is_some(), is_member)?;
        let allow_file = self.allow_file.map(AllowFile::open).transpose()?;
        let settings = Config {
            allowed: allow_file.as_ref().map(|file| file.ids().clone()),
            port,
            any_port,
            bind,
            zone,
            advertise,
            leaders: self.leaders,
            group: self.group.unwrap_or(usual.group),
            priority: self.priority.unwrap_or(usual.priority),
            join_timeout: self.join_timeout.unwrap_or(usual.join_timeout),
            data_dir: self.data_dir,
            gateway: self.gateway,
            gateway_bind: self.gateway_bind.unwrap_or(usual.gateway_bind),
            gateway_token: self
                .gateway_token_file
                .map(GatewayToken::read)
                .transpose()?
                .or(self.gateway_no_token.then(GatewayToken::waived)),
            insecure_gateway: self.insecure_gateway,
            secrets,
            insecure: self.insecure,
            heartbeat: self.heartbeat.unwrap_or(usual.heartbeat),
            timeout: self.timeout.unwrap_or(usual.timeout),
            name: usual.name,
        };
        let control = self.control.unwrap_or_default();
        let discovery = self.discover.and_then(|value| match value.as_deref().and_then(boolean) {
            Some(is_on) => is_on.then_some(discovery::Settings { interface: None }),
            None => Some(discovery::Settings { interface: value }),
        });
        let Self { file_quota, log_dir, log_mode, name, no_color, verbose: verbosity, .. } = self;
        Ok(Options {
            mode,
            log_dir,
            log_mode,
            warnings,
            name,
            verbosity,
            invitation,
            new_secret_file,
            admission,
            allow_file,
            no_color,
            control,
            page,
            discovery,
            file_quota,
            service: self.service.into(),
            settings,
        })
    }
}

/// The places where a member's secret file may be.
struct SecretPaths<'a> {
    given: Option<PathBuf>,
    in_data_dir: Option<PathBuf>,
    data_dir: Option<&'a Path>,
}

impl SecretPaths<'_> {
    /// Returns the secrets, their source, and the file for the secret that an invitation will bring.
    fn open(self, is_invited: bool, is_member: bool) -> Result<(Secrets, Admission, Option<PathBuf>), Failure> {
        if is_invited && !is_member {
            return Ok((Secrets::new(Secret::random()), Admission::Open, self.given.or(self.in_data_dir)));
        }
        let Some(path) = self.given.or(self.in_data_dir.filter(|path| path.exists())) else {
            return Ok((Secrets::new(Secret::open()), Admission::Open, None));
        };
        if is_invited || self.data_dir.is_some_and(|own| path.starts_with(own)) {
            private_file::reclaim(&path);
        }
        let file = SecretFile::open(path)?;
        Ok((file.secrets().clone(), Admission::SecretFile(file), None))
    }
}

/// Returns a stand-in name, to check settings before the member's own name is known.
fn stand_in() -> Name {
    "somebody".parse().expect("eight letters are a name")
}
