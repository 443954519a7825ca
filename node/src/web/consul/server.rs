//! Serves a request to Consul's HTTP API from the group's replicated keys and sessions.
//!
//! Existing clients such as Patroni and `consul lock` use this API for their locks. [`Server::admit()`] checks a
//! request's host, origin and token, and parses it. [`Server::answer()`] passes it to the member, and returns what
//! Consul would.
//!
//! Clients watch a key with blocking reads, each of which occupies a connection for minutes. Their number is limited,
//! so that connections remain for writes and for the renewal of sessions. A read of a key that is locked has a higher
//! limit, because refusing it could end the work of the lock's holder.

use std::net::IpAddr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use folkmoot::internal::descriptors;
use folkmoot::{GatewayToken, LockError, Node};
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use hyper::StatusCode;
use hyper::body::{Body as _, Incoming};
use hyper::http::request::Parts;
use serde_json::json;
use services::keyspace::{Found, MAX_VALUE_BYTES, MIN_TTL, Operation, Query, SessionId};
use services::locks::{Request, Response};
use transport::runtime;
use uuid::Uuid;

use super::super::guard::{self, Guard};
use super::super::tally::Tally;
use super::answer::{self, HttpResponse};
use super::request::{Call, Refusal, parse};
use crate::session::client_limit::{ClientLimit, Permit, Purpose};

/// The most reads that block at once, beside a reserve.
const MAX_BLOCKED: usize = 256;

/// The same for a read of a key that a session holds. It leaves connections free for writes and renewals.
const MAX_BLOCKED_ON_LOCKS: usize = 640;

/// The longest time from the head of a request to the end of its body.
const BODY_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) struct Server {
    node: Arc<OnceLock<Node>>,
    guard: Guard,
    token: Option<GatewayToken>,
    blocked: ClientLimit,
    unread: Tally,
}

impl Server {
    pub(super) fn new(node: Arc<OnceLock<Node>>, guard: Guard, token: Option<GatewayToken>) -> Self {
        Self {
            node,
            guard,
            token,
            blocked: ClientLimit::new("the Consul API", "blocking reads", MAX_BLOCKED.min(descriptors::for_consul())),
            unread: Tally::default(),
        }
    }

    /// Checks and reads a request to the address `local`.
    pub(super) async fn admit(&self, request: hyper::Request<Incoming>, local: IpAddr) -> Result<Call, Refusal> {
        let (head, body) = request.into_parts();
        self.check(&head, local)?;
        let body = if body.size_hint().lower() > MAX_VALUE_BYTES as u64 {
            None
        } else {
            match runtime::timeout(BODY_TIMEOUT, Limited::new(body, MAX_VALUE_BYTES).collect()).await {
                Some(Ok(whole)) => Some(whole.to_bytes()),
                Some(Err(error)) if error.is::<LengthLimitError>() => None,
                Some(Err(_)) => return Err(Refusal(StatusCode::BAD_REQUEST, "the body is incomplete".into())),
                None => return Err(Refusal(StatusCode::REQUEST_TIMEOUT, "the body did not arrive in time".into())),
            }
        };
        parse(&head.method, head.uri.path(), head.uri.query().unwrap_or_default(), body)
    }

