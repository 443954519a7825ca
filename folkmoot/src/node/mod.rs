//! [`Node`], the handle through which a program uses its running member.
//!
//! The member itself belongs to one task, the driver, and there is no lock around it. So a `Node` holds little more
//! than channels to that task. `Node::leader`, for example, sends it a closure that reads the leader, and waits for the
//! result. The private methods at the end of this file are the ways to do that: `call` for a result that is there at
//! once, and `ask` and its variants for one that comes later.
//!
//! Chat messages and casts go their own ways, so that they can wait for a congested link while calls go on. When the
//! last clone is dropped, the channels close, and the member leaves.
//!
//! This file has the basic chat and the log. Each submodule adds the methods of one subject, and `start` creates a
//! `Node`.

mod archive;
mod builder;
mod claim;
mod decide;
pub(crate) mod devices;
mod doctor;
mod durability;
mod file_space;
mod hooks;
mod inspect;
mod jobs;
mod lead;
mod lobby;
mod locks;
pub(crate) mod lost_files;
pub(crate) mod people;
mod periods;
mod progress;
mod removal;
mod rooms;
mod sign_ins;
mod speaker;
mod start;
pub(crate) mod unnumbered;
mod unseen;
pub(crate) mod upload;
pub(crate) mod visitor;
mod voters;

use std::any::Any;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use async_channel::Sender;
use bytes::Bytes;
use futures::channel::oneshot;
use group::layer::RequestNumber;
use group::{
    AppendError, CastError, Delivery, Ended, Entry, Group, HistoryError, Leader, LeaderError, Member, Members,
    MsgError, Name, Now, SayError, TakeoverError, UserRefusal, text,
};
use history::{Index, MessageId};
use member::Answer;
use overlay::{Address, PeerId};
use transport::Mesh;

pub use self::archive::Archive;
pub use self::builder::Builder;
pub use self::claim::{Claim, Turn};
pub use self::durability::ChangeError;
pub use self::file_space::{FileSpace, HeldFile};
pub use self::hooks::Hooks;
pub use self::lobby::Lobby;
pub use self::rooms::Rooms;
pub use self::speaker::{PostError, SentFile, Speaker};
use crate::admission::access::Access;
use crate::answer::wrong_answer;
use crate::driver::{Call, Context, Shared};
use crate::events::Events;
use crate::messaging::cast::Casts;
use crate::messaging::commands::{Msg, Submit, UserCommand, take_together};
use crate::messaging::inbox::PrivateLines;
use crate::messaging::user::{User, Users};
use crate::settings::config::Config;
use crate::settings::error::StartError;
use crate::transfer::exchange::Exchange;

/// The most entries in one answer.
const MAX_ENTRIES: usize = 10_000;

/// A running member. Clones are the same member.
///
/// **Call [`leave`](Self::leave) and wait for it before your program ends**, for example on SIGTERM. Dropping the last
/// clone only begins the departure, on a thread in the background. If the process ends first, as it does when `main`
/// returns, the others see a crash: the work pauses until the lease has run out, and a voter takes its seat along.
#[derive(Clone, Debug)]
pub struct Node {
    about: Arc<About>,
    calls: Sender<Call>,
    /// The channel of the member's own chat messages.
    lines: Sender<Submit>,
    users: Users,
    casts: Arc<Casts>,
    /// The links to the other members.
    mesh: Mesh,
    shared: Shared,
}

/// The facts about a member that do not change while it runs.
#[derive(Debug)]
struct About {
    id: PeerId,
    name: Name,
    address: Address,
    gateway: Option<SocketAddr>,
    group: String,
    admitted_with: Vec<Member>,
    /// True if the member was started as an [observer](Builder::observer).
    is_observer: bool,
    /// The age at which the member [deletes its copies of files](Builder::file_expiry).
    file_expiry: Option<Duration>,
}

impl Node {
    /// The most bytes of one cast.
    pub const MAX_CAST_BYTES: usize = group::MAX_CAST_BYTES;

