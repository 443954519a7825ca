//! Keeps track of the guests who use this member's web page, and brings them into the chat and out of it.
//!
//! A guest has only a browser. Their token works at every member, but they are a user of only one, their home, which
//! speaks for them in the group. Suppose that Ana's member goes down, and her page moves here. This member then becomes
//! her home, and admits her under her name, for which it may have to wait until the former home has let go of it.
//!
//! A browser loses its stream of events whenever its phone sleeps, so a guest stays in the chat for a while without
//! one. Each [`LocalGuest`] also has rate limits, which delay a guest who asks too much instead of refusing them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::{Duration, Instant};

use async_channel::{Receiver, Sender};
use chat::personal::Device;
use folkmoot::internal::{Budget, Connected};
use folkmoot::mention::EVERYONE;
use folkmoot::{Ended, Name, NameRefusal, Node, Person, User, UserRefusal};
use futures::executor::LocalSpawner;
use futures::lock::Mutex;
use futures::task::LocalSpawnExt as _;
use secure::TokenBucket;
use transport::{OtherEnd, runtime};

use super::journal::Journal;
use super::records::RecordFeed;
use crate::command::CommandError;
use crate::command::json::{Object, line};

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
pub(super) struct LocalGuest {
    person: Person,
    /// The address from which the guest first came.
    from: Option<SocketAddr>,
    /// The guest as a user of this member, unless another serves them.
    user: RefCell<Option<User>>,
    /// Held while the guest becomes that.
    joining: Mutex<()>,
    /// The version of the guest's registration to which their sharing devices have been [settled](LocalGuests::settle).
    settled: Cell<Option<u64>>,
    pub(super) record: RecordFeed,
    /// The open streams.
    streams: RefCell<Vec<Device>>,
    /// The time since which there is none, and no request.
    absent_since: Cell<Instant>,
    budget: RefCell<Budget>,
    acts: RefCell<TokenBucket>,
    /// Held during an upload, so that one guest leaves the other turns to the others.
    pub(super) uploading: Mutex<()>,
}

/// All guests at this page.
pub(super) struct LocalGuests {
    node: Node,
    journal: Rc<RefCell<Journal>>,
    spawner: LocalSpawner,
    by_person: RefCell<BTreeMap<Person, Rc<LocalGuest>>>,
    reviews: RefCell<(Sender<()>, Receiver<()>)>,
}

/// An open stream of a guest, who does not leave meanwhile.
#[derive(Debug)]
pub(super) struct Presence {
    local_guest: Rc<LocalGuest>,
    device: Device,
    _connected: Connected,
}

impl LocalGuests {
    pub(super) fn new(node: Node, journal: Rc<RefCell<Journal>>, spawner: LocalSpawner) -> Self {
        Self { node, journal, spawner, by_person: RefCell::default(), reviews: async_channel::bounded(1).into() }
    }

    pub(super) fn check_room(&self) -> Result<(), CommandError> {
        if self.by_person.borrow().len() < MAX_USERS { Ok(()) } else { Err(CommandError::Crowded(MAX_USERS)) }
    }

    /// Notes a request of a guest.
    pub(super) fn visit(&self, person: Person, from: Option<SocketAddr>) -> Result<Rc<LocalGuest>, CommandError> {
        let now = Instant::now();
        if let Some(local_guest) = self.by_person.borrow().get(&person) {
            local_guest.absent_since.set(now);
            return Ok(local_guest.clone());
        }
        self.check_room()?;
        let local_guest = Rc::new(LocalGuest {
            person,
            from,
            user: RefCell::new(None),
            joining: Mutex::new(()),
            settled: Cell::new(None),
            record: RecordFeed::new(person),
            streams: RefCell::default(),
            absent_since: Cell::new(now),
            budget: RefCell::new(Budget::new(now)),
            acts: RefCell::new(TokenBucket::new(ACTS_A_SECOND, ACTS_AT_ONCE, now)),
            uploading: Mutex::new(()),
        });
        self.by_person.borrow_mut().insert(person, local_guest.clone());
        Ok(local_guest)
    }

    /// Makes a guest a user of this member under a name, unless they are one.
    pub(super) async fn ensure_user(&self, local_guest: &LocalGuest, name: &Name) -> Result<User, CommandError> {
        let _alone = local_guest.joining.lock().await;
        if let Some(user) = local_guest.user() {
            return Ok(user);
        }
        let other = OtherEnd { kind: "web", address: local_guest.from, name: name.as_str() };
        let user = self.admit(local_guest.person, name).await.map_err(|refusal| {
            other.rejected(&refusal);
            CommandError::of_name(name.to_string(), refusal)
        })?;
        other.accepted();
        local_guest.user.replace(Some(user.clone()));
        self.review();
        Ok(user)
    }

    /// Lets go of the guests who are revoked, or have moved to another member. Wakes all requests and streams, so that
    /// they check their passes.
    pub(super) fn review(&self) {
        let guests = self.node.lobby().guests();
        let mut journal = self.journal.borrow_mut();
        self.by_person.borrow_mut().retain(|person, local_guest| {
            let home = guests.get(*person).map(|guest| guest.home);
            if home != Some(self.node.id())
                && local_guest.release(if home.is_some() { "it moved" } else { "its token is revoked" })
            {
                journal.push_to(*person, Some(Device::Sole), line("moved", Object([])));
            }
            home.is_some()
        });
        journal.wake();
        self.reviews.replace(async_channel::bounded(1));
    }

