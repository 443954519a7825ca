//! The state of one client of the gateway (pure): bytes go in, and requests and replies come out.
//!
//! A client sends *frames*, each with a type and a payload. Dora's first sends the token, if the gateway has one, then
//! a join with her name, and then messages. [`Client::poll_step`] turns each frame into a request for the group, or
//! into a reply to her.
//!
//! Her frames take effect whole and in order. While the group decides about her join, later frames wait, and the
//! gateway reads no more. So she can send a join and a message together, and cannot fill the memory meanwhile.
//!
//! After a mistake, only this client gets an error, and it goes on. Its connection ends if a frame or a join takes too
//! long, if its token is wrong, or if it speaks another protocol.

use std::time::{Duration, Instant};

use bytes::Bytes;
use group::text::{self, escape};
use group::{Name, NameError, NameRefusal, UserRefusal};

use super::frame::{self, ACCEPTED, AUTH, DIRECT, ERROR, JOIN, LEAVE, LIST, MESSAGE, Parser, TAKEN};
use crate::clients::budget::Budget;

/// The longest time from the first byte of a frame to its last.
pub(crate) const FRAME_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest time for which somebody may be connected without joining, since the number of places is limited.
pub(crate) const JOIN_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest time to join on loopback, where a client may connect first and then ask its user for a name.
const LOCAL_JOIN_TIMEOUT: Duration = Duration::from_secs(300);

/// The time between a wrong token and the end of its connection, so that guesses take long.
pub(crate) const WRONG_TOKEN_PAUSE: Duration = Duration::from_secs(1);

/// The cost of a refused name in a client's budget. It causes work for the leader, and a line in a log on disk.
const REFUSAL_COST: usize = 4 * 1024;

/// What a client asks of the group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Request {
    /// Join the chat under this name. [`Client::handle_admission`] takes the answer.
    Join(Name),
    Leave,
    Say(String),
    List,
    Direct {
        to: String,
        text: String,
    },
}

/// The outcome of one frame.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Step {
    Request(Request),
    /// A token. [`Client::handle_token`] takes the verdict.
    Token(Vec<u8>),
    /// Bytes for the client.
    Reply(Bytes),
    /// A join without a token or with an invalid name: the name, the reason, and the bytes that say so.
    Unnamed {
        asked: String,
        why: String,
        reply: Bytes,
    },
}

/// How far a client has got into the chat.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Stage {
    /// A client that has not joined, or whose name was refused.
    Stranger,
    /// A client that waits for admission under this name.
    Joining(Name),
    /// A client that is in the chat under this name. To the group it is a user, and has no vote.
    Member(Name),
}

/// The right of a client to join.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Pass {
    Granted,
    /// The client must first say a token.
    Needed,
    /// The client said a wrong token. Its connection ends at this time, and nothing else that it sends counts.
    Denied(Instant),
}

/// One client's side of the conversation.
#[derive(Clone, Debug)]
pub(crate) struct Client {
    parser: Parser,
    /// The limit on the rate of its bytes.
    budget: Budget,
    stage: Stage,
    pass: Pass,
    connected: Instant,
    join_timeout: Duration,
    /// The time since which a frame is unfinished.
    half_since: Option<Instant>,
    /// The reason why no more bytes come.
    ended: Option<&'static str>,
    /// The first two bytes, which tell whether the client speaks another protocol.
    start: Vec<u8>,
    /// The answer to a client that speaks another protocol.
    last_word: Option<Bytes>,
}

