//! Routes each HTTP request to a member's web port, and decides which checks it must pass.
//!
//! The port serves the chat's page to browsers, and also health checks, metrics and incoming webhooks.
//! [`Server::answer()`] demands more of some than of others:
//!
//! - Health checks and `/metrics` need no token, and may use any host name, as load balancers do.
//! - `/hooks/TOKEN` may use any host name too, and has its credential in the path.
//! - The page's own files need a known `Host` and `Origin`, which keeps other websites out.
//! - `/events`, `/do` and `/files` need a person's token as well. Revoking it ends even a request that is under way.
//!
//! `/alive/` and `/key` let a page whose member has gone move to another member, and bring its private text along.

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use folkmoot::{Event, Node, Status, Token, Update};
use http_body_util::{BodyExt as _, Limited};
use hyper::body::Incoming;
use hyper::header::{IF_NONE_MATCH, USER_AGENT};
use hyper::http::request::Parts;
use hyper::{Method, Request, Response, StatusCode};
use transport::runtime;

use super::answer::{self, Content};
use super::callers::{Caller, Pass};
use super::commands::Commands;
use super::guard::{self, Guard, Refusal};
use super::health::{Question, facts};
use super::journal::{Journal, Reader, Receipt, Subject};
use super::latest::Latest;
use super::metrics::{Metrics, Scrape};
use super::moves::{self, MoveKeys};
use super::news::News;
use super::opening::Opener;
use super::refusals::{self, FULL, GONE, NO_NAME};
use super::tally::Tally;
use super::{downloads, files, hooks, signing_in, uploads};
use crate::command::json;
use crate::display::clock;

/// The longest command, in bytes: as on stdin.
const MAX_BODY_BYTES: usize = 1024 * 1024;

/// The longest time from the head of a request to the end of its body.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest time that a healthy member needs for an answer about itself.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// The two ends of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Ends {
    /// The number of the connection.
    pub(super) number: u64,
    pub(super) local: SocketAddr,
    pub(super) remote: SocketAddr,
}

impl Ends {
    /// Returns true if both ends are on this machine. It may also call itself by its outer address.
    fn is_here(&self) -> bool {
        let local = self.local.ip().to_canonical();
        let remote = self.remote.ip().to_canonical();
        remote.is_loopback() || remote == local
    }
}

/// The page of one member.
pub(super) struct Server {
    pub(super) node: Node,
    pub(super) guard: Guard,
    /// The token of the owner's link.
    pub(super) owner: Token,
    pub(super) commands: Commands,
    pub(super) journal: Rc<RefCell<Journal>>,
    pub(super) news: RefCell<News>,
    pub(super) latest: Rc<Latest>,
    pub(super) metrics: RefCell<Metrics>,
    /// The open streams of events.
    pub(super) streams: Tally,
    /// The bytes of their beginnings that users have not taken yet.
    pub(super) openings: Tally,
    pub(super) uploads: uploads::Slots,
    /// The bytes of the alerts that are being read.
    pub(super) alerts: Tally,
    pub(super) move_keys: RefCell<MoveKeys>,
}

impl Server {
    /// Answers a request. Calls `recognize` if it has a token.
    pub(super) async fn answer(
        &self,
        request: Request<Incoming>,
        ends: Ends,
        recognize: impl FnOnce(Caller),
    ) -> Response<Content> {
        let (head, body) = request.into_parts();
        let is_here = ends.is_here() && !self.guard.is_forwarded(&head);
        let token = guard::token(&head.headers);
        let find = |token| Caller::find(token, is_here, self.owner, &self.node.lobby().guests());
        let mut pass = token.and_then(find).map(|caller| Pass::new(caller, token, &self.node));
        if let Some(pass) = &mut pass {
            let user_agent = head.headers.get(USER_AGENT).and_then(|value| value.to_str().ok());
            pass.browser = signing_in::browser_kind(user_agent.unwrap_or_default());
            recognize(pass.caller.clone());
        }
        let path = self.guard.route(head.uri.path());
        let is_read = matches!(head.method, Method::GET | Method::HEAD);
        let checked = self.guard.check(&head, ends.local.ip());
        // Load balancers and Prometheus call this member by any name. Only who is invited, or on this machine, learns
        // names.
        let names = || pass.as_ref().is_some_and(Pass::is_valid) || (checked.is_ok() && is_here);
        match Question::of(path) {
            // HAProxy probes with OPTIONS unless it is told otherwise.
            Some(_) if !is_read && head.method != Method::OPTIONS => return answer::other_method("GET, HEAD, OPTIONS"),
            Some(question) => return self.health(question, names).await,
            None if path == "/metrics" && is_read => return self.measure(names).await,
            None => {}
        }
        // Monitoring systems call this member by any name too, and label their bodies at will.
        if let Some(token) = path.strip_prefix("/hooks/") {
            return match self.guard.check_origin(&head) {
                Ok(()) => Box::pin(hooks::answer(&self.node, &self.alerts, token, &head, body)).await,
                Err(refusal) => answer::refusal(refusal),
            };
        }
        // Only the pages of this group know a member's id, so no other origin learns anything here.
        let asked_for = path.strip_prefix("/alive/").and_then(|id| id.parse().ok());
        if asked_for.is_some_and(|id| self.news.borrow().serves_page(id)) && is_read {
            return self.guard.check_host(&head, ends.local.ip()).map_or_else(answer::refusal, |()| self.alive(&head));
        }
        if let Err(refusal) = checked {
            return answer::refusal(refusal);
        }
        match (path, files::find(path)) {
            (_, Some(file)) if is_read => answer::file(file, head.headers.get(IF_NONE_MATCH)),
            ("/metrics", _) | (_, Some(_)) => answer::other_method("GET, HEAD"),
            ("/key", _) if matches!(head.method, Method::GET | Method::DELETE) => self.move_key(pass.as_ref(), &head),
            ("/key", _) => answer::other_method("GET, DELETE"),
            ("/events", _) if head.method != Method::GET => answer::other_method("GET"),
            ("/do", _) if head.method != Method::POST => answer::other_method("POST"),
            ("/files", _) if head.method != Method::PUT => answer::other_method("PUT"),
            _ if path.starts_with("/files/") && !is_read => answer::other_method("GET, HEAD"),
            _ if ["/events", "/do", "/files"].contains(&path) || path.starts_with("/files/") => {
                self.restricted(pass, &head, body, ends).await.unwrap_or_else(answer::refusal)
            }
            _ => answer::refusal(Refusal::new(StatusCode::NOT_FOUND, "there is nothing here: the page is at /")),
        }
    }

