//! Every source of input as one stream, each with its bound for one turn of the driver.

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

/// The most commands of users in one turn, and the most of their messages. A thousand users may send some at once, and the
/// member's timers and messages come first.
const MAX_USER_BATCH: usize = 16;

/// An input of the driver.
pub(super) enum Input {
    Storage(store::Event),
    Mesh(transport::Event),
    Call(Call),
    Submit(Submit),
    User(UserCommand),
    Notice(Notice),
    Job(storage::Done),
    Machine(machine::Input),
    /// The outcome of a request that this member carried out as the leader.
    Served(PeerId, u64, group::Done),
    /// The result of a health check.
    Checked(member::work::CheckRun, Result<(), String>),
    /// The author of the message that was looked up for this request.
    Author(u64, Option<PeerId>),
    /// A message that was looked up for the pager.
    Found(history::MessageId, Option<group::Message>),
    FileDescription(Option<member::FileDescription>),
    ExtraCopy(member::ExtraCopy),
    Audited(StateAudit),
    /// What another member has asked about this host.
    Examined(Examination),
    /// No input, but something may be due or possible that was not before.
    Wake,
    /// The end of the application's handle.
    HandleDropped,
}

/// A source of input.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Source {
    Storage,
    /// The work that runs beside the driver.
    Work,
    Machine,
    Calls,
    Mesh,
    Users,
    UserMessages,
    Messages,
}

impl Source {
    /// All sources, in the order in which the driver takes their input. Messages of users come before those of the member
    /// itself, which may be many.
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
    pub(super) fn most(self) -> usize {
        match self {
            Self::Storage | Self::Work | Self::Machine | Self::Calls | Self::Messages => MAX_BATCH,
            Self::Mesh => MAX_READS,
            Self::Users | Self::UserMessages => MAX_USER_BATCH,
        }
    }
}

/// The sources that may have to wait: false while the driver takes nothing from them.
#[derive(Clone, Copy, Debug)]
pub(super) struct Open {
    pub(super) mesh: bool,
    pub(super) messages: bool,
}

/// A channel as a stream, which stays registered between waits. `recv` would allocate and lock for each of them.
type Channel<T> = Pin<Box<Receiver<T>>>;

/// All sources.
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
    /// The next command of a user. It waits for the notices from before it.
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
        (calls, messages): (Receiver<Call>, Receiver<Submit>),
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
            Source::Messages => {
                let message = self.rest.take().or_else(|| self.messages.try_recv().ok())?;
                // Calls that came before this message may have come since the driver last looked.
                let Ok(call) = self.calls.try_recv() else { return Some(Input::Submit(message)) };
                self.rest = Some(message);
                Some(Input::Call(call))
            }
            Source::Users => {
                self.command = self.command.take().or_else(|| self.users.commands.try_recv().ok());
                // A user that is gone leaves its name to the next one, which may ask for it already.
                let notice = self.users.notices.try_recv().ok().map(Input::Notice);
                notice.or_else(|| self.command.take().map(Input::User))
            }
            Source::UserMessages => self.users.lines.try_recv().ok().map(Input::Submit),
        }
    }

    /// Takes back the messages that the group had no room for, if their caller still waits.
    pub(super) fn put_back(&mut self, rest: Submit) {
        self.rest = Some(rest).filter(Submit::is_awaited);
    }

    /// Waits for the first input, for the moment `due`, or for a change of anything else.
    pub(super) async fn next(&mut self, open: Open, due: Option<Instant>, change: impl Future<Output = ()>) -> Input {
        let (Open { mesh, messages }, is_asked) = (open, !self.is_abandoned);
        let ended = || store::Event::Damaged { what: "its writer has ended".into() };
        let storage = when(self.storage.is_some(), async { self.storage.as_mut()?.next().await });
        let mut machine = pin!(when(!self.machine.is_closed(), self.machine.next()).fuse());
        let is_working = !self.work.is_empty();
        let mut timer = pin!(self.timer.until(due).fuse());
        let mut storage = pin!(storage.fuse());
        let mut event = pin!(when(mesh, self.links.next()).fuse());
        let mut call = pin!(when(is_asked, self.calls.next()).fuse());
        let mut done = pin!(when(is_working, self.work.next()).fuse());
        let has_rest = self.rest.is_some();
        let mut rest = pin!(when(messages && has_rest, ready(())).fuse());
        let mut message = pin!(when(is_asked && messages && !has_rest, self.messages.next()).fuse());
        let mut change = pin!(change.fuse());
        let mut users = pin!(self.users.filled(messages).fuse());
        let input = select_biased! {
            () = timer => Input::Wake,
            event = storage => Input::Storage(event.unwrap_or_else(ended)),
            input = machine => input.map_or(Input::Wake, Input::Machine),
            event = event => event.map_or(Input::HandleDropped, Input::Mesh),
            call = call => call.map_or(Input::HandleDropped, Input::Call),
            done = done => done.unwrap_or(Input::Wake),
            () = users => Input::Wake,
            message = message => message.map_or(Input::HandleDropped, Input::Submit),
            () = change => Input::Wake,
            () = rest => Input::Wake,
        };
        self.is_abandoned |= matches!(input, Input::HandleDropped);
        input
    }

    /// Takes no more input of callers, and drops what waits. So a caller that waits for an answer sees that the member
    /// has left.
    pub(super) fn end(&mut self) {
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
