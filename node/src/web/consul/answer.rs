//! Encodes the group's keys and sessions as the responses that Consul's clients expect (pure).
//!
//! For example, `GET /v1/kv/db/leader` gets a JSON list with one item whose `Value` is in Base64, or a 404 if there is
//! no such key. Either has the header `X-Consul-Index`, which the client passes to its next blocking read.
//!
//! A recursive read can cover all keys, and many clients may ask at once. So a long list is encoded piece by piece as
//! its client reads, and the sum of the unread lists is limited.

use std::convert::Infallible;
use std::iter::once;
use std::sync::Arc;

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::{self, LocalBoxStream};
use http_body_util::{Either, Full, StreamBody};
use hyper::body::Frame;
use hyper::header::HeaderValue;
use hyper::{Response, StatusCode, Uri};
use serde::Serialize;
use serde_json::{Value, json};
use services::keyspace::{Found, Item, Session};
use uuid::Uuid;

use super::super::base64;
use super::super::tally::Tally;
use super::request::{Form, Refusal, location};

/// The size from which a list is encoded only as its client reads it.
const STREAM_FROM: usize = 128 * 1024;

/// The most bytes of such lists that clients have not read yet. They keep replaced values in memory.
const MAX_UNREAD_BYTES: usize = 128 * 1024 * 1024;

/// Roughly what a key or a session takes in JSON, beside its texts.
const OVERHEAD: usize = 128;

const JSON: &str = "application/json";
const TEXT: &str = "text/plain; charset=utf-8";

type Content = Either<Full<Bytes>, StreamBody<LocalBoxStream<'static, Result<Frame<Bytes>, Infallible>>>>;

pub(super) type HttpResponse = Response<Content>;

pub(super) fn json(value: &Value) -> HttpResponse {
    whole(StatusCode::OK, JSON, value.to_string())
}

/// Refuses the request for `target`, or redirects it.
pub(super) fn refusal(Refusal(status, text): Refusal, target: &Uri) -> HttpResponse {
    let mut answer = whole(status, TEXT, text);
    if status == StatusCode::MOVED_PERMANENTLY {
        let location = location(target).parse().expect("a URI has no control characters");
        answer.headers_mut().insert("location", location);
    }
    answer
}

pub(super) fn found(
    Found { index, items, sessions, .. }: Found,
    form: Form,
    unread: &Tally,
) -> Result<HttpResponse, Refusal> {
    let sizes = items.iter().map(|item| item.key.len() + item.value.len());
    let size = sizes.chain(sessions.iter().map(|it| it.terms.name.len())).map(|size| size + OVERHEAD).sum();
    let mut answer = match form {
        Form::Sessions => list(sessions.into_iter().map(|it| session(&it)), size, unread)?,
        // The root exists even if it is empty.
        Form::Keys { prefix, separator } if prefix == 0 || !items.is_empty() => {
            list(keys(items, prefix, separator), size, unread)?
        }
        _ if items.is_empty() => whole(StatusCode::NOT_FOUND, TEXT, ""),
        Form::Raw => whole(StatusCode::OK, "text/plain", items[0].value.clone()),
        _ => list(items.into_iter().map(|it| item(&it)), size, unread)?,
    };
    let headers = answer.headers_mut();
    headers.insert("x-consul-index", index.into());
    headers.insert("x-consul-lastcontact", 0.into());
    headers.insert("x-consul-knownleader", HeaderValue::from_static("true"));
    Ok(answer)
}

pub(super) fn session(session: &Session) -> Value {
    let Session { id, terms, create_index, .. } = session;
    json!({
        "ID": id.0,
        "Name": terms.name,
        "Node": terms.member,
        "TTL": format!("{}s", terms.ttl.as_secs_f64()),
        "Behavior": if session.deletes() { "delete" } else { "release" },
        "LockDelay": terms.delay.as_nanos() as u64,
        "CreateIndex": create_index,
        "ModifyIndex": create_index,
    })
}

/// A key as Consul shows it. Most reads are answered with one, so it is written without building a [`Value`] first.
#[derive(Serialize)]
#[serde(rename_all = "PascalCase")]
struct KeyFields {
    create_index: u64,
    flags: u64,
    key: String,
    lock_index: u64,
    modify_index: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    session: Option<Uuid>,
    value: Option<String>,
}

fn item(item: &Item) -> KeyFields {
    KeyFields {
        create_index: item.create_index,
        flags: item.flags,
        key: item.key.clone(),
        lock_index: item.lock_index,
        modify_index: item.modify_index(),
        session: item.holder.map(|holder| holder.0),
        value: (!item.value.is_empty()).then(|| base64::encode(&item.value)),
    }
}

fn keys(mut items: Vec<Arc<Item>>, prefix: usize, separator: String) -> impl Iterator<Item = Value> {
    let end = move |key: &str| {
        let found = if separator.is_empty() { None } else { key[prefix..].find(&separator) };
        found.map_or(key.len(), |at| prefix + at + separator.len())
    };
    items.dedup_by(|one, other| one.key[..end(&one.key)] == other.key[..end(&other.key)]);
    items.into_iter().map(move |item| json!(item.key[..end(&item.key)]))
}

fn list(
    elements: impl Iterator<Item = impl Serialize> + 'static,
    size: usize,
    unread: &Tally,
) -> Result<HttpResponse, Refusal> {
    let elements = elements.enumerate().map(|(nth, element)| {
        let text = serde_json::to_string(&element).expect("all its keys are texts");
        if nth == 0 { text } else { format!(",{text}") }
    });
    let parts = once("[".to_owned()).chain(elements).chain(once("]".to_owned()));
    if size < STREAM_FROM {
        return Ok(whole(StatusCode::OK, JSON, parts.collect::<String>()));
    }
    if unread.sum() + size > MAX_UNREAD_BYTES {
        let why = "too many long lists are being read from this member: try again";
        return Err(Refusal(StatusCode::SERVICE_UNAVAILABLE, why.into()));
    }
    let frames = parts.scan(unread.add(size), |_share, part| Some(Ok(Frame::data(part.into()))));
    Ok(with_head(StatusCode::OK, JSON, Either::Right(StreamBody::new(stream::iter(frames).boxed_local()))))
}

fn whole(status: StatusCode, kind: &'static str, body: impl Into<Bytes>) -> HttpResponse {
    with_head(status, kind, Either::Left(Full::new(body.into())))
}

/// The headers keep a browser from taking a value for a page or a script.
fn with_head(status: StatusCode, kind: &'static str, content: Content) -> HttpResponse {
    Response::builder()
        .status(status)
        .header("content-type", kind)
        .header("x-content-type-options", "nosniff")
        .header("cross-origin-resource-policy", "same-origin")
        .body(content)
        .expect("the headers are valid")
}
