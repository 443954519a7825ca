//! The requests to send a message or to manage a user, on their way to the member's driver.
//!
//! Only the driver may touch the member, so other tasks put a request into a channel, along with a channel for the
//! answer. When Ana's program calls `Node::say("hi")`, that is a [`Submit`] with one text. The driver runs it, and
//! answers with the message's id.
//!
//! A `Submit` may also have many texts, which spares `Node::say_all` a round trip for each. If the backlog of
//! unconfirmed messages fills up halfway, the `Submit` keeps its turn, and the driver runs the rest later.

use std::iter::Peekable;
use std::vec;

use chat::Annotation;
use futures::channel::oneshot;
use group::{Delivery, Ended, Member, MsgError, Name, Now, SayError, UserRefusal, text};
use history::MessageId;
use member::Answer;
use overlay::PeerId;

use crate::messaging::inbox::Inbox;

/// The answer about messages to everyone: those that were sent, and the error of the next one, if any.
type Said = (Vec<MessageId>, Result<(), SayError>);

/// Messages to everyone, one after the other. They wait while links are congested, as casts do, or while the backlog is
/// full.
#[derive(Debug)]
pub(crate) struct Submit {
    /// The user that sends them: the member itself, or another one of its users.
    author: PeerId,
    texts: vec::IntoIter<String>,
    /// The annotation of a single message.
    annotation: Option<Box<Annotation>>,
    /// The messages that are sent already.
    said: Vec<MessageId>,
    reply: oneshot::Sender<Said>,
}

/// A message to one member.
#[derive(Debug)]
pub(crate) struct Msg {
    /// The user that sends it, as for a message to everyone.
    pub(crate) author: PeerId,
    pub(crate) to: String,
    pub(crate) text: String,
    pub(crate) reply: oneshot::Sender<Sent>,
}

/// The answer about a private message on its way, with the channel for its delivery.
type Sent = Result<oneshot::Receiver<Delivery>, MsgError>;

/// A command of a user: somebody who chats through this member without being one.
#[derive(Debug)]
pub(crate) enum UserCommand {
    Add { id: PeerId, name: Name, inbox: Inbox, reply: oneshot::Sender<Result<Name, UserRefusal>> },
    Msg(Msg),
    Rename { user: PeerId, name: Name, reply: oneshot::Sender<Answer> },
    Members(oneshot::Sender<Vec<Member>>),
}

/// The most messages in one [`Submit`]. Together they have no more text than a single message may have, so the bound on
/// the queue of requests also bounds its memory.
const MAX_TOGETHER: usize = 1000;

/// Takes the texts for the next [`Submit`]. It stops before an invalid text, so the result is empty if that comes
/// first.
pub(crate) fn take_together(texts: &mut Peekable<vec::IntoIter<String>>) -> Vec<String> {
    let mut taken = Vec::new();
    let mut bytes = 0;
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
    /// Creates messages of checked length, and the channel for their outcome.
    pub(crate) fn new(author: PeerId, texts: Vec<String>) -> (Self, oneshot::Receiver<Said>) {
        let (reply, outcome) = oneshot::channel();
        (
            Self { author, said: Vec::with_capacity(texts.len()), texts: texts.into_iter(), annotation: None, reply },
            outcome,
        )
    }

    /// Creates a single message if its text is valid, and a future for its outcome.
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

    /// Adds what a single message replies to, its key and its file. An empty annotation is left out.
    pub(crate) fn annotated(self, annotation: Annotation) -> Self {
        Self { annotation: (annotation != Annotation::default()).then(|| annotation.into()), ..self }
    }

    /// Passes the messages on to the member, until one fails. Returns `None` if its backlog is full before the last,
    /// and must then be called again once there is room.
    pub(crate) fn run(&mut self, member: &mut member::Member, now: Now) -> Option<Result<(), SayError>> {
        while let Some(text) = self.texts.next() {
            match member.say(self.author, text, self.annotation.take().as_deref(), now) {
                Ok(id) => self.said.push(id),
                Err(error) => return Some(Err(error)),
            }
            if !member.group().has_room() && self.texts.len() > 0 {
                return None;
            }
        }
        Some(Ok(()))
    }

    /// Returns false if the caller has stopped waiting.
    pub(crate) fn is_awaited(&self) -> bool {
        !self.reply.is_canceled()
    }

    /// Tells the caller which messages were sent, and the error of the next one, if any.
    pub(crate) fn finish(self, outcome: Result<(), SayError>) {
        let _ = self.reply.send((self.said, outcome));
    }
}

impl Msg {
    /// Creates a private message if its text is valid, and the channel for its answer.
    pub(crate) fn new(author: PeerId, to: &str, text: &str) -> Result<(Self, oneshot::Receiver<Sent>), MsgError> {
        text::check(text)?;
        let (reply, sent) = oneshot::channel();
        Ok((Self { author, to: to.to_owned(), text: text.to_owned(), reply }, sent))
    }
}
