//! Connects the gateway's clients to their member, on a thread of its own.
//!
//! `Gateway` decides what each client's bytes mean, but does no I/O. The loop here feeds it, and carries out its
//! requests as any program could: each client is a [`User`], and [`Events`] bring what happens. So however much a
//! thousand clients send, the member's timers and links do not wait for them.
//!
//! Events, private messages and answers arrive on separate channels, but a client must see them in their order. If Ben
//! joins and at once writes to Dora, she should read of his arrival first. So before the loop handles anything else, it
//! shows the events that are waiting.

use std::collections::BTreeMap;
use std::pin::pin;
use std::sync::Arc;
use std::time::Instant;

use async_channel::Receiver;
use futures::channel::oneshot;
use futures::future::{BoxFuture, join};
use futures::stream::{BoxStream, FuturesUnordered, SelectAll};
use futures::{FutureExt, StreamExt, select_biased};
use group::{Delivery, Ended, Event, Member, UserRefusal};
use overlay::PeerId;
use transport::{ListenError, PlainListener, runtime};

use super::{Gateway, GroupRequest, Input, server};
use crate::admission::gateway_token::GatewayToken;
use crate::clients::descriptors;
use crate::events::Events;
use crate::messaging::inbox::{PrivateLine, PrivateLines};
use crate::messaging::user::{User, Users};
use crate::time::timer::Timer;

/// The most inputs from clients that may wait. Then the gateway reads no more.
const CLIENT_QUEUE: usize = 256;

/// The most bytes that the gateway queues for one client before it lets the connections write. All share a thread, so a
/// burst would otherwise fill the queue of a client that does read, and it would be dropped as too slow.
const TURN: usize = 64 * 1024;

/// The cost of an event in a turn, beside its bytes.
const EVENT_COST: usize = 1024;

/// An input of the loop.
enum Happening {
    Event(Event),
    Private(PeerId, PrivateLine),
    Outcome(Outcome),
    Input(Input),
    /// A deadline of some client has come.
    Due,
    /// The member leaves.
    End,
}

/// The outcome of a client's request to the member.
enum Outcome {
    Admission(PeerId, Result<(User, PrivateLines), UserRefusal>),
    Done(PeerId, Result<(), String>),
    /// A private message is on its way to a member.
    Sent(PeerId, String, BoxFuture<'static, Result<Delivery, Ended>>),
    /// The fate of a private message.
    Delivery(PeerId, String, Result<Delivery, Ended>),
    Members(Vec<Member>),
}

/// The cost of what the gateway has written since the connections last had their turn.
#[derive(Default)]
struct Turn(usize);

impl Turn {
    /// Counts what was written to one client, and gives the connections their turn if it is time.
    async fn spend(&mut self, bytes: usize) {
        self.0 += EVENT_COST + bytes;
        if self.0 >= TURN {
            self.0 = 0;
            runtime::yield_now().await;
        }
    }
}

struct FrontEnd {
    gateway: Gateway,
    users: Users,
    /// The clients that are in the chat.
    members: BTreeMap<PeerId, User>,
    events: Events,
    turn: Turn,
    private: SelectAll<BoxStream<'static, (PeerId, PrivateLine)>>,
    requests: FuturesUnordered<BoxFuture<'static, Outcome>>,
    timer: Timer,
}

/// Serves clients until the member leaves. Clients must say the token, if there is one. `end` is dropped when the port
/// is free, and all clients have their last frames.
///
/// # Errors
///
/// The system gives no thread.
pub(crate) fn start(
    listener: PlainListener,
    token: Option<GatewayToken>,
    users: Users,
    events: Events,
    end: oneshot::Sender<()>,
) -> Result<(), ListenError> {
    let address = listener.local();
    let serve = async move {
        let (sender, inputs) = async_channel::bounded(CLIENT_QUEUE);
        let serving = server::serve(listener, users.clone(), sender, Arc::new(end));
        let mut front_end = FrontEnd::new(token, users, events);
        if address.ip().is_loopback() {
            front_end.gateway.trust_strangers(descriptors::for_strangers());
        }
        join(serving, front_end.run(inputs)).await;
    };
    let thread = runtime::spawn_thread("gateway", || runtime::block_on(serve));
    thread.map(drop).map_err(|source| ListenError::Bind { address, source })
}

impl FrontEnd {
    fn new(token: Option<GatewayToken>, users: Users, events: Events) -> Self {
        Self {
            gateway: Gateway::new(token),
            users,
            members: BTreeMap::new(),
            events,
            turn: Turn::default(),
            private: SelectAll::new(),
            requests: FuturesUnordered::new(),
            timer: Timer::default(),
        }
    }

    async fn run(mut self, inputs: Receiver<Input>) {
        loop {
            match self.next(&inputs).await {
                Happening::Event(event) => self.show_events(Some(event)).await,
                Happening::Private(to, line) => self.deliver(to, line).await,
                Happening::Outcome(outcome) => {
                    // The client first hears what happened before the answer.
                    while let Some(Some((to, line))) = self.private.next().now_or_never() {
                        self.deliver(to, line).await;
                    }
                    self.show_events(None).await;
                    self.handle_outcome(outcome, Instant::now());
                }
                Happening::Input(input) => {
                    self.show_events(None).await;
                    self.gateway.handle_input(input, Instant::now());
                }
                Happening::Due => {
                    self.show_events(None).await;
                    self.gateway.handle_timeout(Instant::now());
                }
                Happening::End => break,
            }
            while let Some(request) = self.gateway.poll_request() {
                self.run_request(request);
            }
        }
        self.show_events(None).await;
        self.gateway.close();
    }

