//! Parses a request to Consul's HTTP API into a read or a write of the group's replicated keys (pure).
//!
//! Folkmoot offers Consul's keys and sessions, so that existing clients such as Patroni and `consul lock` can use a
//! group for their locks. For example, `PUT /v1/kv/db/leader?acquire=ID` becomes a [`Call`] that writes the key only if
//! that session can hold it, and `GET /v1/kv/db/leader?index=7&wait=30s` becomes a blocking read.
//!
//! Those clients depend on details, so the parser copies Consul's: durations in Go's syntax, field names in any case,
//! and the statuses after which a client tries again. What Folkmoot cannot honour, such as a session that a health
//! check should end, is refused instead of being ignored.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use folkmoot::internal::charset::{self, Source};
use folkmoot::text::quote;
use folkmoot::{LockError, LockRefusal};
use hyper::{Method, StatusCode, Uri};
use percent_encoding::percent_decode_str;
use serde_json::Value;
use services::keyspace::{Condition, MAX_DELAY, MAX_KEY_BYTES, Operation, Query, SessionId, SessionSpec, Terms};

/// How long a read blocks without `wait`.
const DEFAULT_WAIT: Duration = Duration::from_secs(5 * 60);

/// The longest `wait`. A longer one is cut to this.
const MAX_WAIT: Duration = Duration::from_secs(10 * 60);

const DEFAULT_LOCK_DELAY: Duration = Duration::from_secs(15);

const NOT_IMPLEMENTED: &str = "Folkmoot has only these parts of Consul's API: /v1/kv/, \
    /v1/session/{create,renew,destroy,info,list}, /v1/agent/self and /v1/status/leader. It has no transactions, services, \
    health checks, catalog or ACLs";

/// What a request asks for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Call {
    /// A read, and if it blocks, the index that the client knows and its longest wait.
    Read(Query, Form, Option<(u64, Duration)>),
    Write(Operation),
    /// A session, which lacks its member's name.
    Create(SessionSpec),
    Renew(SessionId),
    Agent,
    Leader,
}

/// The form of the answer to a read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Form {
    Items,
    Raw,
    /// The keys alone, each cut after the first separator that follows a prefix of this length.
    Keys {
        prefix: usize,
        separator: String,
    },
    Sessions,
}

/// The status and the text of an error.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Refusal(pub(super) StatusCode, pub(super) String);

/// The parameters of a query string. Of a repeated one the first counts, and unknown ones are ignored.
struct Parameters<'a>(form_urlencoded::Parse<'a>);

impl From<LockError> for Refusal {
    /// Clients try again after a 500, and Patroni knows two of these texts by their beginnings.
    fn from(error: LockError) -> Self {
        let (status, prefix) = match error {
            LockError::Refused(LockRefusal::LongKey | LockRefusal::LongValue) => (StatusCode::PAYLOAD_TOO_LARGE, ""),
            LockError::Refused(LockRefusal::KeysFull | LockRefusal::SessionsFull) => {
                (StatusCode::INSUFFICIENT_STORAGE, "")
            }
            LockError::Refused(LockRefusal::DoubledSlash) => (StatusCode::MOVED_PERMANENTLY, ""),
            LockError::Refused(LockRefusal::Ttl) => (StatusCode::INTERNAL_SERVER_ERROR, "Invalid Session TTL: "),
            LockError::Busy => (StatusCode::SERVICE_UNAVAILABLE, ""),
            _ => (StatusCode::INTERNAL_SERVER_ERROR, ""),
        };
        Self(status, format!("{prefix}{error}"))
    }
}

