//! Signs people's browsers in and out, for a member that serves the page.
//!
//! If a sign-in link were also the browser's token, signing out could revoke nothing without ending the person's
//! identity. So when Ana opens her link on a borrowed computer, that browser exchanges it for a random token of its
//! own. Signing out ends that token at every member, and her phone stays signed in.
//!
//! Decision 47 in `docs/decisions` has the design.

use chat::{AccountError, BrowserKind, Token};
use group::Name;

use super::Node;

/// The sign-ins of a group's guests, through one member. Each command fails unless a disk has stored its result.
#[derive(Clone, Copy, Debug)]
pub struct SignIns<'a>(&'a Node);

impl Node {
    /// Returns the commands that sign a browser in and out.
    #[doc(hidden)]
    pub fn sign_ins(&self) -> SignIns<'_> {
        SignIns(self)
    }
}

impl SignIns<'_> {
    /// Returns a new token for a browser that has shown a link.
    pub async fn sign_in(self, link: Token, browser: BrowserKind) -> Result<Token, AccountError> {
        let fresh = Token(rand::random());
        let receipt = self.0.call(move |cx| cx.member.sign_in(link, fresh, browser, cx.now)).await?;
        self.0.settle(vec![receipt.ok_or(AccountError::SignedOut)?]).await?.stored()?;
        Ok(fresh)
    }

    /// Returns a link with which the bearer of a token signs in elsewhere.
    pub async fn device_link(self, token: Token) -> Result<Token, AccountError> {
        let found = self.0.call(move |cx| cx.member.device_link(token, cx.now)).await?;
        let (link, receipts) = found.ok_or(AccountError::SignedOut)?;
        if !receipts.is_empty() {
            self.0.settle(receipts).await?.stored()?;
        }
        Ok(link)
    }

    /// Signs a browser out, as [`chat::Chat::sign_out`] does. Returns the members that have not been reached yet.
    pub async fn sign_out(self, token: Token, borrowed: Option<BrowserKind>) -> Result<Vec<Name>, AccountError> {
        let receipts = self.0.call(move |cx| cx.member.sign_out(token, borrowed, cx.now)).await?;
        Ok(self.0.settle(receipts.ok_or(AccountError::SignedOut)?).await?.stored()?)
    }
}
