//! Parses the commands with which a local program holds something for as long as its connection to the member lasts.
//!
//! It can hold the leader's permission to work (`lead`), a named lock (`lock`), or the right to the single run of a key
//! (`once`). For example, a script sends `{"do":"lock","name":"db"}`, works once that is granted, and sends `release`.
//!
//! A connection can break while the work goes on, as when the member restarts. So several commands have a second form
//! that names what an earlier connection was granted, by the lock's handle or by the run's key and claim.
//! `control/held.rs` carries them all out.

use std::time::Duration;

use folkmoot::internal::RunDetails;
use folkmoot::{LockOptions, MessageId, RunKey, RunName};
use group::service::MAX_CLAIM_WAIT;
use services::keyspace::SessionId;

use super::arguments::{Arguments, parse};

/// A command about something that a connection holds until it ends. Only the control socket carries these out.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Held {
    Lead,
    Lock(LockRequest),
    /// The hold that another connection was granted, by its handle.
    Resume(SessionId, Promises),
    /// The end of the work under such a hold.
    ReleaseEarlier(SessionId),
    Alive,
    /// The end of the work under a guard, with the reason if it has failed.
    Release(Option<String>),
    Once(OnceRequest),
    /// The run that another connection has won, by its key and claim.
    ResumeRun(RunName, MessageId),
    /// The exit code of a run.
    Finish(u8, RunDetails),
    Withdraw(Withdrawal),
    /// The exit code of a run that another connection has won, with its key and claim.
    FinishEarlier(RunKey, MessageId, u8, RunDetails),
}

/// What a client that asks for a named lock promises to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Promises {
    /// It sends `alive` regularly while it holds the lock.
    pub(crate) heartbeat: bool,
    /// It begins no work before its first `alive` is answered.
    pub(crate) handshake: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LockRequest {
    pub(crate) name: String,
    /// It replaces the TTL of the options. Without it, the member chooses one that suits its group.
    pub(crate) ttl: Option<Duration>,
    pub(crate) options: LockOptions,
    pub(crate) promises: Promises,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct OnceRequest {
    pub(crate) name: RunName,
    /// How long the client waits for a quorum.
    pub(crate) wait: Duration,
    /// True if the client sends `alive` once its work has begun. Otherwise the winning reply counts as the beginning.
    pub(crate) handshake: bool,
}

/// A client's word that a run never began. The run of its own connection needs neither a name nor a claim.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Withdrawal {
    pub(crate) name: Option<RunName>,
    pub(crate) claim: Option<MessageId>,
    pub(crate) reason: Option<String>,
}

impl Held {
    /// Returns true if the answer may take long, so that the end of the client's input cancels the command.
    pub(crate) fn is_cancellable(&self) -> bool {
        match self {
            Self::Once(request) => !request.wait.is_zero(),
            other => matches!(other, Self::Lead | Self::Lock(_) | Self::Resume(..)),
        }
    }
}

pub(super) fn once(given: &mut dyn Arguments) -> Result<Held, String> {
    let wait = Duration::from_millis(given.number("wait_ms")?.unwrap_or_default());
    if wait > MAX_CLAIM_WAIT {
        return Err(format!("the field \"wait_ms\" is at most {}", MAX_CLAIM_WAIT.as_millis()));
    }
    let handshake = given.switch("handshake")?;
    Ok(Held::Once(OnceRequest { name: parse(&given.text("key")?, "a key")?, wait, handshake }))
}

pub(super) fn lock(given: &mut dyn Arguments) -> Result<Held, String> {
    let ttl = given.number("ttl_ms")?.map(Duration::from_millis);
    let mut options = LockOptions::default();
    options.stop_after = given.number("stop_after_ms")?.map_or(options.stop_after, Duration::from_millis);
    options.waits = !given.switch("no_wait")?;
    let promises = Promises { heartbeat: given.switch("heartbeat")?, handshake: given.switch("handshake")? };
    Ok(Held::Lock(LockRequest { name: given.text("name")?, ttl, options, promises }))
}

pub(super) fn resume(given: &mut dyn Arguments) -> Result<Held, String> {
    if let Some(claim) = given.option("claim")? {
        return Ok(Held::ResumeRun(parse(&given.text("key")?, "a key")?, parse(&claim, "a claim")?));
    }
    let promises = Promises { heartbeat: given.switch("heartbeat")?, handshake: false };
    Ok(Held::Resume(handle(&given.text("handle")?)?, promises))
}

pub(super) fn release(given: &mut dyn Arguments) -> Result<Held, String> {
    match given.option("handle")? {
        Some(text) => handle(&text).map(Held::ReleaseEarlier),
        None => given.option("failed").map(Held::Release),
    }
}

pub(super) fn finish(given: &mut dyn Arguments) -> Result<Held, String> {
    if given.switch("withdraw")? {
        let name = given.option("key")?.map(|key| parse(&key, "a key")).transpose()?;
        let claim = given.option("claim")?.map(|claim| parse(&claim, "a claim")).transpose()?;
        return Ok(Held::Withdraw(Withdrawal { name, claim, reason: given.option("failed")? }));
    }
    let code = given.number("code")?.and_then(|code| code.try_into().ok());
    let code = code.ok_or("the field \"code\" is a number from 0 to 255")?;
    let duration = given.number("duration_ms")?.map(Duration::from_millis);
    let details = RunDetails { duration, output: given.option("output")?.unwrap_or_default() };
    Ok(match given.option("claim")? {
        Some(claim) => {
            Held::FinishEarlier(parse(&given.text("key")?, "a key")?, parse(&claim, "a claim")?, code, details)
        }
        None => Held::Finish(code, details),
    })
}

/// The error does not repeat the text, which may be most of a real handle.
fn handle(text: &str) -> Result<SessionId, String> {
    text.parse().map(SessionId).map_err(|_| "a handle is the 32 hexadecimal digits in the reply to `lock`".into())
}
