//! `POST /hooks/TOKEN`: alerts from monitoring systems.
//!
//! Senders judge by the status alone, and retry nothing but a 5xx. So whatever may work later gets 503, a rate limit too.

use std::sync::LazyLock;
use std::time::Duration;

use folkmoot::internal::charset::{self, Encoding, Source};
use folkmoot::{Alert, AlertError, HookId, Node, Token};
use futures::lock::Mutex;
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Incoming};
use hyper::header::{CONTENT_ENCODING, CONTENT_TYPE};
use hyper::http::request::Parts;
use hyper::{Method, Response, StatusCode};
use mime::Mime;
use transport::runtime;

use super::answer::{self, Content};
use super::guard;
use super::tally::{Share, Tally};
use crate::webhook::{self, Complaint, Hints, Mentions, Rendered, Unreadable};

const LOG_TARGET: &str = "node::cli::web::hooks";

/// The longest body, in bytes. It has room for a group of many thousand alerts.
const MAX_BODY_BYTES: usize = 8 << 20;

/// The most bytes of all bodies that are being read or rendered.
const MAX_PENDING_BYTES: usize = 4 * MAX_BODY_BYTES;

/// The size from which a body is rendered on another thread, so that the page's streams go on.
const LARGE_BODY_BYTES: usize = 32 << 10;

/// The longest time from the head of a request to the end of its body.
const BODY_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest time that a healthy member needs to look a token up.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Large bodies are rendered one at a time, because that takes many times their size in memory.
static RENDERING: LazyLock<Mutex<()>> = LazyLock::new(Mutex::default);

/// A status, and its reason for the sender's log.
struct Refused(StatusCode, String);

/// Answers a request for a hook's URL. `pending` counts the bytes of bodies.
pub(super) async fn answer(
    node: &Node,
    pending: &Tally,
    token: &str,
    head: &Parts,
    body: Incoming,
) -> Response<Content> {
    if ![Method::POST, Method::PUT].contains(&head.method) {
        return answer::other_method("POST, PUT");
    }
    let (status, text) = match post(node, pending, token, head, body).await {
        // Senders that speak Slack's format compare these very bytes.
        Ok(None) => (StatusCode::OK, "ok".into()),
        Ok(Some(complaint)) => (StatusCode::OK, format!("ok, but {complaint}\n")),
        Err(Refused(status, why)) => (status, why + "\n"),
    };
    answer::text(status, "text/plain; charset=utf-8", text, None)
}

/// Returns what the sender should correct, if anything.
async fn post(
    node: &Node,
    pending: &Tally,
    token: &str,
    head: &Parts,
    body: Incoming,
) -> Result<Option<String>, Refused> {
    let token: Token = token.trim_end_matches('/').parse().map_err(|_| AlertError::Unknown)?;
    runtime::timeout(LOOKUP_TIMEOUT, node.hooks().check(token))
        .await
        .ok_or_else(|| busy("this member does not answer"))??;
    if head.headers.get(CONTENT_ENCODING).is_some_and(|encoding| encoding != "identity") {
        return Err(Refused(StatusCode::UNSUPPORTED_MEDIA_TYPE, "send the body without compression".into()));
    }
    let read = runtime::timeout(BODY_TIMEOUT, read(body, pending)).await;
    let (body, share) = read.ok_or_else(|| busy("the body did not arrive in time"))??;
    let is_large = body.len() > LARGE_BODY_BYTES;
    let is_json = guard::declares_json(&head.headers);
    let mut hints = hints_of(head);
    if !hints.mentions.names.is_empty() {
        // An alert must not wait for this, since it only leads to a notice.
        let unknown = runtime::timeout(LOOKUP_TIMEOUT, node.hooks().unknown_names(hints.mentions.names.clone())).await;
        hints.mentions.unknown = unknown.and_then(Result::ok).unwrap_or_default();
    }
    let alert = move || {
        let Rendered { text, series, content, complaint, recovered_group } = webhook::render(hints, &body, is_json)?;
        let alert = Alert::new(token.hook(), text, (&series, content.as_bytes()), rand::random());
        Ok((alert, complaint, recovered_group))
    };
    let alert: Result<_, Unreadable> = if is_large {
        let turn = RENDERING.lock().await;
        let in_turn = move || {
            // The thread holds the lock, since it goes on if the sender hangs up.
            let _turn = turn;
            alert()
        };
        runtime::spawn_blocking(in_turn).await.map_err(|_| busy("this member has no thread"))?
    } else {
        alert()
    };
    drop(share);
    let (alert, complaint, recovered_group) = alert?;
    if let Some(group) = recovered_group {
        end_alert_without_series(node, token.hook(), &alert.text, group).await?;
    }
    node.hooks().post(alert).await?;
    match complaint {
        Some(Complaint::InAnswer(complaint)) => return Ok(Some(complaint)),
        Some(Complaint::InLog(complaint)) => tracing::warn!(target: LOG_TARGET, "an alert was posted, but {complaint}"),
        None => {}
    }
    Ok(None)
}

