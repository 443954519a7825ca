//! The options of the gateway for clients of the byte protocol.
//!
//! The gateway is a TCP port through which simple chat clients take part without being members. Nothing on it is
//! encrypted, so it stays on loopback even if `--bind` opens the member to other machines. Somebody who gives
//! `--bind 0.0.0.0 --gateway 9000` probably expects otherwise, and gets a warning.

use std::net::IpAddr;
use std::path::PathBuf;

use folkmoot::{Config, GatewayToken};
use structopt::StructOpt;

use super::values::{ip, member_path, port};
use crate::process::exit::Failure;

// A doc comment here would replace the description of the whole program.
#[derive(StructOpt)]
pub(super) struct GatewayOptions {
    /// The port for clients of the byte protocol, traditionally 9000; 0 takes any free port [default: off]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    gateway: Option<u16>,

    /// The address for these clients, whatever --bind says. Anything but loopback needs --insecure-gateway, and a
    /// token or --gateway-no-token [default: 127.0.0.1]
    #[structopt(long, value_name = "IP", parse(try_from_str = ip))]
    gateway_bind: Option<IpAddr>,

    /// The file with a token of 16 characters or more, which clients must say before they join. A group with a secret
    /// needs this or --gateway-no-token [default: none]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    gateway_token_file: Option<PathBuf>,

    /// Allow clients from other machines, although nothing between them and this member is encrypted
    #[structopt(long)]
    insecure_gateway: bool,

    /// Let clients join without a token, so that everybody who reaches the port can read the chat
    #[structopt(long, conflicts_with = "gateway-token-file")]
    gateway_no_token: bool,
}

impl GatewayOptions {
    /// Puts these options into `config`. Returns a warning if they probably do not do what the person meant.
    pub(super) fn apply(self, config: &mut Config) -> Result<Option<String>, Failure> {
        let token = self.gateway_token_file.map(GatewayToken::read).transpose()?;
        config.gateway_token = token.or(self.gateway_no_token.then(GatewayToken::waived));
        config.gateway_bind = self.gateway_bind.unwrap_or(config.gateway_bind);
        config.gateway = self.gateway;
        config.insecure_gateway = self.insecure_gateway;
        let bind = config.bind;
        Ok((self.gateway.is_some() && self.gateway_bind.is_none() && !bind.is_loopback()).then(|| {
            format!(
                "the gateway listens on loopback only: for remote clients add --gateway-bind {bind} --insecure-gateway, \
                 and --gateway-token-file PATH or --gateway-no-token"
            )
        }))
    }
}
