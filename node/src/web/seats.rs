//! The guests at this member's page.
//!
//! A guest's token works at every member, but the guest is a user of only one: the member where their stream of events is
//! open. A browser loses that stream whenever its phone sleeps, so a guest stays in the chat for a while without one.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use async_channel::{Receiver, Sender};
use folkmoot::internal::Budget;
use folkmoot::{Event, Name, NameRefusal, Node, Person, PrivateLines, User, UserRefusal};
use futures::StreamExt as _;
use futures::executor::LocalSpawner;
use futures::lock::Mutex;
use futures::task::LocalSpawnExt as _;
use secure::TokenBucket;
use transport::{OtherEnd, runtime};

use super::journal::{Journal, Reader, Receipt};
use crate::command::CommandError;
use crate::command::json::{EventLines, Object, audience, line};

/// The most guests at one page.
const MAX_USERS: usize = 1_000;

/// The time for which a guest without a connection stays in the chat.
const ABSENCE: Duration = Duration::from_secs(60);

/// How long a guest waits for their former member to let go of their name.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(4);

/// The least cost of a request, in bytes.
const REQUEST_COST: usize = 1024;

/// The messages, files and other acts that a guest may send each second in the long run. More wait for their turn.
const ACTS_A_SECOND: u32 = 20;

/// The number that a guest may send at once after a pause.
const ACTS_AT_ONCE: u32 = 1000;

/// A guest who has used this page lately.
#[derive(Debug)]
pub(super) struct Seat {
    person: Person,
    /// The address from which the guest first came.
    from: Option<SocketAddr>,
    /// The guest as a user of this member, unless another serves them.
    user: RefCell<Option<User>>,
    /// Held while the guest becomes that.
    joining: Mutex<()>,
    /// The number of open streams.
    streams: Cell<usize>,
    /// The time since which there is none, and no request.
    absent_since: Cell<Instant>,
    budget: RefCell<Budget>,
    acts: RefCell<TokenBucket>,
    /// Held during an upload, so that one guest leaves the other turns to the others.
    pub(super) uploading: Mutex<()>,
}

/// All guests at this page.
pub(super) struct Seats {
    node: Node,
    journal: Rc<RefCell<Journal>>,
    spawner: LocalSpawner,
    seats: RefCell<BTreeMap<Person, Rc<Seat>>>,
    reviews: RefCell<(Sender<()>, Receiver<()>)>,
}

/// An open stream of a guest, who does not leave meanwhile.
#[derive(Debug)]
pub(super) struct Presence(Rc<Seat>);

impl Seats {
    pub(super) fn new(node: Node, journal: Rc<RefCell<Journal>>, spawner: LocalSpawner) -> Self {
        Self { node, journal, spawner, seats: RefCell::default(), reviews: async_channel::bounded(1).into() }
    }

    pub(super) fn check_room(&self) -> Result<(), CommandError> {
        if self.seats.borrow().len() < MAX_USERS { Ok(()) } else { Err(CommandError::Crowded(MAX_USERS)) }
    }

    /// Notes a request of a guest.
    pub(super) fn visit(&self, person: Person, from: Option<SocketAddr>) -> Result<Rc<Seat>, CommandError> {
        let now = Instant::now();
        if let Some(seat) = self.seats.borrow().get(&person) {
            seat.absent_since.set(now);
            return Ok(seat.clone());
        }
        self.check_room()?;
        let (user, joining, streams, uploading) = Default::default();
        let (absent_since, budget) = (now.into(), Budget::new(now).into());
        let acts = TokenBucket::new(ACTS_A_SECOND, ACTS_AT_ONCE, now).into();
        let seat = Rc::new(Seat { person, from, user, joining, streams, absent_since, budget, acts, uploading });
        self.seats.borrow_mut().insert(person, seat.clone());
        Ok(seat)
    }

    /// Makes a guest a user of this member under a name, unless they are one.
    pub(super) async fn take(&self, seat: &Seat, name: &Name) -> Result<User, CommandError> {
        let _alone = seat.joining.lock().await;
        if let Some(user) = seat.user() {
            return Ok(user);
        }
        let other = OtherEnd { kind: "web", address: seat.from, name: name.as_str() };
        let (user, lines) = self.admit(seat.person, name).await.map_err(|refusal| {
            other.rejected(&refusal);
            CommandError::of_name(name.to_string(), refusal)
        })?;
        other.accepted();
        // The task ends with the user.
        let _ = self.spawner.spawn_local(deliver(
            lines,
            self.node.clone(),
            self.journal.clone(),
            Reader::Guest(seat.person),
        ));
        seat.user.replace(Some(user.clone()));
        self.review();
        Ok(user)
    }

