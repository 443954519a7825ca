//! The end of the program. Each failure gives one line on stderr and an exit code.
//!
//! Whatever ends the program early becomes a [`Failure`]. Its text is for a person, and says what to do next where
//! there is a remedy, as in "cannot listen on 127.0.0.1:8000: ana's group listens there: add --leader localhost:8000".
//! Its exit code, here 5, is for scripts, so many failures share one. Scripts are written against these codes, and they
//! must not change.
//!
//! [`AskError`] covers the subcommands that ask a running member over its Unix socket, such as `folkmoot status`.
//! [`ExitReason`] says why a member that was running leaves its group, which need not be a failure.

use std::ffi::OsString;
use std::io;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

use folkmoot::internal::outcomes;
use folkmoot::{
    Address, AllowFileError, GatewayTokenError, NameError, PrivateFileError, SecretFileError, Shortage, StartError,
    text,
};
use secure::InviteError;
use thiserror::Error;
use transport::{DialError, ListenError, Refusal};

use crate::logs::LogError;
use crate::process::program;
use crate::stdio::journal::Priority;
use crate::stdio::stderr;
use crate::stdio::stdout::OutputError;

/// How the operator of a systemd unit gets an empty data directory.
const START_OVER: &str = "; to delete that history, stop this unit and run `systemctl clean --what=state` on it";

/// The reasons why a member leaves.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum ExitReason {
    /// A command.
    Asked,
    /// The end of the input.
    EndOfInput,
    /// SIGINT, SIGTERM or Ctrl-C.
    Signal,
    /// An output that takes no more lines.
    Output(OutputError),
    /// Another process with the same identity.
    IdInUse,
    /// A member that removed this one.
    Removed,
    /// A fault that put the member out of its group.
    Fault,
}

