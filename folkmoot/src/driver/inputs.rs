//! Merges everything that can happen to a member into one sequence of inputs for the driver's loop.
//!
//! Input comes from the mesh of links to other members, the disk, the application, and users, who chat through this
//! member without being members. Any of them can flood. If Ana's program says a million messages, the member must still
//! answer its leader in time, and a user's single message must not wait for the whole million.
//!
//! So in each *turn* of its loop the driver takes a bounded number of inputs from each [`Source`], with
//! [`Inputs::ready`]. Only after a turn without any does it sleep, in [`Inputs::next`].

use std::future::{pending, ready};
use std::pin::{Pin, pin};
use std::time::Instant;

use async_channel::Receiver;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt, select_biased};
use overlay::PeerId;

use super::audit::StateAudit;
use super::calls::Call;
use super::examination::Examination;
use crate::messaging::commands::{Submit, UserCommand};
use crate::messaging::user::UserInputs;
use crate::notice::Notice;
use crate::services::machine;
use crate::storage;
use crate::time::timer::Timer;

/// The most reads of links in one turn. Each may hold a thousand messages, and no timer runs meanwhile.
const MAX_READS: usize = 64;

/// The most inputs of another kind in one turn: enough for a batch, without a long wait for the rest.
const MAX_BATCH: usize = 1024;

/// The most commands of users in one turn, and also the most of their messages. It is small because a thousand users
/// may send at once, and the member's own timers and messages matter more.
const MAX_USER_BATCH: usize = 16;

/// An input of the driver.
pub(super) enum Input {
    /// A report of the thread that writes to the data directory.
    Storage(store::Event),
    /// Messages from a peer, or a change of the links.
    Mesh(transport::Event),
    Call(Call),
    /// Chat messages to everyone, from the application or a user.
    Submit(Submit),
    User(UserCommand),
    Notice(Notice),
    /// The result of a job that the disk has done in the background.
    Job(storage::Done),
    /// A read, a write or a result of the replicated state machine.
    Machine(machine::Input),
    /// The outcome of a peer's request, which this member has carried out as the leader.
    Served {
        from: PeerId,
        request: u64,
        done: group::Done,
    },
    /// The result of a health check.
    Checked(services::work::CheckRun, Result<(), String>),
    /// The author of the message that was looked up for this request.
    Author {
        request: u64,
        author: Option<PeerId>,
    },
    /// A message that was looked up for the pager, which notifies people outside the chat.
    Found(history::MessageId, Option<group::Message>),
    /// What a message says about its file, if the message was found.
    FileDescription(Option<chat::output::FileDescription>),
    /// The outcome of copying a file to this member.
    ExtraCopy(chat::files::ExtraCopy),
    /// The result of checking the state machine's snapshot.
    Audited(StateAudit),
    /// The facts about this host that another member has asked for.
    Examined(Examination),
    /// The presence files on this machine, if they could be read.
    Presence(Option<Vec<member::healing::Found>>),
    /// No input, but something may be due or possible that was not before.
    Wake,
    /// The application has dropped every clone of its `Node`, so the member leaves.
    HandleDropped,
}

/// A source of input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    Storage,
    /// The results of futures that the driver has started, such as lookups and jobs of the disk.
    Work,
    Machine,
    Calls,
    Mesh,
    /// The commands of users, and all notices.
    Users,
    /// The chat messages of users.
    UserMessages,
    /// The chat messages of the application.
    Messages,
}

impl Source {
    /// All sources, in the order in which the driver takes their input. Messages of users come before those of the
    /// member itself, which may be many.
    pub(super) const ALL: [Self; 8] = [
        Self::Storage,
        Self::Work,
        Self::Machine,
        Self::Calls,
        Self::Mesh,
        Self::Users,
        Self::UserMessages,
        Self::Messages,
    ];

    /// Returns the most inputs from this source in one turn.
    pub(super) fn max_per_turn(self) -> usize {
        match self {
            Self::Storage | Self::Work | Self::Machine | Self::Calls | Self::Messages => MAX_BATCH,
            Self::Mesh => MAX_READS,
            Self::Users | Self::UserMessages => MAX_USER_BATCH,
        }
    }
}

/// Says for each source that can be held back whether the driver takes input from it at the moment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Open {
    pub(super) mesh: bool,
    pub(super) messages: bool,
}

/// A channel that is read as a stream, and so stays registered between waits. `Receiver::recv` would allocate and take
/// a lock for each wait.
type Channel<T> = Pin<Box<Receiver<T>>>;

/// The receiving ends of all sources.
pub(crate) struct Inputs {
    storage: Option<Channel<store::Event>>,
    machine: Channel<machine::Input>,
    work: FuturesUnordered<BoxFuture<'static, Input>>,
    links: transport::Events,
    calls: Channel<Call>,
    messages: Channel<Submit>,
    /// Messages that wait for room in the backlog. They come before those in `messages`.
    rest: Option<Submit>,
    users: UserInputs,
    /// The next command of a user, which is held here until the notices that came before it are handled.
    command: Option<UserCommand>,
    timer: Timer,
    /// True if the application has dropped its handle, so that no more calls come.
    is_abandoned: bool,
}

impl Inputs {
    pub(crate) fn new(
        storage: Option<Receiver<store::Event>>,
        machine: Receiver<machine::Input>,
        links: transport::Events,
        calls: Receiver<Call>,
        messages: Receiver<Submit>,
        users: UserInputs,
    ) -> Self {
        Self {
            storage: storage.map(Box::pin),
            machine: Box::pin(machine),
            work: FuturesUnordered::new(),
            links,
            calls: Box::pin(calls),
            messages: Box::pin(messages),
            rest: None,
            users,
            command: None,
            timer: Timer::default(),
            is_abandoned: false,
        }
    }

