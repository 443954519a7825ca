//! Chooses the port on which a member listens.
//!
//! Several members on one machine cannot all have the usual port, and people should not have to number them. So unless
//! a port was asked for, a member tries several. Suppose that bob had port 8003 in his last run:
//!
//! 1. He tries 8003, where the others still dial him.
//! 2. He tries the usual port, 8000.
//! 3. He takes any free port, but only if he joins a group. A founder fails instead, because others must know its port.

use std::net::SocketAddr;

use overlay::Address;
use transport::{Events, ListenError, Mesh};

use crate::settings::config::Config;

/// Returns the ports to try, in order, where 0 is any free one. `last` is the address that others dialled last time,
/// and `joins` is false for a founder.
pub(crate) fn to_try(config: &Config, last: Option<&Address>, joins: bool) -> Vec<u16> {
    if !config.any_port {
        return vec![config.port];
    }
    // The member need not have listened on an address that it advertised.
    let was_own = |last: &SocketAddr| last.ip() == config.bind || config.bind.is_unspecified();
    let last = last.and_then(|last| last.as_str().parse().ok()).filter(was_own);
    let mut ports: Vec<u16> = last.into_iter().map(|last| last.port()).collect();
    ports.push(config.port);
    ports.extend(joins.then_some(0));
    ports
}

/// Listens on the first port that nobody else has. Without any ports, it takes that of the settings.
///
/// # Errors
///
/// All ports are taken, or the address is not usable for another reason.
pub(crate) async fn listen(mut settings: transport::Config, ports: Vec<u16>) -> Result<(Mesh, Events), ListenError> {
    let mut ports = ports.into_iter().peekable();
    loop {
        if let Some(port) = ports.next() {
            settings.listen.set_port(port);
        }
        match Mesh::listen(settings.clone()).await {
            Err(error) if error.taken().is_some() && ports.peek().is_some() => {}
            outcome => return outcome,
        }
    }
}

#[cfg(test)]
mod tests {
    use transport::runtime::block_on;

    use super::*;

    fn config(port: u16, any_port: bool) -> Config {
        Config { port, any_port, ..Config::new("al".parse().unwrap()) }
    }

    #[test]
    fn the_port_of_last_time_comes_before_the_usual_one_and_any_other_only_for_who_joins() {
        let last: Address = "127.0.0.1:8003".parse().unwrap();
        let usual = config(8000, true);
        assert_eq!(to_try(&usual, Some(&last), true), [8003, 8000, 0]);
        assert_eq!(to_try(&usual, Some(&last), false), [8003, 8000]);
        assert_eq!(to_try(&usual, None, true), [8000, 0]);
        assert_eq!(to_try(&usual, None, false), [8000]);
    }

    #[test]
    fn a_port_that_was_asked_for_is_the_only_one() {
        let last: Address = "127.0.0.1:8003".parse().unwrap();
        assert_eq!(to_try(&config(9, false), Some(&last), true), [9]);
    }

    #[test]
    fn an_address_that_was_advertised_says_nothing_of_the_port_listened_on() {
        for advertised in ["example.org:9", "192.0.2.1:9"] {
            assert_eq!(to_try(&config(8000, true), Some(&advertised.parse().unwrap()), false), [8000]);
        }
    }

    #[test]
    fn the_first_free_port_is_taken_and_if_none_is_free_the_last_one_is_named() {
        block_on(async {
            let taken: Vec<_> = (0..2).map(|_| std::net::TcpListener::bind("127.0.0.1:0").unwrap()).collect();
            let ports: Vec<u16> = taken.iter().map(|taken| taken.local_addr().unwrap().port()).collect();
            let settings = || transport::Config::new("al");
            let error = listen(settings(), ports.clone()).await.unwrap_err();
            assert_eq!(error.taken().map(|address| address.port()), Some(ports[1]));
            let (mesh, _) = listen(settings(), vec![ports[0], 0, ports[1]]).await.unwrap();
            assert!(!mesh.me().address.as_str().ends_with(&format!(":{}", ports[0])));
        });
    }
}
