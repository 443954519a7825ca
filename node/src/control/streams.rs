//! Carries out the commands of the control socket that move a file: `upload`, `download` and `backup`.
//!
//! Local programs talk to a running member through that Unix socket, in lines of JSON. The bytes of a file travel on
//! the same connection, so that the member needs no access to the client's files. Suppose that Ana shares `a.log`
//! through a member that runs as a sandboxed service. Her client sends `upload` with the size, gets the line
//! `continue`, writes exactly that many bytes, and gets the answer. In the other direction, the bytes follow `chunk`
//! lines.
//!
//! [`begin`] returns two halves. The future does the work and yields the answer, while the connection's loop uses the
//! [`Transfer`] to move the bytes. The channels between them hold one item each, so the faster side waits for the
//! slower, and a large file never piles up in memory.

use std::io::{self, Read};
use std::time::Duration;

use async_channel::{Receiver, Sender};
use bytes::{Buf as _, Bytes};
use chat::file::CHUNK_BYTES;
use folkmoot::{FileError, Node, SentFile};
use futures::{AsyncBufRead, AsyncBufReadExt as _, StreamExt as _};
use transport::runtime;

use crate::command::json::{Object, Wishes, answer, failure, outcome};
use crate::command::wire::{BackedUp, Chunk, Downloaded, Kind, Progress, Transferred};
use crate::command::{CommandError, Reply, Streamed, backup, resolve_file};

/// The longest silence within an upload. The member writes only a few files at a time, so a stalled upload would keep
/// others waiting.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// Something for the client that comes before the answer.
pub(super) enum Piece {
    /// The request for the bytes of an upload.
    Continue,
    /// How far a backup has got with copying the history.
    Progress(Progress),
    /// The next bytes of a file, and the size of the whole file.
    Chunk(Bytes, u64),
}

/// The connection's end of a command under way.
pub(super) struct Transfer {
    /// How the client wants its answer. Every line of the transfer repeats the command's `ref` from here.
    wishes: Wishes,
    pub(super) pieces: Receiver<Piece>,
    pub(super) intake: Intake,
}

/// Passes the bytes of an upload from the connection to its [`Source`].
pub(super) struct Intake {
    /// The number of bytes that the client has yet to write. It is zero for any other command than an upload.
    left: u64,
    chunks: Sender<Bytes>,
}

/// The bytes of an upload as a reader, for the thread that stores the file and may block.
struct Source {
    /// The number of bytes that have yet to come from the [`Intake`].
    left: u64,
    chunks: Receiver<Bytes>,
    /// The unread part of the last chunk.
    rest: Bytes,
}

/// Begins a command. Dropping the future, which yields the answer, cancels it.
pub(super) fn begin(command: Streamed, wishes: Wishes, node: &Node) -> (Transfer, impl Future<Output = String>) {
    let (sender, pieces) = async_channel::bounded(1);
    let (chunks, received) = async_channel::bounded(1);
    let left = if let Streamed::Upload { size, .. } = command { size } else { 0 };
    let transfer = Transfer { wishes: wishes.clone(), pieces, intake: Intake { left, chunks } };
    if let Streamed::Upload { .. } = command {
        // The channel is still empty, so this cannot fail.
        let _ = sender.try_send(Piece::Continue);
    }
    let answered = async move {
        let line = match command {
            Streamed::Upload { name, size, room } => {
                let source = Source { left, chunks: received, rest: Bytes::new() };
                let sent = node.speaker().in_room(room.as_deref()).send_file(&name, size, source).await;
                let stored = |SentFile { file, message, copies, .. }| Reply::Stored { file, message, copies };
                return outcome(&wishes, &sent.map(stored).map_err(Into::into), node);
            }
            Streamed::Download { file, offset } => {
                download(node, &file, offset, &sender).await.map(|done| answer(Kind::Reply, &wishes, done))
            }
            Streamed::Backup => back_up(node, sender).await.map(|done| answer(Kind::Reply, &wishes, done)),
        };
        line.unwrap_or_else(|failed| failure(&wishes, &failed))
    };
    (transfer, answered)
}

/// Sends a shared file from `offset` on. `given` is the client's way of naming the file, such as a short id.
async fn download(node: &Node, given: &str, offset: u64, pieces: &Sender<Piece>) -> Result<Downloaded, CommandError> {
    let file = resolve_file(node, given).await?;
    // A new host has no record of the files that expired before it came. Its backup may ask for thousands of them, and
    // must not search for each in vain.
    let lost_files = node.lost_files();
    if lost_files.is_too_old(file).await? && lost_files.has_expired(file).await? {
        return Err(FileError::Expired(file).into());
    }
    let mut download = match node.archive().fetch_range(file, move |size| offset.min(size)..size).await {
        // A backup fails for a file that is lost, but not for one that has expired or is on a closed laptop.
        Err(FileError::Unavailable(_)) if lost_files.has_expired(file).await? => {
            return Err(FileError::Expired(file).into());
        }
        Err(FileError::Unavailable(_)) if node.archive().may_be_on_absent_laptop(file).await? => {
            return Err(CommandError::FileAway(file));
        }
        other => other?,
    };
    let size = download.size();
    while let Some(chunk) = download.next().await {
        let _ = pieces.send(Piece::Chunk(chunk?, size)).await;
    }
    Ok(Downloaded { id: Some(file.to_string()), transferred: Transferred { size } })
}

