//! The program's entry point, which chooses a subcommand or a front end.
//!
//! One binary plays several parts. It may have been started again by itself, as the supervisor of a job or to report a
//! run's end, which `run` checks first. Otherwise the command line names either a subcommand such as
//! `folkmoot status`, which starts no member, or a member of the group chat with one of three front ends: the console,
//! JSON, or none for a service.
//!
//! Much of the order here is about what is inherited. Threads inherit the signal mask, so that is set before they
//! start. A person's command would inherit the umask and the limits, so it starts before they change.

use std::process::ExitCode;
use std::thread;

use folkmoot::{FindingKind, Shortage};

use crate::display::concerns;
use crate::job::{Supervised, unused};
use crate::logs::{self, diagnostics};
use crate::options::{self, Mode, Options, Parsed};
use crate::process::exit::Failure;
use crate::process::panics;
use crate::process::signals::Signals;
use crate::settings::Origin;
use crate::stdio::{stderr, stdout};
use crate::{console, headless, json, notify, platform, session, shell, start, web};

const LOG_TARGET: &str = "node::cli";

/// The size of the stack on which a member starts and its front end runs. An unoptimised build needs more than 1 MiB,
/// which is all that Windows gives the main thread. This is what Linux and macOS usually give it.
const MEMBER_STACK_BYTES: usize = 8 << 20;

/// Runs the program with the arguments and environment of this process.
pub fn main() -> ExitCode {
    panics::end_the_process();
    overlay::wording::use_options();
    let code = match run() {
        Ok(code) => ExitCode::from(code),
        Err(failure) => failure.report(),
    };
    stderr::finish();
    code
}

/// Runs the program, and returns its exit code.
fn run() -> Result<u8, Failure> {
    if let Some(ended) = platform::job::supervise() {
        return ended.map(|()| 0).map_err(|source| Failure::System { what: "supervise a job", source });
    }
    if let Some((socket, report)) = platform::job::become_reporter() {
        return Ok(u8::from(!shell::once::report_late(&socket, &report)));
    }
    // A person's command keeps the person's umask, limits and signals, so it starts before this process changes its own.
    match options::parse(std::env::args_os(), std::env::vars_os())? {
        Parsed::Once(once) => shell::once::run(once),
        Parsed::Lock(locked) => shell::lock::run(locked),
        Parsed::Job(options, job) => Supervised::prepare(job, false).and_then(|job| run_member(*options, Some(job))),
        Parsed::Run(options) => run_member(*options, None),
        Parsed::Told(text) => prepare().and_then(|()| stdout::print(&text).map(|()| 0).map_err(Failure::Output)),
        Parsed::Ask(asking) => prepare().and_then(|()| shell::ask(asking)),
        Parsed::Secret(command) => prepare().and_then(|()| shell::secret::run(command)).map(|()| 0),
        Parsed::Init(options) => prepare().and_then(|()| shell::init::run(options)).map(|()| 0),
        Parsed::Check(options) => prepare().and_then(|()| shell::check::run(options, web::check_certificate)),
        Parsed::Restore(options) => prepare().and_then(|()| shell::restore::run(options)),
        Parsed::Invite(options) => prepare().and_then(|()| shell::invite::run(options)).map(|()| 0),
    }
}

fn prepare() -> Result<(), Failure> {
    platform::process::prepare().map_err(|source| Failure::System { what: "block signals", source })
}

fn run_member(options: Options, job: Option<Supervised>) -> Result<u8, Failure> {
    // Signals are blocked before the next thread starts, so that they are blocked in all threads.
    prepare()?;
    if options.mode == Mode::Console && console::terminal::is_present() {
        platform::terminal::prepare_for_editor().map_err(|source| Failure::System { what: "block signals", source })?;
    }
    let builder = thread::Builder::new().name("front end".into()).stack_size(MEMBER_STACK_BYTES);
    let front_end = builder.spawn(move || run_front_end(options, job)).map_err(Failure::no_thread)?;
    front_end.join().expect("a panic ends the whole process")
}

/// Starts a member, and runs the chosen front end until the member has left.
fn run_front_end(mut options: Options, job: Option<Supervised>) -> Result<u8, Failure> {
    diagnostics::start(options.verbosity, options.wants_colours());
    options.warnings.iter().for_each(|warning| tracing::warn!(target: LOG_TARGET, "{warning}"));
    if let Some(variable) = &options.job_variable {
        concerns::set(FindingKind::UnusedJob, unused::concern(variable, job.as_ref().map(Supervised::command)));
    }
    Shortage::check()?;
    let _logs = options.log_dir.as_deref().map(|directory| logs::open(directory, options.log_mode)).transpose()?;
    let is_dev = matches!(options.wanted.origin, Origin::Dev);
    let _scratch = is_dev.then(|| start::dev::Scratch::create(&mut options.wanted)).transpose()?;
    let mut is_guest = options.invitation.is_some();
    let ended = transport::runtime::block_on(async {
        // A reload must not end a member that is still looking for its group.
        let hangups = options.reads_on_hangup().then(platform::process::hangups).transpose();
        let _hangups = hangups.map_err(|source| Failure::System { what: "listen for signals", source })?;
        let signals = Signals::listen(!options.reads_on_hangup());
        let mut signals = signals.map_err(|source| Failure::System { what: "listen for signals", source })?;
        if let Some(at) = options.invitation.take() {
            let Some(invitation) = at.read(&mut signals).await? else { return Ok(0) };
            options.check_group(&invitation)?;
            options.accept(invitation);
        }
        if let Some(opening) = options.opening.take() {
            if start::open::prepare(opening, &mut options, &mut signals).await?.is_break() {
                return Ok(0);
            }
            is_guest = matches!(&options.wanted.origin, Origin::Saved(_, profile) if profile.invitation.is_some() || profile.rejoined.is_some());
        }
        let start: session::Start = |wanted| Box::pin(start::start(wanted));
        match (job, options.mode) {
            (Some(job), _) => headless::run_job(start, options, job, signals).await,
            (None, Mode::Console) => console::run(start, options, signals).await.map(|()| 0),
            (None, Mode::Json { events_only }) => json::run(start, options, events_only, signals).await.map(|()| 0),
            (None, Mode::Headless) => headless::run(start, options, signals).await.map(|()| 0),
        }
    });
    notify::finish();
    let ended = ended.map_err(|failure| if is_guest { failure.of_guest() } else { failure });
    platform::process::report_end(&ended.as_ref().map_or_else(Failure::line, |_| "left the group".into()));
    ended
}
