//! The refusals of the routes that need a token.

use hyper::StatusCode;

use super::guard::Refusal;

/// A page that was loaded from a member before 0.1.3 knows no codes. It recognises this refusal by its first four words,
/// and those about names by their last.
pub(super) const NO_TOKEN: Refusal =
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
pub(super) const CLOSED: Refusal =
    Refusal::new(StatusCode::UNAUTHORIZED, "this needs the token of a sign-in link: the guest URL admits nobody new")
        .with_code("closed");
