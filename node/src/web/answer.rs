//! Builds the HTTP responses of a member's web port: texts, JSON, event streams, downloads and refusals.
//!
//! All of them go through one constructor, so that none lacks the headers that forbid caching, sniffing and embedding
//! by other sites. The few exceptions override a header afterwards. A file that somebody has shared is always sent as
//! an attachment, because HTML in it would otherwise run with the origin of the chat.
//!
//! [`Content`] is the body of every response. A stream or a download can last long, so a restricted body checks before
//! each frame that its reader's token has not been revoked.

use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use folkmoot::{Download, FileError};
use futures::StreamExt as _;
use http_body_util::Full;
use hyper::body::{Body, Bytes, Frame, SizeHint};
use hyper::header::{
    ACCESS_CONTROL_ALLOW_ORIGIN, ALLOW, CACHE_CONTROL, CONTENT_DISPOSITION, CONTENT_SECURITY_POLICY, CONTENT_TYPE,
    ETAG, HeaderName, HeaderValue, REFERRER_POLICY, WWW_AUTHENTICATE, X_CONTENT_TYPE_OPTIONS,
};
use hyper::{Response, StatusCode};

use super::callers::Pass;
use super::files::{File, POLICY, PROBE};
use super::guard::Refusal;
use super::stream::EventStream;
use super::tally::Share;
use crate::command::json::{self, Wishes};

/// The policy of the worker that asks which other members are alive. It alone may reach them, and it knows no token.
const PROBE_POLICY: HeaderValue = HeaderValue::from_static("default-src 'none'; connect-src http: https:");

/// No page of another origin may embed an answer.
const RESOURCE_POLICY: HeaderName = HeaderName::from_static("cross-origin-resource-policy");

/// The header with the code of a refusal, whose body is plain text.
const REFUSAL: HeaderName = HeaderName::from_static("folkmoot-refusal");

/// The content of an answer.
pub(super) enum Content {
    /// A text, and its part in the sum of unread bytes.
    Whole {
        text: Full<Bytes>,
        _unread: Option<Share>,
    },
    Events(Box<EventStream>),
    /// A file or a part of one, and the length of that.
    File(Download, u64),
    /// Content that ends as soon as its reader is revoked.
    Restricted(Box<Self>, Box<Pass>),
}

impl Body for Content {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        match self.get_mut() {
            Self::Whole { text, .. } => Pin::new(text).poll_frame(cx),
            Self::Events(events) => Pin::new(events).poll_frame(cx),
            // After an error the content is shorter than announced, and hyper breaks the connection.
            Self::File(file, _) => file.poll_next_unpin(cx).map(|chunk| Some(Ok(Frame::data(chunk?.ok()?)))),
            Self::Restricted(content, pass) if pass.is_valid() => Pin::new(&mut **content).poll_frame(cx),
            Self::Restricted(..) => Poll::Ready(None),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.size_hint().exact() == Some(0)
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Self::Whole { text, .. } => text.size_hint(),
            Self::Events(_) => SizeHint::default(),
            Self::File(_, length) => SizeHint::with_exact(*length),
            Self::Restricted(content, _) => content.size_hint(),
        }
    }
}

fn new(status: StatusCode, kind: &'static str, content: Content) -> Response<Content> {
    let mut answer = Response::new(content);
    *answer.status_mut() = status;
    let headers = answer.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(&POLICY));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    headers.insert(REFERRER_POLICY, HeaderValue::from_static("no-referrer"));
    headers.insert(RESOURCE_POLICY, HeaderValue::from_static("same-origin"));
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    answer
}

/// Returns a text of some kind.
pub(super) fn text(status: StatusCode, kind: &'static str, text: String, unread: Option<Share>) -> Response<Content> {
    new(status, kind, Content::Whole { text: Full::new(text.into()), _unread: unread })
}

/// Returns a line of JSON.
pub(super) fn json(status: StatusCode, line: String, unread: Option<Share>) -> Response<Content> {
    text(status, "application/json", line + "\n", unread)
}

/// Returns a stream of events.
pub(super) fn events(events: EventStream) -> Response<Content> {
    let mut answer = new(StatusCode::OK, "text/event-stream", Content::Events(events.into()));
    // Otherwise nginx holds events back until its buffer is full.
    answer.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    answer
}

/// Returns the `error` line about a file.
pub(super) fn failure(failed: FileError) -> String {
    json::failure(&Wishes::default(), &failed.into())
}

/// Returns so many bytes of a file that somebody sent, in a form that no browser renders.
pub(super) fn download(file: Download, length: u64) -> Response<Content> {
    let mut answer = new(StatusCode::OK, "application/octet-stream", Content::File(file, length));
    answer.headers_mut().insert(CONTENT_DISPOSITION, HeaderValue::from_static("attachment"));
    answer.headers_mut().insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static("default-src 'none'; sandbox"));
    answer
}

/// Tells the page of another member that this one answers.
pub(super) fn alive(body: String) -> Response<Content> {
    let mut answer = text(StatusCode::OK, "text/plain", body, None);
    answer.headers_mut().insert(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    answer
}

/// Returns a file of the page, or says that the browser's copy is the same.
pub(super) fn file(file: File, known: Option<&HeaderValue>) -> Response<Content> {
    let tag = HeaderValue::from_str(&file.tag()).expect("a tag is made of digits and quotes");
    let is_known = known == Some(&tag);
    let (status, text) = if is_known { (StatusCode::NOT_MODIFIED, "") } else { (StatusCode::OK, file.text) };
    let text = Full::new(Bytes::from_static(text.as_bytes()));
    let mut answer = new(status, file.kind, Content::Whole { text, _unread: None });
    answer.headers_mut().insert(ETAG, tag);
    if file.path == PROBE {
        answer.headers_mut().insert(CONTENT_SECURITY_POLICY, PROBE_POLICY);
    }
    answer.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    answer
}

/// Returns the reason of a refusal.
pub(super) fn refusal(Refusal { status, why, code, link }: Refusal) -> Response<Content> {
    let mut answer = text(status, "text/plain; charset=utf-8", format!("{why}\n"), None);
    if let Some(code) = code {
        answer.headers_mut().insert(REFUSAL, HeaderValue::from_static(code));
    }
    if let Some(link) = link {
        answer.headers_mut().insert("folkmoot-link", HeaderValue::from_static(link));
    }
    if status == StatusCode::UNAUTHORIZED {
        answer.headers_mut().insert(WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
    }
    answer
}

/// Returns the refusal of a method, and names the others.
pub(super) fn other_method(allowed: &'static str) -> Response<Content> {
    let mut answer = refusal(Refusal::new(StatusCode::METHOD_NOT_ALLOWED, "that method does nothing here"));
    answer.headers_mut().insert(ALLOW, HeaderValue::from_static(allowed));
    answer
}