    /// Returns the guests with a sharing device who may have moved since they were last settled.
    pub(super) fn unsettled(&self) -> Vec<Rc<LocalGuest>> {
        let guests = self.node.lobby().guests();
        let has_moved = |local_guest: &&Rc<LocalGuest>| {
            let version = guests.get(local_guest.person).map(|guest| guest.version);
            local_guest.settled.replace(version) != version
        };
        self.by_person
            .borrow()
            .values()
            .filter(|local_guest| local_guest.is_shared())
            .filter(has_moved)
            .cloned()
            .collect()
    }

    /// Admits a guest whose home this member has become. Tells their devices if somebody else has their name.
    pub(super) async fn settle(&self, local_guest: &LocalGuest) {
        let Some(guest) = self.node.lobby().guests().get(local_guest.person) else { return };
        if guest.home != self.node.id() || self.ensure_user(local_guest, &guest.name).await.is_ok() {
            return;
        }
        local_guest.settled.set(None);
        if self.is_taken(&guest.name, Some(local_guest.person)).await {
            let mut journal = self.journal.borrow_mut();
            journal.push_to(local_guest.person, Some(Device::Sharing), line("moved", Object([])));
            journal.wake();
        }
    }

    /// Passes the changes of a guest's record on to their streams, or those of all guests.
    pub(super) fn follow_records(&self, only: Option<Person>) {
        let by_person = self.by_person.borrow();
        for (_, local_guest) in only.map_or_else(|| by_person.range(..), |person| by_person.range(person..=person)) {
            let local_guest = local_guest.clone();
            let node = self.node.clone();
            let journal = self.journal.clone();
            let _ =
                self.spawner.spawn_local(async move { _ = local_guest.record.advance(None, &node, &journal).await });
        }
    }

    pub(super) fn get(&self, person: Person) -> Option<Rc<LocalGuest>> {
        self.by_person.borrow().get(&person).cloned()
    }

    pub(super) fn is_home_of(&self, person: Person) -> bool {
        self.node.lobby().guests().get(person).is_some_and(|guest| guest.home == self.node.id())
    }

    /// Gives a guest their name back after their visit at another member has ended, which may have held it.
    pub(super) fn reclaim_name(&self, person: Person) {
        let user = self.by_person.borrow().get(&person).and_then(|local_guest| local_guest.user());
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
        self.by_person.borrow_mut().retain(|_, local_guest| {
            let stays = !local_guest.streams.borrow().is_empty() || now < local_guest.absent_since.get() + ABSENCE;
            if !stays {
                local_guest.release("its browser is gone");
            }
            stays
        });
    }

    async fn admit(&self, person: Person, name: &Name) -> Result<User, UserRefusal> {
        let lobby = self.node.lobby();
        let deadline = Instant::now() + HANDOVER_TIMEOUT;
        lobby.host(person, name.clone()).await?;
        loop {
            match lobby.seat(person, name.clone()).await {
                Err(UserRefusal::Name(NameRefusal::InUse))
                    if Instant::now() < deadline
                        && self.is_home_of(person)
                        && !self.is_taken(name, Some(person)).await => {}
                // A guest's private messages go to their record instead.
                outcome => return outcome.map(|(user, _)| user),
            }
            runtime::sleep(HANDOVER_TIMEOUT / 100).await;
        }
    }

    /// Returns true if somebody other than `person` has a name, has reserved it, or is a member that may return to it.
    pub(super) async fn is_taken(&self, name: &Name, person: Option<Person>) -> bool {
        let key = name.key();
        let present = self.node.present().await.unwrap_or_default();
        EVERYONE.contains(&key.as_str())
            || present.iter().any(|member| member.name.key() == key && Some(Person::of(member.id)) != person)
            || match self.node.lobby().guests().reserved(name.as_str()) {
                Some(account) => Some(account.person()) != person,
                None => self.node.lobby().absent_owner(name.clone()).await.is_some(),
            }
    }
}

impl LocalGuest {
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
    pub(super) async fn attend(self: &Rc<Self>, device: Device, node: &Node) -> Result<Presence, Ended> {
        let _connected = node.devices().connect(self.person, device).await?;
        self.streams.borrow_mut().push(device);
        Ok(Presence { local_guest: self.clone(), device, _connected })
    }

    /// Returns true if a device here relies on the guest's home, wherever that is.
    pub(super) fn is_shared(&self) -> bool {
        self.streams.borrow().contains(&Device::Sharing)
    }

    /// Takes the guest out of the chat. Returns false if they were no user of this member.
    fn release(&self, why: &str) -> bool {
        let Some(user) = self.user.take() else { return false };
        user.end(overlay::Unreachable::Left);
        OtherEnd { kind: "web", address: self.from, name: user.name().as_str() }.closed(why);
        true
    }
}

impl Presence {
    pub(super) fn device(&self) -> Device {
        self.device
    }

    pub(super) fn local_guest(&self) -> &LocalGuest {
        &self.local_guest
    }
}

impl Drop for Presence {
    fn drop(&mut self) {
        let mut streams = self.local_guest.streams.borrow_mut();
        if let Some(at) = streams.iter().position(|device| *device == self.device) {
            streams.remove(at);
        }
        self.local_guest.absent_since.set(Instant::now());
    }
}
