//! What a member says about itself and its group: its [`Status`], and the findings of `folkmoot doctor`.
//!
//! This file has the types of a status, which describes and does not judge: who leads, who has a link to whom, and how
//! much is confirmed. Their serialized form is the documented JSON of `folkmoot status`, so its fields must stay.
//!
//! A *finding* does judge: it is a problem with its remedy. `finding` has the kinds, and most other submodules have the
//! rules for one subject. `crate::driver` gathers the facts for both.

pub(crate) mod accounts;
pub(crate) mod bottlenecks;
pub mod capacity;
pub mod cluster;
pub(crate) mod coverage;
pub(crate) mod defects;
pub(crate) mod diagnosis;
pub(crate) mod disks;
pub(crate) mod files;
pub(crate) mod finding;
pub(crate) mod foreigners;
pub(crate) mod hooks;
pub(crate) mod laptops;
pub(crate) mod locks;
pub(crate) mod outage;
pub(crate) mod overview;
pub(crate) mod reports;
pub(crate) mod roll;
pub(crate) mod setup;
pub(crate) mod voters;
pub(crate) mod work;

use std::time::Duration;

use group::{Barred, Fence, Leader, Name, text};
use overlay::{Address, PeerId};
use secure::SecretId;
use serde::ser::SerializeStruct as _;
use serde::{Serialize, Serializer};
use store::Syncs;
use transport::Traffic;

use self::reports::Details;

/// The status of a peer.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Status {
    /// The identity of this peer.
    #[serde(serialize_with = "text::display")]
    pub id: PeerId,
    /// The present name of this peer.
    pub name: Name,
    /// The address that others dial.
    pub address: Address,
    /// The links to the other members that this peer can reach.
    pub links: Vec<Link>,
    /// The leader, as far as this peer knows. Serialized, it is only an id.
    #[serde(serialize_with = "id_of")]
    pub leader: Option<Leader>,
    /// The fence of this leader. `None`: this peer does not lead, or no quorum has heard it within a timeout.
    pub fence: Option<Fence>,
    /// The greatest epoch that this peer knows.
    pub epoch: u64,
    /// The number of reachable members, this one included.
    pub members: usize,
    /// The number of confirmed entries in the history, as far as this peer knows.
    pub confirmed: u64,
    /// The number of messages that wait to be confirmed.
    pub unconfirmed: usize,
    /// The number of members that vote on confirmations, lost ones included.
    pub voters: usize,
    /// True if the group can confirm messages.
    pub quorum: bool,
    /// The voters that cannot be reached.
    pub missing: Vec<Name>,
    /// The secrets of the group. The first one is in use at this peer. Without a secret, the list is empty.
    pub secrets: Vec<AcceptedSecret>,
    /// The traffic on the links since the start. It is not serialized.
    #[serde(skip)]
    pub traffic: Traffic,
    /// The times that the data directory took for its writes, if there is one. They are not serialized.
    #[serde(skip)]
    pub syncs: Option<Syncs>,
    /// The peers that the group has removed, the latest last.
    pub barred: Vec<BarredPeer>,
    /// The matrix of links between all reachable members, this one included, the oldest first.
    pub mesh: Vec<Row>,
    /// The versions, the disk and the state of each voter. They are not serialized, because guests may not see them.
    #[serde(skip)]
    pub details: Details,
}

impl Status {
    /// Returns the status of a peer that knows nobody else yet.
    #[doc(hidden)]
    pub fn alone(id: PeerId, name: Name, address: Address) -> Self {
        Self {
            id,
            name,
            address,
            links: Vec::new(),
            leader: None,
            fence: None,
            epoch: 0,
            members: 1,
            confirmed: 0,
            unconfirmed: 0,
            voters: 0,
            quorum: false,
            missing: Vec::new(),
            secrets: Vec::new(),
            traffic: Traffic::default(),
            syncs: None,
            barred: Vec::new(),
            mesh: Vec::new(),
            details: Details::default(),
        }
    }
}

/// Serializes a leader as its id.
fn id_of<S: Serializer>(leader: &Option<Leader>, serializer: S) -> Result<S::Ok, S::Error> {
    leader.as_ref().map(|leader| leader.id.to_string()).serialize(serializer)
}

/// The link to one member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Link {
    /// The member's identity.
    pub id: PeerId,
    /// The member's name.
    pub name: Name,
    /// The member that relays messages to it, if this peer has no link of its own.
    pub through: Option<Name>,
    /// The round-trip time over a link of this peer's own, once measured.
    pub round_trip: Option<Duration>,
}

impl Serialize for Link {
    /// Serializes the link with the word `direct` or `relayed`, and with the round trip in microseconds.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut fields = serializer.serialize_struct("Link", 5)?;
        fields.serialize_field("id", &self.id.to_string())?;
        fields.serialize_field("name", &self.name)?;
        fields.serialize_field("state", if self.through.is_some() { "relayed" } else { "direct" })?;
        fields.serialize_field("through", &self.through)?;
        let micros = |trip: Duration| u64::try_from(trip.as_micros()).unwrap_or(u64::MAX);
        fields.serialize_field("rtt_us", &self.round_trip.map(micros))?;
        fields.end()
    }
}

/// A secret of the group, by its id.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct AcceptedSecret {
    /// The id.
    #[serde(serialize_with = "group::text::display")]
    pub id: SecretId,
    /// The number of members that accept it: this one, and those that it has links to.
    pub members: usize,
}

/// A peer that the group has removed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct BarredPeer {
    /// The identity of the peer, with which somebody can let it back in.
    #[serde(serialize_with = "group::text::display")]
    pub id: PeerId,
    /// The name that it had.
    pub name: Name,
}

impl From<Barred> for BarredPeer {
    fn from(Barred { id, name }: Barred) -> Self {
        Self { id, name }
    }
}

/// One member's links, as all members in its reach know them.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Row {
    /// The member's name.
    pub name: Name,
    /// True for each member of [`Status::mesh`] that has a link to this one, in the same order.
    pub linked: Vec<bool>,
}
