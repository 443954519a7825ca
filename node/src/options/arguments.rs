//! The options of a member on the command line.
//!
//! [`Arguments`] is the parser for a command such as `folkmoot --name bob --leader localhost:8000`. Its doc comments
//! are the text of `--help`. The subcommands that also start a member, such as `open` and `run --on-leader`, embed it.
//!
//! Options that belong together, such as those of the network, are in files of their own. [`Arguments::into_options()`]
//! lets each such group apply itself to the member's settings. The name is left open, because a terminal may still ask
//! for it.

use std::path::PathBuf;

use folkmoot::{Config, Node};
use structopt::StructOpt;
use structopt::clap::AppSettings;

use super::admission::AdmissionOptions;
use super::consul::ConsulOptions;
use super::gateway::GatewayOptions;
use super::help::{HELP_WIDTH, SETTINGS};
use super::network::NetworkOptions;
use super::page::PageOptions;
use super::paging::PagingOptions;
use super::service::ServiceOptions;
use super::values::{Age, age, member_path, member_place, mode, path, size};
use super::{Mode, Options};
use crate::admission::invitation::InvitationAt;
use crate::process::exit::Failure;
use crate::settings::place::Place;
use crate::settings::{Admission, Origin, Wanted, host};

const ABOUT: &str = "A group chat with no server: every member is linked to every other, one of them leads, and any of \
                     them may die.";

const MORE: &str = "\
EXAMPLES:
    folkmoot --name alice                        start a group on port 8000
    folkmoot --name bob --leader localhost:8000  join it, from another terminal

OTHER COMMANDS:
    folkmoot open GROUP                         create, join or resume a chat
    folkmoot dev                                run a throwaway group with locks
    folkmoot status                             ask a running member
    folkmoot init GROUP HOST...                 set up a service on some hosts
    folkmoot check FILE                         check a service's settings
    folkmoot restore FILE --data-dir DIR        verify and restore a backup
    folkmoot secret new PATH                    make a secret for a group
    folkmoot invite --once                      invite one person
    folkmoot join --name carol --data-dir PATH  join by pasting an invitation
    folkmoot run --help                         run a command on one machine
    folkmoot lock NAME -- CMD                   run a command under a lock
    folkmoot completions bash                   print a completion script
    folkmoot help                               list all commands

On the console, your text goes to everyone; @help lists the commands, @exit
leaves.

ENVIRONMENT:
    FOLKMOOT_JOIN_TIMEOUT=3 stands for --join-timeout 3, FOLKMOOT_JSON=1 for
    --json, and so on. The command line wins over the file of --config, and
    that file over the environment.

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
    global_settings = &SETTINGS,
    help_message = "Print this help, or with -h a summary",
    set_term_width = HELP_WIDTH,
)]
// No option has a default in clap's sense: with one, clap takes an option without its value for the default.
pub(super) struct Arguments {
    /// Your name: 1 to 32 characters, no white space, not starting with @ or /, unique in the group. On a terminal
    /// the program asks for it; otherwise it is required
    #[structopt(long, value_name = "NAME")]
    pub(super) name: Option<String>,

    /// A file of FOLKMOOT_* settings, as `folkmoot init` writes it. The name defaults to the host's. GROUP.env also
    /// implies the group, and GROUP.data and GROUP.sock beside it, or in /etc/folkmoot the service's own
    #[structopt(name = "config", long = "config", value_name = "FILE", parse(try_from_str = path))]
    config_file: Option<PathBuf>,

    #[structopt(flatten)]
    pub(super) network: NetworkOptions,

    #[structopt(flatten)]
    pub(super) admission: AdmissionOptions,

    /// The directory for identity and history, so that a restarted member is the same one. The program creates it, but
    /// not the directories above it [default: none: every run is a new member]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    pub(super) data_dir: Option<PathBuf>,

    /// The most that this member holds of the group's files, such as 500MiB [default: 2GiB in --data-dir, or else 32MiB
    /// in memory]
    #[structopt(long, value_name = "SIZE", parse(try_from_str = size))]
    file_quota: Option<u64>,

