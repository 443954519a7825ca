//! The links to the page, and the file that keeps their tokens for the next run.
//!
//! A member serves the chat to browsers at two links, such as `http://localhost:8080/#TOKEN`. The owner's link acts as
//! the member itself, and works only on its machine. The link for guests must name a host that others can reach, which
//! [`links()`] has to choose if the page listens on all addresses.
//!
//! The tokens are kept in the data directory, so that bookmarks and open tabs still work after a restart.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;

use folkmoot::Token;

use super::tls::Tls;
use crate::display::links::Links;

const LOG_TARGET: &str = "node::cli::web::address";

/// The file in the data directory. Only its owner can read it.
const FILE: &str = "web-link";

/// Returns the tokens of the owner's link and of the link for others, as the last run kept them.
pub(super) fn kept_tokens(data_dir: Option<&Path>) -> Option<(Token, Token)> {
    let kept = fs::read_to_string(data_dir?.join(FILE)).ok()?;
    let mut tokens = kept.lines().filter_map(|link| link.trim().rsplit('#').next()?.parse().ok());
    tokens.next().zip(tokens.next())
}

/// Returns the links to a page. `advertised` is the host that others dial, if the owner named one.
pub(super) fn links(owner: Token, page: SocketAddr, advertised: Option<&str>, tls: Option<&Tls>) -> Links {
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
    let url = |host| match tls {
        Some(tls) => format!("https://{}:{}/", tls.certified(host), page.port()),
        None => format!("http://{host}:{}/", page.port()),
    };
    Links { owner: format!("{}#{owner}", url(here)), page: url(others.clone()), bookmark: url(others) }
}

/// Writes the links into the data directory, for a person without a terminal and for the next run.
pub(super) fn keep(links: &Links, guests: Token, data_dir: &Path) {
    // The program creates all files for their owner alone.
    if let Err(error) = fs::write(data_dir.join(FILE), format!("{}\n{}\n", links.owner, links.for_guests(guests))) {
        tracing::warn!(
            target: LOG_TARGET,
            %error,
            "the links to the page cannot be kept: the owner's changes with the next start"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWNER: Token = Token([1; 16]);

    #[test]
    fn each_link_leads_where_its_readers_are() {
        let of = |page: &str, advertised| {
            let links = links(OWNER, page.parse().unwrap(), advertised, None);
            let host = |link: &str| link.split_once(":80/#").unwrap().0.to_owned();
            [host(&links.owner), host(&links.for_guests(OWNER))]
        };
        assert_eq!(of("127.0.0.1:80", Some("alice.lan")), ["http://localhost"; 2]);
        assert_eq!(of("[::1]:80", None), ["http://[::1]"; 2]);
        assert_eq!(of("0.0.0.0:80", Some("alice.lan")), ["http://localhost", "http://alice.lan"]);
        assert_eq!(of("192.0.2.7:80", None), ["http://192.0.2.7"; 2]);
    }

    #[test]
    fn a_member_with_a_directory_keeps_its_links() {
        let (folder, guests) = (tempfile::tempdir().unwrap(), Token([2; 16]));
        assert_eq!(kept_tokens(Some(folder.path())), None);
        keep(&links(OWNER, "127.0.0.1:80".parse().unwrap(), None, None), guests, folder.path());
        assert_eq!(kept_tokens(Some(folder.path())), Some((OWNER, guests)));
    }
}
