//! How an account outlives its link: a confirmation keeps the link, and a renewal replaces it.

use std::time::Instant;

use group::{Name, Timestamp};

use super::Chat;
use crate::accounts::{Account, AccountError, MAX_ACCOUNTS};
use crate::fact::{Access, Later, LaterFact, Receipt, Seat};
use crate::guests::nowhere;
use crate::id::Token;
use crate::limits::{Full, MAX_GUESTS};
use crate::record::Record;

/// What a confirmation adds to a seat's version. A move adds one, so no concurrent moves can bring the old seat back.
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
    /// The receipts for their seats.
    pub receipts: Vec<Receipt>,
}

impl Chat {
    /// Makes the links of the named accounts, or of all, last as long as the secret in use. `spare` is a random token,
    /// in case that secret has no guest URL yet.
    ///
    /// # Errors
    ///
    /// A name is unknown, duplicated or from a backup, the guest URL is open during a rotation, or there is no room.
    #[doc(hidden)]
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
        let restored: Vec<_> =
            accounts.extract_if(.., |it| guests.is_restored(it.person())).map(|it| it.name).collect();
        if let Some(name) = restored.first().filter(|_| names.is_some() || accounts.is_empty()) {
            return Err(AccountError::Restored(name.clone()));
        }
        let mut lapsed = accounts.iter().filter(|account| guests.account(account.person()).is_none());
        if let Some(account) = lapsed.find(|account| guests.rivals(account).next().is_some()) {
            return Err(AccountError::Duplicated(account.name.clone()));
        }
        if guests.is_rotating() && !guests.is_closed() {
            return Err(AccountError::StillOpen);
        }
        self.check_revival(&accounts)?;

        let mut confirmation = Confirmation { restored, secret: guests.lasting_secret(), ..Confirmation::default() };
        for account in accounts {
            let lasting = guests.lasting_seat(account.person()).cloned();
            confirmation.has_changed |= lasting.is_none();
            // An unchanged seat gets a receipt too, so that repeating the command shows who still lacks it.
            let seat = lasting.unwrap_or_else(|| self.confirmed_seat(&account, spare, now));
            let receipt = self.publish(self.access(Access::Guest(seat)), now);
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
    #[doc(hidden)]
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
        let digest = token.digest();
        let seat = self.checked_seat(Seat { digest, version: 0, ..self.seat_under(link, &former) })?;
        // If rivals disagree, either role may be the outdated one, so the lesser is the safe choice.
        let was_moderator = former.is_moderator && self.guests().rivals(&former).all(|rival| rival.is_moderator);
        let account = Account { digest, is_moderator: is_moderator.unwrap_or(was_moderator), ..former };
        let mut receipts = self.publish_account(account.clone(), now);
        receipts.push(self.publish(seat, now));
        Ok((account, receipts))
    }

    /// Publishes an account as the successor of all that have its name. The first receipt is the new account's.
    pub(super) fn publish_account(&mut self, account: Account, now: Instant) -> Vec<Receipt> {
        let before = self.guests().clone();
        let name = account.name.as_str();
        if let Some(restore) = before.accounts.last_restore {
            self.publish_later(&Later::IssuedAfter(account.person(), restore), now);
        }
        let mut receipts = vec![self.publish_later(&Later::Account(account.clone()), now)];
        for namesake in before.accounts.named(name) {
            let person = namesake.person();
            if !before.is_revoked(person) {
                receipts.push(self.publish_later(&Later::AccountRenewed(person, account.person()), now));
            }
            receipts.push(self.revoke(person, now));
        }
        receipts
    }

    /// Returns the record that tells all members when a backup was restored.
    #[doc(hidden)]
    pub fn record_of_restore_time(time: Timestamp) -> Record {
        LaterFact::new(&Later::RestoredAt(time)).record(true)
    }

    /// Marks a backup's accounts one by one, which holds even if the clock is behind.
    pub(super) fn mark_accounts_as_restored(&mut self, now: Instant) {
        for account in self.guests().accounts.clone().iter() {
            self.publish_later(&Later::AccountRestored(account.person()), now);
        }
    }

    fn confirmed_seat(&mut self, account: &Account, spare: Token, now: Instant) -> Seat {
        let secret = self.guests().lasting_secret();
        if let Some(former) = self.guests().secret_of(account.person()) {
            self.publish_later(&Later::SecretSucceeded(former, secret), now);
        }
        let link = self.guests().lasting_link().unwrap_or_else(|| {
            self.publish(self.access(Access::Link(spare, secret)), now);
            spare
        });
        let seat = self.seat_under(link, account);
        Seat { version: seat.version.saturating_add(CONFIRMATION_STEP), ..seat }
    }

    /// Returns an account's seat under another guest URL. It keeps its nick and its home, unless `web new` has wiped them.
    fn seat_under(&self, link: Token, account: &Account) -> Seat {
        match self.guests().seat(account.person()) {
            Some(former) => Seat { link, ..former.clone() },
            None => Seat { digest: account.digest, version: 0, link, name: account.name.clone(), home: nowhere() },
        }
    }

    fn find_account(&self, name: &str) -> Result<Account, AccountError> {
        self.guests().account_named(name).cloned().ok_or_else(|| AccountError::NoAccount(name.into()))
    }

    /// Checks that there is room for those of some accounts that cannot sign in at present.
    fn check_revival(&self, accounts: &[Account]) -> Result<(), AccountError> {
        let guests = self.guests();
        let lapsed = accounts.iter().filter(|account| guests.account(account.person()).is_none()).count();
        let unseated = accounts.iter().filter(|account| guests.seat(account.person()).is_none()).count();
        if lapsed > 0 && guests.accounts().count() + lapsed > MAX_ACCOUNTS {
            Err(AccountError::TooMany)
        } else if unseated > 0 && guests.len() + unseated > MAX_GUESTS {
            Err(Full::Guests.into())
        } else {
            Ok(())
        }
    }
}
