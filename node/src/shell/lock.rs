//! `folkmoot lock`: a command that runs under a named lock.
//!
//! The member renews the lock and sends each new deadline, and this process answers with heartbeats. If it ends or falls
//! silent without a release, the lock expires, which gives the supervisor its time to stop the command.

use std::future::ready;
use std::io::{self, IsTerminal as _};
use std::time::Duration;

use folkmoot::LockOptions;
use futures::{FutureExt as _, StreamExt as _};
use serde_json::json;
use transport::clock::uptime;
use transport::runtime::{block_on, timeout};

use super::answer::Answer;
use super::connection::ANSWER_TIMEOUT;
use super::find::{find, point_to_dev, through_restart};
use crate::command::wire::{Concluded, Guard, Kind};
use crate::job::{Supervised, Tenure};
use crate::logs::diagnostics;
use crate::options::Locked;
use crate::platform::orders::Line;
use crate::platform::process::defer_interrupt;
use crate::process::exit::{AskError, Failure};
use crate::process::signals::Signals;
use crate::settings::place::Target;
use crate::stdio::stderr;

/// The time after which a person at a terminal is told of the wait, and the longest wait for the release of a lost lock.
const QUIET_WAIT: Duration = Duration::from_secs(1);

/// A lock that the member holds for this process.
struct Held {
    member: Line<Answer>,
    token: String,
    until: Duration,
}

/// Waits for the lock, runs the command, and releases the lock. Returns the command's exit code.
///
/// # Errors
///
/// No member answers, the lock is refused or lost, or the command cannot be run.
pub(crate) fn run(Locked { name, options, target, job }: Locked) -> Result<u8, Failure> {
    // The command has a process group of its own, from which it could not read a terminal.
    let job = Supervised::prepare(job, !io::stdin().is_terminal())?;
    diagnostics::start(0, false);
    // During the wait, a signal simply ends this process, and the member frees a lock that has had no handshake.
    let mut held = acquire(&target, &name, options).map_err(point_to_dev)?;
    let listening = defer_interrupt().and_then(|interrupt| Ok((interrupt, Signals::listen(true)?)));
    let (interrupt, mut signals) =
        listening.map_err(|source| Failure::System { what: "listen for signals", source })?;
    let ended = if block_on(held.handshake()) { block_on(job.run_once(&mut held, &mut signals)) } else { Ok(None) };
    match ended {
        Err(Failure::Unstoppable) => {}
        Ok(Some(_)) => {
            if !block_on(held.release(ANSWER_TIMEOUT)) {
                stderr::write("the command has ended, but the release of its lock is not confirmed; it will expire");
            }
            stderr::finish();
            interrupt();
        }
        _ => _ = block_on(held.release(QUIET_WAIT)),
    }
    ended?.ok_or(Failure::LockLost(name))
}

/// Asks for the lock, and again after a restart of the member or a suspension of this process.
fn acquire(target: &Target, name: &str, options: LockOptions) -> Result<Held, AskError> {
    let connect = || find(target)?.for_transfer();
    let mut member = connect()?;
    loop {
        if let Some(held) = block_on(Held::ask(Line::new(member.into_stream()), name, options))? {
            return Ok(held);
        }
        member = through_restart(connect)?;
    }
}

impl Held {
    /// Returns `None` if the member ends first, or the lock has passed on before this process could use it.
    async fn ask(mut member: Line<Answer>, name: &str, options: LockOptions) -> Result<Option<Self>, AskError> {
        let [ttl, stop_after] = [options.ttl, options.stop_after].map(|time| time.as_micros().div_ceil(1_000) as u64);
        let no_wait = !options.waits;
        let command = json!({
            "do": "lock", "name": name, "ttl_ms": ttl, "stop_after_ms": stop_after, "no_wait": no_wait,
            "heartbeat": true, "handshake": true,
        });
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
        let has_left = |answer: &Answer| answer.failed().is_some_and(|failed| failed.code == "left");
        let Some(answer) = answer.filter(|answer| !has_left(answer)) else { return Ok(None) };
        let mut latest: Guard = answer.reply()?;
        // After a suspension, later news is waiting on the connection.
        while let Some(Some(news)) = member.heard.next().now_or_never() {
            if news.kind == Kind::Guard {
                latest = news.fields()?;
            }
        }
        Ok(deadline(&latest).filter(|until| uptime() < *until).map(|until| Self { member, token: latest.fence, until }))
    }

    /// Tells the member that the work is about to begin. Returns false if the lock was lost before it heard that.
    async fn handshake(&mut self) -> bool {
        self.member.send(&json!({ "do": "alive" })).await;
        while let Some(Some(line)) = timeout(ANSWER_TIMEOUT, self.member.heard.next()).await {
            match line.kind {
                Kind::Reply => return true,
                Kind::Error => return false,
                Kind::Guard if !self.extend(&line) => return false,
                _ => {}
            }
        }
        false
    }

    /// Returns true once the group has confirmed the release.
    async fn release(mut self, patience: Duration) -> bool {
        self.member.send(&json!({ "do": "release", "ref": "release" })).await;
        let answer = self.next(|line| line.kind != Kind::Other && line.reference == "release", patience).await;
        answer.is_some_and(|answer| answer.reply().is_ok_and(|end: Concluded| end.is_confirmed()))
    }

    /// Waits for the next line that is wanted.
    async fn next(&mut self, is_wanted: impl Fn(&Answer) -> bool, patience: Duration) -> Option<Answer> {
        timeout(patience, self.member.heard.by_ref().filter(|line| ready(is_wanted(line))).next()).await?
    }

    /// Takes the deadline of a `guard` event. Returns false if the lock is lost.
    fn extend(&mut self, news: &Answer) -> bool {
        let Some(until) = news.fields().ok().as_ref().and_then(deadline) else { return false };
        self.until = until;
        true
    }
}

/// Returns the deadline of a lock, unless it is lost.
fn deadline(guard: &Guard) -> Option<Duration> {
    Duration::try_from_secs_f64(guard.until).ok().filter(|_| guard.held)
}

impl Tenure for Held {
    fn token(&self) -> String {
        self.token.clone()
    }

    fn deadline(&self) -> Duration {
        self.until
    }

    async fn nap(&mut self) -> bool {
        self.member.send(&json!({ "do": "alive" })).await;
        let news = self.next(|line| line.kind == Kind::Guard, self.until.saturating_sub(uptime())).await;
        news.is_some_and(|news| self.extend(&news))
    }
}
