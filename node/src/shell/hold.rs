//! The client's end of a named lock, which outlasts its connection.
//!
//! The member renews the lock and sends each new deadline, and this process answers with heartbeats. After any
//! interruption the last deadline still holds, and until then this process tries to resume the lock with its handle.

use std::future::ready;
use std::path::PathBuf;
use std::time::Duration;

use futures::StreamExt as _;
use serde_json::{Value, json};
use transport::clock::uptime;
use transport::runtime::{sleep, timeout};

use super::answer::Answer;
use super::connection::ANSWER_TIMEOUT;
use super::find::RESTART_TIMEOUT;
use crate::command::wire::{Concluded, Guard, Kind};
use crate::job::Tenure;
use crate::platform::orders::Line;
use crate::platform::socket;

/// The pause between two attempts to reach the member. A restart uses up much of the default TTL by itself.
const RETRY: Duration = Duration::from_millis(50);

/// The least wait for a release. A lock that has expired by this process's clock may still be on record.
const MIN_RELEASE: Duration = Duration::from_secs(1);

/// The codes of the errors that pass: the member is starting, leaving or crowded, or has no leader yet.
const PASSING: [&str; 4] = ["waiting", "left", "busy", "no_leader"];

/// A lock that the member holds for this process. All times are uptimes.
pub(super) struct Hold {
    path: PathBuf,
    /// `None` during an interruption.
    member: Option<Line<Answer>>,
    /// What resumes the lock on another connection.
    handle: Option<String>,
    token: String,
    until: Duration,
    /// The end of `--max-time`. It is part of the deadline, so that the supervisor enforces it even if this process hangs.
    limit: Duration,
    /// True if the member has refused the handle before the deadline.
    is_refused: bool,
}

/// Why a hold no longer lets its command run.
pub(super) enum Loss {
    Lapsed,
    Revoked,
    /// The member has refused to resume it, and the group shows no revocation.
    NotResumed,
    Limit,
}

impl Hold {
    pub(super) fn new(path: PathBuf, member: Line<Answer>, grant: Guard) -> Self {
        let until = deadline(&grant).unwrap_or_default();
        let Guard { fence: token, handle, .. } = grant;
        Self { path, member: Some(member), handle, token, until, limit: Duration::MAX, is_refused: false }
    }

    /// Tells the member that the work is about to begin. Returns false if the lock was lost before it heard that.
    pub(super) async fn handshake(&mut self) -> bool {
        let Some(member) = &mut self.member else { return false };
        member.send(&json!({ "do": "alive" })).await;
        // After a suspension, later deadlines are waiting on the connection.
        while let Some(Some(line)) = timeout(ANSWER_TIMEOUT, member.heard.next()).await {
            match (line.kind, deadline_in(&line)) {
                (Kind::Reply, _) => return uptime() < self.until,
                (Kind::Guard, Some(until)) => self.until = self.until.max(until),
                (Kind::Guard | Kind::Error, _) => return false,
                _ => {}
            }
        }
        false
    }

    pub(super) fn limit_to(&mut self, time: Duration) {
        self.limit = uptime() + time;
    }

    /// Releases the lock, and waits for a member that is restarting. Returns true once the group has confirmed it.
    pub(super) async fn release(mut self, stop_after: Duration) -> bool {
        let longest_wait = (self.until + stop_after).saturating_sub(uptime()).clamp(MIN_RELEASE, RESTART_TIMEOUT);
        let command = json!({ "do": "release", "handle": self.handle, "ref": "release" });
        let attempts = async {
            loop {
                if let Some(mut member) = self.member.take().or_else(|| self.connect())
                    && let Some(answer) = ask(&mut member, &command).await
                    && answer.reply().is_ok_and(|end: Concluded| end.is_confirmed())
                {
                    return true;
                }
                if self.handle.is_none() {
                    return false;
                }
                sleep(RETRY).await;
            }
        };
        timeout(longest_wait, attempts).await == Some(true)
    }

    /// Finds out why the hold has ended. Call it before the release, which removes the record of a revocation.
    pub(super) async fn loss(&self) -> Loss {
        if self.is_refused {
            // A member also refuses the handle if it is not the one that got the lock, or after a takeover.
            if self.is_shown_as_revoked().await { Loss::Revoked } else { Loss::NotResumed }
        } else if self.limit <= self.until.min(uptime()) {
            Loss::Limit
        } else {
            Loss::Lapsed
        }
    }

    /// Returns true if the member lists this hold as revoked.
    async fn is_shown_as_revoked(&self) -> bool {
        let Some(mut member) = self.connect() else { return false };
        let command = json!({ "do": "locks", "ref": "locks" });
        let Some(Some(answer)) = timeout(ANSWER_TIMEOUT, ask(&mut member, &command)).await else { return false };
        let Ok(listed) = answer.reply::<Value>() else { return false };
        let mut locks = listed["locks"].as_array().into_iter().flatten();
        locks.any(|lock| lock["fence"] == self.token && lock["revoked"] == true)
    }

    /// Waits for the next deadline. Returns `None` if there will be none.
    async fn renewal(&mut self) -> Option<Duration> {
        if let Some(member) = &mut self.member {
            member.send(&json!({ "do": "alive" })).await;
            let news = member.heard.by_ref().filter(|line| ready(line.kind == Kind::Guard)).next().await;
            if let Some(until) = news.as_ref().and_then(deadline_in) {
                return Some(until);
            }
        }
        // A member that leaves also says that the lock is lost. Only the answer to `resume` settles that.
        let command = json!({ "do": "resume", "handle": self.handle.as_ref()?, "heartbeat": true, "ref": "resume" });
        self.member = None;
        loop {
            if let Some(mut member) = self.connect()
                && let Some(answer) = ask(&mut member, &command).await
            {
                let Some(failed) = answer.failed() else {
                    self.member = Some(member);
                    return deadline_in(&answer);
                };
                if !PASSING.contains(&&*failed.code) {
                    self.is_refused = failed.code == "stale_handle" && uptime() < self.until;
                    return None;
                }
            }
            sleep(RETRY).await;
        }
    }

    fn connect(&self) -> Option<Line<Answer>> {
        socket::connect(&self.path).ok().map(Line::new)
    }
}

impl Tenure for Hold {
    fn token(&self) -> String {
        self.token.clone()
    }

    fn deadline(&self) -> Duration {
        self.until.min(self.limit)
    }

    async fn nap(&mut self) -> bool {
        let renewed = timeout(self.until.saturating_sub(uptime()), self.renewal()).await.flatten();
        self.until = self.until.max(renewed.unwrap_or_default());
        renewed.is_some()
    }
}

/// Sends a command with a `ref`, and returns its answer unless the connection ends first.
async fn ask(member: &mut Line<Answer>, command: &Value) -> Option<Answer> {
    member.send(command).await;
    member
        .heard
        .by_ref()
        .filter(|line| ready(line.kind != Kind::Other && line.reference == command["ref"]))
        .next()
        .await
}

fn deadline_in(line: &Answer) -> Option<Duration> {
    deadline(&line.fields().ok()?)
}

/// Returns the deadline of a lock, unless it is lost.
fn deadline(guard: &Guard) -> Option<Duration> {
    if guard.held { Duration::try_from_secs_f64(guard.until).ok() } else { None }
}
