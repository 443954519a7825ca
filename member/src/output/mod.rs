//! What a member asks of its driver, sorted by destination.
//!
//! A member does no I/O, so all that it does ends as an [`Output`]. When Ana says something, her driver gets a
//! [`NetAction::Send`] to Ben, the [`Output::News`] that shows her own message, and a [`DiskAction::Keep`].
//!
//! All outputs share one queue, because their order matters across destinations: an answer, for example, comes after
//! the events that led to it. A driver has one `match` for each destination, without a catch-all arm. So whoever adds
//! a variant hears from the compiler which drivers have yet to carry it out.

mod answer;
mod app;
mod disk;
mod net;

use chat::Update;
use chat::output::{ChatObservation, FileAction};
use group::layer::{OutgoingEnvelope, RequestNumber};
use group::service::{DriverAction, Machine};
use group::{NameRefusal, News};
use overlay::{Address, DialError};

pub use self::answer::Answer;
pub use self::app::AppAction;
pub use self::disk::DiskAction;
pub use self::net::NetAction;
use crate::presence::PresenceFile;

pub(crate) type Outbox = dyn group::layer::Outbox<Output>;

/// Something for the driver to do or to pass on.
#[derive(Clone, Debug)]
pub enum Output {
    /// An action on the links to other members.
    Net(NetAction),
    /// An action on the database in the data directory.
    Disk(DiskAction),
    /// An action on shared files.
    File(FileAction),
    /// An action on presence files.
    Presence(PresenceAction),
    /// An action of the program around the member.
    App(AppAction),
    /// Events for the application. A batch stays whole, so that its messages are decoded only when somebody reads them.
    News(News),
    /// An event with more to say, or news that has no event.
    Update(Update),
    /// The answer to the request that the driver gave this number.
    Answer(RequestNumber, Answer),
    /// The beginning or the end of this member's time in the group.
    Membership(Membership),
    /// Something that only the simulator's checks need to know. No driver has to act on it.
    Observation(Observation),
}

/// An action on the locked files that show the members on one machine which of them still run.
#[derive(Clone, Debug)]
pub enum PresenceAction {
    /// Replace the content of this member's file.
    Write(Box<PresenceFile>),
    /// Read all such files, for [`Member::handle_presence`](crate::Member::handle_presence).
    ReadAll,
}

/// The beginning or the end of a member's time in the group. After any but the first, the driver stops.
#[derive(Clone, Debug)]
pub enum Membership {
    /// The group has admitted this peer, and has these members. Events follow from here on.
    Admitted(Vec<group::Member>),
    /// The leader has refused this peer's name.
    Refused(NameRefusal),
    /// This peer has given up joining. Each address comes with its last error.
    NotJoined(Vec<(Address, Option<DialError>)>),
    /// The group has this state machine, and this member another.
    OtherMachine(Machine),
    /// Somebody has removed this member.
    Expelled,
    /// This member has left.
    Departed,
}

/// A decision of the member that has no other effect on its driver.
#[derive(Clone, Debug)]
pub enum Observation {
    /// A decision of the chat.
    Chat(ChatObservation),
    /// This leader has begun a takeover on a person's command.
    TakeoverBegun,
    /// This leader has begun a takeover by itself.
    HealingBegun,
}

impl From<OutgoingEnvelope> for Output {
    fn from(envelope: OutgoingEnvelope) -> Self {
        Self::Net(NetAction::SendEnvelope(envelope))
    }
}

impl From<chat::output::Output> for Output {
    #[inline]
    fn from(output: chat::output::Output) -> Self {
        use chat::output::Output as Chat;
        match output {
            Chat::Group(output) => output.into(),
            Chat::Send(envelope) => envelope.into(),
            Chat::Store(records) => Self::Disk(DiskAction::Store(records)),
            Chat::Disk(action) => Self::Disk(DiskAction::Chat(action)),
            Chat::File(action) => Self::File(action),
            Chat::App(action) => Self::App(AppAction::Chat(action)),
            Chat::News(news) => Self::News(news),
            Chat::Update(update) => Self::Update(update),
            Chat::Answer(request, answer) => Self::Answer(request, Answer::Chat(answer)),
            Chat::Observation(observation) => Self::Observation(Observation::Chat(observation)),
        }
    }
}