    /// The most bytes of a program's own entry.
    pub const MAX_ENTRY_BYTES: usize = group::MAX_ENTRY_BYTES;

    /// The most bytes of a program's own request, and of its answer.
    pub const MAX_REQUEST_BYTES: usize = group::MAX_REQUEST_BYTES;

    /// The most bytes of the name of a program's own request.
    pub const MAX_REQUEST_NAME_BYTES: usize = group::MAX_REQUEST_NAME_BYTES;

    /// The most names of programs' own requests that one member serves.
    pub const MAX_REQUEST_NAMES: usize = group::MAX_REQUEST_NAMES;

    /// Starts a member. Resolves when the group admits it, or when it leads a group of its own. If you drop the future,
    /// the attempt ends.
    ///
    /// The first events are the member's own [`Event::Joined`](crate::Event::Joined), then
    /// [`Event::Leader`](crate::Event::Leader).
    ///
    /// # Errors
    ///
    /// A setting makes no sense, a port or the data directory is not usable, or the leader refuses the name. It is also
    /// an error if nobody admits the member in time. No part of it keeps running.
    pub async fn start(config: Config) -> Result<(Self, Events), StartError> {
        Self::builder(config).start().await
    }

    /// Prepares a start with settings that [`Config`] does not have.
    pub fn builder(config: Config) -> Builder {
        Builder::new(config)
    }

    /// Returns this member's identity.
    pub fn id(&self) -> PeerId {
        self.about.id
    }

    /// Returns the name at the admission. It may change: see [`Event::Renamed`](crate::Event::Renamed).
    pub fn name(&self) -> &Name {
        &self.about.name
    }

    /// Returns the best address for others to dial now. It can change if this member listens on `0.0.0.0` or `::`.
    pub fn current_address(&self) -> Address {
        self.mesh.addresses().swap_remove(0)
    }

    /// Returns the address that others dial, as of the start.
    pub fn address(&self) -> &Address {
        &self.about.address
    }

    /// Returns the port on which the member listens for other members. The address that others dial may have another.
    pub fn port(&self) -> u16 {
        self.mesh.port()
    }

    /// Returns the address for clients of the byte protocol, if there is a gateway.
    pub fn gateway(&self) -> Option<SocketAddr> {
        self.about.gateway
    }

    /// Returns the group's name.
    pub fn group(&self) -> &str {
        &self.about.group
    }

