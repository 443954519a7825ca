//! The gateway: a TCP port through which simple clients, in any language, take part in the chat.
//!
//! A member needs encryption, links to everybody and a part in elections, which is too much for a script. A client of
//! the gateway only sends and reads short frames. To the group it is a [`User`](crate::User) of this member, without a
//! vote. `docs/reference/gateway.md` describes the protocol for authors of clients.
//!
//! Suppose that Dora's client sends "hi". `server.rs`, the only part with a socket, reads the bytes, and
//! [`client::Client`] parses them. [`Gateway`] queues a [`GroupRequest`], which `front_end.rs` carries out. The message
//! comes back as an event of the group. That becomes one frame, which goes into the queue of every other client that
//! has joined.
//!
//! Nothing here waits, so one client cannot hold up the others. The gateway reads a client only within its budget of
//! bytes, and only while none of its frames waits. A client that does not read its queue gets a last error, and its
//! connection ends.

mod client;
mod frame;
mod front_end;
#[cfg(any(test, fuzzing))]
pub(crate) mod fuzz;
mod guard;
mod lists;
mod server;
#[cfg(test)]
mod tests;
mod words;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::SocketAddr;
use std::time::Instant;

use bytes::Bytes;
use group::{Event, Name, Private, UserRefusal};
use overlay::{PeerId, Unreachable};
use tracing::debug;
use transport::{OtherEnd, Source, oldest_of_crowd};

use self::client::{Client, Request, Step, error};
pub(crate) use self::front_end::start;
use self::guard::Guard;
use self::lists::Lists;
pub(crate) use self::words::shows;
use crate::admission::gateway_token::GatewayToken;
use crate::clients::queue::{Queue, Receipt};

const LOG_TARGET: &str = "node::gateway";

/// The most clients that one peer serves.
const MAX_CLIENTS: usize = 1_000;

/// The most clients that have not joined. One more closes another, so strangers cannot keep users out.
const MAX_STRANGERS: usize = 64;

/// The last error for a client that has not joined, when another needs its place.
const MADE_ROOM: &str = "this member has no place left, and you have not joined the chat: this connection ends";

/// The last error for a client that reads too slowly.
const TOO_SLOW: &str =
    "you read too slowly, and what was said does not fit into your queue any more: this connection ends";

/// The last error for all clients when their peer leaves.
const CLOSING: &str = "this member leaves the chat: connect to another";

/// An input from the connections.
#[derive(Debug)]
pub(crate) enum Input {
    /// A new connection. Its id is also that of the user.
    Arrived(PeerId, SocketAddr, Queue),
    Bytes(PeerId, Vec<u8>),
    /// The end of a connection.
    Ended(PeerId),
}

/// A request to the member, on behalf of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum GroupRequest {
    /// Brings the client into the chat. [`Gateway::handle_admission`] takes the outcome.
    Admit(PeerId, Name),
    /// Takes a client that is gone out of the chat, for a reason that everybody hears.
    Drop(PeerId, Unreachable),
    /// Says a message. [`Gateway::handle_done`] takes the outcome.
    Say(PeerId, String),
    /// Sends a private message. [`Gateway::handle_done`] takes the outcome, once the message is on its way.
    Direct { from: PeerId, to: String, text: String },
    /// Asks for the members. [`Gateway::handle_members`] takes the answer.
    List,
}

/// One connected client.
#[derive(Debug)]
struct Connected {
    client: Client,
    from: SocketAddr,
    queue: Queue,
    /// The time of the next check without input: the client's entry in [`Gateway::dues`].
    due: Option<Instant>,
    /// True while a request of the client is on its way. Its next frame waits, so that all effects and answers are in
    /// order.
    busy: bool,
}

impl Connected {
    fn other(&self) -> OtherEnd<'_> {
        other(self.from, self.client.asked())
    }
}

/// Returns a client's end of its connection, for the log of connections.
fn other(from: SocketAddr, name: &str) -> OtherEnd<'_> {
    OtherEnd { kind: "gateway", address: Some(from), name }
}

