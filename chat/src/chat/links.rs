//! Lets an account outlive its sign-in link: a confirmation keeps the link, and a renewal replaces it.
//!
//! Ana has an account, and her personal link contains the token with which she signs in. The token works while her
//! registration ties it to a valid guest URL. That URL ends when it is replaced, or when the group drops the secret
//! under which it was issued. Her account has then lapsed. It does not carry over by itself, because only a person can
//! tell a routine rotation of the secret from a theft. A member has two ways to keep her:
//!
//! - [`Chat::confirm_accounts`] moves her registration to a guest URL of the secret that will remain. Her link goes on
//!   working.
//! - [`Chat::renew_account`] gives her a new token, and so a new identity that inherits her private messages. Her old
//!   link is revoked.
//!
//! Both publish facts, so they need no quorum. Version 0.1.1 only passes on those that are an `ExtendedFact`. A
//! [`Receipt`] lets the caller ask who has got a fact. See decision 34 in `docs/decisions`.

use std::time::Instant;

use group::{Name, Record, Timestamp};

use super::Chat;
use crate::access::accounts::{Account, AccountError, MAX_ACCOUNTS};
use crate::fact::{Access, EncodedFact, ExtendedFact, Receipt, Registration};
use crate::guests::nowhere;
use crate::id::Token;
use crate::limits::{Full, MAX_GUESTS};

/// What a confirmation adds to a registration's version. The highest version wins, and a guest's move to another member
/// adds only one. So moves at a member that has not heard of the confirmation cannot bring the old registration back.
const CONFIRMATION_STEP: u64 = 1 << 32;

/// The outcome of [`Chat::confirm_accounts`].
#[derive(Clone, Debug, Default)]
pub struct Confirmation {
    /// The accounts whose links last as long as the secret.
    pub confirmed: Vec<Name>,
    /// The id of that secret.
    pub secret: [u8; 5],
    /// The accounts that were left out because they have come from a backup.
    pub restored: Vec<Name>,
    /// False if all those links belonged to that secret already.
    pub has_changed: bool,
    /// The receipts for their registrations.
    pub receipts: Vec<Receipt>,
}

impl Chat {
    /// Makes the links of the named accounts, or of all, last as long as the secret that will remain after a rotation.
    /// `spare` is a random token, which becomes a guest URL if that secret has none yet.
    ///
    /// # Errors
    ///
    /// A name is unknown, duplicated or from a backup, the guest URL is open during a rotation, or there is no room.
    pub fn confirm_accounts(
        &mut self,
        names: Option<&[String]>,
        spare: Token,
        now: Instant,
    ) -> Result<Confirmation, AccountError> {
        let guests = self.guests().clone();
        let mut accounts = match names {
            Some(names) => names.iter().map(|name| self.find_account(name)).collect::<Result<Vec<_>, _>>()?,
            None => guests.all_accounts().cloned().collect(),
        };
        accounts.sort_by_cached_key(|account| account.name.key());
        accounts.dedup();

        // An account from a backup may have been removed since, and confirming it would revive that link. It is left
        // out of a confirmation of all, but it is an error to ask for it, or if nothing else is left.
        let from_backup = accounts.extract_if(.., |account| guests.is_restored(account.person()));
        let restored: Vec<Name> = from_backup.map(|account| account.name).collect();
        let may_leave_out = names.is_none() && !accounts.is_empty();
        if !may_leave_out && let Some(name) = restored.first() {
            return Err(AccountError::Restored(name.clone()));
        }
        self.check_confirmable(&accounts)?;

        let mut confirmation = Confirmation { restored, secret: guests.lasting_secret(), ..Confirmation::default() };
        for account in accounts {
            let lasting = guests.lasting_registration(account.person()).cloned();
            confirmation.has_changed |= lasting.is_none();
            let registration = lasting.unwrap_or_else(|| self.confirmed_registration(&account, spare, now));
            // An unchanged registration gets a receipt too, so that repeating the command shows who still lacks it.
            let receipt = self.publish(self.access(Access::Guest(registration)), now);
            if !confirmation.receipts.contains(&receipt) {
                confirmation.receipts.push(receipt);
            }
            confirmation.confirmed.push(account.name);
        }
        Ok(confirmation)
    }

    /// Gives an account a random token under the guest URL `link`, and ends its earlier one. Without `is_moderator` it
    /// keeps its role.
    ///
    /// # Errors
    ///
    /// The name is unknown, or there is no room.
    pub fn renew_account(
        &mut self,
        name: &str,
        token: Token,
        link: Token,
        is_moderator: Option<bool>,
        now: Instant,
    ) -> Result<(Account, Vec<Receipt>), AccountError> {
        let former = self.find_account(name)?;
        self.check_revival(std::slice::from_ref(&former))?;
        // A person's identity is derived from this hash of their token, which is why a new token gives them a new one.
        let digest = token.digest();
        let registration =
            self.checked_registration(Registration { digest, version: 0, ..self.registration_under(link, &former) })?;
        // *Rivals* are accounts with the same name and an equal claim to it, as a partition can leave. If they
        // disagree, either role may be the outdated one, so the lesser is the safe choice.
        let was_moderator = former.is_moderator && self.guests().rivals(&former).all(|rival| rival.is_moderator);
        let account = Account { digest, is_moderator: is_moderator.unwrap_or(was_moderator), ..former };
        let mut receipts = self.publish_account(account.clone(), now);
        receipts.push(self.publish(registration, now));
        Ok((account, receipts))
    }