/// Posts the recovery of a monitor of Uptime Kuma without a series too, if its alert is open in that form. Version 0.1.6
/// gives such monitors no series, and a post with one would not end the alerts that it has stored.
async fn end_alert_without_series(node: &Node, hook: HookId, text: &str, group: String) -> Result<(), AlertError> {
    let recovery = text.to_owned();
    let is_open = node.hooks().alerts(move |alerts| alerts.would_end_alert_with(&recovery, &group)).await;
    // Kuma does not retry, so a member that is still reading its history must not refuse the post.
    if is_open == Ok(true) {
        node.hooks().post(Alert::new(hook, text.into(), ("", text.as_bytes()), rand::random())).await?;
    }
    Ok(())
}

/// Returns what the URL and the headers say about an alert.
fn hints_of(head: &Parts) -> Hints {
    let mentions: Vec<_> = parameters(head).filter(|(name, _)| name == "mention").map(|(_, names)| names).collect();
    Hints {
        title: title_of(head),
        key: parameter(head, "key"),
        state: parameter(head, "state"),
        status: parameters(head).find(|(name, _)| Hints::STATUS_NAMES.contains(&name.as_str())),
        mentions: Mentions::parse(&mentions.join(",")),
        encoding: encoding_of(head),
    }
}

fn encoding_of(head: &Parts) -> Option<&'static Encoding> {
    let content_type: Mime = head.headers.get(CONTENT_TYPE)?.to_str().ok()?.parse().ok()?;
    charset::declared(content_type.get_param(mime::CHARSET)?.as_str())
}

/// Returns the title that a script written for ntfy sends beside the body. It may be all that tells two alerts apart.
fn title_of(head: &Parts) -> String {
    if let Some(title) = ["title", "x-title"].into_iter().find_map(|name| head.headers.get(name)) {
        return charset::decode(title.as_bytes(), Source::Request(None)).text.into_owned();
    }
    parameter(head, "title")
}

fn parameter(head: &Parts, wanted: &str) -> String {
    parameters(head).find(|(name, _)| name == wanted).map(|(_, value)| value).unwrap_or_default()
}

fn parameters(head: &Parts) -> impl Iterator<Item = (String, String)> {
    head.uri.query().unwrap_or_default().split('&').filter_map(|field| webhook::decode_field(field, None))
}

async fn read(mut incoming: Incoming, pending: &Tally) -> Result<(Vec<u8>, Share), Refused> {
    let mut body = Vec::new();
    let mut share = pending.add(0);
    loop {
        if body.len() as u64 + incoming.size_hint().lower() > MAX_BODY_BYTES as u64 {
            return Err(Refused(StatusCode::PAYLOAD_TOO_LARGE, "an alert has at most 8 MiB".into()));
        }
        // Large bodies do not keep ordinary ones out.
        if pending.sum() > MAX_PENDING_BYTES && body.len() > LARGE_BODY_BYTES {
            return Err(busy("too many large alerts arrive at once"));
        }
        let Some(frame) = incoming.frame().await else { return Ok((body, share)) };
        body.extend_from_slice(&frame.map_err(|_| busy("the body broke off"))?.into_data().unwrap_or_default());
        share = pending.add(body.len());
    }
}

fn busy(why: &str) -> Refused {
    Refused(StatusCode::SERVICE_UNAVAILABLE, format!("{why}: try again"))
}

impl From<Unreadable> for Refused {
    fn from(error: Unreadable) -> Self {
        let status = match error {
            Unreadable::TooManyFields => StatusCode::PAYLOAD_TOO_LARGE,
            Unreadable::Empty | Unreadable::Json(_) => StatusCode::BAD_REQUEST,
        };
        Self(status, error.to_string())
    }
}

impl From<AlertError> for Refused {
    fn from(error: AlertError) -> Self {
        let status = if error == AlertError::Unknown { StatusCode::NOT_FOUND } else { StatusCode::SERVICE_UNAVAILABLE };
        Self(status, error.to_string())
    }
}
