//! The options of the API for Consul's clients.
//!
//! With `--consul 8500`, a member serves the keys and sessions of Consul's HTTP API, so that programs written for
//! Consul can use the group for their locks. Whoever reaches that port can change any key. So it listens on loopback,
//! and any other address needs a token, and HTTPS unless that is waived.

use std::net::{IpAddr, Ipv4Addr};
use std::path::PathBuf;

use folkmoot::{Builder, GatewayToken};
use structopt::StructOpt;

use super::values::{ip, member_path, port};
use crate::process::exit::Failure;
use crate::settings::{ConsulSettings, TlsFiles};

// A doc comment here would replace the description of the whole program.
#[derive(StructOpt)]
pub(super) struct ConsulOptions {
    /// The port for the keys and sessions of Consul's HTTP API, traditionally 8500. It implies --locks [default: off]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    pub(super) consul: Option<u16>,

    /// The address for that API, whatever --bind says. Anything but loopback needs a token, and HTTPS unless that is
    /// waived [default: 127.0.0.1]
    #[structopt(long, value_name = "IP", parse(try_from_str = ip))]
    consul_bind: Option<IpAddr>,

    /// The file with a token of 16 characters or more, which each of its requests must have [default: none]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    consul_token_file: Option<PathBuf>,

    /// Serve it to other machines without HTTPS, so that the token and the values are not encrypted
    #[structopt(long)]
    insecure_consul: bool,
}

impl ConsulOptions {
    pub(super) fn needs_certificate(&self) -> bool {
        self.is_remote() && !self.insecure_consul
    }

    /// Returns the settings of the API if there is one, and then gives the member locks.
    pub(super) fn apply(self, tls: Option<TlsFiles>, builder: &mut Builder) -> Result<Option<ConsulSettings>, Failure> {
        let refuse = |why: &str| Err(Failure::Arguments(why.into()));
        let port = match self.consul {
            None if self.consul_bind.is_some() || self.consul_token_file.is_some() || self.insecure_consul => {
                return refuse("--consul-bind, --consul-token-file and --insecure-consul need --consul PORT");
            }
            None => return Ok(None),
            _ if self.is_remote() && self.consul_token_file.is_none() => {
                return refuse("with that --consul-bind, other machines could change any key: add --consul-token-file");
            }
            _ if self.needs_certificate() && tls.is_none() => {
                return refuse(
                    "with that --consul-bind, the token would cross the network unencrypted: give --web-cert and \
                     --web-key, or add --insecure-consul if that is meant",
                );
            }
            Some(port) => port,
        };
        builder.extras.has_locks = true;
        builder.extras.needs_voters = Some("--consul");
        Ok(Some(ConsulSettings {
            address: (self.consul_bind.unwrap_or(Ipv4Addr::LOCALHOST.into()), port).into(),
            any_port: false,
            advertised: builder.config.advertise.as_ref().map(|address| address.host_and_port().0.to_lowercase()),
            tls: if self.needs_certificate() { tls } else { None },
            token: self.consul_token_file.map(GatewayToken::read).transpose()?,
        }))
    }

    fn is_remote(&self) -> bool {
        self.consul_bind.is_some_and(|ip| !ip.is_loopback())
    }
}