    pub(super) async fn answer(&self, call: Call) -> Result<HttpResponse, Refusal> {
        let starting = || Refusal(StatusCode::INTERNAL_SERVER_ERROR, "this member has not joined its group yet".into());
        let node = self.node.get().ok_or_else(starting)?;
        let value = match call {
            Call::Read(query, form, blocking) => {
                return answer::found(self.read(node, query, blocking).await?, form, &self.unread);
            }
            Call::Write(operation) => {
                json!(node.sessions().ask_keyspace(Request::Write(operation)).await? == Response::Written(true))
            }
            Call::Create(mut spec) => {
                let id = Uuid::new_v4();
                spec.terms.member = node.name().to_string();
                node.sessions().ask_keyspace(Request::Write(Operation::Create(SessionId(id), spec))).await?;
                json!({ "ID": id })
            }
            Call::Renew(id) => match node.sessions().ask_keyspace(Request::Renew(id)).await? {
                Response::Renewed(Some(session)) => json!([answer::session(&session)]),
                _ => return Err(Refusal(StatusCode::NOT_FOUND, "the session has ended, or never existed".into())),
            },
            Call::Agent => json!({ "Config": { "NodeName": node.name(), "SessionTTLMin": MIN_TTL.as_nanos() } }),
            Call::Leader => {
                // Scripts take this for a sign of health, so it needs a read that succeeds.
                self.read(node, Query::Key(String::new()), None).await?;
                let leader = node.present().await.map_err(LockError::from)?.into_iter().find(|member| member.leader);
                json!(leader.ok_or(LockError::NoQuorum)?.address)
            }
        };
        Ok(answer::json(&value))
    }

    fn check(&self, head: &Parts, local: IpAddr) -> Result<(), Refusal> {
        let other_host =
            "this member has another name: use its address, or the name in its --advertise or its certificate";
        self.guard.check_host(head, local).map_err(|refusal| Refusal(refusal.status, other_host.into()))?;
        self.guard.check_origin(head).map_err(|refusal| Refusal(refusal.status, refusal.why.into()))?;
        let given = head.headers.get("x-consul-token").map(|token| token.as_bytes());
        let given = given.or_else(|| guard::bearer(&head.headers).map(str::as_bytes));
        let mut parameters = form_urlencoded::parse(head.uri.query().unwrap_or_default().as_bytes());
        let in_query = parameters.find(|(name, _)| name == "token");
        let given = given.or(in_query.as_ref().map(|(_, token)| token.as_bytes()));
        if self.token.as_ref().is_some_and(|token| !token.is(given.unwrap_or_default())) {
            let why =
                "Permission denied: give the token of --consul-token-file in X-Consul-Token, or as a bearer token";
            return Err(Refusal(StatusCode::FORBIDDEN, why.into()));
        }
        Ok(())
    }

    /// A blocking read is a row of short ones, each of which proves that there still is a quorum.
    async fn read(&self, node: &Node, query: Query, blocking: Option<(u64, Duration)>) -> Result<Found, Refusal> {
        let began = Instant::now();
        let (known, wait) = blocking.unwrap_or_default();
        let mut permit = blocking.and_then(|_| self.take_permit(MAX_BLOCKED, &query));
        loop {
            let request = match wait.saturating_sub(began.elapsed()) {
                left if left.is_zero() || permit.is_none() => Request::Read(query.clone()),
                left => Request::Watch(query.clone(), known, left),
            };
            let Response::Found(found) = node.sessions().ask_keyspace(request).await? else { continue };
            if permit.is_some() || wait.is_zero() || known < found.index {
                return Ok(found);
            }
            // `consul lock` watches the key that it holds, and kills its command if that fails.
            let is_held = found.items.iter().any(|item| item.holder.is_some());
            permit = is_held.then(|| self.take_permit(MAX_BLOCKED_ON_LOCKS, &query)).flatten();
            if permit.is_none() {
                let limit = MAX_BLOCKED.min(descriptors::for_consul());
                let why = format!("{limit} reads are blocked at this member already: watch a prefix, or ask another");
                return Err(Refusal(StatusCode::SERVICE_UNAVAILABLE, why));
            }
        }
    }

    fn take_permit(&self, limit: usize, query: &Query) -> Option<Permit> {
        if self.blocked.count() >= descriptors::for_consul() {
            return None;
        }
        self.blocked.take_below(limit, purpose(query))
    }
}

fn purpose(query: &Query) -> Purpose {
    match query {
        Query::Key(key) | Query::Tree(key) => Purpose { kind: "the path", name: format!("kv/{key}") },
        _ => Purpose { kind: "the path", name: "session".into() },
    }
}