impl Client {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            parser: Parser::default(),
            budget: Budget::new(now),
            stage: Stage::Stranger,
            pass: Pass::Granted,
            connected: now,
            join_timeout: JOIN_TIMEOUT,
            half_since: None,
            ended: None,
            start: Vec::new(),
            last_word: None,
        }
    }

    /// Gives the client the longer time to join that applies on loopback.
    pub(crate) fn extend_join_timeout(&mut self) {
        self.join_timeout = LOCAL_JOIN_TIMEOUT;
    }

    /// Refuses joins until the client has said the token.
    pub(crate) fn ask_for_token(&mut self) {
        self.pass = Pass::Needed;
    }

    /// Takes bytes from the client. The caller then calls [`Client::poll_step`] until it returns `None`.
    pub(crate) fn handle_bytes(&mut self, bytes: &[u8], now: Instant) {
        let missing = 2 - self.start.len();
        self.start.extend(bytes.iter().take(missing));
        if missing > 0 && frame::is_http_or_tls(&self.start) {
            // This is a browser, most likely. A web page may make it send bytes that look like frames.
            self.last_word = Some(error("this port speaks only the gateway's protocol: see docs/guide/gateway.md"));
            return self.handle_end("it speaks another protocol");
        }
        if self.ended.is_none() && self.denied_until().is_none() {
            self.parser.feed(bytes);
            self.note_half(now);
        }
    }

    /// Notes that no more bytes will come. The frames that are here still take effect.
    pub(crate) fn handle_end(&mut self, why: &'static str) {
        self.ended.get_or_insert(why);
    }

    /// Takes the verdict about a token. Returns the reply to the client, which comes later for a wrong one.
    pub(crate) fn handle_token(&mut self, is_right: bool, now: Instant) -> Option<Bytes> {
        if is_right {
            self.pass = Pass::Granted;
            return Some(frame::token_verdict(ACCEPTED));
        }
        self.pass = Pass::Denied(now + WRONG_TOKEN_PAUSE);
        // The frames behind a wrong token must not take effect, or one connection could try many tokens.
        self.parser = Parser::default();
        self.half_since = None;
        None
    }

    /// Takes the group's answer to a join. Returns the reply to the client.
    pub(crate) fn handle_admission(&mut self, outcome: Result<Name, UserRefusal>, now: Instant) -> Bytes {
        // The gateway has read nothing during the join, so that time does not count against an unfinished frame.
        self.half_since = None;
        self.note_half(now);
        match outcome {
            Ok(name) => {
                self.stage = Stage::Member(name);
                frame::verdict(ACCEPTED)
            }
            Err(refusal) => {
                self.stage = Stage::Stranger;
                self.budget.spend(REFUSAL_COST, now);
                refused(&refusal)
            }
        }
    }

    /// Notes the client's new name.
    pub(crate) fn handle_renamed(&mut self, name: Name) {
        if let Stage::Member(before) = &mut self.stage {
            *before = name;
        }
    }

    /// Charges the client for an answer of that length.
    pub(crate) fn handle_answer(&mut self, bytes: usize, now: Instant) {
        self.budget.spend(bytes, now);
    }

    /// Returns the outcome of the next frame, if there is one that may take effect now.
    pub(crate) fn poll_step(&mut self, now: Instant) -> Option<Step> {
        if let Some(last) = self.last_word.take() {
            return Some(Step::Reply(last));
        }
        if self.is_joining() || self.budget.next_read(now) > now {
            return None;
        }
        let frame = self.parser.next()?;
        self.budget.spend(frame.payload.len(), now);
        self.half_since = None;
        self.note_half(now);
        Some(match frame.kind {
            JOIN => self.join(&frame.payload, now),
            AUTH => Step::Token(frame.payload),
            kind => self.act(kind, frame.payload).map_or_else(Step::Reply, Step::Request),
        })
    }

    /// Returns the time of the next read from the client. Returns `None` if frames wait already, or no more bytes
    /// count.
    pub(crate) fn next_read(&self, now: Instant) -> Option<Instant> {
        let holds = self.is_joining() || self.parser.has_frame() || self.denied_until().is_some();
        (!holds && self.ended.is_none()).then(|| self.budget.next_read(now))
    }

    /// Returns the time at which the next waiting frame may take effect, if only the budget delays it.
    pub(crate) fn next_step(&self, now: Instant) -> Option<Instant> {
        (!self.is_joining() && self.parser.has_frame()).then(|| self.budget.next_read(now))
    }

    /// Returns the deadline for an unfinished frame, or for a client that has not joined or has no right to.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        [self.denied_until(), self.half_due(), self.stranger_due()].into_iter().flatten().min()
    }

    /// Ends the client if it has missed its deadline. Returns the last bytes for it.
    pub(crate) fn handle_timeout(&mut self, now: Instant) -> Option<Bytes> {
        self.poll_timeout().filter(|due| *due <= now)?;
        if self.denied_until().is_some() {
            self.handle_end("its token is wrong");
            let why = "the token is wrong, or too many wrong ones came from your address: this connection ends";
            Some([frame::token_verdict(TAKEN), error(why)].concat().into())
        } else if self.half_due().is_some_and(|due| due <= now) {
            self.handle_end("a frame was not finished in time");
            let limit = FRAME_TIMEOUT.as_secs();
            Some(error(&format!("a frame was begun and not finished within {limit} s: this connection ends")))
        } else {
            self.handle_end("it did not join in time");
            let limit = self.join_timeout.as_secs();
            Some(error(&format!("you did not join the chat within {limit} s: this connection ends")))
        }
    }

    /// Returns the time at which the connection ends for want of the right token.
    fn denied_until(&self) -> Option<Instant> {
        match self.pass {
            Pass::Denied(until) if self.ended.is_none() => Some(until),
            _ => None,
        }
    }

    /// Returns the deadline of an unfinished frame. There is none during a join, in which the gateway reads nothing.
    fn half_due(&self) -> Option<Instant> {
        if self.is_joining() {
            return None;
        }
        self.half_since.map(|since| since + FRAME_TIMEOUT)
    }

    /// Returns the time by which the client must have joined.
    fn stranger_due(&self) -> Option<Instant> {
        (self.stage == Stage::Stranger && self.ended.is_none()).then(|| self.connected + self.join_timeout)
    }

    /// Returns the reason for the client's end, once all of its frames have taken effect.
    pub(crate) fn end(&self) -> Option<&'static str> {
        let reason = self.ended?;
        if self.is_joining() || self.parser.has_frame() {
            return None;
        }
        Some(reason)
    }

    /// Returns the client's name, while it is a member.
    pub(crate) fn name(&self) -> Option<&Name> {
        match &self.stage {
            Stage::Member(name) => Some(name),
            _ => None,
        }
    }

    /// Returns the time at which the client came.
    pub(crate) fn connected(&self) -> Instant {
        self.connected
    }

    /// Returns the name that the client has or asks for, or an empty text.
    pub(crate) fn asked(&self) -> &str {
        match &self.stage {
            Stage::Stranger => "",
            Stage::Joining(name) | Stage::Member(name) => name.as_str(),
        }
    }

    /// Returns true if the client is a member, or may be one soon.
    pub(crate) fn is_known(&self) -> bool {
        self.stage != Stage::Stranger
    }

    /// Returns true if the client waits for admission.
    pub(crate) fn is_joining(&self) -> bool {
        matches!(self.stage, Stage::Joining(_))
    }

    /// Notes the time of an unfinished frame. It starts when no whole frame is left before the unfinished one.
    fn note_half(&mut self, now: Instant) {
        if self.parser.has_half() {
            self.half_since.get_or_insert(now);
        } else {
            self.half_since = None;
        }
    }

    /// Turns a frame other than a join or a token into a request, or into the error frame for the client.
    fn act(&self, kind: u8, payload: Vec<u8>) -> Result<Request, Bytes> {
        match kind {
            LEAVE => Ok(Request::Leave),
            MESSAGE | LIST | DIRECT if self.name().is_none() => Err(error("you are not in the chat: join first")),
            MESSAGE => Ok(Request::Say(sayable(payload)?)),
            LIST => Ok(Request::List),
            DIRECT => {
                let text = utf8(payload)?;
                let (to, text) = text.split_once(' ').ok_or_else(|| error("a direct message is NAME TEXT"))?;
                text::check(text).map_err(|reason| error(&reason.to_string()))?;
                Ok(Request::Direct { to: to.to_owned(), text: text.to_owned() })
            }
            ERROR => Err(error("frames of type 5 are never sent by clients")),
            other => Err(error(&format!("there is no frame of type {other}"))),
        }
    }

    fn join(&mut self, payload: &[u8], now: Instant) -> Step {
        if let Some(name) = self.name() {
            return Step::Reply(error(&format!("you are in the chat already, as {name}")));
        }
        if self.pass == Pass::Needed {
            let asked = String::from_utf8_lossy(payload).into_owned();
            let why = "it said no token".to_owned();
            let reply = unusable("this gateway asks for a token: send it first, in a frame of type 6");
            return Step::Unnamed { asked, why, reply };
        }
        let no_name = |reason: NameError| NameRefusal::Invalid(reason).to_string();
        let given = std::str::from_utf8(payload).map_err(|_| "a name is UTF-8".to_owned());
        match given.and_then(|given| given.parse::<Name>().map_err(no_name)) {
            Ok(name) => {
                self.stage = Stage::Joining(name.clone());
                Step::Request(Request::Join(name))
            }
            Err(why) => {
                self.budget.spend(REFUSAL_COST, now);
                let asked = String::from_utf8_lossy(payload).into_owned();
                let reply = unusable(&why);
                Step::Unnamed { asked, why, reply }
            }
        }
    }
}

/// Returns an error frame. Its text is one line, whatever it quotes.
pub(crate) fn error(what: &str) -> Bytes {
    frame::text(ERROR, &escape(what))
}

/// Returns the reply to a refused join. One byte says that the name is taken; anything else has an explanation.
fn refused(refusal: &UserRefusal) -> Bytes {
    match refusal {
        UserRefusal::Name(NameRefusal::InUse) => frame::verdict(TAKEN),
        other => unusable(&other.to_string()),
    }
}

/// Returns the refusal of a join, followed by an error that explains it.
fn unusable(why: &str) -> Bytes {
    [frame::verdict(TAKEN), error(why)].concat().into()
}

fn utf8(payload: Vec<u8>) -> Result<String, Bytes> {
    String::from_utf8(payload).map_err(|_| error("a text is UTF-8"))
}

fn sayable(payload: Vec<u8>) -> Result<String, Bytes> {
    let said = utf8(payload)?;
    text::check(&said).map_err(|reason| error(&reason.to_string()))?;
    Ok(said)
}

#[cfg(test)]
#[path = "client_tests.rs"]
mod tests;
