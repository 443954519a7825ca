//! `PUT /files`, with which a browser shares a file with the group.
//!
//! The body is streamed into the member's store of files, and never held whole. Then a chat message announces the file
//! in the sender's name. The two steps are separate, because another member may be serving that guest, and then has to
//! send the message.
//!
//! Uploads can take minutes, so only a few run at once and the others wait. Each guest has one at a time, so that
//! nobody can occupy all the slots.

use std::io::{self, Read};
use std::net::SocketAddr;
use std::time::Duration;

use folkmoot::internal::{Offer, Stored};
use folkmoot::{FileError, Person};
use futures::FutureExt as _;
use futures::future::select_all;
use futures::lock::Mutex;
use http_body_util::BodyExt as _;
use hyper::body::{Body as _, Buf as _, Bytes, Incoming};
use hyper::{Response, StatusCode};
use transport::runtime;

use super::answer::{self, Content};
use super::callers::{Caller, Pass};
use super::commands::{Commands, Upload};
use super::guard::Refusal;

/// The most uploads at once. They leave room for the copies of other members' files.
const MAX_UPLOADS: usize = 4;

/// The longest silence within an upload.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// The longest wait for one of the other uploads to end. A photo takes minutes on a weak link.
const SLOT_TIMEOUT: Duration = Duration::from_secs(600);

/// Each upload under way holds one of these.
pub(super) type Slots = [Mutex<()>; MAX_UPLOADS];

/// The body of a request, for a thread that may block.
struct Body {
    incoming: Incoming,
    rest: Bytes,
    /// The thread outlives a request that is dropped, so it checks for itself.
    pass: Pass,
}

/// Answers `PUT /files?name=NAME`, whose query may also have `key`, `reply_to` and `room`.
pub(super) async fn answer(
    (commands, uploads): (&Commands, &Slots),
    (pass, from): (&Pass, SocketAddr),
    query: &str,
    incoming: Incoming,
) -> Result<Response<Content>, Refusal> {
    let field = |name| form_urlencoded::parse(query.as_bytes()).find(|(key, _)| key == name).map(|(_, value)| value);
    let invalid = |why| Refusal::new(StatusCode::BAD_REQUEST, why);
    if field("to").is_some() {
        return Err(invalid("nothing was sent: a file goes to everyone, and there are no private files"));
    }
    let size = incoming
        .size_hint()
        .exact()
        .ok_or(Refusal::new(StatusCode::LENGTH_REQUIRED, "a file needs a Content-Length"))?;
    let key =
        field("key").map(|key| key.parse()).transpose().map_err(|_| invalid("a key has 32 hexadecimal digits"))?;
    let reply_to =
        field("reply_to").map(|id| id.parse()).transpose().map_err(|_| invalid("reply_to is no message id"))?;
    let guest = if let Caller::Guest(guest) = &pass.caller { Some(guest.person) } else { None };
    let local_guest = guest.and_then(|guest| commands.local_guests.visit(guest, Some(from)).ok());
    let _turn = match &local_guest {
        Some(local_guest) => Some(local_guest.pace().then(|()| local_guest.uploading.lock()).await),
        None => None,
    };
    let free = select_all(uploads.iter().map(Mutex::lock)).map(|(slot, _, _)| slot);
    let Some(_slot) = runtime::timeout(SLOT_TIMEOUT, free).await else {
        return Err(Refusal::new(
            StatusCode::SERVICE_UNAVAILABLE,
            "too many files are being sent: try again in a moment",
        ));
    };
    let name = field("name").unwrap_or_default();
    let room = field("room");
    let body = Body { incoming, rest: Bytes::new(), pass: pass.clone() };
    let offer = Offer {
        author: guest.unwrap_or(Person::of(commands.node.id())),
        name: &name,
        size,
        reply_to,
        key,
        room: room.as_deref(),
    };
    let stored = match Stored::store(&commands.node, offer, body, false).await {
        Ok(stored) => stored,
        // No path comes from the browser, so this is the member's own disk.
        Err(failed @ FileError::Path(..)) => {
            return Ok(answer::json(StatusCode::INSUFFICIENT_STORAGE, answer::failure(failed), None));
        }
        Err(failed) => {
            let line = answer::failure(failed);
            return Ok(answer::json(status(&line), line, None));
        }
    };
    let upload = Upload { file: stored.file.clone(), copies: stored.copies, key, reply_to };
    let line = commands.announce(&pass.caller, Some(from), upload, &stored.text).await;
    let status = status(&line);
    if status.is_success() {
        stored.finish();
    }
    Ok(answer::json(status, line, None))
}

/// Returns the status for the line that answers an upload, which may come from another member.
fn status(line: &str) -> StatusCode {
    let answer: serde_json::Value = serde_json::from_str(line).unwrap_or_default();
    match answer["code"].as_str() {
        None if answer["event"] == "reply" => StatusCode::OK,
        Some("too_large") => StatusCode::PAYLOAD_TOO_LARGE,
        Some("quota" | "disk_failed") => StatusCode::INSUFFICIENT_STORAGE,
        Some("bad_file" | "unknown_message" | "bad_command" | "bad_name" | "unknown_room" | "archived_room") => {
            StatusCode::BAD_REQUEST
        }
        Some("name_in_use") => StatusCode::CONFLICT,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    }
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