impl From<services::output::Output> for Output {
    fn from(output: services::output::Output) -> Self {
        use services::output::Output as Services;
        match output {
            Services::Send(envelope) => envelope.into(),
            Services::Store(records) => Self::Disk(DiskAction::Store(records)),
            Services::App(action) => Self::App(AppAction::Service(action)),
            Services::Answer(request, answer) => Self::Answer(request, Answer::Service(answer)),
            Services::Lease { fence, held } => Self::Update(Update::Lease { fence, held }),
            Services::OtherMachine(machine) => Self::Membership(Membership::OtherMachine(machine)),
        }
    }
}

impl From<group::Output> for Output {
    #[inline]
    fn from(output: group::Output) -> Self {
        use group::Output as Group;
        match output {
            Group::Send(to, message) => Self::Net(NetAction::Send(to, message)),
            Group::Dial { peer, address, eager } => Self::Net(NetAction::Dial { peer, address, eager }),
            Group::Seek(peer, address) => Self::Net(NetAction::Seek(peer, address)),
            Group::Bar(peers) => Self::Net(NetAction::Bar(peers.into_iter().collect())),
            Group::Write(write) => Self::Disk(DiskAction::Write(write)),
            Group::Read(read) => Self::Disk(DiskAction::Read(read)),
            Group::Keep(messages) => Self::Disk(DiskAction::Keep(messages)),
            Group::Forget(session, numbers) => Self::Disk(DiskAction::Forget(session, numbers)),
            Group::User(user, outcome) => Self::App(AppAction::User(user, outcome)),
            Group::Direct(direct) => Self::App(AppAction::Direct(direct)),
            Group::Delivered(message, is_delivered) => Self::App(AppAction::Delivery { message, is_delivered }),
            Group::Execute(task) => Self::App(AppAction::Execute(task)),
            Group::News(news) => Self::News(news),
            Group::Members(request, answer) => Self::Answer(request, Answer::Members(answer)),
            Group::Renamed(request, answer) => Self::Answer(request, Answer::Renamed(answer)),
            Group::Removed(request, answer) => Self::Answer(request, Answer::Removed(answer)),
            Group::Allowed(request, answer) => Self::Answer(request, Answer::Allowed(answer)),
            Group::Calculated(request, answer) => Self::Answer(request, Answer::Calculated(answer)),
            Group::Requested(request, answer) => Self::Answer(request, Answer::Requested(answer)),
            Group::Proposed(request, answer) => Self::Answer(request, Answer::Proposed(answer)),
            Group::Voted(request, answer) => Self::Answer(request, Answer::Voted(answer)),
            Group::Admitted(members) => Self::Membership(Membership::Admitted(members)),
            Group::Refused(refusal) => Self::Membership(Membership::Refused(refusal)),
            Group::NotJoined(attempts) => Self::Membership(Membership::NotJoined(attempts)),
            Group::Expelled => Self::Membership(Membership::Expelled),
            Group::Depart => Self::Membership(Membership::Departed),
        }
    }
}

impl From<DriverAction> for Output {
    fn from(action: DriverAction) -> Self {
        match action {
            DriverAction::Refuse(peers) => Self::Net(NetAction::Refuse(peers)),
            DriverAction::Disconnect(peer) => Self::Net(NetAction::Disconnect(peer)),
            DriverAction::Require(level) => Self::Net(NetAction::Require(level)),
            DriverAction::Store(initial_config) => Self::Disk(DiskAction::StoreInitialConfig(initial_config)),
            DriverAction::StoreOrigin(origin) => Self::Disk(DiskAction::StoreOrigin(origin)),
            DriverAction::StoreWitness { record, is_urgent } => {
                Self::Disk(DiskAction::StoreWitness { record, is_urgent })
            }
            DriverAction::StoreObservers(observers) => Self::Disk(DiskAction::StoreObservers(observers)),
            DriverAction::StoreUpgrade(record) => Self::Disk(DiskAction::StoreUpgrade(record)),
            DriverAction::Quarantine => Self::Disk(DiskAction::Quarantine),
        }
    }
}
