//! The commands of the application and of users.

use std::iter::Peekable;
use std::vec;

use chat::{Annotation, Chat};
use futures::channel::oneshot;
use group::{Delivery, Ended, Group, Member, MsgError, Name, Now, SayError, UserRefusal, text};
use history::MessageId;
use overlay::PeerId;

use super::replies::{Replies, Said};
use crate::inbox::Inbox;

/// Lines to everyone, one after the other. They wait while links are congested, as casts do, or while the backlog is
/// full.
#[derive(Debug)]
pub(crate) struct Submit {
    /// The user that says them: the member itself, or another one of its users.
    author: PeerId,
    texts: vec::IntoIter<String>,
    /// The annotation of a single line.
    annotation: Option<Box<Annotation>>,
    /// The lines that are said already.
    said: Vec<MessageId>,
    reply: oneshot::Sender<Said>,
}

/// A line to one member.
#[derive(Debug)]
pub(crate) struct Msg {
    /// The user that says it, as for a line to everyone.
    pub(super) author: PeerId,
    pub(super) to: String,
    pub(super) text: String,
    pub(super) reply: oneshot::Sender<Sent>,
}

/// The answer about a private line on its way, with the channel for its delivery.
pub(super) type Sent = Result<oneshot::Receiver<Delivery>, MsgError>;

/// A command of a user.
#[derive(Debug)]
pub(crate) enum UserCommand {
    Add { id: PeerId, name: Name, inbox: Inbox, reply: oneshot::Sender<Result<Name, UserRefusal>> },
    Msg(Msg),
    Rename { user: PeerId, name: Name, reply: oneshot::Sender<Result<(), UserRefusal>> },
    Members(oneshot::Sender<Vec<Member>>),
}

/// The most lines that wait together. They have no more text than a single line may have.
const MAX_TOGETHER: usize = 1000;

/// Takes the next texts that may wait together. Stops before one that cannot be said.
pub(crate) fn take_together(texts: &mut Peekable<vec::IntoIter<String>>) -> Vec<String> {
    let (mut taken, mut bytes) = (Vec::new(), 0);
    let fits = |text: &String, taken: usize, bytes: usize| {
        taken < MAX_TOGETHER && bytes + text.len() <= text::MAX_TEXT_BYTES && text::check(text).is_ok()
    };
    while let Some(text) = texts.next_if(|text| fits(text, taken.len(), bytes)) {
        bytes += text.len();
        taken.push(text);
    }
    taken
}

impl Submit {
    /// Creates lines of checked length, and the channel for their outcome.
    pub(crate) fn new(author: PeerId, texts: Vec<String>) -> (Self, oneshot::Receiver<Said>) {
        let (reply, outcome) = oneshot::channel();
        (
            Self { author, said: Vec::with_capacity(texts.len()), texts: texts.into_iter(), annotation: None, reply },
            outcome,
        )
    }

    /// Creates a single line, and a future for its outcome.
    ///
    /// # Errors
    ///
    /// The text is empty or too long.
    pub(crate) fn one(
        author: PeerId,
        text: &str,
    ) -> Result<(Self, impl Future<Output = Result<MessageId, SayError>> + Send + use<>), SayError> {
        text::check(text)?;
        let (line, outcome) = Self::new(author, vec![text.to_owned()]);
        let id = async {
            let (said, outcome) = outcome.await.map_err(|_| Ended)?;
            outcome.and_then(|()| said.first().copied().ok_or(Ended.into()))
        };
        Ok((line, id))
    }

    pub(crate) fn annotated(self, annotation: Annotation) -> Self {
        Self { annotation: (annotation != Annotation::default()).then(|| annotation.into()), ..self }
    }

    /// Passes lines on to the group until its backlog is full. Then it returns those that are left, if their caller
    /// still waits. Otherwise it notes the answer for the caller.
    pub(super) fn run(mut self, group: &mut Group, chat: &Chat, replies: &mut Replies, now: Now) -> Option<Self> {
        while let Some(text) = self.texts.next() {
            let said = match self.annotation.take() {
                None => group.say(self.author, text, now),
                Some(annotation) => match chat.original(&annotation) {
                    Some(original) => Ok(original),
                    None => group.say_annotated(self.author, text, (Annotation::TAG, &annotation.encode()), now),
                },
            };
            match said {
                Ok(id) => self.said.push(id),
                Err(error) => {
                    replies.note_said(self.reply, (self.said, Err(error)));
                    return None;
                }
            }
            if !group.has_room() && self.texts.len() > 0 {
                return Some(self).filter(|rest| !rest.reply.is_canceled());
            }
        }
        replies.note_said(self.reply, (self.said, Ok(())));
        None
    }

    /// Tells the caller that the lines which are left will not be said.
    pub(super) fn end(self) {
        let _ = self.reply.send((self.said, Err(Ended.into())));
    }
}

impl Msg {
    /// Creates a private line, and the channel for its answer.
    ///
    /// # Errors
    ///
    /// The text is empty or too long.
    pub(crate) fn new(author: PeerId, to: &str, text: &str) -> Result<(Self, oneshot::Receiver<Sent>), MsgError> {
        text::check(text)?;
        let (reply, sent) = oneshot::channel();
        Ok((Self { author, to: to.to_owned(), text: text.to_owned(), reply }, sent))
    }

    /// Passes the line on to the group. Returns the answer with its caller.
    pub(super) fn run(self, group: &mut Group, replies: &mut Replies, now: Now) -> (oneshot::Sender<Sent>, Sent) {
        let id = group.msg(self.author, &self.to, self.text, now);
        (self.reply, id.map(|id| replies.await_delivery(id)))
    }
}
