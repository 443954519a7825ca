//! The refusals of the routes that need a token.
//!
//! A browser proves who it is with the token from a link: a guest's shared URL, or an account's own sign-in link. If
//! Ana opens a link that has since been replaced, a bare 401 would not tell her what to do. So each refusal has a
//! sentence with the remedy, and those that the page must tell apart also have a code.

use chat::EndedLink;
use folkmoot::{Guests, Token};
use hyper::StatusCode;

use super::guard::Refusal;

const NO_TOKEN: Refusal =
    Refusal::new(StatusCode::UNAUTHORIZED, "this needs the token of a link: open the page by its link")
        .with_code("no_token");
pub(super) const NO_NAME: Refusal =
    Refusal::new(StatusCode::FORBIDDEN, "say first who you are: join").with_code("no_name");
pub(super) const CROWDED: Refusal =
    Refusal::new(StatusCode::SERVICE_UNAVAILABLE, "too many browsers open the page at once: try again in a moment");
pub(super) const NAME_TAKEN: Refusal =
    Refusal::new(StatusCode::FORBIDDEN, "somebody took your name while you were away: join").with_code("name_in_use");
pub(super) const FULL: Refusal =
    Refusal::new(StatusCode::SERVICE_UNAVAILABLE, "this member has too many users: open the page of another");
pub(super) const GONE: Refusal =
    Refusal::new(StatusCode::SERVICE_UNAVAILABLE, "this member does not answer, or has left");
const CLOSED: Refusal =
    Refusal::new(StatusCode::UNAUTHORIZED, "this needs the token of another link: this guest URL admits nobody new")
        .with_code("closed");
const LAPSED: Refusal = Refusal {
    why: "this needs the token of a link, and this one has ended: ask a member to confirm or renew it",
    link: Some("lapsed"),
    ..NO_TOKEN
};
const REPLACED: Refusal = Refusal {
    why: "this needs the token of a link, and this one has ended: open the account's new link",
    link: Some("replaced"),
    ..NO_TOKEN
};
const SIGNED_OUT: Refusal = Refusal {
    why: "this needs the token of a link, and this one has ended with a sign-out: get a new link from a device that is \
          signed in, or from a member",
    link: Some("signed_out"),
    ..NO_TOKEN
};

/// Returns the refusal for a token that admits nobody.
pub(super) fn of_token(token: Option<Token>, guests: &Guests) -> Refusal {
    match token.and_then(|token| guests.ended_link(token)) {
        Some(EndedLink::Lapsed) => LAPSED,
        Some(EndedLink::Replaced) => REPLACED,
        Some(EndedLink::SignedOut) => SIGNED_OUT,
        None if token.is_some_and(|token| guests.is_link(token)) => CLOSED,
        None => NO_TOKEN,
    }
}