    /// Waits for the next thing to do. Events come last: what clients say must not wait for the end of a flood, and is
    /// handled after the events that are there.
    async fn next(&mut self, inputs: &Receiver<Input>) -> Happening {
        let mut closed = pin!(self.users.closed().fuse());
        let mut input = pin!(inputs.recv().fuse());
        let mut timer = pin!(self.timer.until(self.gateway.poll_timeout()).fuse());
        select_biased! {
            () = closed => Happening::End,
            (to, line) = self.private.select_next_some() => Happening::Private(to, line),
            outcome = self.requests.select_next_some() => Happening::Outcome(outcome),
            () = timer => Happening::Due,
            input = input => input.map_or(Happening::End, Happening::Input),
            event = self.events.next().fuse() => event.map_or(Happening::End, Happening::Event),
        }
    }

    /// Shows the clients everything that has happened so far. `first` is the event before those that wait.
    async fn show_events(&mut self, first: Option<Event>) {
        for event in first.into_iter().chain(self.events.all_ready()) {
            let bytes = self.gateway.handle_event(&event, Instant::now());
            self.turn.spend(bytes).await;
        }
    }

    /// Delivers a private message behind everything that has happened so far.
    async fn deliver(&mut self, to: PeerId, line: PrivateLine) {
        self.show_events(None).await;
        let private = line.private().clone();
        // The sender hears that it was delivered only once it has been written to the client's socket.
        self.gateway.handle_direct(to, &private, Some(Box::new(|| line.accept())));
        self.turn.spend(private.text.len()).await;
    }

    fn handle_outcome(&mut self, outcome: Outcome, now: Instant) {
        match outcome {
            Outcome::Admission(id, Ok((user, lines))) => {
                // If the client has gone meanwhile, dropping `user` takes it out of the chat again.
                if self.gateway.handle_admission(id, Ok(user.name().clone()), now) {
                    self.members.insert(id, user);
                    self.private.push(lines.map(move |line| (id, line)).boxed());
                }
            }
            Outcome::Admission(id, Err(refusal)) => _ = self.gateway.handle_admission(id, Err(refusal), now),
            Outcome::Done(id, outcome) => self.gateway.handle_done(id, outcome, now),
            Outcome::Sent(id, to, delivery) => {
                self.gateway.handle_done(id, Ok(()), now);
                self.requests.push(delivery.map(move |delivery| Outcome::Delivery(id, to, delivery)).boxed());
            }
            Outcome::Delivery(id, to, delivery) => {
                if !delivery.is_ok_and(|delivery| delivery.delivered) {
                    self.gateway.handle_undelivered(id, &to);
                }
            }
            Outcome::Members(members) => {
                let members = members.into_iter().map(|member| (member.id, member.name));
                self.gateway.handle_members(members.collect(), now);
            }
        }
    }

    /// Begins a client's request. Its outcome comes as a [`Happening`].
    fn run_request(&mut self, request: GroupRequest) {
        let users = self.users.clone();
        let member = |id| self.members.get(&id).cloned();
        self.requests.push(match request {
            GroupRequest::Admit(id, name) => async move { Outcome::Admission(id, users.add(id, name).await) }.boxed(),
            GroupRequest::Drop(id, why) => return self.members.remove(&id).iter().for_each(|user| user.end(why)),
            GroupRequest::Say(id, text) => {
                let Some(user) = member(id) else { return };
                async move { Outcome::Done(id, user.say(&text).await.map(drop).map_err(|error| error.to_string())) }
                    .boxed()
            }
            GroupRequest::Direct { from, to, text } => {
                let Some(user) = member(from) else { return };
                async move {
                    match user.msg(&to, &text).await {
                        Ok(delivery) => Outcome::Sent(from, to, delivery.boxed()),
                        Err(error) => Outcome::Done(from, Err(error.to_string())),
                    }
                }
                .boxed()
            }
            // Without an answer the member has left, and so do the clients.
            GroupRequest::List => async move { Outcome::Members(users.members().await.unwrap_or_default()) }.boxed(),
        });
    }
}

#[cfg(test)]
mod tests {
    use group::LeftReason;

    use super::*;
    use crate::clients::queue::queue;
    use crate::events::events;
    use crate::gateway::frame::{self, JOIN};
    use crate::messaging::commands::UserCommand;
    use crate::messaging::user::users;

    /// More than fit into a client's queue.
    const BURST: usize = 20_000;

    #[test]
    fn a_client_that_reads_misses_nothing_of_a_burst() {
        let (users, member) = users(PeerId::random());
        let (news, events) = events();
        let ((queue, drain), (inputs, received)) = (queue(), async_channel::unbounded());
        let id = users.next_id();
        inputs.try_send(Input::Arrived(id, ([127, 0, 0, 1], 40_312).into(), queue)).unwrap();
        inputs.try_send(Input::Bytes(id, frame::text(JOIN, "dora").into())).unwrap();
        let admit = async {
            let Ok(UserCommand::Add { name, reply, .. }) = member.commands.recv().await else { panic!("no join") };
            reply.send(Ok(name)).unwrap();
        };
        let read = async {
            let mut heard = Vec::new();
            while !heard.ends_with(&frame::verdict(0)) {
                heard.extend(drain.next(&mut Vec::new()).await.expect("a verdict"));
            }
            let left = |_| {
                let (name, reason) = ("emil".parse().unwrap(), LeftReason::Left);
                Event::Left { id, name, reason, detail: String::new() }.into()
            };
            news.push((0..BURST).map(left));
            drop(news);
            while let Some(frames) = drain.next(&mut Vec::new()).await {
                heard.extend(frames);
            }
            String::from_utf8_lossy(&heard).matches("emil is leaving").count()
        };
        let run = FrontEnd::new(None, users, events).run(received);
        assert_eq!(runtime::block_on(async { futures::join!(run, admit, read).2 }), BURST);
    }
}
