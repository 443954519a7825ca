//! Lets people take part in the chat through this member, without running one of their own.
//!
//! Such a *user* may be a client of the gateway, a guest in a browser, or somebody in another chat that a program
//! relays. As members they would each need links to everybody, and would vote. As users they add nothing but a name.
//!
//! Suppose that Dora connects. [`Users::add`] asks the member's driver to have the leader admit her name, and returns
//! her handle, a [`User`]. The handle reaches the driver through three channels, which all users share:
//!
//! - Her public messages wait in a bounded one. The driver stops reading it while the group cannot take more messages.
//! - Her other commands, such as a private message, have a bounded one of their own, so that they go on meanwhile.
//! - Her end is a notice, in one without a bound, because it is sent by a `Drop`, which cannot wait for room.

use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use async_channel::{Receiver, Sender};
use futures::FutureExt;
use futures::channel::oneshot;
use futures::task::AtomicWaker;
use group::{Delivery, Ended, Member, MsgError, Name, SayError, UserRefusal};
use history::MessageId;
use member::Answer;
use overlay::{PeerId, Unreachable};

use crate::answer::wrong_answer;
use crate::messaging::commands::{Msg, Submit, UserCommand};
use crate::messaging::inbox::{Inbox, PrivateLines};
use crate::notice::{Notice, Notices};

/// The most commands of users that wait for the driver, and also the most of their messages. Further callers wait.
const USER_QUEUE: usize = 256;

/// A user of this member: a person who takes part in the chat, and has no peer of their own. See
/// [`Node::add_user`](crate::Node::add_user).
///
/// Clones are the same user. The user leaves the chat on request, when the last clone is dropped, or with its member.
///
/// ```
/// use futures::StreamExt;
/// use folkmoot::{Config, Node, runtime};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// runtime::block_on(async {
///     let (alice, _) = Node::start(Config::new("alice".parse()?)).await?;
///     let (dora, mut lines) = alice.add_user("dora".parse()?).await?;
///     dora.say("hello from another chat").await?;
///     let show = async {
///         if let Some(line) = lines.next().await {
///             assert_eq!((line.private().from.as_str(), &*line.private().text), ("alice", "hello, dora"));
///             line.accept();
///         }
///     };
///     let (sent, ()) = futures::join!(alice.msg("dora", "hello, dora"), show);
///     assert!(sent?.delivered);
///     dora.leave().await;
///     # alice.leave().await;
///     # Ok(())
/// })
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct User {
    name: Name,
    place: Arc<Place>,
}

/// What the clones of a [`User`] share. Dropping it takes the user out of the chat, and frees the name.
#[derive(Debug)]
struct Place {
    id: PeerId,
    users: Users,
}

/// The sending ends of the users' channels. Unlike a `Node`, it does not keep the member in its group.
#[derive(Clone, Debug)]
pub(crate) struct Users {
    /// The member through which they take part.
    home: PeerId,
    commands: Sender<UserCommand>,
    lines: Sender<Submit>,
    pub(crate) notices: Notices,
}

/// The driver's ends of the users' channels.
#[derive(Debug)]
pub(crate) struct UserInputs {
    pub(crate) commands: Receiver<UserCommand>,
    pub(crate) lines: Receiver<Submit>,
    pub(crate) notices: Receiver<Notice>,
    /// Wakes the driver. One signal for all three channels costs less than waiting for each.
    pub(crate) driver: Arc<AtomicWaker>,
}