/// All clients of one member.
#[derive(Debug, Default)]
pub(crate) struct Gateway {
    /// Checks the clients' tokens.
    guard: Guard,
    /// The connected clients, by the ids that they have as users.
    seats: BTreeMap<PeerId, Connected>,
    /// The times of the next checks: of unfinished frames, waiting frames, and clients that have not joined.
    dues: BTreeSet<(Instant, PeerId)>,
    requests: VecDeque<GroupRequest>,
    lists: Lists,
    /// On loopback, the limit that replaces [`MAX_STRANGERS`].
    local_strangers: Option<usize>,
}

impl Gateway {
    /// Creates a gateway whose clients must say this token before they join.
    pub(crate) fn new(token: Option<GatewayToken>) -> Self {
        Self { guard: Guard::new(token), ..Self::default() }
    }

    /// Gives up to `most` clients a long time to join, for a gateway that only this machine can reach.
    pub(crate) fn trust_strangers(&mut self, most: usize) {
        self.local_strangers = Some(most);
    }

    /// Handles an input from a connection. It may lead to requests.
    pub(crate) fn handle_input(&mut self, input: Input, now: Instant) {
        let id = match input {
            Input::Arrived(id, from, queue) => {
                let is_full = self.strangers().count() >= self.local_strangers.unwrap_or(MAX_STRANGERS)
                    || self.seats.len() >= MAX_CLIENTS;
                if is_full && !self.make_room() {
                    queue.push(error(&format!("this member has {MAX_CLIENTS} clients already: connect to another")));
                    return other(from, "").rejected(format_args!("this member has {MAX_CLIENTS} clients already"));
                }
                queue.push(words::commands());
                let mut client = Client::new(now);
                if self.local_strangers.is_some() {
                    client.extend_join_timeout();
                }
                if self.guard.asks() {
                    queue.push(words::token());
                    client.ask_for_token();
                }
                self.seats.insert(id, Connected { client, from, queue, due: None, busy: false });
                id
            }
            Input::Bytes(id, bytes) => {
                if let Some(seat) = self.seats.get_mut(&id) {
                    seat.client.handle_bytes(&bytes, now);
                }
                id
            }
            Input::Ended(id) => {
                if let Some(seat) = self.seats.get_mut(&id) {
                    seat.client.handle_end("its connection ended");
                }
                id
            }
        };
        self.advance(id, now);
    }

    /// Handles the outcome of a client's wish to join. Returns false if the client did not wait for it.
    pub(crate) fn handle_admission(&mut self, id: PeerId, outcome: Result<Name, UserRefusal>, now: Instant) -> bool {
        let Some(seat) = self.seats.get_mut(&id) else { return false };
        match outcome {
            Ok(name) => self.accept(id, &name, now),
            Err(refusal) => {
                seat.other().rejected(&refusal);
                let reply = seat.client.handle_admission(Err(refusal), now);
                self.reply(id, reply);
            }
        }
        self.handle_done(id, Ok(()), now);
        true
    }

    /// Makes a client a member, if it waits for that.
    fn accept(&mut self, id: PeerId, name: &Name, now: Instant) {
        let Some(seat) = self.seats.get_mut(&id).filter(|seat| seat.client.is_joining()) else { return };
        seat.other().accepted();
        let reply = seat.client.handle_admission(Ok(name.clone()), now);
        self.reply(id, reply);
    }

    /// Handles the end of a client's request. After a mistake the client gets an error. Its next frame takes effect.
    pub(crate) fn handle_done(&mut self, id: PeerId, outcome: Result<(), String>, now: Instant) {
        if let Err(why) = outcome {
            self.reply(id, error(&why));
        }
        if let Some(seat) = self.seats.get_mut(&id) {
            seat.busy = false;
            self.advance(id, now);
        }
    }