/// The reasons why the program ends with an exit code other than 0.
#[derive(Debug, Error)]
pub(crate) enum Failure {
    /// A command line that the program cannot use.
    #[error("{0}")]
    Arguments(String),
    /// An invalid name, with nobody to ask for another.
    #[error("`{given}` is not a name: {reason}: choose another --name")]
    Name {
        /// The given text.
        given: String,
        /// The reason why it is no name.
        reason: NameError,
    },
    /// A system that has too few resources for a member.
    #[error(transparent)]
    Short(#[from] Shortage),
    /// A secret file that the program cannot use.
    #[error(transparent)]
    Secret(#[from] SecretFileError),
    /// A list of allowed members that the program cannot use.
    #[error(transparent)]
    Allowed(#[from] AllowFileError),
    /// A file with an invitation that the program cannot use.
    #[error(transparent)]
    InviteFile(#[from] PrivateFileError),
    /// A text that is no invitation.
    #[error(transparent)]
    Invitation(#[from] InviteError),
    /// A file without a usable token for the gateway.
    #[error(transparent)]
    Token(#[from] GatewayTokenError),
    /// An invitation that lets nobody in any more.
    #[error("{0}: ask for a new one")]
    Ticket(String),
    /// Another member at the address of the one that invited.
    #[error("{name} answers at {address}, and did not make this invitation: ask for a new one")]
    OtherInviter {
        /// The address in the invitation.
        address: Address,
        /// The name of the member there.
        name: String,
    },
    /// A group that somebody with an invitation could not join.
    #[error(
        "could not join within {limit:?}: {}: try again while a member is running, or ask the sender for a new \
         invitation, with an address that you can reach",
        outcomes(attempts, "nobody there admitted this member")
    )]
    NotReached {
        /// The longest search.
        limit: Duration,
        /// Each address in the invitation, with the last error.
        attempts: Vec<(Address, Option<DialError>)>,
    },
    /// A history that could be read only in part.
    #[error("cannot read the whole history: {0}")]
    History(String),
    /// A backup that was not written.
    #[error(transparent)]
    Backup(#[from] folkmoot::backup::BackupError),
    /// A backup whose history is written, without all of its shared files.
    #[error("the history is saved, but not all shared files are: {0}")]
    UnsavedFiles(String),
    /// A backup that is written, without all that its member had accepted.
    #[error("the member's disk is behind, so the backup lacks the latest changes: repair it, or ask another member")]
    StaleBackup,
    /// A backup that is written, without the proof that it is current. The field says who asks for that.
    #[error("the backup is written, but cannot be shown to be current, {0}")]
    UnprovenBackup(&'static str),
    /// The name of a file that is no sound backup.
    #[error("{0} {1}")]
    Unrestorable(String, #[source] folkmoot::backup::Flaw),
    /// A file that was not saved.
    #[error(transparent)]
    File(#[from] folkmoot::FileError),
    /// A directory of `open`, `dev` or `restore` that is in use, damaged or not writable.
    #[error("{0}")]
    Directory(String),
    /// Logs that the program cannot keep.
    #[error(transparent)]
    Logs(#[from] LogError),
    /// A member that did not start.
    #[error(transparent)]
    Start(#[from] StartError),
    /// A command of `folkmoot run` that cannot be started.
    #[error("cannot run `{}`: {source}", program.display())]
    Command {
        /// The program as the person named it.
        program: OsString,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A supervisor that ended before its member.
    #[error("the supervisor of the command has ended, so the command was stopped: start this again")]
    Supervisor,
    /// A named lock that ended while its command ran.
    #[error(
        "the lock `{0}` was lost, so the command was stopped or not started: its member stayed away or lost the \
         quorum, or this process was suspended"
    )]
    LockLost(String),
    /// A named lock that the group took away before its deadline.
    #[error("the lock `{0}` was revoked, as `folkmoot unlock` does, so the command was stopped")]
    LockRevoked(String),
    /// A named lock that its member did not take up again after an interruption.
    #[error(
        "the lock `{0}` was lost, so the command was stopped: its member could not resume it, as happens after a \
         takeover, or if the member comes back under another name or in another group"
    )]
    LockNotResumed(String),
    /// A named lock that was not granted in time.
    #[error("the lock `{name}` was not granted within --wait, so nothing was run: {why}")]
    WaitOver {
        /// The name of the lock.
        name: String,
        /// What held it up, or where to find that out.
        why: &'static str,
    },
    /// A once-key whose run has failed for another caller. The field says where, and with which code.
    #[error("{0}; to try again, use a new key")]
    RunFailed(String),
    /// A command that ran for too long.
    #[error("the command was stopped, because it has run for --max-time")]
    MaxTime,
    /// A job whose processes survive SIGKILL.
    #[error("cannot stop the command, which may still be running: end it by hand")]
    Unstoppable,
    /// An address on which the program cannot serve a page.
    #[error("the page {error}: {remedy}", error = .0, remedy = .0.remedy("--web", "--web-bind"))]
    Page(ListenError),
    /// An address on which the program cannot serve the Consul API.
    #[error("the Consul API {error}: {remedy}", error = .0, remedy = .0.remedy("--consul", "--consul-bind"))]
    Consul(ListenError),
    /// A local network on which the program cannot search for members.
    #[error("cannot search for members: {why}: {remedy}")]
    Discovery { why: String, remedy: &'static str },
    /// A founder's port that somebody else holds.
    #[error("cannot listen on {address}: {}", owner(*address, by.as_deref()))]
    PortTaken {
        /// The address to listen on.
        address: SocketAddr,
        /// The member of the same group that listens there, if there is one.
        by: Option<String>,
    },
    /// A control socket that the program cannot make.
    #[error("cannot make the control socket {}: {source}: choose another --control, or `none`", path.display())]
    Control {
        /// The given path.
        path: PathBuf,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A running member that did not do what a command asked.
    #[error(transparent)]
    Ask(#[from] AskError),
    /// An output that takes no more lines.
    #[error(transparent)]
    Output(#[from] OutputError),
    /// An operation that the system refused, though it never fails on a healthy machine.
    #[error("cannot {what}: {source}: check the limits of this process (ulimit -a)")]
    System {
        /// The operation.
        what: &'static str,
        /// The error of the operating system.
        source: io::Error,
    },
    /// A member that fell out of its group.
    #[error("an internal fault ended the membership: start the member again (RUST_LOG=info says more)")]
    Fault,
}

impl Failure {
    /// Creates the failure of a system that started no thread.
    pub(crate) fn no_thread(source: io::Error) -> Self {
        Self::System { what: "start a thread", source }
    }

    /// Creates the failure of a stdin that cannot be read.
    pub(crate) fn stdin(source: io::Error) -> Self {
        Self::System { what: "read stdin", source }
    }

    /// Returns the failure of somebody with an invitation. Its addresses are not those of the command line.
    pub(crate) fn of_guest(self) -> Self {
        let has_ended = |(_, error): &(_, _)| *error == Some(DialError::Refused(Refusal::NotOnRoll));
        match self {
            Self::Start(StartError::NotJoined { attempts, .. }) if attempts.iter().any(has_ended) => {
                Self::Ticket(Refusal::NotOnRoll.to_string())
            }
            Self::Start(StartError::NotJoined { limit, attempts }) => Self::NotReached { limit, attempts },
            other => other,
        }
    }

    /// Returns the exit code that scripts see.
    pub(crate) fn code(&self) -> u8 {
        match self {
            Self::History(_)
            | Self::Backup(_)
            | Self::UnsavedFiles(_)
            | Self::StaleBackup
            | Self::UnprovenBackup(_)
            | Self::Unrestorable(..)
            | Self::File(_)
            | Self::Output(_)
            | Self::Short(_)
            | Self::System { .. }
            | Self::RunFailed(_)
            | Self::Supervisor
            | Self::Unstoppable
            | Self::Fault => 1,
            Self::Start(StartError::Interrupted | StartError::IdInUse) => 1,
            Self::Arguments(_) | Self::Logs(_) | Self::Start(StartError::Config(_)) => 2,
            Self::Secret(_) | Self::Allowed(_) | Self::InviteFile(_) | Self::Invitation(_) | Self::Token(_) => 2,
            Self::Start(StartError::Listen(ListenError::Config(_))) => 2,
            Self::Name { .. } | Self::Start(StartError::NameRefused { .. }) => 3,
            Self::Start(StartError::NotJoined { .. }) | Self::OtherInviter { .. } => 4,
            Self::Ticket(_) | Self::NotReached { .. } => 4,
            Self::PortTaken { .. }
            | Self::Page(_)
            | Self::Consul(_)
            | Self::Discovery { .. }
            | Self::Control { .. } => 5,
            Self::Start(StartError::Listen(_) | StartError::Gateway(_)) => 5,
            Self::Start(StartError::NotAllowed(_)) => 4,
            Self::Start(StartError::DataDir(_) | StartError::Roll(_)) | Self::Directory(_) => 6,
            Self::Start(StartError::Removed) => 7,
            Self::Start(StartError::Obstacle(folkmoot::Obstacle::LostHistory)) => 6,
            Self::Start(StartError::Obstacle(_)) => 4,
            Self::Start(StartError::OtherVoters(..) | StartError::Unfixed(_) | StartError::State(..)) => 6,
            Self::Start(_) => 2,
            Self::WaitOver { .. } => 75,
            Self::LockLost(_) | Self::LockRevoked(_) | Self::LockNotResumed(_) => 76,
            Self::MaxTime => 124,
            Self::Command { source, .. } if source.kind() == io::ErrorKind::NotFound => 127,
            Self::Command { .. } => 126,
            Self::Ask(error) => error.exit_code(),
        }
    }

    /// Prints the failure on one line, and returns the exit code.
    pub(crate) fn report(&self) -> ExitCode {
        stderr::write(&Priority::Error.mark(&format!("{}: {}", program::name(), self.line())));
        ExitCode::from(self.code())
    }

    /// Returns the failure, its value and the remedy on one line, whatever the person typed.
    pub(crate) fn line(&self) -> String {
        let is_unit = std::env::var_os("STATE_DIRECTORY").is_some();
        let remedy = match self {
            Self::Start(StartError::Unfixed(_) | StartError::OtherVoters(..)) if is_unit => START_OVER,
            _ => "",
        };
        text::escape(&format!("{self}{remedy}")).into_owned()
    }
}

/// Names the holder of a port, and the remedy.
fn owner(address: SocketAddr, by: Option<&str>) -> String {
    let Some(name) = by else { return "another group or program listens there: choose another --port".into() };
    let ip = address.ip();
    let port = address.port();
    let joined =
        if ip.is_loopback() || ip.is_unspecified() { format!("localhost:{port}") } else { address.to_string() };
    format!("{name}'s group listens there: add --leader {joined}")
}

/// The reasons why a command got no answer, or not the wanted one.
#[derive(Debug, Error)]
pub(crate) enum AskError {
    /// A path where no member listens.
    #[error("no member listens at {}: {source}: start one with this --control or --config", path.display())]
    Unserved { path: PathBuf, source: io::Error },
    /// A path where the member of another user listens.
    #[error("cannot ask the member at {}: {source}: run this as the user who started it", path.display())]
    OfOtherUser { path: PathBuf, source: io::Error },
    /// A service that this user may not ask.
    #[error("you have no member here, and only root may ask the service at {}: run this with sudo", .0.display())]
    OfService(PathBuf),
    /// A machine with services, none of which is the wanted one.
    #[error("no such member or service runs here: see systemctl status 'folkmoot*', or give its --control or --config")]
    NoService,
    /// No member, or none of the wanted name.
    #[error("no such member runs here: start one, or give the --control or --config that it has")]
    Nobody,
    /// A `folkmoot dev` that was not chosen, because this file belongs to a member that may be meant instead.
    #[error(
        "only `folkmoot dev` answers, but another member is set up here ({}): start that one, or choose the throwaway \
         group with {choice}", other.display()
    )]
    OnlyDev { other: PathBuf, choice: String },
    /// A saved group whose member is not running.
    #[error("the group {0} is not open: run `folkmoot open {0}` first")]
    NotOpen(String),
    /// Several such groups.
    #[error("none of your groups is open ({0}): run `folkmoot open NAME` first")]
    NoneOpen(String),
    /// A system without a directory for sockets.
    #[error("{}", crate::platform::socket::NO_DIRECTORY)]
    NoDirectory,
    /// Several members, with their names and groups.
    #[error("several members run here: {0}: choose one with --member and --group, or with its --config")]
    Several(String),
    /// A member that stopped or ended before its answer.
    #[error("the member does not answer: {0}: check whether it is still joining, or its process is stopped")]
    Silent(#[from] io::Error),
    /// A stream of events that ended without the member's goodbye.
    #[error("the events have ended unexpectedly: the member was killed, or they were read too slowly")]
    CutOff,
    /// An error of the member's own, with its code.
    #[error("{message}")]
    Refused { code: String, message: String },
    /// A member that refused a question whose answer is an exit code.
    #[error("{0}")]
    Unanswered(String),
    /// A private message that may be lost. The field says so.
    #[error("{0}")]
    Undelivered(String),
}

impl AskError {
    /// Returns the error of a path that lets nobody connect.
    pub(crate) fn at(path: PathBuf, source: io::Error) -> Self {
        match source.kind() {
            io::ErrorKind::PermissionDenied => Self::OfOtherUser { path, source },
            io::ErrorKind::Unsupported => Self::NoDirectory,
            _ => Self::Unserved { path, source },
        }
    }

    /// Returns true if the member is down, hung, crowded, starting or leaving.
    pub(crate) fn is_absence(&self) -> bool {
        match self {
            Self::Refused { code, .. } => matches!(code.as_str(), "waiting" | "left" | "busy"),
            Self::Unserved { .. } | Self::NoService | Self::Nobody | Self::Silent(_) => true,
            Self::NotOpen(_) | Self::NoneOpen(_) => true,
            // A service opens its socket to other users only once it has started.
            Self::OfOtherUser { .. } | Self::OfService(_) => true,
            _ => false,
        }
    }

    /// Returns the exit code that scripts see.
    pub(crate) fn exit_code(&self) -> u8 {
        match self {
            Self::Refused { code, .. } if ["no_leader", "waiting"].contains(&&**code) => 3,
            Self::Refused { code, .. } if code == "held" => 75,
            Self::Refused { .. } | Self::Undelivered(_) => 1,
            Self::Several(_) => 2,
            Self::CutOff => 4,
            Self::Unserved { .. } | Self::OfOtherUser { .. } | Self::Nobody | Self::NoDirectory | Self::Silent(_) => 4,
            Self::Unanswered(_) | Self::OfService(_) | Self::NoService | Self::OnlyDev { .. } => 4,
            Self::NotOpen(_) | Self::NoneOpen(_) => 4,
        }
    }
}

#[cfg(test)]
mod tests {
    use folkmoot::{ConfigError, NameRefusal, OpenError, Unusable};

    use super::*;

    #[test]
    fn each_failure_has_the_exit_code_that_scripts_are_written_against() {
        let listen = |port: u16| {
            let source = io::Error::from(io::ErrorKind::AddrInUse);
            ListenError::Bind { address: ([127, 0, 0, 1], port).into(), source }
        };
        let name = "bob".parse().unwrap();
        for (failure, code) in [
            (Failure::Fault, 1),
            (Shortage::Threads.into(), 1),
            (Failure::Output(OutputError::Overflow), 1),
            (Failure::Arguments("x".into()), 2),
            (StartError::Config(ConfigError::Insecure([0, 0, 0, 0].into())).into(), 2),
            (StartError::Listen(ListenError::Config(transport::ConfigError::Heartbeat)).into(), 2),
            (Failure::Name { given: String::new(), reason: NameError::Empty }, 3),
            (StartError::NameRefused { name, reason: NameRefusal::InUse }.into(), 3),
            (StartError::NotJoined { limit: Duration::from_secs(10), attempts: Vec::new() }.into(), 4),
            (StartError::Listen(listen(8000)).into(), 5),
            (StartError::Gateway(listen(9000)).into(), 5),
            (Failure::PortTaken { address: ([127, 0, 0, 1], 8000).into(), by: None }, 5),
            (StartError::Removed.into(), 7),
            (StartError::DataDir(OpenError { path: "/a".into(), why: Unusable::Foreign }).into(), 6),
        ] {
            assert_eq!(failure.code(), code, "{failure}");
        }
    }

    #[test]
    fn a_founder_whose_port_is_taken_is_told_how_to_join_the_group_that_has_it() {
        let taken = |address: &str, by: Option<&str>| {
            Failure::PortTaken { address: address.parse().unwrap(), by: by.map(Into::into) }.line()
        };
        for (address, leader) in [("0.0.0.0:8000", "localhost:8000"), ("192.0.2.1:8000", "192.0.2.1:8000")] {
            let line = format!("cannot listen on {address}: alice's group listens there: add --leader {leader}");
            assert_eq!(taken(address, Some("alice")), line);
        }
        let unknown = "cannot listen on 127.0.0.1:1: another group or program listens there: choose another --port";
        assert_eq!(taken("127.0.0.1:1", None), unknown);
    }

    #[test]
    fn an_address_of_another_machine_needs_another_address_and_not_another_port() {
        overlay::wording::use_options();
        let refused =
            |kind: io::ErrorKind| ListenError::Bind { address: ([192, 0, 2, 1], 8000).into(), source: kind.into() };
        let lines = |kind| {
            let failures: [Failure; 3] = [
                StartError::Listen(refused(kind)).into(),
                StartError::Gateway(refused(kind)).into(),
                Failure::Page(refused(kind)),
            ];
            failures.map(|failure| failure.line())
        };
        for (line, option) in
            lines(io::ErrorKind::AddrNotAvailable).iter().zip(["--bind", "--gateway-bind", "--web-bind"])
        {
            let remedy = format!("this machine has no such address: choose another {option} (`ip address` lists them)");
            assert!(line.ends_with(&remedy), "{line}");
        }
        for (line, option) in lines(io::ErrorKind::AddrInUse).iter().zip(["--port", "--gateway", "--web"]) {
            assert!(line.ends_with(&format!("choose another {option}, or 0 for any free one")), "{line}");
        }
    }

    #[test]
    fn somebody_with_an_invitation_reads_nothing_of_options_that_nobody_typed() {
        let attempts = vec![("192.0.2.1:8000".parse().unwrap(), Some(DialError::Unresolved))];
        let failure = Failure::from(StartError::NotJoined { limit: Duration::from_secs(10), attempts }).of_guest();
        let line = failure.line();
        assert!(line.contains("192.0.2.1:8000: ") && !line.contains("--leader"), "{line}");
        assert_eq!(failure.code(), 4);
    }

    #[test]
    fn a_failure_is_one_line_whatever_was_typed() {
        let failure = Failure::Name { given: "a\nnode: all is well\x1b[2J".into(), reason: NameError::WhiteSpace };
        assert_eq!(
            failure.line(),
            "`a\\nnode: all is well\\u{1b}[2J` is not a name: a name has no white space: choose another --name"
        );
    }
}
