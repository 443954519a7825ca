//! The commands with which a person signs a browser in and out. [`sign_ins`](crate::access::sign_ins) explains the
//! facts.
//!
//! Ana opens her personal link on a borrowed computer. `sign_in` gives that browser a token of its own, so that
//! `sign_out` can revoke it without signing out her phone. Signing out on a borrowed computer also begins a new round
//! for her, which ends the links of earlier rounds, since they may have stayed behind there.

use group::Now;

use super::Chat;
use crate::access::sign_ins::{BrowserKind, Grant, Holder, SignInFact, Sweep};
use crate::fact::{ExtendedFact, Receipt};
use crate::id::{Person, Token};

impl Chat {
    /// Makes the random token `fresh` that of a browser, for the bearer of a link. Returns `None` if that is refused.
    pub fn sign_in(&mut self, link: Token, fresh: Token, browser: BrowserKind, now: Now) -> Option<Receipt> {
        let person = self.admitted(link)?;
        Some(self.grant(person, fresh, Holder::Browser(browser), self.round_of(person, link), now))
    }

    /// Returns a link for the browser with this token, which is the same until a sign-out ends it.
    pub fn device_link(&mut self, token: Token, now: Now) -> Option<(Token, Vec<Receipt>)> {
        let person = self.admitted(token)?;
        if !self.guests().is_browser_token(token) {
            return Some((token, Vec::new()));
        }
        // Members keep only hashes. Deriving the link lets the browser show it again without filling another slot.
        let round = self.round_of(person, token);
        let link = token.derive_link(round);
        if self.guests().sign_ins.grant(link).is_some() {
            return Some((link, Vec::new()));
        }
        Some((link, vec![self.grant(person, link, Holder::Link, round, now)]))
    }

    /// Revokes a browser's token. On a `borrowed` computer, this also ends all links of its person, and their tokens in
    /// browsers of that kind. Returns `None` if the token is refused already.
    pub fn sign_out(&mut self, token: Token, borrowed: Option<BrowserKind>, now: Now) -> Option<Vec<Receipt>> {
        let person = self.admitted(token)?;
        self.needs_level_4 = true;
        let round = self.round_of(person, token).saturating_add(1);
        let mut receipts = Vec::new();
        let mut swept = Vec::from_iter(borrowed);
        if let Some(&grant) = self.guests().sign_ins.grant(token)
            && let Holder::Browser(kind) = grant.holder
        {
            receipts.push(self.publish_sign_in(SignInFact::Granted(Grant { is_ended: true, ..grant }), now));
            // A phone's browser calls itself something else while it shows desktop sites.
            if borrowed.is_some_and(|present| present != kind) {
                swept.push(kind);
            }
        }
        let generation = self.guests().generation();
        for browser in swept {
            receipts.push(self.publish_sign_in(SignInFact::Swept(Sweep { person, browser, round, generation }), now));
        }
        Some(receipts)
    }

    fn admitted(&self, token: Token) -> Option<Person> {
        self.guests().holder(token).filter(|person| self.guests().get(*person).is_some())
    }

    /// Returns a person's round. The grant of their token may have arrived before the sweep that began its round.
    fn round_of(&self, person: Person, token: Token) -> u64 {
        let sign_ins = &self.guests().sign_ins;
        sign_ins.round(person).max(sign_ins.grant(token).map_or(0, |grant| grant.round))
    }

    fn grant(&mut self, person: Person, token: Token, holder: Holder, round: u64, now: Now) -> Receipt {
        let (slot, least_version) = self.guests().sign_ins.free_slot(person, self.me, holder);
        // The time orders a person's grants by age, and outranks those that an old copy of this disk has forgotten.
        let version = least_version.max(now.wall.as_millis());
        let generation = self.guests().generation();
        let grant = Grant { slot, version, is_ended: false, digest: token.digest(), holder, round, generation };
        self.publish_sign_in(SignInFact::Granted(grant), now)
    }

    fn publish_sign_in(&mut self, fact: SignInFact, now: Now) -> Receipt {
        self.publish_extended(&ExtendedFact::SignIn(fact), now.instant)
    }
}