/// Reads a request. `body` is `None` if it is longer than any value may be.
pub(super) fn parse(method: &Method, path: &str, query: &str, body: Option<Bytes>) -> Result<Call, Refusal> {
    let given = Parameters(form_urlencoded::parse(query.as_bytes()));
    let body = body.ok_or(LockError::Refused(LockRefusal::LongValue));
    if let Some(key) = path.strip_prefix("/v1/kv/").or((path == "/v1/kv").then_some("")) {
        let key = percent_decode_str(key).decode_utf8().map_err(|_| invalid("a key is UTF-8"))?.into_owned();
        return match *method {
            _ if key.len() > MAX_KEY_BYTES => Err(LockError::Refused(LockRefusal::LongKey).into()),
            Method::GET => get(key, &given),
            Method::PUT => put(named(key)?, body?, &given).map(Call::Write),
            Method::DELETE => delete(key, &given).map(Call::Write),
            _ => Err(other_method("GET, PUT or DELETE")),
        };
    }
    let sessions = |query| Ok(Call::Read(query, Form::Sessions, given.blocking()?));
    let (allowed, call) = match path.strip_prefix("/v1/").unwrap_or_default().split('/').collect::<Vec<_>>()[..] {
        ["session", "create"] => (Method::PUT, session(&body?).map(Call::Create)),
        ["session", "renew", id] => (Method::PUT, session_id(id).map(Call::Renew)),
        ["session", "destroy", id] => (Method::PUT, session_id(id).map(Operation::Destroy).map(Call::Write)),
        ["session", "info", id] => (Method::GET, session_id(id).map(Query::Session).and_then(sessions)),
        ["session", "list"] => (Method::GET, sessions(Query::Sessions)),
        ["agent", "self"] => (Method::GET, Ok(Call::Agent)),
        ["status", "leader"] => (Method::GET, Ok(Call::Leader)),
        _ if is_misspelt_endpoint(path) => return Err(LockError::Refused(LockRefusal::DoubledSlash).into()),
        _ => return Err(Refusal(StatusCode::NOT_IMPLEMENTED, NOT_IMPLEMENTED.into())),
    };
    if method == allowed { call } else { Err(other_method(allowed.as_str())) }
}

/// Returns where a request with a doubled slash is redirected to.
pub(super) fn location(target: &Uri) -> String {
    let path = with_single_slashes(target.path());
    match target.query() {
        Some(query) => format!("{path}?{query}"),
        None => path,
    }
}

/// Returns true for a path such as `//v1/kv/a`. Those of keys are left to the member, which knows what is stored.
fn is_misspelt_endpoint(path: &str) -> bool {
    path.contains("//") && with_single_slashes(path).starts_with("/v1/")
}

/// Consul decodes a path before it looks for doubled slashes, so an encoded slash counts too.
fn with_single_slashes(path: &str) -> String {
    let mut single = String::new();
    for sign in path.replace("%2F", "/").replace("%2f", "/").chars() {
        if sign != '/' || !single.ends_with('/') {
            single.push(sign);
        }
    }
    single
}

fn get(key: String, given: &Parameters<'_>) -> Result<Call, Refusal> {
    let (form, query) = if given.has("keys") {
        (Form::Keys { prefix: key.len(), separator: given.text("separator").unwrap_or_default() }, Query::Tree(key))
    } else if given.has("recurse") {
        (Form::Items, Query::Tree(key))
    } else {
        (if given.has("raw") { Form::Raw } else { Form::Items }, Query::Key(named(key)?))
    };
    Ok(Call::Read(query, form, given.blocking()?))
}

fn put(key: String, value: Bytes, given: &Parameters<'_>) -> Result<Operation, Refusal> {
    let condition = match (given.number("cas")?, given.text("acquire"), given.text("release")) {
        (None, None, None) => Condition::Always,
        (Some(index), None, None) => Condition::Index(index),
        (None, Some(id), None) => Condition::Acquire(session_id(&id)?),
        (None, None, Some(id)) => Condition::Release(session_id(&id)?),
        _ => return Err(invalid("give only one of cas, acquire and release")),
    };
    Ok(Operation::Put { key, value, flags: given.number("flags")?.unwrap_or(0), condition })
}

