//! Questions to a running member, from a process that is no member.
//!
//! A process may need to know who is at an address without joining. For example, a newcomer checks that the member
//! which answers is the one that invited it. A host name can have several socket addresses, so each is tried in turn.

use std::net::SocketAddr;

use folkmoot::{Address, Config};
use transport::{DialError, DialFailure, PeerInfo, probe, runtime};

/// Asks who listens at an address. Both ends prove that they have the secret, and the member proves its id.
///
/// # Errors
///
/// No member of the group answers at any socket address of the name. A member with a list of allowed ids refuses, and
/// still proves its id.
pub(crate) async fn who_is_at(address: &Address, config: &Config) -> Result<PeerInfo, DialFailure> {
    let asking = |address| {
        let asking = transport::Config {
            group: config.group.clone(),
            secrets: config.secrets.clone(),
            timeout: config.timeout,
            ..transport::Config::new(config.name.as_str())
        };
        probe(address, asking)
    };
    first_answer(address, asking).await
}

/// Asks at each socket address of a name, until a member answers.
///
/// # Errors
///
/// The member refuses, or none answers.
pub(super) async fn first_answer<T, F: Future<Output = Result<T, DialFailure>>>(
    address: &Address,
    ask: impl Fn(SocketAddr) -> F,
) -> Result<T, DialFailure> {
    let found = runtime::resolve(address).await.map_err(|error| (DialError::Resolve(error.to_string()), None))?;
    let mut last = (DialError::Unresolved, None);
    for address in found {
        match ask(address).await {
            Ok(answer) => return Ok(answer),
            // A member has answered, and its word counts.
            Err(error @ (DialError::Refused(_), _)) => return Err(error),
            Err(error) if last.0 != DialError::NotLetIn => last = error,
            Err(_) => {}
        }
    }
    Err(last)
}
