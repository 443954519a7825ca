//! The commands whose bytes travel on the connection, so that the member needs no access to the client's files.

use std::io::{self, Read};
use std::time::Duration;

use async_channel::{Receiver, Sender};
use bytes::{Buf as _, Bytes};
use chat::file::CHUNK_BYTES;
use folkmoot::{FileError, Node, SentFile};
use futures::{AsyncBufRead, AsyncBufReadExt as _, StreamExt as _};
use transport::runtime;

use crate::command::json::{Object, Wishes, answer, failure, outcome};
use crate::command::wire::{BackedUp, Chunk, Kind, Progress, Transferred};
use crate::command::{CommandError, Reply, Streamed, backup, resolve_file};

/// The longest silence within an upload. Meanwhile it holds one of the member's few turns to write a file.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(30);

/// Something for the client that comes before the answer.
pub(super) enum Piece {
    /// The request for the bytes of an upload.
    Continue,
    Progress(Progress),
    /// The next bytes of so many in all.
    Chunk(Bytes, u64),
}

/// The connection's end of a command under way.
pub(super) struct Transfer {
    wishes: Wishes,
    pub(super) pieces: Receiver<Piece>,
    pub(super) intake: Intake,
}

/// The bytes of an upload that the client has yet to write.
pub(super) struct Intake {
    left: u64,
    chunks: Sender<Bytes>,
}

/// The same bytes, for a thread that may block.
struct Source {
    left: u64,
    chunks: Receiver<Bytes>,
    rest: Bytes,
}

/// Begins a command. Dropping the future, which yields the answer, cancels it.
pub(super) fn begin(command: Streamed, wishes: Wishes, node: &Node) -> (Transfer, impl Future<Output = String>) {
    let ((sender, pieces), (chunks, received)) = (async_channel::bounded(1), async_channel::bounded(1));
    let left = if let Streamed::Upload { size, .. } = command { size } else { 0 };
    let transfer = Transfer { wishes: wishes.clone(), pieces, intake: Intake { left, chunks } };
    if let Streamed::Upload { .. } = command {
        let _ = sender.try_send(Piece::Continue);
    }
    let answered = async move {
        let line = match command {
            Streamed::Upload { name, size, room } => {
                let sent = node
                    .speaker()
                    .in_room(room.as_deref())
                    .send_file(&name, size, Source { left, chunks: received, rest: Bytes::new() })
                    .await;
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

async fn download(node: &Node, given: &str, offset: u64, pieces: &Sender<Piece>) -> Result<Transferred, CommandError> {
    let file = resolve_file(node, given).await?;
    let mut download = node.archive().fetch_range(file, move |size| offset.min(size)..size).await?;
    let size = download.size();
    while let Some(chunk) = download.next().await {
        let _ = pieces.send(Piece::Chunk(chunk?, size)).await;
    }
    Ok(Transferred { size })
}

async fn back_up(node: &Node, pieces: Sender<Piece>) -> Result<BackedUp, CommandError> {
    let directory = node.details().await?.disk.ok_or(CommandError::NoDisk)?.path;
    let vouched = node.doctor().catch_up().await?;
    let is_unready = node.unready().await?.is_some_and(|why| why != folkmoot::Unready::MissingFiles);
    node.archive().flush().await?;
    let wanted = node.status().await?.confirmed;
    let report = |progress| _ = pieces.try_send(Piece::Progress(progress));
    let mut made = backup::make(node, directory, wanted, vouched, report).await?;
    let work = move || -> Result<_, Box<dyn std::error::Error + Send + Sync>> {
        let size = made.file.metadata()?.len();
        loop {
            let mut chunk = Vec::with_capacity(CHUNK_BYTES);
            if made.file.by_ref().take(CHUNK_BYTES as u64).read_to_end(&mut chunk)? == 0 {
                let folkmoot::backup::Contents { omitted, confirmed, lacks_facts, current, .. } = made.contents;
                let behind = is_unready || confirmed < wanted;
                return Ok(BackedUp {
                    behind,
                    current,
                    lacks_facts,
                    omitted: Some(omitted),
                    confirmed,
                    transferred: Transferred { size },
                });
            }
            pieces.send_blocking(Piece::Chunk(chunk.into(), size)).map_err(|_| "the client has gone")?;
        }
    };
    let made = runtime::spawn_blocking(work).await.map_err(FileError::Thread)?;
    made.map_err(|failed| CommandError::Backup(failed.to_string()))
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
            self.rest = chunk.ok_or_else(stalled)?.map_err(|_| io::ErrorKind::UnexpectedEof)?;
            self.left -= self.rest.len() as u64;
        }
        let length = into.len().min(self.rest.len());
        self.rest.copy_to_slice(&mut into[..length]);
        Ok(length)
    }
}
