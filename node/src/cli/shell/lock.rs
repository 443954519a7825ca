//! `folkmoot lock`: a command that runs under a named lock.
//!
//! The member renews the lock while this connection lasts, and sends each new deadline. If the connection ends without a
//! release, the lock expires, which gives the supervisor its time to stop the command.

use std::io::{self, IsTerminal as _};
use std::time::Duration;

use futures::StreamExt as _;
use serde_json::{Value, json};
use transport::clock::uptime;
use transport::runtime::{block_on, timeout};

use super::connection::ANSWER_TIMEOUT;
use super::find::{Answer, find};
use crate::LockOptions;
use crate::cli::job::{Supervised, Tenure};
use crate::cli::logs::diagnostics;
use crate::cli::options::Locked;
use crate::cli::process::exit::{AskError, Failure};
use crate::cli::process::signals::Signals;
use crate::cli::stdio::stderr;
use crate::platform::orders::Line;

/// The time after which a person at a terminal is told of the wait, and the longest wait for the release of a lost lock.
const QUIET_WAIT: Duration = Duration::from_secs(1);

/// A lock that the member holds for this process.
struct Held {
    member: Line<Value>,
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
    let member = find(&target)?.for_transfer()?.into_stream();
    diagnostics::start(0, false);
    block_on(async {
        // Until then a signal simply ends this process, and with it the wait.
        let mut held = Held::acquire(Line::new(member), &name, options).await?;
        let mut signals =
            Signals::listen(true).map_err(|source| Failure::System { what: "listen for signals", source })?;
        let ended = job.run_once(&mut held, &mut signals).await;
        let patience = if matches!(ended, Ok(None)) { QUIET_WAIT } else { ANSWER_TIMEOUT };
        if !matches!(ended, Err(Failure::Unstoppable)) && !held.release(patience).await && matches!(ended, Ok(Some(_)))
        {
            stderr::write(
                "the command has ended, but the release of its lock is not confirmed; the lock expires by itself",
            );
        }
        ended?.ok_or(Failure::LockLost(name))
    })
}

impl Held {
    async fn acquire(mut member: Line<Value>, name: &str, options: LockOptions) -> Result<Self, Failure> {
        let [ttl, stop_after] = [options.ttl, options.stop_after].map(|time| time.as_micros().div_ceil(1_000) as u64);
        let no_wait = !options.waits;
        member
            .send(
                &json!({ "do": "lock", "name": name, "ttl_ms": ttl, "stop_after_ms": stop_after, "no_wait": no_wait }),
            )
            .await;
        let fields = match timeout(if no_wait { 2 * ANSWER_TIMEOUT } else { QUIET_WAIT }, member.heard.next()).await {
            Some(answer) => answer,
            None if no_wait => return Err(AskError::Silent(io::ErrorKind::TimedOut.into()).into()),
            None => {
                if io::stderr().is_terminal() {
                    stderr::write("waiting for the lock: `folkmoot locks` shows who holds it");
                }
                member.heard.next().await
            }
        };
        let fields = fields.filter(|fields| fields["code"] != "left");
        let gone =
            || AskError::Unanswered("the member ended before it had the lock, so the command has not run".into());
        let reply = Answer { line: String::new(), fields: fields.ok_or_else(gone)? }.reply()?;
        let mut held =
            Self { member, token: reply["fence"].as_str().unwrap_or_default().into(), until: Duration::ZERO };
        held.handle_news(&reply);
        // After a suspension, later deadlines are waiting on the connection.
        while held.until <= uptime() && held.nap().await {}
        Ok(held)
    }

    /// Takes a deadline. Returns false if the lock is lost.
    fn handle_news(&mut self, news: &Value) -> bool {
        let until = news["until"].as_f64().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
        until.filter(|_| news["held"] == true).map(|until| self.until = until).is_some()
    }

    /// Returns true once the group has confirmed the release.
    async fn release(self, patience: Duration) -> bool {
        self.member.send(&json!({ "do": "release" })).await;
        let mut replies = self.member.heard.filter(|line| std::future::ready(line["event"] != "guard"));
        timeout(patience, replies.next()).await.flatten().is_some_and(|reply| reply["confirmed"] == true)
    }
}

impl Tenure for Held {
    fn token(&self) -> String {
        self.token.clone()
    }

    fn deadline(&self) -> Duration {
        self.until
    }

    async fn nap(&mut self) -> bool {
        let news = timeout(self.until.saturating_sub(uptime()), self.member.heard.next()).await;
        news.flatten().is_some_and(|news| self.handle_news(&news))
    }
}