    /// Handles an event of the group. Returns the number of bytes that it adds to the queue of each client that has
    /// joined.
    pub(crate) fn handle_event(&mut self, event: &Event, now: Instant) -> usize {
        self.lists.handle_event(event);
        match event {
            // The event of a client's arrival may come before the answer to its join. It is accepted at once then, so
            // that it hears that event too.
            Event::Joined { id, name, .. }
                if self.seats.get(id).is_some_and(|seat| seat.client.asked() == name.as_str()) =>
            {
                self.accept(*id, name, now);
            }
            Event::Renamed { id, to, .. } => {
                if let Some(seat) = self.seats.get_mut(id) {
                    seat.client.handle_renamed(to.clone());
                    self.reply(*id, words::renamed(to));
                }
            }
            _ => {}
        }
        if self.seats.is_empty() {
            return 0;
        }
        let Some(frame) = words::event(event) else { return 0 };
        let but = match event {
            Event::Message(message) => Some(message.from_id),
            // The client itself already has a message about its new name.
            Event::Renamed { id, .. } => Some(*id),
            _ => None,
        };
        let mut too_slow = Vec::new();
        for (id, seat) in &self.seats {
            if seat.client.name().is_none() || Some(*id) == but {
                continue;
            }
            let fits = seat.queue.push(frame.clone());
            if !fits {
                too_slow.push(*id);
            }
        }
        for id in too_slow {
            self.give_up_on(id);
        }
        frame.len()
    }

    /// Delivers a private message to a client that has joined. Returns true if it is in the client's queue.
    pub(crate) fn handle_direct(&mut self, to: PeerId, private: &Private, receipt: Option<Receipt>) -> bool {
        let has_joined = self.seats.get(&to).is_some_and(|seat| seat.client.name().is_some());
        has_joined && self.reply_with(to, words::direct(private), receipt)
    }

    /// Tells a client that nobody acknowledged its private message.
    pub(crate) fn handle_undelivered(&mut self, from: PeerId, to: &str) {
        self.reply(from, error(&format!("not known to be delivered to {to}: {to} may or may not have read it")));
    }

    /// Sends the members to all clients that asked for them.
    pub(crate) fn handle_members(&mut self, members: Vec<(PeerId, Name)>, now: Instant) {
        let (clients, names) = self.lists.handle_answer(members);
        let list = words::list(&names);
        for id in clients {
            if let Some(seat) = self.seats.get_mut(&id) {
                seat.client.handle_answer(list.len(), now);
                self.reply(id, list.clone());
                self.handle_done(id, Ok(()), now);
            }
        }
    }

    /// Checks the clients that are due. An early call changes nothing.
    pub(crate) fn handle_timeout(&mut self, now: Instant) {
        while let Some((due, id)) = self.dues.first().copied().filter(|(due, _)| *due <= now) {
            self.dues.remove(&(due, id));
            let Some(seat) = self.seats.get_mut(&id) else { continue };
            seat.due = None;
            if let Some(last) = seat.client.handle_timeout(now) {
                debug!(target: LOG_TARGET, client = %id, "it took too long");
                self.reply(id, last);
            }
            self.advance(id, now);
        }
    }

    /// Returns the time of the next check.
    pub(crate) fn poll_timeout(&self) -> Option<Instant> {
        self.dues.first().map(|(due, _)| *due)
    }

    /// Returns the next request to the member.
    pub(crate) fn poll_request(&mut self) -> Option<GroupRequest> {
        self.requests.pop_front().or_else(|| self.lists.poll_question().then_some(GroupRequest::List))
    }

    /// Sends a last error to all clients, since the peer leaves, and ends their connections.
    pub(crate) fn close(&mut self) {
        for (_, seat) in std::mem::take(&mut self.seats) {
            seat.queue.push(error(CLOSING));
            seat.other().closed("this member left");
        }
    }

    /// Handles a client's frames until one has to wait. Then it ends the client, or arranges its next read and its next
    /// check.
    fn advance(&mut self, id: PeerId, now: Instant) {
        loop {
            let Some(seat) = self.seats.get_mut(&id) else { return };
            if seat.busy {
                return;
            }
            match seat.client.poll_step(now) {
                Some(Step::Request(request)) => self.run(id, request),
                Some(Step::Token(token)) => {
                    let is_right = self.guard.handle_token(&token, seat.from.ip(), now);
                    let reply = seat.client.handle_token(is_right, now);
                    if let Some(reply) = reply {
                        self.reply(id, reply);
                    }
                }
                Some(Step::Reply(reply)) => _ = self.reply(id, reply),
                Some(Step::Unnamed { asked, why, reply }) => {
                    other(seat.from, &asked).rejected(why);
                    self.reply(id, reply);
                }
                None => break,
            }
        }
        let Some(seat) = self.seats.get(&id) else { return };
        if let Some(why) = seat.client.end() {
            return self.remove(id, Unreachable::Ended, why);
        }
        if let Some(at) = seat.client.next_read(now) {
            seat.queue.allow_read(at);
        }
        self.set_due(id, now);
    }

