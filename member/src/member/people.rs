//! The commands and questions about people: accounts, moderators, devices and pages.
//!
//! These people chat in a browser, and run no member of their own. Most methods pass a command on to the chat, and some
//! add what the chat does not know alone. An account cannot be called `db2`, for example, while a member of that name
//! is merely switched off. A page here is a notification outside the chat, usually on a phone.

use chat::call::CallId;
use chat::identity::Removable;
use chat::people::{Context, Devices, People};
use chat::personal::Report;
use chat::{Account, AccountError, BrowserKind, Confirmation, Person, Receipt, Token};
use group::{Name, Now};
use overlay::PeerId;

use super::Member;

impl Member {
    /// Adds an account, as [`chat::Chat::add_account`] does. It cannot have the name of an absent member either.
    ///
    /// # Errors
    ///
    /// The name is not free, or there is no room.
    pub fn add_account(
        &mut self,
        token: Token,
        link: Token,
        name: Name,
        is_moderator: bool,
        now: Now,
    ) -> Result<Receipt, AccountError> {
        if self.absent_owner(&name).is_some() {
            return Err(AccountError::Taken(name));
        }
        self.chat_mut().add_account(token, link, name, is_moderator, now)
    }

    /// Gives an account a new token under the guest URL `link`, and ends its earlier one.
    pub fn renew_account(
        &mut self,
        name: &str,
        token: Token,
        link: Token,
        is_moderator: Option<bool>,
        now: Now,
    ) -> Result<(Account, Vec<Receipt>), AccountError> {
        self.chat_mut().renew_account(name, token, link, is_moderator, now.instant)
    }

    /// Keeps the links of the named accounts, or of all. `spare` is a random token, in case a guest URL is needed.
    pub fn confirm_accounts(
        &mut self,
        names: Option<&[String]>,
        spare: Token,
        now: Now,
    ) -> Result<Confirmation, AccountError> {
        self.chat_mut().confirm_accounts(names, spare, now.instant)
    }

    /// See [`chat::Chat::remove_person`].
    ///
    /// # Errors
    ///
    /// There is no such person, or the name is that of several guests.
    pub fn remove_person(&mut self, given: &str, now: Now) -> Result<Vec<Receipt>, AccountError> {
        self.chat_mut().remove_person(given, now.instant)
    }

    /// See [`chat::Chat::sign_in`].
    pub fn sign_in(&mut self, link: Token, fresh: Token, browser: BrowserKind, now: Now) -> Option<Receipt> {
        self.chat_mut().sign_in(link, fresh, browser, now)
    }

    /// See [`chat::Chat::device_link`].
    pub fn device_link(&mut self, token: Token, now: Now) -> Option<(Token, Vec<Receipt>)> {
        self.chat_mut().device_link(token, now)
    }

    /// See [`chat::Chat::sign_out`].
    pub fn sign_out(&mut self, token: Token, borrowed: Option<BrowserKind>, now: Now) -> Option<Vec<Receipt>> {
        self.chat_mut().sign_out(token, borrowed, now)
    }

    /// Keeps newcomers out of the guest URLs that a removed member knows.
    pub fn retire_links(&mut self, member: PeerId, is_repeated: bool, now: Now) -> Receipt {
        self.chat_mut().retire_links_of_member(member, is_repeated, now.instant)
    }

    /// Closes the guest URL to newcomers under a random number, or opens it with `None`.
    pub fn set_closed(&mut self, closing: Option<u64>, now: Now) -> Vec<Receipt> {
        match closing {
            Some(number) => vec![self.chat_mut().close_links(number, now.instant)],
            None => self.chat_mut().open_links(now.instant),
        }
    }

    /// Returns the plain guest whom a moderator means by a name or an id.
    ///
    /// # Errors
    ///
    /// The person is no moderator, or means somebody else.
    pub fn removable_by(&self, moderator: Person, given: &str) -> Result<PeerId, AccountError> {
        let guests = self.chat().guests();
        guests.moderator(moderator).ok_or(AccountError::NotModerator)?;
        match self.whom_to_remove(given) {
            Some(Removable::Guest(id)) if !guests.has_had_account(Person::of(id)) => Ok(id),
            Some(Removable::Several(_)) => Err(AccountError::Ambiguous(given.into())),
            _ => Err(AccountError::Protected),
        }
    }

    /// Removes a guest with their files, as [`remove_guest`](Self::remove_guest) does, in the name of a moderator.
    pub fn remove_guest_as(&mut self, request: u64, guest: Person, by: Name, now: Now) {
        self.removals.begin(request, guest, by, self.chat.get_mut(), &mut self.outbox, now.instant);
    }

    /// Returns the guests' devices that are connected here.
    pub fn devices(&mut self) -> &mut Devices {
        &mut self.people.devices
    }

    /// Takes a report from a guest's device, which may be connected to another member.
    pub fn handle_report(&mut self, person: Person, report: Report, now: Now) {
        self.with_people(now, |people, cx| people.handle_report(person, report, cx));
    }

    /// Takes the outcome of a [`ChatAction::Page`](chat::output::ChatAction::Page).
    pub fn handle_paged(&mut self, call: CallId, has_succeeded: bool, now: Now) {
        self.with_people(now, |people, cx| people.handle_paged(call, has_succeeded, cx));
    }

    pub(super) fn with_people<T>(&mut self, now: Now, act: impl FnOnce(&mut People, &mut Context<'_>) -> T) -> T {
        let (people, mut cx) = self.people_with_context(now);
        act(people, &mut cx)
    }

    pub(super) fn people_with_context(&mut self, now: Now) -> (&mut People, Context<'_>) {
        let Self { people, board, chat, group, outbox, peers_with_accounts: peers, .. } = self;
        (people, Context { chat: chat.get_mut(), group, board, outbox, peers, now })
    }
}