    /// Lets go of the guests who are revoked, or have moved to another member. Wakes all requests and streams, so that
    /// they check their passes.
    pub(super) fn review(&self) {
        let (guests, mut journal) = (self.node.lobby().guests(), self.journal.borrow_mut());
        self.seats.borrow_mut().retain(|person, seat| {
            let home = guests.get(*person).map(|guest| guest.home);
            if home != Some(self.node.id())
                && seat.release(if home.is_some() { "it moved" } else { "its token is revoked" })
            {
                journal.push(Some(Reader::Guest(*person)), line("moved", Object([])));
            }
            home.is_some()
        });
        journal.wake();
        self.reviews.replace(async_channel::bounded(1));
    }

    /// Gives a guest their name back after their visit at another member has ended, which may have held it.
    pub(super) fn reclaim_name(&self, person: Person) {
        let user = self.seats.borrow().get(&person).and_then(|seat| seat.user());
        let name = self.node.lobby().guests().get(person).map(|guest| guest.name.clone());
        let Some((user, name)) = user.zip(name) else { return };
        let _ = self.spawner.spawn_local(async move {
            let present = user.members().await.unwrap_or_default();
            if present.iter().any(|member| member.id == user.id() && member.name != name) {
                let _ = user.rename(name).await;
            }
        });
    }

    /// Returns a channel that closes at the next [review](Self::review).
    pub(super) fn next_review(&self) -> Receiver<()> {
        self.reviews.borrow().1.clone()
    }

    /// Takes the guests out of the chat that have been away for too long.
    pub(super) fn handle_timeout(&self, now: Instant) {
        self.seats.borrow_mut().retain(|_, seat| {
            let stays = seat.streams.get() > 0 || now < seat.absent_since.get() + ABSENCE;
            if !stays {
                seat.release("its browser is gone");
            }
            stays
        });
    }

    async fn admit(&self, person: Person, name: &Name) -> Result<(User, PrivateLines), UserRefusal> {
        let (lobby, deadline) = (self.node.lobby(), Instant::now() + HANDOVER_TIMEOUT);
        lobby.host(person, name.clone()).await?;
        loop {
            match lobby.seat(person, name.clone()).await {
                Err(UserRefusal::Name(NameRefusal::InUse))
                    if Instant::now() < deadline && !self.is_taken(name, Some(person)).await => {}
                outcome => return outcome,
            }
            runtime::sleep(HANDOVER_TIMEOUT / 100).await;
        }
    }

    /// Returns true if somebody other than `person` has a name, or a member may return to it.
    pub(super) async fn is_taken(&self, name: &Name, person: Option<Person>) -> bool {
        let (key, present) = (name.key(), self.node.present().await.unwrap_or_default());
        present.iter().any(|member| member.name.key() == key && Some(Person::of(member.id)) != person)
            || self.node.lobby().absent_owner(name.clone()).await.is_some()
    }
}

impl Seat {
    pub(super) fn user(&self) -> Option<User> {
        self.user.borrow().clone()
    }

    /// Waits until the guest's earlier requests are paid for, and charges one of that length.
    pub(super) async fn pay(&self, bytes: usize) {
        let now = Instant::now();
        self.budget.borrow_mut().spend(bytes.max(REQUEST_COST), now);
        let ready_at = self.budget.borrow().next_read(now);
        if ready_at > now {
            runtime::sleep_until(ready_at).await;
        }
    }

    /// Waits for the guest's turn to do something that others see.
    pub(super) async fn pace(&self) {
        let now = Instant::now();
        self.acts.borrow_mut().spend(1, now);
        let ready_at = self.acts.borrow().ready_at(now);
        if ready_at > now {
            runtime::sleep_until(ready_at).await;
        }
    }

    /// Notes an open stream.
    pub(super) fn attend(self: &Rc<Self>) -> Presence {
        self.streams.set(self.streams.get() + 1);
        Presence(self.clone())
    }

    /// Takes the guest out of the chat. Returns false if they were no user of this member.
    fn release(&self, why: &str) -> bool {
        let Some(user) = self.user.take() else { return false };
        user.end(overlay::Unreachable::Left);
        OtherEnd { kind: "web", address: self.from, name: user.name().as_str() }.closed(why);
        true
    }
}

impl Drop for Presence {
    fn drop(&mut self) {
        let left = self.0.streams.get() - 1;
        self.0.streams.set(left);
        self.0.absent_since.set(Instant::now());
    }
}

/// Puts private lines to a guest into the journal, until the guest leaves this member.
async fn deliver(mut lines: PrivateLines, node: Node, journal: Rc<RefCell<Journal>>, to: Reader) {
    while let Some(line) = lines.next().await {
        let mut form = EventLines::for_page(audience(&node).await);
        let mut journal = journal.borrow_mut();
        let shown = form.of(&Event::Private(line.private().clone()));
        shown.for_each(|shown| journal.push(Some(to), shown));
        journal.await_receipt(to, Receipt::Guest(line));
        journal.wake();
    }
}
