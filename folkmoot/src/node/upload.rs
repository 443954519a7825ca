//! Stores a file at this member and at others, before a message announces it.
//!
//! A message must not offer a file that nobody can fetch. So when Ana sends a photo, [`Stored::store`] first takes
//! these steps:
//!
//! 1. It checks the size, the room and the message replied to, so that a mistake fails before any byte is read.
//! 2. It reserves the space, which counts against Ana's quota if she is a guest.
//! 3. It reads the photo into this member's store, and has other members copy it.
//!
//! The caller then sends the message, and calls [`Stored::finish`]. If it fails or gives up at any point before that,
//! the drop of the reservation frees the space again.

use std::io::Read;

use chat::file::{Attachment, FileName};
use chat::{FileId, MessageKey, Person, Stage};
use history::MessageId;

use super::Node;
use super::progress::Progress;
use crate::notice::{Notice, Notices};
use crate::transfer::files::FileError;

/// What is known about a file before it is read.
#[derive(Clone, Copy, Debug)]
pub struct Offer<'a> {
    /// Who sends it.
    pub author: Person,
    /// Its file name.
    pub name: &'a str,
    /// Its size in bytes.
    pub size: u64,
    /// The message that it answers.
    pub reply_to: Option<MessageId>,
    /// The key by which a repeated upload is recognised.
    pub key: Option<MessageKey>,
    /// The room that it goes to, unless that follows from `reply_to`.
    pub room: Option<&'a str>,
}

/// A stored file. If this is dropped before a message [has announced it](Self::finish), all members free its space.
#[derive(Debug)]
pub struct Stored {
    /// What its message will carry.
    pub file: Attachment,
    /// The text of its message. Its room was open when the upload began.
    pub text: String,
    /// The number of members that hold it.
    pub copies: usize,
    reservation: Reservation,
}

/// An upload that the member knows of. Its drop tells the member whether a message has announced the file.
#[derive(Debug)]
struct Reservation {
    number: u64,
    is_announced: bool,
    notices: Notices,
}

impl Stored {
    /// Stores a file at this member, and has others copy it. `reports` asks for updates about the progress.
    pub async fn store(
        node: &Node,
        Offer { author, name, size, reply_to, key, room }: Offer<'_>,
        source: impl Read + Send + 'static,
        reports: bool,
    ) -> Result<Self, FileError> {
        let files = &node.shared.files;
        let name = FileName::from(name.to_owned());
        let notices = node.users.notices.clone();
        files.check(size)?;
        let mut replied_to = None;
        if let Some(id) = reply_to {
            let archive = node.archive();
            let line = archive.if_current(archive.find_as_sent(id)).await?.ok_or(FileError::UnknownReply(id))?;
            replied_to = Some(line.message.text);
        }
        let rooms = if room.is_some() { node.rooms().current().await? } else { node.rooms().known() };
        let label = rooms.compose("", room, replied_to.as_deref())?;
        let has_expired = || {
            let files = files.clone();
            move |id: FileId| files.has_expired(id)
        };
        let expired = has_expired();
        let reserve = node.call(move |cx| {
            let number = rand::random();
            let reserved = cx.member.chat_mut().begin_upload(number, author, size, key, expired, cx.now);
            reserved.map(|()| Reservation { number, is_announced: false, notices })
        });
        let reservation = reserve.await??;
        let progress = reports.then(|| Progress::new(node, name.as_str().into()));
        let report = |stage| {
            let progress = progress.clone();
            move |done| progress.iter().for_each(|progress| progress.report(stage, done, size))
        };
        // This runs on the transfer's thread even if the caller has gone, so the member always learns which file to
        // free.
        let stored = move |file: Attachment| {
            reservation.notices.send(Notice::Uploaded(reservation.number, file.id));
            Self { text: label + &file.text(), file, copies: 1, reservation }
        };
        let mut stored = files.import((name, size), source, report(Stage::Reading), stored).await?;
        let number = stored.reservation.number;
        let file = stored.file.id;
        let progress = Box::new(report(Stage::Copying));
        let replicated = node.ask(move |cx, caller| {
            // If the caller has gone, the driver may have ended this upload already.
            if !caller.is_canceled() {
                cx.outputs.replies.await_copies(number, progress, caller);
                cx.member.file_copies().replicate(number, file, size, cx.now);
            }
        });
        stored.copies = replicated.await?;
        // A guest may have used up their quota through other members meanwhile.
        let expired = has_expired();
        node.call(move |cx| cx.member.chat().check_upload(number, file, expired, cx.now)).await??;
        // The count includes this member's copy, which may have been discarded or have expired meanwhile.
        stored.copies -= usize::from(!files.has(file));
        if stored.copies == 0 {
            return Err(FileError::Unavailable(file));
        }
        Ok(stored)
    }

    /// Notes that a message brings the file.
    pub fn finish(mut self) {
        self.reservation.is_announced = true;
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.notices.send(Notice::UploadEnded(self.number, self.is_announced));
    }
}