    /// Passes on a client's request. Its next frame waits until this one has an outcome.
    fn run(&mut self, id: PeerId, request: Request) {
        match request {
            Request::Join(name) => self.requests.push_back(GroupRequest::Admit(id, name)),
            Request::Say(text) => self.requests.push_back(GroupRequest::Say(id, text)),
            Request::Direct { to, text } => self.requests.push_back(GroupRequest::Direct { from: id, to, text }),
            Request::List => self.lists.add(id),
            Request::Leave => {
                let name = self.seats.get(&id).and_then(|seat| seat.client.name().cloned());
                if let Some(name) = name {
                    self.reply(id, words::leaving(&name));
                }
                return self.remove(id, Unreachable::Left, "it left");
            }
        }
        if let Some(seat) = self.seats.get_mut(&id) {
            seat.busy = true;
        }
    }

    /// Puts bytes into a client's queue. Returns true if they fit.
    fn reply(&mut self, id: PeerId, reply: Bytes) -> bool {
        self.reply_with(id, reply, None)
    }

    /// Like [`reply`](Self::reply), with a function to call once the bytes are written. If they do not fit, the client
    /// is dropped.
    fn reply_with(&mut self, id: PeerId, reply: Bytes, receipt: Option<Receipt>) -> bool {
        let Some(seat) = self.seats.get(&id) else { return false };
        let taken = seat.queue.push_with(reply, receipt);
        if !taken {
            self.give_up_on(id);
        }
        taken
    }

    /// Returns the clients that have not joined, with their sources, the oldest first.
    fn strangers(&self) -> impl Iterator<Item = (PeerId, Source)> + Clone {
        let strangers = self.seats.iter().filter(|(_, seat)| !seat.client.is_known());
        let mut strangers: Vec<_> =
            strangers.map(|(id, seat)| (seat.client.connected(), *id, seat.from.ip().into())).collect();
        strangers.sort_by_key(|(connected, ..)| *connected);
        strangers.into_iter().map(|(_, id, source)| (id, source))
    }

    /// Ends the connection of a client that has not joined. It is the oldest of those from the busiest sources, so a
    /// crowd from one address pushes out only its own. Returns true if there was one.
    fn make_room(&mut self) -> bool {
        let oldest = oldest_of_crowd(self.strangers());
        if let Some(id) = oldest {
            self.reply(id, error(MADE_ROOM));
            self.remove(id, Unreachable::Ended, "it made room for another");
        }
        oldest.is_some()
    }

    /// Ends the connection of a client that does not read its queue.
    fn give_up_on(&mut self, id: PeerId) {
        if let Some(seat) = self.seats.get(&id) {
            seat.queue.replace(error(TOO_SLOW));
            self.remove(id, Unreachable::Slow, "it reads too slowly");
        }
    }

    /// Removes a client. The connection still writes the rest of the queue, if the client reads it. `why` is for the
    /// group, and `detail` for the log.
    fn remove(&mut self, id: PeerId, why: Unreachable, detail: &str) {
        let Some(seat) = self.seats.remove(&id) else { return };
        if let Some(due) = seat.due {
            self.dues.remove(&(due, id));
        }
        seat.other().closed(detail);
        if seat.client.is_known() {
            self.requests.push_back(GroupRequest::Drop(id, why));
        }
    }

    /// Replaces a client's entry in `dues` with the time of its next check.
    fn set_due(&mut self, id: PeerId, now: Instant) {
        let Some(seat) = self.seats.get_mut(&id) else { return };
        let due = seat.client.poll_timeout().into_iter().chain(seat.client.next_step(now)).min();
        let before = std::mem::replace(&mut seat.due, due);
        if let Some(before) = before {
            self.dues.remove(&(before, id));
        }
        if let Some(due) = due {
            self.dues.insert((due, id));
        }
    }
}