fn delete(key: String, given: &Parameters<'_>) -> Result<Operation, Refusal> {
    match (given.text("recurse").map(|value| value.to_lowercase()).as_deref(), given.number("cas")?) {
        (None, index) => Ok(Operation::Delete(named(key)?, index)),
        // Consul would delete the whole tree.
        (Some("false" | "0"), _) => Err(invalid("leave out recurse to delete only one key")),
        (Some(_), None) => Ok(Operation::DeleteTree(key)),
        (Some(_), Some(_)) => Err(invalid("give only one of cas and recurse")),
    }
}

/// Reads the body of `session/create`, whose field names come in any case.
fn session(body: &[u8]) -> Result<SessionSpec, Refusal> {
    let decoded = charset::decode(body, Source::Request(None));
    let body = decoded.text.trim_ascii();
    let fields: BTreeMap<String, Value> = serde_json::from_str(if body.is_empty() { "{}" } else { body })
        .map_err(|error| invalid(format!("the body is not a JSON object: {error}")))?;
    let field = |name: &str| {
        fields.iter().find(|(key, value)| key.eq_ignore_ascii_case(name) && !value.is_null()).map(|(_, value)| value)
    };
    let text =
        |name| field(name).map_or(Some(""), Value::as_str).ok_or_else(|| invalid(format!("{name} must be a string")));
    let is_harmless = |checks: &Value| checks.as_array().is_some_and(|all| all.iter().all(|it| it == "serfHealth"));
    if !["Checks", "NodeChecks", "ServiceChecks"].into_iter().filter_map(field).all(is_harmless) {
        return Err(invalid("there are no health checks here, so a session cannot name one: rely on its TTL"));
    }
    let ttl = match text("TTL")? {
        "" => Duration::ZERO,
        ttl => duration(ttl).ok_or_else(|| invalid("Invalid Session TTL: it is a duration, such as 15s"))?,
    };
    // To Consul, "0s" means no TTL too. The 500 for a TTL that is out of range would make clients try again.
    if ttl.is_zero() {
        return Err(invalid("a session needs a TTL, because no health check could end it"));
    }
    let delay = match field("LockDelay") {
        None => Some(DEFAULT_LOCK_DELAY),
        Some(Value::String(delay)) => duration(delay),
        // Consul takes a small number for seconds, and any other for nanoseconds.
        Some(number) => {
            number.as_u64().map(|n| if n < 1_000 { Duration::from_secs(n) } else { Duration::from_nanos(n) })
        }
    };
    let deletes = match text("Behavior")? {
        "" | "release" => false,
        "delete" => true,
        other => return Err(invalid(format!("Behavior is release or delete, not `{}`", quote(other)))),
    };
    let delay = delay.ok_or_else(|| invalid("LockDelay is a duration, such as 15s"))?;
    // Consul accepts any delay, and waits for a minute at most.
    let delay = delay.min(MAX_DELAY);
    Ok(SessionSpec { terms: Terms { name: text("Name")?.into(), member: String::new(), ttl, delay }, deletes })
}

/// Reads a duration as Go writes it, such as `1m30s` or `1.884446382522583s`.
fn duration(mut text: &str) -> Option<Duration> {
    let is_numeric = |sign: char| sign.is_ascii_digit() || sign == '.';
    if text == "0" {
        return Some(Duration::ZERO);
    }
    let mut total = Duration::ZERO;
    loop {
        let (number, rest) = text.split_at(text.find(|sign| !is_numeric(sign))?);
        let (unit, rest) = rest.split_at(rest.find(is_numeric).unwrap_or(rest.len()));
        let seconds = match unit {
            "ns" => 1e-9,
            "us" | "µs" | "μs" => 1e-6,
            "ms" => 1e-3,
            "s" => 1.0,
            "m" => 60.0,
            "h" => 3_600.0,
            _ => return None,
        };
        total = total.checked_add(Duration::try_from_secs_f64(number.parse::<f64>().ok()? * seconds).ok()?)?;
        if rest.is_empty() {
            return Some(total);
        }
        text = rest;
    }
}