    /// The most that each guest of the page may have of the group's files, such as 50MiB [default: no limit]
    #[structopt(long, value_name = "SIZE", parse(try_from_str = size))]
    guest_quota: Option<u64>,

    /// Delete this member's copy of each file at this age, such as 12h or 30d [default: never]
    #[structopt(long, value_name = "AGE", parse(try_from_str = age))]
    file_expiry: Option<Age>,

    /// The directory for connections.log and chat.log, a file per day each. The program creates it [default: none]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    log_dir: Option<PathBuf>,

    /// The permissions of the log files, such as 640 for a log shipper in your group [default: 600]
    #[structopt(long, value_name = "MODE", parse(try_from_str = mode))]
    log_mode: Option<u32>,

    #[structopt(flatten)]
    pub(super) service: ServiceOptions,

    #[structopt(flatten)]
    gateway: GatewayOptions,

    #[structopt(flatten)]
    pub(super) page: PageOptions,

    #[structopt(flatten)]
    pub(super) consul: ConsulOptions,

    #[structopt(flatten)]
    paging: PagingOptions,

    /// Speak newline-delimited JSON on stdin and stdout instead of the console
    #[structopt(long)]
    pub(super) json: bool,

    /// Run without console and input until SIGINT or SIGTERM. With --json, print events only
    #[structopt(long)]
    pub(super) headless: bool,

    /// The socket for commands such as `folkmoot status`, which only you can use, or `none` [default: a file in
    /// XDG_RUNTIME_DIR, if that is set]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_place))]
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
    pub(super) fn into_options(self, pasted: Option<InvitationAt>) -> Result<Options, Failure> {
        let mode = match (self.json, self.headless) {
            (true, events_only) => Mode::Json { events_only },
            (false, true) => Mode::Headless,
            (false, false) => Mode::Console,
        };
        let files = [&self.data_dir, &self.admission.secret_file, &self.admission.invite_file];
        let is_configured = self.network.group.is_some() || pasted.is_some() || files.iter().any(|path| path.is_some());
        // The settings are checked before the member's own name is known.
        let mut config = Config::new("somebody".parse().expect("a valid name"));
        config.data_dir = self.data_dir;
        let joins_only = self.network.join_only;
        let has_default_bind = self.network.bind.is_none();
        let discovery = self.network.apply(&mut config)?;
        let tls = self.page.tls(self.consul.needs_certificate())?;
        let page = self.page.settings(tls.clone(), config.advertise.as_ref(), config.data_dir.as_deref())?;
        let builder = Node::builder(config)
            .join_only(joins_only)
            .file_quota(self.file_quota)
            .guest_quota(self.guest_quota)
            .file_expiry(self.file_expiry.flatten());
        let checks = self.service.checks();
        let mut builder = self.service.apply(builder);
        let control = self.control.unwrap_or_default();
        let mut wanted = Wanted {
            consul: self.consul.apply(tls, &mut builder)?,
            builder,
            admission: Admission::Open,
            allow_file: None,
            control,
            has_config_file: self.config_file.is_some(),
            page,
            discovery,
            checks,
            notify: None,
            notify_person: None,
            origin: if is_configured { Origin::Configured } else { Origin::Default },
        };
        self.paging.apply(&mut wanted)?;
        wanted.builder.extras.is_headless = self.headless;
        wanted.builder.extras.has_default_bind = has_default_bind;
        if mode == Mode::Headless {
            wanted.leave_unattended();
        }
        let (invitation, new_secret_file) = self.admission.apply(pasted, &mut wanted)?;
        let mut warnings: Vec<_> = self.gateway.apply(&mut wanted.builder.config)?.into_iter().collect();
        let Self { log_dir, log_mode, mut name, no_color, verbose: verbosity, .. } = self;
        if let Some(short) = name.as_deref().and_then(host::shortened) {
            warnings.push(format!("this host's name is too long for a member, so this one is called {short}"));
            name = Some(short.to_string());
        }
        Ok(Options {
            mode,
            log_dir,
            log_mode,
            warnings,
            job_variable: None,
            name,
            verbosity,
            invitation,
            new_secret_file,
            no_color,
            opening: None,
            wanted,
        })
    }
}
