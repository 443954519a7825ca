//! Files to and from browsers.

use std::io::{self, Read};
use std::net::SocketAddr;
use std::time::Duration;

use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Buf as _, Bytes, Incoming};
use hyper::{Response, StatusCode};
use transport::runtime;

use super::answer::{self, Content};
use super::callers::Pass;
use super::commands::{Commands, Upload};
use super::guard::Refusal;
use super::tally::Tally;
use crate::cli::command::CommandError;
use crate::cli::command::json::{Wishes, error};
use crate::{FileError, Node};

/// The most uploads at once. They leave room for the copies of other members' files.
const MAX_UPLOADS: usize = 4;

/// The longest silence within an upload.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// The body of a request, for a thread that may block.
struct Body {
    incoming: Incoming,
    rest: Bytes,
    /// The thread outlives a request that is dropped, so it checks for itself.
    pass: Pass,
}

/// Answers `PUT /files?name=NAME`, whose query may also have `key` and `reply_to`.
pub(super) async fn upload(
    (commands, uploads): (&Commands, &Tally),
    (pass, from): (&Pass, SocketAddr),
    query: &str,
    incoming: Incoming,
) -> Result<Response<Content>, Refusal> {
    let field = |name| form_urlencoded::parse(query.as_bytes()).find(|(key, _)| key == name).map(|(_, value)| value);
    let invalid = |why| Refusal(StatusCode::BAD_REQUEST, why);
    if field("to").is_some() {
        return Err(invalid("nothing was sent: a file goes to everyone, and there are no private files"));
    }
    let size =
        incoming.size_hint().exact().ok_or(Refusal(StatusCode::LENGTH_REQUIRED, "a file needs a Content-Length"))?;
    let key =
        field("key").map(|key| key.parse()).transpose().map_err(|_| invalid("a key has 32 hexadecimal digits"))?;
    let reply_to =
        field("reply_to").map(|id| id.parse()).transpose().map_err(|_| invalid("reply_to is no message id"))?;
    if uploads.sum() >= MAX_UPLOADS {
        return Err(Refusal(StatusCode::SERVICE_UNAVAILABLE, "too many files are being sent: try again in a moment"));
    }
    let (_counted, name) = (uploads.add(1), field("name").unwrap_or_default());
    let body = Body { incoming, rest: Bytes::new(), pass: pass.clone() };
    let line = match commands.node.speaker().store_file(&name, size, body, false).await {
        Ok((file, copies)) => commands.announce(&pass.caller, Some(from), Upload { file, copies, key, reply_to }).await,
        Err(failed) => failure(failed),
    };
    Ok(answer::json(StatusCode::OK, line, None))
}

/// Answers `GET /files/ID`.
pub(super) async fn download(node: &Node, id: &str) -> Result<Response<Content>, Refusal> {
    let id = id.parse().map_err(|_| Refusal(StatusCode::NOT_FOUND, "the id of a file has 64 hexadecimal digits"))?;
    Ok(match node.archive().fetch(id).await {
        Ok(download) => answer::download(download),
        Err(failed) => answer::json(StatusCode::NOT_FOUND, failure(failed), None),
    })
}

fn failure(failed: FileError) -> String {
    let failed = CommandError::from(failed);
    error(&Wishes::default(), failed.code(), &failed)
}

impl Read for Body {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        while self.rest.is_empty() {
            let frame = runtime::block_on(runtime::timeout(UPLOAD_TIMEOUT, self.incoming.frame()));
            if !self.pass.is_valid() {
                return Err(io::ErrorKind::PermissionDenied.into());
            }
            let Some(frame) = frame.ok_or(io::ErrorKind::TimedOut)? else { return Ok(0) };
            self.rest = frame.map_err(io::Error::other)?.into_data().unwrap_or_default();
        }
        let length = into.len().min(self.rest.len());
        self.rest.copy_to_slice(&mut into[..length]);
        Ok(length)
    }
}
