//! The links to the page, and the file that keeps their tokens for the next run.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use super::token::Token;
use crate::cli::links::Links;

/// The file in the data directory. Only its owner can read it.
const FILE: &str = "web-link";

/// The tokens of both links. With a data directory they are those of the last run, so that open pages come back.
#[derive(Clone, Copy, Debug)]
pub(super) struct Tokens {
    pub(super) owner: Token,
    pub(super) users: Token,
}

impl Tokens {
    /// Returns the tokens of the last run, or new ones.
    pub(super) fn of(data_dir: Option<&Path>) -> Self {
        let kept = data_dir.and_then(|path| fs::read_to_string(path.join(FILE)).ok()).unwrap_or_default();
        let mut tokens = kept.lines().filter_map(|link| link.rsplit('#').next()?.parse().ok());
        match (tokens.next(), tokens.next()) {
            (Some(owner), Some(users)) => Self { owner, users },
            _ => Self { owner: Token::random(), users: Token::random() },
        }
    }

    /// Returns the links to a page. `advertised` is the host that others dial, if the owner named one.
    pub(super) fn links(&self, page: SocketAddr, advertised: Option<&str>) -> Links {
        let host = |ip: IpAddr| match ip {
            IpAddr::V6(ip) => format!("[{ip}]"),
            IpAddr::V4(Ipv4Addr::LOCALHOST) => "localhost".into(),
            IpAddr::V4(ip) => ip.to_string(),
        };
        let here = host(if page.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { page.ip() });
        let others = match page.ip() {
            ip if ip.is_loopback() => here.clone(),
            ip if ip.is_unspecified() => {
                let outer = || transport::interface_addresses().into_iter().find(IpAddr::is_ipv4);
                advertised.map_or_else(|| outer().map_or(here.clone(), host), Into::into)
            }
            ip => advertised.map_or_else(|| host(ip), Into::into),
        };
        let port = page.port();
        let link = |host: &str, token: Token| format!("http://{host}:{port}/#{token}");
        Links { owner: link(&here, self.owner), users: link(&others, self.users) }
    }
}

/// Writes the links into the data directory, for a person without a terminal and for the next run.
pub(super) fn keep(links: &Links, data_dir: &Path) {
    // The program creates all files for their owner alone.
    if let Err(error) = fs::write(data_dir.join(FILE), format!("{}\n{}\n", links.owner, links.users)) {
        tracing::warn!(%error, "the links to the page cannot be kept: they change with the next start");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_link_leads_where_its_readers_are() {
        let tokens = Tokens::of(None);
        let of = |page: &str, advertised| {
            let links = tokens.links(page.parse().unwrap(), advertised);
            let host = |link: &str| link.split_once(":80/#").unwrap().0.to_owned();
            [host(&links.owner), host(&links.users)]
        };
        assert_eq!(of("127.0.0.1:80", Some("alice.lan")), ["http://localhost"; 2]);
        assert_eq!(of("[::1]:80", None), ["http://[::1]"; 2]);
        assert_eq!(of("0.0.0.0:80", Some("alice.lan")), ["http://localhost", "http://alice.lan"]);
        assert_eq!(of("192.0.2.7:80", None), ["http://192.0.2.7"; 2]);
    }

    #[test]
    fn a_member_with_a_directory_keeps_its_links() {
        let folder = tempfile::tempdir().unwrap();
        let tokens = Tokens::of(Some(folder.path()));
        let links = tokens.links("127.0.0.1:80".parse().unwrap(), None);
        keep(&links, folder.path());
        let again = Tokens::of(Some(folder.path()));
        assert_eq!(again.links("127.0.0.1:80".parse().unwrap(), None), links);
        assert!(!Tokens::of(None).owner.matches(tokens.owner) && !tokens.users.matches(tokens.owner));
    }
}
