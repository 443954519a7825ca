//! Talks once to the peer at an address, without a mesh and without making a link.
//!
//! Before Ben's member joins, it may need to know who listens at an address. [`probe`] makes the handshake, learns the
//! answer, and withdraws, so the other peer never counts it as reachable. If Ben has a one-time invitation, [`redeem`]
//! trades its ticket for the secret of the group.

use std::net::SocketAddr;

use overlay::{Address, DialError, DialFailure, PeerId, PeerInfo, Refusal};
use secure::Secret;

use crate::config::Config;
use crate::handshake;
use crate::local::LocalPeer;
use crate::runtime::{self, TcpStream};

/// Says hello at an address, leaves again, and returns the peer that listens there. `config` holds the caller's
/// identity, the group with its secrets, and the timeout.
///
/// # Errors
///
/// Nobody answered in time, or the answer did not come from a peer of that group. A peer that refuses the caller still
/// proves its id.
pub async fn probe(address: SocketAddr, config: Config) -> Result<PeerInfo, DialFailure> {
    // A hello needs an address, but nobody dials this one.
    let local = LocalPeer::new(&config, Address::from(address));
    let greeting = async {
        let stream = connect(address).await?;
        handshake::introduce(stream, &local, config.secrets.first(), &config.secrets, None).await
    };
    let handshaken = runtime::timeout(config.timeout, greeting).await.unwrap_or(Err((DialError::TimedOut, None)))?;
    // The other end has consented to a link and waits for the decision. A refusal ends that in good order.
    let leaving = handshake::refuse(handshaken.wire, &local, Refusal::Leaving, None);
    runtime::timeout(config.timeout, leaving).await;
    Ok(handshaken.hello.peer)
}

/// Shows the ticket of a one-time invitation, the first secret of `config`, at an address. Returns the secret of the
/// group, and the id of the peer that handed it out.
///
/// # Errors
///
/// Nobody answered in time, or the peer there does not know the ticket or refuses it.
pub async fn redeem(address: SocketAddr, config: Config) -> Result<(PeerId, Secret), DialFailure> {
    let local = LocalPeer::new(&config, Address::from(address));
    let exchange = async {
        let stream = connect(address).await?;
        handshake::redeem(stream, &local, &config.secrets).await
    };
    runtime::timeout(config.timeout, exchange).await.unwrap_or(Err((DialError::TimedOut, None)))
}

async fn connect(address: SocketAddr) -> Result<TcpStream, DialFailure> {
    let stream = runtime::connect(address).await.map_err(|error| (DialError::Connect(error.to_string()), None))?;
    runtime::prepare(&stream);
    Ok(stream)
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::mesh::Mesh;
    use crate::runtime::block_on;

    fn config(group: &str) -> Config {
        Config { group: group.into(), ..Config::new("who") }
    }

    #[test]
    fn a_peer_of_the_group_says_who_it_is_and_gets_no_link() {
        block_on(async {
            let (alice, mut events) = Mesh::listen(Config::new("alice")).await.unwrap();
            let address = alice.me().address.as_str().parse().unwrap();
            assert_eq!(probe(address, config("default")).await.unwrap(), *alice.me());
            assert!(alice.links().is_empty() && events.ready().is_none());
            let other = probe(address, config("other")).await.unwrap_err();
            assert_eq!(other, (DialError::NotLetIn, None));
        });
    }

    #[test]
    fn whoever_says_nothing_is_waited_for_no_longer_than_the_timeout() {
        block_on(async {
            let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
            let brisk = Config { timeout: Duration::from_millis(50), ..config("default") };
            assert_eq!(probe(silent.local_addr().unwrap(), brisk).await.unwrap_err().0, DialError::TimedOut);
        });
    }
}