    /// Adds work that runs beside the driver. Its result is an input.
    pub(super) fn add(&self, work: impl Future<Output = Input> + Send + 'static) {
        self.work.push(work.boxed());
    }

    /// Returns the next input from a source, if there is one already.
    pub(super) fn ready(&mut self, source: Source) -> Option<Input> {
        match source {
            Source::Storage => self.storage.as_ref()?.try_recv().ok().map(Input::Storage),
            Source::Work if self.work.is_empty() => None,
            Source::Work => self.work.next().now_or_never().flatten(),
            Source::Machine => self.machine.try_recv().ok().map(Input::Machine),
            Source::Calls => self.calls.try_recv().ok().map(Input::Call),
            Source::Mesh => self.links.ready().map(Input::Mesh),
            Source::Messages => self.ready_message(),
            Source::Users => self.ready_command(),
            Source::UserMessages => self.users.lines.try_recv().ok().map(Input::Submit),
        }
    }

    /// Returns the application's next messages, or a call that may have been made before them.
    fn ready_message(&mut self) -> Option<Input> {
        let message = match self.rest.take() {
            Some(rest) => rest,
            None => self.messages.try_recv().ok()?,
        };
        // Calls and messages have separate channels, and an earlier call may have arrived since the driver last looked.
        // Looking again after taking the message ensures that a message never overtakes a call.
        if let Ok(call) = self.calls.try_recv() {
            self.rest = Some(message);
            return Some(Input::Call(call));
        }
        Some(Input::Submit(message))
    }

    /// Returns the next notice, or else the next command of a user.
    fn ready_command(&mut self) -> Option<Input> {
        // Ben may disconnect, which is a notice, and at once join again under the same name, which is a command. The
        // name is free only after the notice. Taking the command first ensures that all earlier notices are seen.
        if self.command.is_none() {
            self.command = self.users.commands.try_recv().ok();
        }
        if let Ok(notice) = self.users.notices.try_recv() {
            return Some(Input::Notice(notice));
        }
        self.command.take().map(Input::User)
    }

    /// Takes back the messages that the group had no room for, if their caller still waits.
    pub(super) fn put_back(&mut self, rest: Submit) {
        self.rest = if rest.is_awaited() { Some(rest) } else { None };
    }

    /// Waits for the first input from an open source. Returns [`Input::Wake`] at the time `due`, or when `change`
    /// resolves.
    pub(super) async fn next(&mut self, open: Open, due: Option<Instant>, change: impl Future<Output = ()>) -> Input {
        // A closed channel and an empty set of work are always ready. They are left out, or the driver would spin.
        let has_handle = !self.is_abandoned;
        let has_work = !self.work.is_empty();
        let has_rest = self.rest.is_some();

        let storage = when(self.storage.is_some(), async { self.storage.as_mut()?.next().await });
        let mut machine = pin!(when(!self.machine.is_closed(), self.machine.next()).fuse());
        let mut timer = pin!(self.timer.until(due).fuse());
        let mut storage = pin!(storage.fuse());
        let mut mesh = pin!(when(open.mesh, self.links.next()).fuse());
        let mut call = pin!(when(has_handle, self.calls.next()).fuse());
        let mut work = pin!(when(has_work, self.work.next()).fuse());
        // Messages that were put back must stay ahead of later ones, so the channel is not read while there are any.
        let mut rest = pin!(when(open.messages && has_rest, ready(())).fuse());
        let mut message = pin!(when(has_handle && open.messages && !has_rest, self.messages.next()).fuse());
        let mut change = pin!(change.fuse());
        // This only wakes the driver. The next turn takes the input of users from `ready`, in the right order.
        let mut users = pin!(self.users.filled(open.messages).fuse());

        let writer_ended = || store::Event::Damaged { what: "its writer has ended".into() };
        let input = select_biased! {
            () = timer => Input::Wake,
            event = storage => Input::Storage(event.unwrap_or_else(writer_ended)),
            input = machine => input.map_or(Input::Wake, Input::Machine),
            event = mesh => event.map_or(Input::HandleDropped, Input::Mesh),
            call = call => call.map_or(Input::HandleDropped, Input::Call),
            done = work => done.unwrap_or(Input::Wake),
            () = users => Input::Wake,
            message = message => message.map_or(Input::HandleDropped, Input::Submit),
            () = change => Input::Wake,
            () = rest => Input::Wake,
        };
        if matches!(input, Input::HandleDropped) {
            self.is_abandoned = true;
        }
        input
    }

    /// Closes the channels of all callers, and drops what waits in them. A caller that waits for an answer then sees
    /// that the member has left.
    pub(super) fn end(&mut self) {
        // Some of these texts may have been sent already, and their caller must learn which.
        if let Some(rest) = self.rest.take() {
            rest.finish(Err(group::Ended.into()));
        }
        drain(&self.machine);
        drain(&self.calls);
        drain(&self.messages);
        drain(&self.users.commands);
        drain(&self.users.notices);
        drain(&self.users.lines);
    }

    /// Takes no more commands of users. Their front ends see that the member leaves.
    pub(super) fn close_users(&self) {
        self.users.commands.close();
    }
}

/// Closes a channel, and drops its content. A closed channel alone would keep that as long as its senders live.
fn drain<T>(channel: &Receiver<T>) {
    channel.close();
    while channel.try_recv().is_ok() {}
}

/// Waits for a future if the condition holds, and for ever otherwise.
async fn when<T>(condition: bool, future: impl Future<Output = T>) -> T {
    if condition { future.await } else { pending().await }
}