/// Makes a backup of the data directory, where the member keeps its history (the replicated log), in a temporary file,
/// and sends that. The answer says how far it can be trusted.
async fn back_up(node: &Node, pieces: Sender<Piece>) -> Result<BackedUp, CommandError> {
    let directory = node.status().await?.details.disk.ok_or(CommandError::NoDisk)?.path;
    // A member that is cut off cannot know what it lacks. So the backup counts as current only if it reaches an index
    // that a quorum has vouched for after the request came in.
    let vouched = node.doctor().catch_up().await?;
    // Missing copies of shared files do not mean that the history is behind.
    let is_unready = node.unready().await?.is_some_and(|why| why != folkmoot::Unready::MissingFiles);
    // The backup is read from the disk, so what the member has in memory must get there first.
    node.archive().flush().await?;
    let wanted = node.status().await?.confirmed;
    // A report is dropped if the client has not taken the last one.
    let report = |progress| _ = pieces.try_send(Piece::Progress(progress));
    let mut made = backup::make(node, directory, wanted, vouched, report).await?;

    let send = move || -> Result<_, Box<dyn std::error::Error + Send + Sync>> {
        let size = made.file.metadata()?.len();
        loop {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            let length = made.file.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut chunk)?;
            if length == 0 {
                break;
            }
            pieces.send_blocking(Piece::Chunk(chunk.into(), size)).map_err(|_| "the client has gone")?;
        }
        let folkmoot::backup::Contents { omitted, confirmed, lacks_facts, current, .. } = made.contents;
        // The backup may lack the latest changes if the member was not ready, or if the disk has not reached the index
        // that the member knew to be confirmed. Unlike `current`, this rests on what the member itself knows.
        let behind = is_unready || confirmed < wanted;
        let transferred = Transferred { size };
        Ok(BackedUp { behind, current, lacks_facts, omitted: Some(omitted), confirmed, transferred })
    };
    let sent = runtime::spawn_blocking(send).await.map_err(FileError::Thread)?;
    sent.map_err(|failed| CommandError::Backup(failed.to_string()))
}

impl Transfer {
    /// Appends a piece to the client's output.
    pub(super) fn write(&self, piece: Piece, output: &mut Vec<u8>) {
        let line = match &piece {
            Piece::Continue => answer(Kind::Continue, &self.wishes, Object([])),
            Piece::Progress(progress) => answer(Kind::Progress, &self.wishes, progress),
            Piece::Chunk(bytes, total) => {
                answer(Kind::Chunk, &self.wishes, Chunk { size: bytes.len() as u64, total: *total })
            }
        };
        output.extend_from_slice(line.as_bytes());
        output.push(b'\n');
        if let Piece::Chunk(bytes, _) = &piece {
            output.extend_from_slice(bytes);
        }
    }
}

impl Intake {
    /// Passes on the rest of the upload. Returns false if the input ends first. It may be cancelled and called again.
    ///
    /// The bytes of a refused upload are skipped, so that none of them is ever read as a command.
    pub(super) async fn take(&mut self, input: &mut (impl AsyncBufRead + Unpin)) -> io::Result<bool> {
        while self.left > 0 {
            let available = input.fill_buf().await?;
            let length = available.len().min(self.left.try_into().unwrap_or(usize::MAX));
            if length == 0 {
                return Ok(false);
            }
            // This fails once the upload is refused. The bytes are consumed only afterwards, so that a cancellation
            // while the channel is full loses none.
            let _ = self.chunks.send(Bytes::copy_from_slice(&available[..length])).await;
            input.consume_unpin(length);
            self.left -= length as u64;
        }
        Ok(true)
    }
}

impl Read for Source {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.rest.is_empty() && self.left > 0 {
            let chunk = runtime::block_on(runtime::timeout(UPLOAD_TIMEOUT, self.chunks.recv()));
            let stalled = || io::Error::other(format!("its sender has paused for {UPLOAD_TIMEOUT:?}"));
            // If the client has gone, that must be an error and not the end of the file, which is incomplete.
            self.rest = chunk.ok_or_else(stalled)?.map_err(|_| io::ErrorKind::UnexpectedEof)?;
            self.left -= self.rest.len() as u64;
        }
        let length = into.len().min(self.rest.len());
        self.rest.copy_to_slice(&mut into[..length]);
        Ok(length)
    }
}
