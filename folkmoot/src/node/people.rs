//! The group's accounts, and who else may join in a browser.

use std::collections::BTreeSet;

use chat::{AccountError, KeepError, Person, Receipt, Token};
use futures::future::try_join_all;
use group::{Ended, Name};
use overlay::PeerId;
use serde::Serialize;

use super::Node;

/// The accounts of a group, through one member: see [`Node::people`]. [`Guests`](crate::Guests) lists them.
#[derive(Clone, Copy, Debug)]
pub struct People<'a>(&'a Node);

/// The members at which a change does not hold.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Spread {
    /// Those that do not have it yet.
    pub unreached: Vec<Name>,
    /// Those that serve a page with version 0.1.2 or before, which reserves no name and cannot close the guest URL.
    pub older: Vec<Name>,
}

impl Node {
    /// Returns the group's accounts.
    pub fn people(&self) -> People<'_> {
        People(self)
    }
}

impl People<'_> {
    /// Adds an account, and returns the token that signs it in. Members keep only its hash.
    ///
    /// # Errors
    ///
    /// The name is not free, or there is no room.
    pub async fn add(self, name: Name, is_moderator: bool) -> Result<(Token, Spread), AccountError> {
        let token = Token(rand::random());
        let link = self.0.lobby().link().await?;
        let receipt = self.0.call(move |cx| cx.member.add_account(token, link, name, is_moderator, cx.now)).await??;
        Ok((token, self.spread(vec![receipt]).await?))
    }

    /// Signs an account or a guest out on every device, and keeps their messages and files. Returns the members that have
    /// not been reached yet.
    ///
    /// # Errors
    ///
    /// Nobody has that name or id, or several guests have.
    pub async fn remove(self, name: &str) -> Result<Vec<Name>, AccountError> {
        let name = name.to_owned();
        let receipts = self.0.call(move |cx| cx.member.remove_person(&name, cx.now)).await??;
        Ok(self.spread(receipts).await?.unreached)
    }

    /// Closes the guest URL to newcomers, or opens it. Nobody is signed out.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn set_closed(self, is_closed: bool) -> Result<Spread, Ended> {
        let closing = is_closed.then(rand::random);
        self.spread(self.0.call(move |cx| cx.member.set_closed(closing, cx.now)).await?).await
    }

    /// Removes a plain guest for a moderator. Returns their id, the members not reached yet, and the number of files.
    #[doc(hidden)]
    pub async fn remove_as(self, moderator: Person, given: String) -> Result<(PeerId, Vec<Name>, usize), AccountError> {
        let id = self.0.call(move |cx| cx.member.removable_by(moderator, &given)).await??;
        let by = self.0.lobby().guests().moderator(moderator).cloned().ok_or(AccountError::NotModerator)?;
        let (receipt, files) = self
            .0
            .ask_member(move |member, request, now| member.remove_guest_as(request, Person::of(id), by, now))
            .await?;
        Ok((id, self.0.settle(receipt).await?, files))
    }

    /// Returns whom a private message to a name would reach.
    #[doc(hidden)]
    pub async fn find(self, name: String) -> Result<PeerId, KeepError> {
        let found = self.0.call(move |cx| match cx.member.chat().find(&name) {
            _ if cx.member.chat().is_ambiguous(&name) => Err(KeepError::Ambiguous(name)),
            found => found.map(|(id, _)| id).ok_or(KeepError::Unknown(name)),
        });
        found.await?
    }

    async fn spread(self, receipts: Vec<Receipt>) -> Result<Spread, Ended> {
        let unreached = try_join_all(receipts.into_iter().map(|receipt| self.0.settle(receipt))).await?;
        let older = self.0.call(|cx| {
            let group = cx.member.group();
            let older = cx.member.chat().pages().keys().filter(|peer| group.predates_accounts(**peer));
            older.map(|peer| group.name_of(*peer)).collect()
        });
        Ok(Spread { unreached: BTreeSet::from_iter(unreached.concat()).into_iter().collect(), older: older.await? })
    }
}
