//! The options that say where a member listens, whom it joins and how it detects failures.
//!
//! An example is `folkmoot --name bob --port 8001 --leader localhost:8000`. Despite its name, `--leader` is a seed: any
//! member to join through. The doc comments of the fields are the program's help, and [`NetworkOptions::apply()`]
//! copies what was given into the library's configuration, which has the defaults.

use std::net::IpAddr;
use std::time::Duration;

use folkmoot::{Address, Config};
use structopt::StructOpt;

use super::values::{address, boolean, member, milliseconds, port, priority, seconds, zoned};
use crate::discovery;
use crate::process::exit::Failure;
use crate::settings::USUAL_PORT;

// A doc comment here would replace the description of the whole program.
#[derive(StructOpt)]
pub(super) struct NetworkOptions {
    /// A member to join through, leader or not; may be repeated. Without one, the member starts a group
    #[structopt(name = "leader", long, value_name = "HOST:PORT", number_of_values = 1, parse(try_from_str = member))]
    pub(super) leaders: Vec<Address>,

    /// Never found a group, but wait until an existing one admits this member
    #[structopt(long)]
    pub(super) join_only: bool,

    /// Find members on the local network by itself, and be found there. IFACE is the only interface to search on
    // An optional value needs `=`, or it would take the next argument.
    #[structopt(long, value_name = "IFACE", require_equals = true, min_values = 0)]
    pub(super) discover: Option<Option<String>>,

    /// The group's name. Members refuse peers of another group [default: default]
    #[structopt(long, value_name = "NAME")]
    pub(super) group: Option<String>,

    /// The longest search for a member to join, in seconds [default: 10]
    #[structopt(long, value_name = "S", parse(try_from_str = seconds))]
    join_timeout: Option<Duration>,

    /// The rank in elections, 0 to 65535. The highest leads; among equals the oldest member leads [default: 0]
    #[structopt(long, value_name = "N", parse(try_from_str = priority))]
    priority: Option<u16>,

    /// The port for other members; 0 takes any free port [default: with --data-dir the last one, else 8000; a
    /// member that joins takes another if that is in use]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    pub(super) port: Option<u16>,

    /// The address to listen on. Anything but loopback needs a secret, or --insecure [default: 127.0.0.1, but 0.0.0.0
    /// for a member that has a secret and joins another machine]
    #[structopt(long, value_name = "IP", parse(try_from_str = zoned))]
    pub(super) bind: Option<(IpAddr, u32)>,

    /// The address that other members dial [default: the listening address; on 0.0.0.0, the machine's own]
    #[structopt(long, value_name = "HOST:PORT", validator = |text| member(&text).map(drop))]
    pub(super) advertise: Option<String>,

    /// The time between heartbeats of the leader, and on idle links, in milliseconds [default: 250]
    #[structopt(long, value_name = "MS", parse(try_from_str = milliseconds))]
    heartbeat: Option<Duration>,

    /// The silence after which a peer counts as lost, in milliseconds; at least twice the heartbeat. Slow links get up
    /// to ten times as long [default: 1000]
    #[structopt(long, value_name = "MS", parse(try_from_str = milliseconds))]
    timeout: Option<Duration>,
}

impl NetworkOptions {
    /// Puts these options into `config`. Returns the settings of the search on the local network, if there is one.
    pub(super) fn apply(self, config: &mut Config) -> Result<Option<discovery::Settings>, Failure> {
        // Other members dial the advertised port, so this member must listen on it.
        config.any_port = self.port.is_none() && self.advertise.is_none();
        config.port = self.port.unwrap_or(USUAL_PORT);
        (config.bind, config.zone) = self.bind.unwrap_or((config.bind, config.zone));
        config.advertise =
            self.advertise.map(|text| address(&text, config.port)).transpose().map_err(Failure::Arguments)?;
        config.leaders = self.leaders;
        config.group = self.group.unwrap_or_else(|| config.group.clone());
        config.priority = self.priority.unwrap_or(config.priority);
        config.join_timeout = self.join_timeout.unwrap_or(config.join_timeout);
        config.heartbeat = self.heartbeat.unwrap_or(config.heartbeat);
        config.timeout = self.timeout.unwrap_or(config.timeout);
        Ok(self.discover.and_then(|value| match value.as_deref().and_then(boolean) {
            Some(is_on) => is_on.then_some(discovery::Settings::default()),
            None => Some(discovery::Settings { interface: value, is_implied: false }),
        }))
    }
}
