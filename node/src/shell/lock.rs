//! `folkmoot lock`: a command that runs under a named lock.
//!
//! If this process ends or falls silent without a release, the lock expires, which gives the supervisor its time to stop
//! the command.
//!
//! With `folkmoot lock mail -- sync-mail` on several hosts, only one runs the command at a time. This process is no
//! member of the group. It asks the member on its host for the lock, and runs the command under a supervisor, a
//! separate process that stops it at the lock's last deadline. The member may restart at any time, so the request is
//! then repeated on a new connection.

use std::io::{self, IsTerminal as _};
use std::path::Path;
use std::pin::pin;
use std::thread;
use std::time::{Duration, Instant};

use futures::future::{Either, select};
use futures::{FutureExt as _, StreamExt as _, select_biased};
use serde_json::{Value, json};
use transport::runtime::{block_on, sleep, timeout};

use super::answer::Answer;
use super::connection::ANSWER_TIMEOUT;
use super::find::{RESTART_TIMEOUT, RETRY, find, point_to_dev};
use super::hold::{Hold, Loss};
use super::member::Member;
use crate::job::Supervised;
use crate::logs::diagnostics;
use crate::options::Locked;
use crate::platform::job::Terminal;
use crate::platform::orders::Line;
use crate::platform::process::defer_interrupt;
use crate::platform::socket;
use crate::process::exit::{AskError, Failure};
use crate::process::signals::Signals;
use crate::stdio::stderr;

/// The time after which a person at a terminal is told of the wait.
const QUIET_WAIT: Duration = Duration::from_secs(1);

/// The exit code by which a shell reports SIGTERM.
const TERMINATED: u8 = 128 + 15;

/// Waits for the lock, runs the command, and releases the lock. Returns the command's exit code.
///
/// # Errors
///
/// No member answers, the lock is refused or lost, a time is over, or the command cannot be run.
pub(crate) fn run(locked: Locked) -> Result<u8, Failure> {
    // Released scripts run commands such as ssh in the background, and rely on their stdin being empty there.
    let passes_stdin = locked.is_interactive || !Terminal::withholds_stdin();
    let job = Supervised::prepare(locked.job.clone(), passes_stdin)?;
    let mut terminal = Terminal::open();
    diagnostics::start(0, false);
    if !passes_stdin && io::stderr().is_terminal() {
        stderr::write("in the background the command gets no input: add --interactive if a question should fail");
    }
    let give_up_at = locked.wait.filter(|wait| !wait.is_zero()).map(|wait| Instant::now() + wait);
    let member = connect(&locked, give_up_at)?;
    let path = member.path().to_owned();
    // During the wait, a signal simply ends this process, and the member frees a lock that has had no handshake.
    let mut hold = block_on(acquire(&locked, &path, Some(Line::new(member.into_stream())), give_up_at))?;
    let listening = defer_interrupt().and_then(|interrupt| Ok((interrupt, Signals::listen(true)?)));
    let (interrupt, mut signals) =
        listening.map_err(|source| Failure::System { what: "listen for signals", source })?;
    // The member has restarted just now, or this process was suspended while its turn came.
    while !block_on(hold.handshake()) {
        let again = hold.release(locked.job.stop_after).then(|_| acquire(&locked, &path, None, give_up_at));
        let again = pin!(again);
        let Either::Left((granted, _)) = block_on(select(again, signals.next())) else {
            interrupt();
            return Ok(TERMINATED);
        };
        hold = granted?;
    }
    if let Some(time) = locked.max_time {
        hold.limit_to(time);
    }
    let ended = block_on(job.run_once(&mut hold, terminal.as_mut(), &mut signals)).and_then(|code| {
        code.ok_or_else(|| match block_on(hold.loss()) {
            Loss::Lapsed => Failure::LockLost(locked.name),
            Loss::Revoked => Failure::LockRevoked(locked.name),
            Loss::NotResumed => Failure::LockNotResumed(locked.name),
            Loss::Limit => Failure::MaxTime,
        })
    });
    if matches!(ended, Err(Failure::Unstoppable)) {
        return ended;
    }
    if !block_on(release(hold, locked.job.stop_after, &mut signals)) && matches!(ended, Ok(_) | Err(Failure::MaxTime)) {
        stderr::write("the command has ended, but the release of its lock is not confirmed; it will expire");
    }
    if let Ok(code) = ended {
        stderr::finish();
        if let Some(terminal) = terminal {
            terminal.forward_interrupt(code);
        }
        interrupt();
    }
    ended
}

