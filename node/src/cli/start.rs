//! The start of a member, and the notices about its port.

use std::net::SocketAddr;

use tracing::warn;

use crate::cli::admission::following::{follow, follow_list};
use crate::cli::admission::joining::{self};
use crate::cli::admission::knock;
use crate::cli::control::{self, Control};
use crate::cli::diagnostics;
use crate::cli::discovery::Search;
use crate::cli::exit::Failure;
use crate::cli::session::Member;
use crate::cli::settings::{Admission, USUAL_PORT, Wanted};
use crate::cli::signals::hangups;
use crate::cli::web::Page;
use crate::{Config, Events, Node, StartError, runtime};

/// Starts a member with the secrets that it was given, and with its control socket and its page.
///
/// # Errors
///
/// The member did not start, or the one that invited it did not answer. It is also an error if the control socket, the
/// page or the search on the local network cannot start.
pub(crate) async fn start(wanted: Wanted) -> Result<Member, Failure> {
    let Wanted { mut config, admission, allow_file, control: place, page, file_quota, is_unattended, discovery } =
        wanted;
    if config.insecure && config.has_secret() {
        warn!("--insecure does nothing beside a secret: leave it out");
    }
    let socket = control::open(&place)?;
    let page = page.map(Page::listen).transpose()?;
    // A one-time invitation is used up here, after all that may fail before.
    if let Admission::Invitation(guest) = &admission {
        guest.enter(&mut config).await?;
    }
    let mut search = discovery.map(|settings| Search::begin(&settings, &config)).transpose()?;
    if let Some(search) = &mut search {
        search.find(&mut config).await?;
    }
    // During the start a hangup must not end the process either.
    let hangups = hangups().map_err(|source| Failure::System { what: "listen for signals", source })?;
    let builder = Node::builder(config.clone()).file_quota(file_quota).unattended(is_unattended);
    let (node, events) = report_start(builder.start().await, &config).await?;
    let file = match admission {
        Admission::Open => None,
        Admission::SecretFile(file) => Some(file),
        Admission::Invitation(guest) => joining::keep(guest.secret_file, &config),
    };
    if let Some(file) = file {
        runtime::spawn(follow(file, hangups, node.clone()));
    }
    if let Some(file) = allow_file {
        runtime::spawn(follow_list(file, node.clone()));
    }
    if let Some(page) = page {
        page.serve(&node).await?;
    }
    let control = Control::start(socket, &place, &node);
    let discovery = search.map(|search| search.announce(&node, config));
    let socket = control.as_ref().map(|control| control.path().to_owned());
    Ok(Member { node, events, socket, services: Box::new((discovery, control)) })
}

/// Takes the outcome of a start, and reports the port if nobody could expect it.
///
/// # Errors
///
/// The member did not start. If a member of the same group holds a founder's port, the error names that member. Perhaps
/// the person meant to join it.
async fn report_start(started: Result<(Node, Events), StartError>, config: &Config) -> Result<(Node, Events), Failure> {
    match started {
        Ok((node, events)) => {
            let address = node.address();
            // A member without a data directory has no port of last time, so a person expects the usual one.
            let is_usual = config.data_dir.is_none() && address.as_str().ends_with(&format!(":{USUAL_PORT}"));
            if config.any_port && !is_usual {
                diagnostics::tell(&format!("listening on {address}: --port chooses another port"));
            }
            Ok((node, events))
        }
        Err(StartError::Listen(error)) => match error.taken() {
            Some(address) if config.leaders.is_empty() => {
                let by = who_listens(address, config).await;
                Err(Failure::PortTaken { address, by })
            }
            _ => Err(StartError::Listen(error).into()),
        },
        Err(error) => Err(error.into()),
    }
}

/// Returns the name of the member of this group that listens on a port, if there is one.
async fn who_listens(address: SocketAddr, config: &Config) -> Option<String> {
    knock::who_is_at(&reachable(address).into(), config).await.ok().map(|peer| peer.name)
}

/// Returns an address that reaches a listener on this one.
fn reachable(listening: SocketAddr) -> SocketAddr {
    match listening {
        SocketAddr::V4(address) if address.ip().is_unspecified() => ([127, 0, 0, 1], address.port()).into(),
        SocketAddr::V6(address) if address.ip().is_unspecified() => ([0, 0, 0, 0, 0, 0, 0, 1], address.port()).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_listens_everywhere_is_found_on_loopback() {
        for (listening, found) in
            [("0.0.0.0:8000", "127.0.0.1:8000"), ("[::]:8", "[::1]:8"), ("192.0.2.1:8000", "192.0.2.1:8000")]
        {
            assert_eq!(reachable(listening.parse().unwrap()), found.parse().unwrap());
        }
    }
}
