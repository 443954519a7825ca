//! The basic settings of a member: who it is, where it listens, and how it finds its group.
//!
//! `Config::new("ann".parse()?)` alone founds a group on loopback, which only this machine can reach. To span machines,
//! Ann sets `bind`, `leaders` and `secrets`. If she forgets the secret, anybody who reaches the port could join and
//! read, so [`Config::validate`] refuses that unless she says that it is meant.
//!
//! The settings for services, such as fixed voters and locks, are in `Builder`.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV6};
use std::path::PathBuf;
use std::time::Duration;

use group::Name;
use overlay::wording::{GATEWAY_BIND, INSECURE, Wording};
use overlay::{Address, PeerId};
use secure::{Secret, Secrets};
use thiserror::Error;

use crate::admission::gateway_token::GatewayToken;

const ADD_A_SECRET: Wording =
    Wording::new("add --secret-file PATH (folkmoot secret new PATH makes one)", "set Config::secrets");

const GUARD_THE_GATEWAY: Wording = Wording::new(
    "add --gateway-token-file PATH and --insecure-gateway (--gateway-no-token waives the token)",
    "set Config::gateway_token and Config::insecure_gateway",
);

const ADD_A_GATEWAY_TOKEN: Wording = Wording::new(
    "add --gateway-token-file PATH, or --gateway-no-token if you trust all of them",
    "set Config::gateway_token, to GatewayToken::waived() if you trust all of them",
);

/// The settings of one member.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Config {
    /// The member's name, unique in the group.
    pub name: Name,
    /// The port for other peers; 0 takes any free port.
    pub port: u16,
    /// True if `port` is only the usual one. The member then first tries its last port, if `data_dir` has it. A member
    /// that joins others takes any free port in the end. A founder does not, since others must know its port.
    pub any_port: bool,
    /// The address to listen on. Anything but loopback needs a secret, or `insecure`.
    pub bind: IpAddr,
    /// The index of the interface of a link-local `bind`; 0 for any other address.
    pub zone: u32,
    /// The address that others dial; by default the listening address, or those of the machine's interfaces.
    pub advertise: Option<Address>,
    /// The members to join through, leaders or not. Without any, this member founds a group.
    pub leaders: Vec<Address>,
    /// The group's name. Members refuse peers of another group.
    pub group: String,
    /// The group's secrets: peers without any of them are not let in. By default everybody is.
    pub secrets: Secrets,
    /// The ids of the only peers that get links to this member. `None`: everybody with a secret does.
    pub allowed: Option<BTreeSet<PeerId>>,
    /// The rank in elections. The highest leads; among equals the oldest member leads.
    pub priority: u16,
    /// The longest search for a member to join.
    pub join_timeout: Duration,
    /// The directory for identity and history, so that a restarted member is the same one. `None`: both stay in memory,
    /// and every run is a new member.
    pub data_dir: Option<PathBuf>,
    /// The port for clients of the byte protocol (`docs/guide/gateway.md`); 0 takes any free port. `None`: no gateway.
    pub gateway: Option<u16>,
    /// The address for these clients, whatever `bind` is. Anything but loopback needs the next two settings.
    pub gateway_bind: IpAddr,
    /// The token that these clients must say before they join. A group with a secret needs one even on loopback.
    pub gateway_token: Option<GatewayToken>,
    /// True if clients may come from other machines, although nothing between them and this member is encrypted.
    pub insecure_gateway: bool,
    /// True if the member may listen beyond loopback without a secret, so that everybody can join.
    pub insecure: bool,
    /// The time between heartbeats of the leader, and of every link.
    pub heartbeat: Duration,
    /// The longest silence before a leader or a link counts as lost; at least twice the heartbeat.
    pub timeout: Duration,
}

/// The reasons why the settings make no sense.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[non_exhaustive]
pub enum ConfigError {
    /// An address beyond loopback, without a secret and without `insecure`.
    #[error(
        "listening on {0} lets anybody who reaches it join and read: {ADD_A_SECRET}, or {INSECURE} if that is meant"
    )]
    Insecure(IpAddr),
    /// A gateway beyond loopback, without a token or without `insecure_gateway`.
    #[error(
        "clients that reach {0} would join unasked and speak in clear: {GUARD_THE_GATEWAY}, or leave out {GATEWAY_BIND} \
         and forward the port with ssh -L"
    )]
    InsecureGateway(IpAddr),
    /// A gateway without a token, in a group with a secret.
    #[error("all users of this machine could read the chat through the gateway: {ADD_A_GATEWAY_TOKEN}")]
    OpenGateway,
    /// Never returned: a member that listens on `0.0.0.0` or `::` learns its addresses.
    #[error("others cannot dial {0}: add --advertise HOST:PORT with an address that they can dial")]
    NoAdvertise(IpAddr),
    /// An error in the settings of the transport: see [`transport::ConfigError`].
    #[error(transparent)]
    Transport(#[from] transport::ConfigError),
}

impl Config {
    /// The default name of the group.
    pub const DEFAULT_GROUP: &str = "default";

    /// Returns the settings of a member of the group `default`, on a free port of loopback. It founds a group unless
    /// you add `leaders`.
    pub fn new(name: Name) -> Self {
        Self {
            name,
            port: 0,
            any_port: false,
            bind: IpAddr::V4(Ipv4Addr::LOCALHOST),
            zone: 0,
            advertise: None,
            leaders: Vec::new(),
            group: Self::DEFAULT_GROUP.into(),
            secrets: Secrets::new(Secret::open()),
            allowed: None,
            priority: 0,
            join_timeout: Duration::from_secs(10),
            data_dir: None,
            gateway: None,
            gateway_bind: IpAddr::V4(Ipv4Addr::LOCALHOST),
            gateway_token: None,
            insecure_gateway: false,
            insecure: false,
            heartbeat: Duration::from_millis(250),
            timeout: Duration::from_secs(1),
        }
    }

    /// Returns the address on which the member listens for other peers.
    pub fn listening_address(&self) -> SocketAddr {
        match self.bind {
            IpAddr::V4(_) => (self.bind, self.port).into(),
            IpAddr::V6(ip) => SocketAddrV6::new(ip, self.port, 0, self.zone).into(),
        }
    }

    /// Returns false if everybody who reaches the member can join.
    pub fn has_secret(&self) -> bool {
        self.secrets.first().id() != Secret::open().id()
    }

    /// Checks the settings, as far as that is possible without a start.
    ///
    /// # Errors
    ///
    /// A setting makes no sense. The error says what to do about it.
    pub fn validate(&self) -> Result<(), ConfigError> {
        if !self.bind.is_loopback() && !self.insecure && !self.has_secret() {
            return Err(ConfigError::Insecure(self.bind));
        }
        let is_guarded = self.gateway_token.is_some() && self.insecure_gateway;
        if self.gateway.is_some() && !self.gateway_bind.is_loopback() && !is_guarded {
            return Err(ConfigError::InsecureGateway(self.gateway_bind));
        }
        // Loopback keeps out other machines, but not the other users of this one. Without a secret they can join
        // anyway.
        if self.gateway.is_some() && self.gateway_token.is_none() && self.has_secret() {
            return Err(ConfigError::OpenGateway);
        }
        // The transport has the rules for the remaining settings.
        Ok(transport::Config {
            group: self.group.clone(),
            heartbeat: self.heartbeat,
            timeout: self.timeout,
            ..transport::Config::new(self.name.as_str())
        }
        .validate()?)
    }
}
