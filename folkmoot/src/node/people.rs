//! Manages the group's *accounts*: lasting identities for people who chat in a browser.
//!
//! Ana adds an account for Ben, and sends him its sign-in link. His name is then reserved, he can use it on several
//! devices, and he can be paged. The link's token belongs to a guest URL, and ends with that, as when the group's
//! secret is replaced. Only a person can tell a theft from a routine change, so the links survive one only if somebody
//! [confirms](People::confirm) them.
//!
//! These changes spread beside the log, so they need no quorum. Each waits until a disk has it, and returns the members
//! that it has not reached yet.

use chat::output::ChatAnswer;
use chat::{Account, AccountError, DiskError, KeepError, Person, Receipt, Token};
use group::{Ended, Name};
use member::Answer;
use overlay::PeerId;
use secure::SecretId;
use serde::Serialize;

use super::Node;
use crate::answer::wrong_answer;
use crate::driver::follow_secrets;

/// The accounts of a group, through one member: see [`Node::people`]. [`Guests`](crate::Guests) lists them.
#[derive(Clone, Copy, Debug)]
pub struct People<'a>(&'a Node);

/// The members at which a change does not hold.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Spread {
    /// Those that do not have it yet.
    pub unreached: Vec<Name>,
    /// Always empty. The reference promises this field in the JSON replies.
    older: [Name; 0],
}

/// The outcome of [`People::confirm`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct ConfirmedAccounts {
    /// The accounts whose links last as long as the secret.
    pub confirmed: Vec<Name>,
    /// The id of that secret. It is the one in use, unless another member has already confirmed under its successor.
    #[serde(skip)]
    pub secret: SecretId,
    /// The accounts that were left out because they have come from a backup. They need [`People::renew`].
    pub restored: Vec<Name>,
    /// False if all those links belonged to that secret already.
    pub changed: bool,
    /// The members that lack the confirmation.
    #[serde(flatten)]
    pub spread: Spread,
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
        self.0.require_disk().await?;
        let token = Token(rand::random());
        let link = self.link().await?;
        let receipt = self.0.call(move |cx| cx.member.add_account(token, link, name, is_moderator, cx.now)).await??;
        Ok((token, self.store(vec![receipt], DiskError::UnstoredToken).await?))
    }

    /// Gives an account a new token, and ends the old one. The person keeps their messages, and without `is_moderator`
    /// their role.
    ///
    /// # Errors
    ///
    /// No account has that name, or there is no room.
    pub async fn renew(self, name: &str, is_moderator: Option<bool>) -> Result<(Account, Token, Spread), AccountError> {
        self.0.require_disk().await?;
        let token = Token(rand::random());
        let link = self.link().await?;
        let name = name.to_owned();
        let renewed = self.0.call(move |cx| cx.member.renew_account(&name, token, link, is_moderator, cx.now));
        let (account, receipts) = renewed.await??;
        Ok((account, token, self.store(receipts, DiskError::UnstoredToken).await?))
    }

    /// Keeps the tokens of the named accounts, or of all, valid under the secret in use. That carries them through a
    /// rotation of the secret, and revives those that have ended with their guest URL.
    ///
    /// # Errors
    ///
    /// A name is unknown or from a backup, the guest URL is open while several secrets are accepted, or there is no
    /// room.
    pub async fn confirm(self, names: Option<Vec<String>>) -> Result<ConfirmedAccounts, AccountError> {
        // This token is used only if the confirmation needs a new guest URL.
        let spare = Token(rand::random());
        let done = self.0.call(move |cx| {
            // The member may not have noticed a change of the secret yet, and would confirm the links under the old
            // one.
            follow_secrets(cx.member, cx.outputs.mesh(), cx.now);
            cx.member.confirm_accounts(names.as_deref(), spare, cx.now)
        });
        let chat::Confirmation { confirmed, secret, restored, has_changed, receipts } = done.await??;
        Ok(ConfirmedAccounts {
            confirmed,
            secret: SecretId(secret),
            restored,
            changed: has_changed,
            spread: self.store(receipts, DiskError::Unstored).await?,
        })
    }

    /// Signs an account or a guest out on every device, and keeps their messages and files. Returns the members that
    /// have not been reached yet.
    ///
    /// # Errors
    ///
    /// Nobody has that name or id, or several guests have.
    pub async fn remove(self, name: &str) -> Result<Vec<Name>, AccountError> {
        let name = name.to_owned();
        let receipts = self.0.call(move |cx| cx.member.remove_person(&name, cx.now)).await??;
        Ok(self.0.settle(receipts).await?.stored()?)
    }

    /// Closes the guest URL to newcomers, or opens it. Nobody is signed out. [`Node::durably`] adds the check that a
    /// disk has stored that.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn set_closed(self, is_closed: bool) -> Result<Spread, Ended> {
        let closing = is_closed.then(rand::random);
        let receipts = self.0.call(move |cx| cx.member.set_closed(closing, cx.now)).await?;
        Ok(Spread { unreached: self.0.settle(receipts).await?.unreached, older: [] })
    }

    /// Removes a plain guest for a moderator. Returns their id, the members not reached yet, and the number of files.
    #[doc(hidden)]
    pub async fn remove_as(self, moderator: Person, given: String) -> Result<(PeerId, Vec<Name>, usize), AccountError> {
        let id = self.0.call(move |cx| cx.member.removable_by(moderator, &given)).await??;
        let by = self.0.lobby().guests().moderator(moderator).cloned().ok_or(AccountError::NotModerator)?;
        let asked =
            self.0.ask_member(move |member, request, now| member.remove_guest_as(request, Person::of(id), by, now));
        let Answer::Chat(ChatAnswer::GuestRemoved { receipt, files }) = asked.await? else {
            return Err(wrong_answer().into());
        };
        Ok((id, self.0.settle(vec![receipt]).await?.stored()?, files))
    }

    /// Returns whom a private message to a name would reach.
    #[doc(hidden)]
    pub async fn find(self, name: String) -> Result<PeerId, KeepError> {
        let found = self.0.call(move |cx| {
            let chat = cx.member.chat();
            chat.check_sole_holder(&name)?;
            chat.directory().check_unambiguous(&name).map_err(KeepError::Several)?;
            chat.directory().recipient_id(&name).ok_or(KeepError::Unknown(name))
        });
        found.await?
    }

    /// Returns the guest URL for a new token. After a confirmation, that is the one which outlasts the rotation.
    async fn link(self) -> Result<Token, Ended> {
        let any = self.0.lobby().link().await?;
        self.0.call(move |cx| cx.member.chat().guests().lasting_link().unwrap_or(any)).await
    }

    /// Waits until a disk has a change, and fails with `failure` if none does.
    async fn store(self, receipts: Vec<Receipt>, failure: DiskError) -> Result<Spread, AccountError> {
        let unreached = self.0.settle(receipts).await?.stored().or(Err(failure))?;
        Ok(Spread { unreached, older: [] })
    }
}