    /// Publishes an account as the successor of all that have its name, which also merges duplicates. The first receipt
    /// is the new account's.
    pub(super) fn publish_account(&mut self, account: Account, now: Instant) -> Vec<Receipt> {
        let before = self.guests().clone();
        let name = account.name.as_str();
        // A renewal keeps the account's date of creation, by which it would otherwise count as coming from the backup.
        if let Some(restore) = before.accounts.last_restore {
            self.publish_extended(&ExtendedFact::IssuedAfter(account.person(), restore), now);
        }
        let mut receipts = vec![self.publish_extended(&ExtendedFact::Account(account.clone()), now)];
        for namesake in before.accounts.named(name) {
            let person = namesake.person();
            // A revoked namesake gets no successor, or a removed person's private messages could pass to somebody else.
            if !before.is_revoked(person) {
                receipts.push(self.publish_extended(&ExtendedFact::AccountRenewed(person, account.person()), now));
            }
            receipts.push(self.revoke_token(person, now));
        }
        receipts
    }

    /// Returns the record that tells all members when a backup was restored. Every older account then counts as
    /// restored, even one that a returning member brings back.
    pub fn record_of_restore_time(time: Timestamp) -> Record {
        EncodedFact::new(&ExtendedFact::RestoredAt(time)).record(true)
    }

    /// Marks each account in a backup as restored. Unlike the time of the restore, that works even if the clock is
    /// behind.
    pub(super) fn mark_accounts_as_restored(&mut self, now: Instant) {
        for account in self.guests().accounts.clone().iter() {
            self.publish_extended(&ExtendedFact::AccountRestored(account.person()), now);
        }
    }

    /// Checks that confirming these accounts would let in nobody else, and that there is room.
    fn check_confirmable(&self, accounts: &[Account]) -> Result<(), AccountError> {
        let guests = self.guests();
        // If a name has two lapsed links with an equal claim, nothing tells which of them the person uses.
        let mut lapsed = accounts.iter().filter(|account| guests.account(account.person()).is_none());
        if let Some(account) = lapsed.find(|account| guests.rivals(account).next().is_some()) {
            return Err(AccountError::Duplicated(account.name.clone()));
        }
        // Whoever still has the old secret can learn the lasting guest URL, and could come back by it if it were open.
        // A *closed* URL admits nobody new, but the guests that it has admitted can still sign in.
        if guests.is_rotating() && !guests.is_closed() {
            return Err(AccountError::StillOpen);
        }
        self.check_revival(accounts)
    }

    /// Returns an account's registration under a guest URL of the lasting secret. If there is no such URL, `spare` is
    /// published.
    fn confirmed_registration(&mut self, account: &Account, spare: Token, now: Instant) -> Registration {
        let secret = self.guests().lasting_secret();
        // This keeps a member that accepts both secrets, and still uses the former, from moving the account back.
        if let Some(former) = self.guests().secret_of(account.person()) {
            self.publish_extended(&ExtendedFact::SecretSucceeded(former, secret), now);
        }
        let lasting_link = self.guests().lasting_link();
        if lasting_link.is_none() {
            self.publish(self.access(Access::Link(spare, secret)), now);
        }
        let registration = self.registration_under(lasting_link.unwrap_or(spare), account);
        Registration { version: registration.version.saturating_add(CONFIRMATION_STEP), ..registration }
    }

    /// Returns an account's registration under another guest URL. It keeps its nickname and the member that serves it,
    /// unless the command `web new`, which replaces all guest URLs, has wiped the former registration. Then no member
    /// serves it.
    fn registration_under(&self, link: Token, account: &Account) -> Registration {
        match self.guests().registration(account.person()) {
            Some(former) => Registration { link, ..former.clone() },
            None => {
                Registration { digest: account.digest, version: 0, link, name: account.name.clone(), home: nowhere() }
            }
        }
    }

    fn find_account(&self, name: &str) -> Result<Account, AccountError> {
        self.guests().reserved(name).cloned().ok_or_else(|| AccountError::NoAccount(name.into()))
    }

    /// Checks that the limits on accounts and on registrations leave room for all these accounts to sign in. A lapsed
    /// account does not count towards the first limit until it is revived.
    fn check_revival(&self, accounts: &[Account]) -> Result<(), AccountError> {
        let guests = self.guests();
        let lapsed = accounts.iter().filter(|account| guests.account(account.person()).is_none()).count();
        let unregistered = accounts.iter().filter(|account| guests.registration(account.person()).is_none()).count();
        // Members check the limits independently, so a group can be above one. That must not block what adds nothing.
        if lapsed > 0 && guests.accounts().count() + lapsed > MAX_ACCOUNTS {
            Err(AccountError::TooMany)
        } else if unregistered > 0 && guests.len() + unregistered > MAX_GUESTS {
            Err(Full::Guests.into())
        } else {
            Ok(())
        }
    }
}