    /// Returns the control of who may join through this member.
    pub fn access(&self) -> Access<'_> {
        Access::new(&self.mesh, self.group())
    }

    /// Returns this member as the author of replies, retractions, waiting messages and files.
    pub fn speaker(&self) -> Speaker<'_> {
        Speaker::new(self)
    }

    /// Returns the history with its replies and files.
    pub fn archive(&self) -> Archive<'_> {
        Archive(self)
    }

    /// Returns the control of the guests, who take part in browsers.
    pub fn lobby(&self) -> Lobby<'_> {
        Lobby(self)
    }

    /// Returns the control of the incoming webhooks.
    pub fn hooks(&self) -> Hooks<'_> {
        Hooks(self)
    }

    /// Returns the requests between this member and the others.
    #[doc(hidden)]
    pub fn exchange(&self) -> &Arc<Exchange> {
        &self.shared.exchange
    }

    /// Dials another address to join through. If a group of the same name and secret is there, the two become one.
    pub fn add_leader(&self, address: Address) {
        self.mesh.add_seed(address);
    }

    /// Stops dialling an address to join through. Links that are up stay.
    pub fn remove_leader(&self, address: &Address) {
        self.mesh.remove_seed(address);
    }

    /// Records that the secret in use follows a `replaced` one and all that the group knows, so that no laptop goes
    /// back.
    #[doc(hidden)]
    pub async fn record_secret(&self, replaced: Option<secure::SecretId>) -> Result<(), Ended> {
        let secret = self.mesh.secrets().first().id();
        self.call(move |cx| cx.member.record_secret(secret.0, replaced.map(|id| id.0), cx.now)).await
    }

    /// Returns the members at the moment of admission, this one included, the oldest first.
    pub fn admitted_with(&self) -> &[Member] {
        &self.about.admitted_with
    }

    /// Sends a message to everyone: at once to all reachable members, and to the others as soon as they are reachable.
    ///
    /// Resolves when the message is on its way; [`Event::Confirmed`](crate::Event::Confirmed) follows when it has its
    /// index. The call waits while some member's queue is full, for `timeout` at most. It also waits while this
    /// member's backlog of unconfirmed messages is full (1,000 messages or 1 MiB; without a quorum, 10,000 or 4 MiB).
    ///
    /// # Errors
    ///
    /// The text is empty or longer than 65,535 bytes, or the member has left. Without a quorum, a full backlog is an
    /// error as well. Nobody received any of the text.
    pub async fn say(&self, text: &str) -> Result<MessageId, SayError> {
        let (line, said) = Submit::one(self.id(), text)?;
        self.lines.send(line).await.map_err(|_| Ended)?;
        said.await
    }

    /// Says many messages in their order, at less cost than a call of [`say`](Self::say) for each. Returns the messages
    /// that were said. An error is that of the next message, and no later one was said either.
    ///
    /// If you drop the future, up to 1,000 more messages may still be said.
    pub async fn say_all(&self, texts: Vec<String>) -> (Vec<MessageId>, Result<(), SayError>) {
        let mut said = Vec::with_capacity(texts.len());
        let mut texts = texts.into_iter().peekable();
        loop {
            let together = take_together(&mut texts);
            // Either all texts are sent, or the next one is invalid, and the check gives its error.
            if together.is_empty() {
                let outcome = texts.next().map_or(Ok(()), |text| text::check(&text));
                return (said, outcome.map_err(SayError::from));
            }
            let (lines, answer) = Submit::new(self.id(), together);
            let answer = if self.lines.send(lines).await.is_ok() { answer.await.ok() } else { None };
            let (more, outcome) = answer.unwrap_or_else(|| (Vec::new(), Err(Ended.into())));
            said.extend(more);
            if outcome.is_err() {
                return (said, outcome);
            }
        }
    }

    /// Appends a program's own entry to the group's history: bytes, and a number for their kind. Resolves to its index
    /// when it is confirmed, however long that takes. Every member gets all entries once and in the same order, as
    /// [`Event::Entry`](crate::Event::Entry). The entry stays on its way even if you drop the future.
    ///
    /// # Errors
    ///
    /// The entry is too long, the backlog is full, or the member has left. After a long absence the member may learn
    /// that the entry is confirmed, but not its index: [`AppendError::Unplaced`].
    ///
    /// With fixed voters, an entry that still waits when this member gives up its history after a takeover is dropped.
    /// The error is then [`AppendError::Dropped`], or [`AppendError::Unknown`]
    /// if this member cannot tell whether the takeover has kept it.
    pub async fn append(&self, kind: u16, bytes: Bytes) -> Result<Index, AppendError> {
        if bytes.len() > Self::MAX_ENTRY_BYTES {
            return Err(AppendError::TooLong(bytes.len()));
        }
        self.ask(move |cx, reply| match cx.member.group_mut().append(kind, bytes, cx.now) {
            Ok(id) => cx.outputs.replies.await_entry(id, reply),
            Err(full) => drop(reply.send(Err(full.into()))),
        })
        .await?
    }

    /// Returns programs' own entries from an index on, in order: at most `most`, and at most 10,000.
    ///
    /// # Errors
    ///
    /// The entries are no longer in memory, the disk cannot return them, or the member has left.
    pub async fn entries(&self, from: Index, most: usize) -> Result<Vec<Entry>, HistoryError> {
        let most = most.min(MAX_ENTRIES);
        self.ask(move |cx, reply| cx.entries(from, most, reply)).await?
    }

    /// Waits until this member has confirmed the history up to an index. Later reads are at least as new. The index
    /// comes from another member, or from [`append`](Self::append).
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn applied(&self, index: Index) -> Result<(), Ended> {
        self.ask(move |cx, reply| cx.outputs.replies.await_index(index, reply)).await
    }

    /// Goes on without voters that cannot be reached, for a person who knows that they are dead. `lost` must name
    /// exactly these. If they live, the messages that they confirm meanwhile lose their indexes when they are back.
    ///
    /// # Errors
    ///
    /// There is a quorum, another member leads, or `lost` does not name exactly the missing voters. Or this member is
    /// unable to take over, for example while [disks are lacking](Self::disks_lacking).
    pub async fn takeover(&self, lost: Vec<String>) -> Result<(), TakeoverError> {
        self.call(move |cx| cx.member.lost_voters().takeover(&lost, cx.now)).await?
    }

    /// Sends a private message to one member. Resolves when the receiver's peer has acknowledged it. It also resolves
    /// when the message is known to be lost, or after 5 s, when that is likely.
    ///
    /// # Errors
    ///
    /// There is no such member, the text is empty or too long, or this member has left.
    pub async fn msg(&self, to: &str, text: &str) -> Result<Delivery, MsgError> {
        let (msg, sent) = Msg::new(self.id(), to, text)?;
        self.calls.send(Call::AsUser(UserCommand::Msg(msg))).await.map_err(|_| Ended)?;
        Ok(sent.await.map_err(|_| Ended)??.await.map_err(|_| Ended)?)
    }

    /// Asks the leader for another name. Everybody gets [`Event::Renamed`](crate::Event::Renamed). The member's next
    /// run begins with the name of its [`Config`] again.
    ///
    /// # Errors
    ///
    /// Somebody has the name already, no leader answered within 5 s, or this member has left.
    pub async fn rename(&self, name: Name) -> Result<(), UserRefusal> {
        let user = self.id();
        let asked = self.ask_group(move |group, id, now| group.rename(id, user, name, now));
        let Answer::Renamed(outcome) = asked.await? else { return Err(wrong_answer().into()) };
        outcome
    }

    /// Sends bytes to every reachable member, at most once. No member keeps them: this is for programs that want speed
    /// and no history. The casts of one member arrive in order, but a message may overtake them.
    ///
    /// The call waits while a member's queue is full, for `timeout` at most. Then the transport closes that link.
    ///
    /// # Errors
    ///
    /// The bytes exceed [`Node::MAX_CAST_BYTES`], or the member has left.
    pub async fn cast(&self, bytes: Bytes) -> Result<(), CastError> {
        if bytes.len() > Self::MAX_CAST_BYTES {
            return Err(CastError::TooLong(bytes.len()));
        }
        Ok(self.casts.push(&bytes).await?)
    }

    /// Asks the leader for the list of members.
    ///
    /// # Errors
    ///
    /// No leader answered within 5 s, or this member has left.
    pub async fn members(&self) -> Result<Members, LeaderError> {
        let asked = self.ask_group(move |group, id, now| group.request_members(id, now));
        let Answer::Members(members) = asked.await? else { return Err(wrong_answer().into()) };
        members
    }

    /// Returns the leader, as far as this peer knows.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn leader(&self) -> Result<Option<Leader>, Ended> {
        self.call(|cx| cx.member.group().recorded_leader()).await
    }

    /// Returns the last 20 leaders, the present one at the end. The log keeps them, so every member has the same list.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn leaders(&self) -> Result<Vec<Leader>, Ended> {
        self.call(|cx| cx.member.group().leaders()).await
    }

    /// Brings a user into the chat: a person who takes part through this member, and has no peer of their own. A bridge
    /// to another chat adds one for each person there, and the gateway one for each client.
    ///
    /// All members see the user join and leave, like any member. It has no part in elections, and no vote. Private
    /// messages to it come with the stream. If this member dies, its users leave the chat. [`User`] has an example.
    ///
    /// # Errors
    ///
    /// A member has the name already, the group has as many users as it can hold, or this member has left. It is also
    /// an error if no leader answers within 5 s.
    pub async fn add_user(&self, name: Name) -> Result<(User, PrivateLines), UserRefusal> {
        self.users.add(self.users.next_id(), name).await
    }

    /// Returns the members in reach and their users, the oldest first, as far as this peer knows. The list contains all
    /// changes whose events are out.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn present(&self) -> Result<Vec<Member>, Ended> {
        self.users.members().await
    }

    /// Returns another stream of events, for a further front end. It begins with the next event.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn subscribe(&self) -> Result<Events, Ended> {
        self.call(|cx| cx.outputs.readers.subscribe()).await
    }

    /// Leaves the group. The stream of events ends with [`Event::Bye`](crate::Event::Bye).
    ///
    /// That usually takes less than 2 s. A [fixed voter](Builder::voters) stays until a spare has taken its seat, if
    /// there is one, and is gone within 8 s. A leader hands over first, for which it waits until its
    /// [guards](Self::leading) are dropped or have expired, and for [running requests](Self::handle_requests). With a
    /// long [`stop_after`](Builder::stop_after) that may take longer.
    pub async fn leave(&self) {
        // After an error the member has left already.
        let _ = self
            .ask(move |cx, reply| {
                cx.outputs.replies.await_end(reply);
                cx.member.leave(cx.now);
            })
            .await;
    }

    // The next four functions have about a hundred callers, so they only box their closure. If they were `async`, the
    // compiler would generate a state machine for each caller.

    /// Runs a closure on the driver and returns its result.
    fn call<T: Send + 'static>(
        &self,
        call: impl FnOnce(Context<'_>) -> T + Send + 'static,
    ) -> impl Future<Output = Result<T, Ended>> {
        // The result travels in a box too, so that all types of result share the code of one channel.
        unbox(self.ask(|cx, reply: oneshot::Sender<AnyResult>| drop(reply.send(Box::new(call(cx))))))
    }

    /// Starts a numbered request and waits for its answer.
    fn ask_member(
        &self,
        start: impl FnOnce(&mut member::Member, RequestNumber, Now) + Send + 'static,
    ) -> impl Future<Output = Result<Answer, Ended>> {
        self.ask(move |cx, reply| start(cx.member, cx.outputs.replies.add(reply), cx.now))
    }

    /// Like [`ask_member`](Self::ask_member), for a request that the group answers by itself.
    fn ask_group(
        &self,
        start: impl FnOnce(&mut Group, RequestNumber, Now) + Send + 'static,
    ) -> impl Future<Output = Result<Answer, Ended>> {
        self.ask_member(|member, request, now| start(member.group_mut(), request, now))
    }

    /// Runs a closure on the driver and waits for its reply, which may come later.
    fn ask<T: Send + 'static>(
        &self,
        call: impl FnOnce(Context<'_>, oneshot::Sender<T>) + Send + 'static,
    ) -> impl Future<Output = Result<T, Ended>> {
        let (reply, answer) = oneshot::channel();
        self.send_and_wait(Call::Run(Box::new(|cx| call(cx, reply))), answer)
    }

    /// Hands a call to the driver, and waits for the answer that the call will send.
    async fn send_and_wait<T>(&self, call: Call, answer: oneshot::Receiver<T>) -> Result<T, Ended> {
        self.calls.send(call).await.map_err(|_| Ended)?;
        answer.await.map_err(|_| Ended)
    }
}

/// The result of a closure, in a box that hides its type.
type AnyResult = Box<dyn Any + Send>;

async fn unbox<T: 'static>(answer: impl Future<Output = Result<AnyResult, Ended>>) -> Result<T, Ended> {
    let result = answer.await?;
    Ok(*result.downcast().expect("the closure returned this type"))
}