    /// Answers the page of another member, with a new key if it is about to move here.
    fn alive(&self, head: &Parts) -> Response<Content> {
        let Some(rest) = head.uri.query().and_then(|query| query.strip_prefix("key")) else {
            return answer::alive(String::new());
        };
        let person = rest.strip_prefix('=').and_then(|person| person.parse().ok());
        let secrets = self.node.access().secrets();
        let ticket = moves::ticket(&secrets, rand::random(), person, clock::now());
        let key = self.move_keys.borrow().get(&ticket, &secrets, clock::now());
        answer::alive(serde_json::json!({ "ticket": ticket, "key": key }).to_string())
    }

    /// Returns or retires the key of a move. The browser's history keeps the ticket, so that alone is not enough.
    fn move_key(&self, pass: Option<&Pass>, head: &Parts) -> Response<Content> {
        let Some(Caller::Guest(guest)) = pass.map(|pass| &pass.caller) else {
            return answer::refusal(refusals::of_token(guard::token(&head.headers), &self.node.lobby().guests()));
        };
        let ticket = head.uri.query().unwrap_or_default();
        let mut keys = self.move_keys.borrow_mut();
        let mut key = keys.get(ticket, &self.node.access().secrets(), clock::now());
        if !moves::is_for(ticket, guest.person) {
            key = None;
        }
        if head.method == Method::DELETE
            && let Some(used) = key.take()
        {
            keys.retire(used);
        }
        answer::json(StatusCode::OK, serde_json::json!(key).to_string(), None)
    }

    /// Answers on the routes that need a token. Both the work and the content of its answer end with the pass.
    async fn restricted(
        &self,
        pass: Option<Pass>,
        head: &Parts,
        body: Incoming,
        ends: Ends,
    ) -> Result<Response<Content>, Refusal> {
        let refusal = || refusals::of_token(guard::token(&head.headers), &self.node.lobby().guests());
        let pass = pass.ok_or_else(refusal)?;
        let path = self.guard.route(head.uri.path());
        let work = async {
            if path == "/do" {
                return self.act(&pass, body, ends).await;
            }
            let reader = pass.caller.reader().ok_or(NO_NAME)?;
            if path == "/events" {
                let Self { commands, news, streams, openings, .. } = self;
                let opener = Opener { commands, news, streams, openings, pass: &pass, reader, from: ends.remote };
                return opener.open(&head.headers, ends.number).await.map(answer::events);
            }
            self.charge(&pass.caller, 0, ends).await?;
            if path == "/files" {
                let query = head.uri.query().unwrap_or_default();
                return uploads::answer((&self.commands, &self.uploads), (&pass, ends.remote), query, body).await;
            }
            downloads::answer(&self.node, path.trim_start_matches("/files/"), head).await
        };
        let answer = pass.authorize(&self.commands.local_guests, Box::pin(work)).await.ok_or_else(refusal)??;
        Ok(answer.map(|content| Content::Restricted(content.into(), pass.into())))
    }

