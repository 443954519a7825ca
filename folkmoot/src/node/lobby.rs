//! Manages the group's *guests*: people who chat in a browser, without running a member.
//!
//! Ana hands out the guest URL, whose token the code calls the *link*. When Ben opens it, the member that serves the
//! page enrols him, which gives him a token of his own, and seats him in the chat as one of its users. All members
//! learn of that token, so Ben can go on at another if this one dies.
//!
//! These changes spread beside the log, so they need no quorum, but take a moment. A revocation therefore returns the
//! members that have not heard of it yet, and still let the guest in.

use std::sync::{Arc, PoisonError};

use chat::identity::Removable;
use chat::output::ChatAnswer;
use chat::{Full, Guests, Person, Token};
use group::{Ended, Name, UserRefusal};
use member::Answer;
use overlay::PeerId;

use super::Node;
use crate::answer::wrong_answer;
use crate::driver::follow_secrets;
use crate::messaging::inbox::PrivateLines;
use crate::messaging::user::User;

/// The guests of a group, through one member: see [`Node::lobby`].
#[derive(Clone, Copy, Debug)]
pub struct Lobby<'a>(pub(super) &'a Node);

impl Lobby<'_> {
    /// Returns the guests as this member knows them now. [`Update::Guests`](crate::Update::Guests) announces a change.
    pub fn guests(self) -> Arc<Guests> {
        self.0.shared.guests.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns the token of the guest URL, and issues one if the group has none.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn link(self) -> Result<Token, Ended> {
        let token = Token(rand::random());
        let found = self.0.call(move |cx| {
            // A link ends with the secret under which it was issued. The member may not have noticed a change of the
            // secret yet, and would issue a link that ends seconds later.
            follow_secrets(cx.member, cx.outputs.mesh(), cx.now);
            cx.member
                .chat()
                .guests()
                .link()
                .ok_or_else(|| cx.member.chat_mut().issue_link(token, false, cx.now.instant))
        });
        match found.await? {
            Ok(known) => Ok(known),
            Err(receipt) => self.0.settle(vec![receipt]).await.map(|_| token),
        }
    }

    /// Revokes the guest URL and all its guests. Returns the token of the new URL, and the members not reached yet.
    /// [`Node::durably`] adds the check that a disk has stored that.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn replace_link(self) -> Result<(Token, Vec<Name>), Ended> {
        let token = Token(rand::random());
        let receipt = self.0.call(move |cx| {
            // As in `link`, the new link must belong to the secret that is in use.
            follow_secrets(cx.member, cx.outputs.mesh(), cx.now);
            cx.member.chat_mut().issue_link(token, true, cx.now.instant)
        });
        Ok((token, self.0.settle(vec![receipt.await?]).await?.unreached))
    }

    /// Revokes the token of the guest with a name or an id. Unless they have an account, it also retracts their files
    /// and waiting messages. Returns their last id and the members not reached yet, or `None` if that means no guest. A
    /// name means its present holder, or else an absent member that may return to it, or else the guest who had it
    /// last. [`Node::durably`] adds the check that a disk has stored the removal.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn remove(self, name: &str) -> Result<Option<(PeerId, Vec<Name>)>, Ended> {
        let Some(Removable::Guest(id)) = self.0.removals().whom_to_remove(name).await? else { return Ok(None) };
        Ok(Some((id, self.remove_guest(Person::of(id), false).await?.0)))
    }

    /// Like [`remove`](Self::remove), for a known guest. `with_files` retracts those of an account too. Returns the
    /// members not reached yet, and the number of retracted files.
    #[doc(hidden)]
    pub async fn remove_guest(self, guest: Person, with_files: bool) -> Result<(Vec<Name>, usize), Ended> {
        let asked = self.0.ask_member(move |member, request, now| member.remove_guest(request, guest, with_files, now));
        let Answer::Chat(ChatAnswer::GuestRemoved { receipt, files }) = asked.await? else {
            return Err(wrong_answer());
        };
        Ok((self.0.settle(vec![receipt]).await?.unreached, files))
    }
}

/// What a member that serves the page needs.
impl Lobby<'_> {
    /// Makes the token that this member's guest URL had under version 0.1.0 work in the whole group.
    #[doc(hidden)]
    pub async fn adopt_link(self, token: Token) -> Result<(), Ended> {
        self.0.call(move |cx| cx.member.chat_mut().adopt_link(token, cx.now.instant)).await
    }

    /// Returns a token for a new guest, who came with the token `link`.
    #[doc(hidden)]
    pub async fn enrol(self, link: Token, name: Name) -> Result<Result<Token, Full>, Ended> {
        let token = Token(rand::random());
        match self.0.call(move |cx| cx.member.chat_mut().enrol(token, link, name, cx.now.instant)).await? {
            Ok(receipt) => self.0.settle(vec![receipt]).await.map(|_| Ok(token)),
            Err(full) => Ok(Err(full)),
        }
    }

    /// Records that this member serves a guest under a name, so that any other lets the guest go.
    #[doc(hidden)]
    pub async fn host(self, person: Person, name: Name) -> Result<(), Ended> {
        self.0.call(move |cx| _ = cx.member.chat_mut().host(person, name, cx.now.instant)).await
    }

    /// Returns the member that may return to a name, which guests are therefore refused.
    #[doc(hidden)]
    pub async fn absent_owner(self, name: Name) -> Option<PeerId> {
        self.0.call(move |cx| cx.member.absent_owner(&name)).await.ok()?
    }

    /// Brings a guest into the chat as a user of this member.
    #[doc(hidden)]
    pub async fn seat(self, person: Person, name: Name) -> Result<(User, PrivateLines), UserRefusal> {
        // A guest's id has a lower serial than that of any other user, by which members tell the two apart.
        let serial = rand::random::<u16>() % chat::CLIENT_SERIAL;
        self.0.users.add(person.user_id(self.0.id(), serial), name).await
    }

    /// Revokes a guest's token, and deletes nothing.
    #[doc(hidden)]
    pub async fn revoke(self, person: Person) -> Result<(), Ended> {
        let receipt = self.0.call(move |cx| cx.member.chat_mut().revoke(person, cx.now.instant)).await?;
        self.0.settle(vec![receipt]).await.map(drop)
    }

    /// Keeps newcomers out of the guest URLs that a removed member knows.
    #[doc(hidden)]
    pub async fn retire_links(self, member: PeerId, is_repeated: bool) -> Result<(), Ended> {
        let receipt = self.0.call(move |cx| cx.member.retire_links(member, is_repeated, cx.now)).await?;
        self.0.settle(vec![receipt]).await.map(drop)
    }

    /// Tells the other members where this one serves the page.
    #[doc(hidden)]
    pub async fn serve_page(self, url: String) -> Result<(), Ended> {
        self.0.call(|cx| cx.member.chat_mut().serve_page(url)).await
    }

    /// Returns the members to which a guest can move without bringing their private messages along.
    #[doc(hidden)]
    pub async fn record_keepers(self) -> Result<Vec<PeerId>, Ended> {
        self.0.call(|cx| cx.member.people().record_keepers()).await
    }

    /// Returns the name of somebody other than `asker` for which this one could be mistaken.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn look_alike(self, name: Name, asker: Option<Person>) -> Result<Option<Name>, Ended> {
        self.0.call(move |cx| cx.member.chat().look_alike(&name, asker)).await
    }

    /// Returns the reachable members that serve a page, each with its URL.
    #[doc(hidden)]
    pub async fn pages(self) -> Result<Vec<(PeerId, String)>, Ended> {
        self.0.call(|cx| cx.member.chat().pages().clone().into_iter().collect()).await
    }
}