/// Connects to the member. With `--wait`, it may be restarting.
fn connect(locked: &Locked, give_up_at: Option<Instant>) -> Result<Member, AskError> {
    use AskError::{NoService, Nobody, NoneOpen, NotOpen, Refused, Silent, Unserved};
    loop {
        let found = find(&locked.target).and_then(Member::for_transfer);
        let may_pass = matches!(
            found,
            Err(Unserved { .. } | NoService | Nobody | NotOpen(_) | NoneOpen(_) | Silent(_) | Refused { .. })
        );
        if !may_pass || give_up_at.is_none_or(|at| at < Instant::now() + RETRY) {
            return found;
        }
        thread::sleep(RETRY);
    }
}

/// Asks for the lock, and again after each restart of the member.
async fn acquire(
    locked: &Locked,
    path: &Path,
    mut connected: Option<Line<Answer>>,
    give_up_at: Option<Instant>,
) -> Result<Hold, Failure> {
    let granted = async {
        loop {
            let mut member = match connected.take() {
                Some(member) => member,
                None => reconnect(path, give_up_at).await?,
            };
            if let Some(grant) = ask(&mut member, locked).await? {
                return Ok(Hold::new(path.into(), member, grant.reply().map_err(point_to_dev)?));
            }
        }
    };
    let Some(at) = give_up_at else { return granted.await };
    match timeout(at.saturating_duration_since(Instant::now()), granted).await {
        Some(outcome) => outcome,
        None => Err(Failure::WaitOver { name: locked.name.clone(), why: why_not_granted(path).await }),
    }
}

/// Asks the member whether it can grant locks at all. Only then is there a holder to look for.
async fn why_not_granted(path: &Path) -> &'static str {
    let ask_status = async {
        let mut member = Line::<Answer>::new(socket::connect(path).ok()?);
        member.send(&json!({ "do": "status" })).await;
        member.heard.next().await?.reply::<Value>().ok()
    };
    match timeout(QUIET_WAIT, ask_status).await.flatten() {
        Some(status) if status["quorum"] == false && status["failed_voters"][0].is_string() => {
            "the member has no quorum, and a voter's disk is full or has failed: run `folkmoot doctor`"
        }
        Some(status) if status["quorum"] == false => "the member has no quorum: run `folkmoot doctor`",
        Some(status) if status["locks"]["begun"] == false => {
            "locks do not work in this group yet: `folkmoot doctor` says what they are waiting for"
        }
        Some(_) => "`folkmoot locks` shows who holds it",
        None => "the member does not answer: run `folkmoot status`",
    }
}

/// Waits until a member that has gone answers again.
async fn reconnect(path: &Path, give_up_at: Option<Instant>) -> Result<Line<Answer>, AskError> {
    let attempt = async || {
        let mut member =
            Line::<Answer>::new(socket::connect(path).map_err(|source| AskError::at(path.into(), source))?);
        member.send(&json!({ "do": "leader" })).await;
        let answer = timeout(ANSWER_TIMEOUT, member.heard.next()).await.flatten();
        answer.ok_or(io::Error::from(io::ErrorKind::TimedOut))?.check().map(|()| member)
    };
    let deadline = give_up_at.unwrap_or(Instant::now() + RESTART_TIMEOUT);
    loop {
        sleep(RETRY).await;
        match attempt().await {
            Err(_) if Instant::now() < deadline => {}
            outcome => return outcome,
        }
    }
}

/// Returns the answer to a request for the lock, or `None` if the member ends first.
async fn ask(member: &mut Line<Answer>, locked: &Locked) -> Result<Option<Answer>, AskError> {
    let millis = |time: Duration| Value::from(time.as_micros().div_ceil(1_000) as u64);
    let no_wait = locked.wait == Some(Duration::ZERO);
    let mut command = json!({
        "do": "lock", "name": locked.name, "stop_after_ms": millis(locked.job.stop_after), "no_wait": no_wait,
        "heartbeat": true, "handshake": true,
    });
    if let Some(ttl) = locked.ttl {
        command["ttl_ms"] = millis(ttl);
    }
    member.send(&command).await;
    let answer = match timeout(if no_wait { 2 * ANSWER_TIMEOUT } else { QUIET_WAIT }, member.heard.next()).await {
        Some(answer) => answer,
        None if no_wait => return Err(AskError::Silent(io::ErrorKind::TimedOut.into())),
        None => {
            if io::stderr().is_terminal() {
                stderr::write("waiting for the lock: `folkmoot locks` shows who holds it");
            }
            member.heard.next().await
        }
    };
    Ok(answer.filter(|answer| answer.failed().is_none_or(|failed| failed.code != "left")))
}

/// Returns true once the release is confirmed. After a moment, a signal ends the wait for an absent member.
async fn release(hold: Hold, stop_after: Duration, signals: &mut Signals) -> bool {
    select_biased! {
        is_confirmed = hold.release(stop_after).fuse() => is_confirmed,
        () = sleep(QUIET_WAIT).then(|()| signals.next()) => false,
    }
}