    /// Takes down an update. Streams go on when the journal wakes them.
    pub(super) fn handle_update(&self, update: &Update) {
        update.event().iter().for_each(|event| self.metrics.borrow_mut().handle_event(event, Instant::now()));
        let (only, lines) = self.news.borrow_mut().handle_update(update, self.node.id());
        let mut journal = self.journal.borrow_mut();
        if let Update::Retracted(id) = update {
            journal.retract(*id);
        }
        let subject = match update {
            Update::Event(Event::Message(message)) | Update::Annotated(message, _) => Subject::Message(message.id),
            Update::Event(Event::Private(_)) => Subject::OwnersPrivate,
            _ => Subject::Other,
        };
        lines.into_iter().for_each(|line| journal.push_about(subject, only, line));
        if let Update::Event(Event::Private(private)) = update {
            journal.await_receipt(Reader::Owner, Receipt::Owner(self.node.clone(), private.id));
        }
    }

    async fn health(&self, question: Question, names: impl Fn() -> bool) -> Response<Content> {
        let Some(status) = self.status().await else { return answer::refusal(GONE) };
        let has_lease =
            question == Question::Leader && status.fence.is_some() && self.node.lease().await == Ok(status.fence);
        let unready = if question == Question::Ready { self.node.unready().await } else { Ok(None) };
        let Ok(unready) = unready else { return answer::refusal(GONE) };
        let is_yes = question.answer(&status, has_lease) && unready.is_none();
        let code = if is_yes { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
        answer::json(code, facts(&status, unready, names()), None)
    }

    async fn measure(&self, names: impl Fn() -> bool) -> Response<Content> {
        let Some(status) = self.status().await else { return answer::refusal(GONE) };
        let node = &self.node;
        let asked = futures::try_join!(node.present(), node.work(), node.unready(), node.usage());
        let Ok((members, work, unready, usage)) = asked else { return answer::refusal(GONE) };
        let troubles = futures::try_join!(node.bottlenecks(), node.defects(), node.audit_report());
        let Ok((bottlenecks, defects, audit)) = troubles else { return answer::refusal(GONE) };
        let Ok(families) = node.jobs().families().await else { return answer::refusal(GONE) };
        let streams = self.streams.sum();
        let names = names();
        let scrape = Scrape {
            node,
            status: &status,
            members: &members,
            work: &work,
            usage: &usage,
            bottlenecks: &bottlenecks,
            defects: &defects,
            audit,
            locks: status.details.locks.clone(),
            runs: status.details.runs,
            missed_runs: status.details.missed_runs,
            families: &families,
            is_ready: unready.is_none(),
            streams,
            names,
        };
        let text = self.metrics.borrow_mut().text(&scrape, Instant::now());
        answer::text(StatusCode::OK, Metrics::KIND, text, None)
    }

    /// Returns the member's status, unless the member hangs or has left.
    async fn status(&self) -> Option<Rc<Status>> {
        runtime::timeout(ANSWER_TIMEOUT, self.latest.status()).await?.ok()
    }

    async fn act(&self, pass: &Pass, body: Incoming, ends: Ends) -> Result<Response<Content>, Refusal> {
        let command = read(body).await?;
        self.charge(&pass.caller, command.len(), ends).await?;
        let line = self.commands.act(pass, Some(ends.remote), &command).await;
        let unread = matches!(pass.caller, Caller::Guest(_)).then(|| self.commands.unread.add(line.len()));
        // A monitor that posts its own JSON here must not hear of a success. A command's error is in its reply.
        let status = if json::Request::names_command(&command) { StatusCode::OK } else { StatusCode::BAD_REQUEST };
        Ok(answer::json(status, line, unread))
    }

    /// Lets a guest wait who asks too much.
    async fn charge(&self, caller: &Caller, bytes: usize, ends: Ends) -> Result<(), Refusal> {
        if let Caller::Guest(guest) = caller {
            self.commands.local_guests.visit(guest.person, Some(ends.remote)).map_err(|_| FULL)?.pay(bytes).await;
        }
        Ok(())
    }
}

/// Reads a command.
async fn read(body: Incoming) -> Result<String, Refusal> {
    let late = Refusal::new(StatusCode::REQUEST_TIMEOUT, "the command did not arrive in time");
    let whole = runtime::timeout(BODY_TIMEOUT, Limited::new(body, MAX_BODY_BYTES).collect()).await.ok_or(late)?;
    let too_long = |_| Refusal::new(StatusCode::PAYLOAD_TOO_LARGE, "a command has at most 1 MiB");
    let bytes = whole.map_err(too_long)?.to_bytes();
    String::from_utf8(bytes.into()).map_err(|_| Refusal::new(StatusCode::BAD_REQUEST, "a command is UTF-8"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_machine_may_call_itself_by_any_of_its_addresses() {
        for (local, remote, is_here) in [
            ("127.0.0.1:80", "127.0.0.1:5", true),
            ("[::ffff:127.0.0.1]:80", "[::ffff:127.0.0.1]:5", true),
            ("192.168.1.5:80", "192.168.1.5:5", true),
            ("192.168.1.5:80", "192.168.1.7:5", false),
        ] {
            let ends = Ends { number: 0, local: local.parse().unwrap(), remote: remote.parse().unwrap() };
            assert_eq!(ends.is_here(), is_here, "{remote}");
        }
    }
}