impl UserInputs {
    /// Waits until a channel has input. Public messages count only if the driver `takes_lines`, or it would wake for
    /// input that it leaves there.
    pub(crate) async fn filled(&self, takes_lines: bool) {
        poll_fn(|cx| {
            // The waker is registered first, so that input which arrives during the checks still wakes the driver.
            self.driver.register(cx.waker());
            let has_line = takes_lines && !self.lines.is_empty();
            let is_filled = has_line || !self.commands.is_empty() || !self.notices.is_empty();
            if is_filled { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
    }
}

/// Creates both ends of the channels for the users of the member `home`.
pub(crate) fn users(home: PeerId) -> (Users, UserInputs) {
    let (command_sender, commands) = async_channel::bounded(USER_QUEUE);
    let (line_sender, lines) = async_channel::bounded(USER_QUEUE);
    let (notice_sender, notices) = async_channel::unbounded();
    let driver = Arc::new(AtomicWaker::new());
    let notice_sender = Notices::new(notice_sender, driver.clone());
    let users = Users { home, commands: command_sender, lines: line_sender, notices: notice_sender };
    (users, UserInputs { commands, lines, notices, driver })
}

impl User {
    /// Returns the user's identity. [`Event::Message`](crate::Event::Message) and other events name it.
    pub fn id(&self) -> PeerId {
        self.place.id
    }

    /// Returns the name at the admission. It may change: see [`Event::Renamed`](crate::Event::Renamed).
    pub fn name(&self) -> &Name {
        &self.name
    }

    /// Sends a message to everyone in the user's name, as [`Node::say`](crate::Node::say) does for the member.
    ///
    /// # Errors
    ///
    /// Those of [`Node::say`](crate::Node::say), or the user has left.
    pub async fn say(&self, text: &str) -> Result<MessageId, SayError> {
        let (line, said) = Submit::one(self.id(), text)?;
        self.submit(line).await?;
        said.await
    }

    /// Queues a public message for the driver. The outcome comes through the channel in `line`.
    pub(crate) async fn submit(&self, line: Submit) -> Result<(), Ended> {
        self.place.users.lines.send(line).await.map_err(|_| Ended)?;
        self.place.users.notices.wake_driver();
        Ok(())
    }

    /// Sends a private message in the user's name. Resolves when the message is on its way, to a future for its
    /// delivery. So the user's next message need not wait for the receiver.
    ///
    /// # Errors
    ///
    /// There is no such member, the text is empty or too long, or the user or its member has left.
    pub async fn msg(
        &self,
        to: &str,
        text: &str,
    ) -> Result<impl Future<Output = Result<Delivery, Ended>> + Send + use<>, MsgError> {
        let (msg, sent) = Msg::new(self.id(), to, text)?;
        self.place.users.send(UserCommand::Msg(msg)).await?;
        let delivery = sent.await.map_err(|_| Ended)??;
        Ok(delivery.map(|delivery| delivery.map_err(|_| Ended)))
    }

    /// Asks the leader for another name, as [`Node::rename`](crate::Node::rename) does for the member.
    ///
    /// # Errors
    ///
    /// Somebody has the name already, no leader answered within 5 s, or the user's member has left.
    pub async fn rename(&self, name: Name) -> Result<(), UserRefusal> {
        let (reply, renamed) = oneshot::channel();
        self.place.users.send(UserCommand::Rename { user: self.id(), name, reply }).await?;
        let Answer::Renamed(outcome) = renamed.await.map_err(|_| Ended)? else { return Err(wrong_answer().into()) };
        outcome
    }

    /// Returns the members in reach and their users, the oldest first, as far as this peer knows.
    ///
    /// # Errors
    ///
    /// The user's member has left.
    pub async fn members(&self) -> Result<Vec<Member>, Ended> {
        self.place.users.members().await
    }

    /// Leaves the chat. The name is free when the future resolves.
    pub async fn leave(&self) {
        let (reply, left) = oneshot::channel();
        self.place.end(Unreachable::Left, Some(reply));
        // After an error the member has left already.
        let _ = left.await;
    }

    /// Removes the user for a reason that everybody hears.
    #[doc(hidden)]
    pub fn end(&self, why: Unreachable) {
        self.place.end(why, None);
    }
}

impl Place {
    /// Tells the driver that the user is gone. `caller` is answered once the driver has handled that.
    fn end(&self, why: Unreachable, caller: Option<oneshot::Sender<()>>) {
        self.users.notices.send(Notice::Gone { id: self.id, why, caller });
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        // If the user has left already, the driver ignores this second notice.
        self.end(Unreachable::Left, None);
    }
}

impl Users {
    /// Returns a new id for a user who is not a guest.
    pub(crate) fn next_id(&self) -> PeerId {
        chat::Person(rand::random()).user_id(self.home, chat::CLIENT_SERIAL)
    }

    /// Brings a user into the chat, under an id that nobody has had: see [`Node::add_user`](crate::Node::add_user).
    pub(crate) async fn add(&self, id: PeerId, name: Name) -> Result<(User, PrivateLines), UserRefusal> {
        let (inbox, lines) = Inbox::new(self.notices.clone());
        // This exists before the request is sent. If the caller drops this future, its drop takes the user out again,
        // who would otherwise keep the name without anybody behind it.
        let place = Arc::new(Place { id, users: self.clone() });
        let (reply, admitted) = oneshot::channel();
        self.send(UserCommand::Add { id, name, inbox, reply }).await?;
        let name = admitted.await.map_err(|_| Ended)??;
        Ok((User { name, place }, lines))
    }

    /// Returns the members: see [`User::members`].
    pub(crate) async fn members(&self) -> Result<Vec<Member>, Ended> {
        let (reply, members) = oneshot::channel();
        self.send(UserCommand::Members(reply)).await?;
        members.await.map_err(|_| Ended)
    }

    async fn send(&self, command: UserCommand) -> Result<(), Ended> {
        self.commands.send(command).await.map_err(|_| Ended)?;
        self.notices.wake_driver();
        Ok(())
    }

    /// Waits until the member leaves, and takes no more commands.
    pub(crate) async fn closed(&self) {
        self.commands.closed().await;
    }
}

#[cfg(test)]
mod tests {
    use futures::{StreamExt, join};
    use group::NameRefusal;
    use transport::runtime::block_on;

    use super::*;
    use crate::{Config, Event, Node};

    #[test]
    fn a_private_line_is_delivered_once_the_program_accepts_it() {
        block_on(async {
            let (alice, _) = Node::start(Config::new("alice".parse().unwrap())).await.unwrap();
            let (_dora, mut lines) = alice.add_user("dora".parse().unwrap()).await.unwrap();
            for accepts in [true, false] {
                let take = async {
                    let line = lines.next().await.unwrap();
                    if accepts {
                        line.accept();
                    }
                };
                let (sent, ()) = join!(alice.msg("dora", "psst"), take);
                assert_eq!(sent.unwrap().delivered, accepts);
            }
            drop(lines);
            assert!(!alice.msg("dora", "psst").await.unwrap().delivered);
            alice.leave().await;
        });
    }

    #[test]
    fn a_name_is_free_as_soon_as_its_user_has_left() {
        block_on(async {
            let (alice, mut events) = Node::start(Config::new("alice".parse().unwrap())).await.unwrap();
            let name: Name = "dora".parse().unwrap();
            let (dora, _) = alice.add_user(name.clone()).await.unwrap();
            assert_eq!(alice.add_user(name.clone()).await.unwrap_err(), NameRefusal::InUse.into());
            let clone = dora.clone();
            dora.leave().await;
            assert_eq!(clone.say("I am gone").await, Err(Ended.into()));
            let (again, _) = alice.add_user(name.clone()).await.unwrap();
            drop(again);
            let (once_more, _) = alice.add_user(name.clone()).await.unwrap();
            assert_eq!(once_more.members().await.unwrap().len(), 2);
            alice.leave().await;
            let mut joined = 0;
            while let Some(event) = events.next().await {
                joined += usize::from(matches!(event, Event::Joined { name: who, .. } if who == name));
            }
            assert_eq!(joined, 3);
        });
    }
}
