//! The links to this member's page, for all interfaces that tell a person about them.
//!
//! The page is the chat in a browser, which a member serves with `--web`. Its addresses are noted here once, so that a
//! command which prints the link for guests, for example, needs no access to the web server.

use std::sync::OnceLock;

use folkmoot::Token;

/// The links to the page. One process has one member, and a member one page.
static LINKS: OnceLock<Links> = OnceLock::new();

/// The links to a page. A link has its token in its fragment, which no browser sends or logs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Links {
    /// The owner's link, which acts as the member itself. It works on this machine only.
    pub(crate) owner: String,
    /// The URL at which others reach the page.
    pub(crate) page: String,
    /// The same under `--web-name`, if there is one.
    pub(crate) bookmark: String,
}

impl Links {
    /// Returns the link for others. Each person who opens it takes part under a name of their own.
    pub(crate) fn for_guests(&self, token: Token) -> String {
        format!("{}#{token}", self.bookmark)
    }
}

/// Returns the links, if this member has a page.
pub(crate) fn links() -> Option<&'static Links> {
    LINKS.get()
}

/// Notes the links.
pub(crate) fn set_links(links: Links) {
    // A process starts one page.
    let _ = LINKS.set(links);
}