/// Any text that is no UUID stands for a session that never existed.
fn session_id(text: &str) -> Result<SessionId, Refusal> {
    if text.is_empty() {
        Err(invalid("the session's ID is missing"))
    } else {
        Ok(SessionId(text.parse().unwrap_or_default()))
    }
}

fn named(key: String) -> Result<String, Refusal> {
    if key.is_empty() { Err(invalid("the name of the key is missing")) } else { Ok(key) }
}

fn invalid(why: impl Into<String>) -> Refusal {
    Refusal(StatusCode::BAD_REQUEST, why.into())
}

fn other_method(allowed: &str) -> Refusal {
    Refusal(StatusCode::METHOD_NOT_ALLOWED, format!("use {allowed} here"))
}

impl Parameters<'_> {
    fn text(&self, name: &str) -> Option<String> {
        let mut pairs = self.0;
        pairs.find(|(key, _)| key == name).map(|(_, value)| value.into_owned())
    }

    fn has(&self, name: &str) -> bool {
        self.text(name).is_some()
    }

    fn number(&self, name: &str) -> Result<Option<u64>, Refusal> {
        let parse = |text: String| {
            text.parse().map_err(|_| invalid(format!("{name} is a number of 64 bits, not `{}`", quote(&text))))
        };
        self.text(name).map(parse).transpose()
    }

    fn blocking(&self) -> Result<Option<(u64, Duration)>, Refusal> {
        let wait = match self.text("wait").filter(|wait| !wait.is_empty()).map(|wait| duration(&wait)) {
            None | Some(Some(Duration::ZERO)) => DEFAULT_WAIT,
            Some(wait) => wait.ok_or_else(|| invalid("wait is a duration, such as 30s"))?,
        };
        let index = if self.text("index").as_deref() == Some("") { None } else { self.number("index")? };
        Ok(index.filter(|index| *index > 0).map(|index| (index, wait.min(MAX_WAIT))))
    }
}

/// Reads any bytes as a target and, after a line break, a body.
///
/// # Panics
///
/// A request that passes the checks does not fit an entry of the log, or comes out of one changed.
#[cfg(any(test, fuzzing))]
pub fn fuzz(bytes: &[u8]) {
    let (target, body) = bytes.split_at(bytes.iter().position(|byte| *byte == b'\n').unwrap_or(bytes.len()));
    let target = String::from_utf8_lossy(target);
    let (path, query) = target.split_once('?').unwrap_or((&target, ""));
    for method in [Method::GET, Method::PUT, Method::DELETE] {
        let operation = match parse(&method, path, query, Some(Bytes::copy_from_slice(body))) {
            Ok(Call::Write(operation)) => operation,
            Ok(Call::Create(spec)) => Operation::Create(SessionId(uuid::Uuid::nil()), spec),
            _ => continue,
        };
        assert_ne!(method, Method::GET, "a read changes nothing");
        if operation.check().is_ok() {
            let command = services::keyspace::Command::Write { seen: 0, waited_ms: 0, operation };
            let entry = command.encode();
            assert!(
                entry.len() <= group::MAX_ENTRY_BYTES && services::keyspace::Command::decode(&entry) == Some(command)
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_clients_write_them() {
        for (text, nanos) in
            [("15.0s", 15e9), ("15000ms", 15e9), ("1.884446382522583s", 1_884_446_383.0), ("1m30s", 9e10), ("0", 0.0)]
        {
            assert_eq!(duration(text), Some(Duration::from_nanos(nanos as u64)), "{text}");
        }
        for text in ["", "15", "s", "-1s", "1e3s", "1.2.3s", "1d", "1s5", &format!("{}h", "9".repeat(400))] {
            assert_eq!(duration(text), None, "{text}");
        }
    }

    #[test]
    fn the_corpus_finds_no_fault() {
        testkit::replay("consul", fuzz);
    }
}
