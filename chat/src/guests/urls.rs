//! Decides which guest URLs are valid, in particular while the group changes its secret.
//!
//! The code calls a guest URL a *link*. Each is issued under one of the group's secrets, and is honoured only by
//! members that accept that secret. Each guest's registration names the link by which they came, and ends with it.
//!
//! Suppose that Ben's member was removed, so the group rotates from secret 1 to secret 2. For a while members accept
//! both. When they drop secret 1, its links are revoked, because Ben knows them. To keep Ana signed in, a member first
//! confirms her account, which moves her registration to a link of secret 2. That secret and its links are called
//! *lasting*.
//!
//! Members learn all this from facts, in any order. A fact about links carries the current generation, which the
//! command `web new` raises to void all links at once.

use super::{Guests, SecretTag};
use crate::fact::{Access, Fact, Registration};
use crate::id::{Person, Token};

impl Guests {
    /// Replaces the accepted secrets, of which the first is in use. Returns the facts that revoke the URLs whose secret
    /// was dropped, for the caller to publish.
    pub(crate) fn set_secrets(&mut self, secrets: Vec<SecretTag>) -> Vec<Fact> {
        let before = std::mem::replace(&mut self.secrets, secrets);
        // A secret that this member never had may be one that it has yet to get, so the URLs of that one are left
        // alone.
        let dropped = self.links.iter().filter(|(_, secret)| before.contains(secret) && !self.secrets.contains(secret));
        dropped.map(|(token, _)| Fact::Access(self.generation, Access::LinkRevoked(*token))).collect()
    }

    /// Returns the token of the guest URL. If several are valid and not retired, all members name the least.
    pub fn link(&self) -> Option<Token> {
        self.valid_links().find(|link| !self.is_retired(*link))
    }

    /// Returns true for the token of a valid guest URL, even a closed or retired one.
    pub fn is_link(&self, token: Token) -> bool {
        // The token comes from a stranger, so it is compared in a way whose timing gives nothing away.
        self.valid_links().any(|link| link.matches(token))
    }

    /// Returns true while `web close` keeps all guest URLs from admitting anybody new. Existing guests are not
    /// affected.
    pub fn is_closed(&self) -> bool {
        // Closings are kept with the accounts, which outlast a generation.
        self.accounts.closings_in_force().next().is_some()
    }

    /// Returns the token of a guest URL that was issued under the secret that will remain.
    #[doc(hidden)]
    pub fn lasting_link(&self) -> Option<Token> {
        self.valid_links().find(|link| self.is_lasting(*link))
    }

    /// Returns the secret that this member uses, under which it issues URLs.
    pub(crate) fn secret(&self) -> SecretTag {
        self.secrets.first().copied().unwrap_or_default()
    }

    /// Returns true while this member accepts several secrets.
    pub(crate) fn is_rotating(&self) -> bool {
        self.secrets.len() > 1
    }

    /// Returns the secret that will remain after a rotation. That is the one in use, unless accounts have already been
    /// confirmed from that to another accepted one.
    pub(crate) fn lasting_secret(&self) -> SecretTag {
        // Members begin to use the next secret one by one. One that lags must not move the accounts back to the old
        // one. `rotations` has each pair of secrets from and to which some member has confirmed accounts.
        let succeeds = |other: &SecretTag| self.accounts.rotations.contains(&(self.secret(), *other));
        self.secrets.iter().copied().find(succeeds).unwrap_or_else(|| self.secret())
    }

    /// Returns the secret of the URL by which a guest came, unless they cannot sign in.
    pub(crate) fn secret_of(&self, person: Person) -> Option<SecretTag> {
        let registration = self.valid_registration(person)?;
        self.links.iter().find(|(link, _)| *link == registration.link).map(|(_, secret)| *secret)
    }

    /// Returns a guest's registration, if it belongs to a URL of the secret that will remain.
    pub(crate) fn lasting_registration(&self, person: Person) -> Option<&Registration> {
        self.registration(person).filter(|registration| self.is_lasting(registration.link))
    }

    /// Returns true if a URL with this token was issued since `web new` last replaced all URLs, even if it is not
    /// valid.
    pub(crate) fn knows_link(&self, token: Token) -> bool {
        self.links.iter().any(|(known, _)| *known == token)
    }

    /// Returns the facts about URLs, without those about single guests.
    pub(crate) fn link_facts(&self) -> impl Iterator<Item = Fact> {
        let links = self.links.iter().map(|(token, secret)| Access::Link(*token, *secret));
        let all = links.chain(self.revoked_links.iter().copied().map(Access::LinkRevoked));
        all.map(|access| Fact::Access(self.generation, access))
    }

    /// Returns the tokens of the URLs that are not revoked, and whose secret this member accepts.
    fn valid_links(&self) -> impl Iterator<Item = Token> {
        let honoured = self.links.iter().filter(|(_, secret)| self.secrets.contains(secret));
        honoured.map(|(token, _)| *token).filter(|token| !self.revoked_links.contains(token))
    }

    /// Returns true for one of the `valid_links`, without a search. Each removal adds one, and each guest needs this
    /// answer.
    pub(super) fn is_valid_link(&self, link: Token) -> bool {
        !self.revoked_links.contains(&link) && self.secrets.iter().any(|secret| self.links.contains(&(link, *secret)))
    }

    /// Returns true if a guest URL admits nobody new, because a removed person may know it.
    pub(super) fn is_retired(&self, link: Token) -> bool {
        self.is_at_level_4 && self.accounts.retirements.is_retired(link)
    }

    fn is_lasting(&self, link: Token) -> bool {
        self.links.contains(&(link, self.lasting_secret())) && !self.revoked_links.contains(&link)
    }
}
