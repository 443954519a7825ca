//! The diagnostics about who may come in: accounts, guests, their URL, and hooks.
//!
//! Each fact is logged before it is applied, while the name of what it removes is still known.

use tracing::info;

use crate::access::hooks::Hooks;
use crate::fact::{Access, ExtendedFact};
use crate::guests::Guests;
use crate::id::{HookId, Person};

pub(super) fn log_access(generation: u64, access: &Access, guests: &Guests) {
    if generation > guests.generation() {
        info!(generation, "all earlier guest URLs and sign-in links are void");
    }
    match access {
        Access::Link(..) => info!(generation, "a guest URL is issued"),
        Access::LinkRevoked(token) if guests.knows_link(*token) => info!(generation, "a guest URL is revoked"),
        Access::Guest(registration) if guests.registration(registration.person()).is_none() => {
            info!(name = registration.name.as_str(), person = %registration.person(), "a person may sign in");
        }
        Access::GuestRevoked(person) => info!(name = name_of(*person, guests), %person, "a sign-in link is revoked"),
        Access::LinkRevoked(_) | Access::Guest(_) => {}
    }
}

pub(super) fn log_extended(extended: &ExtendedFact, guests: &Guests, hooks: &Hooks) {
    let name = |person: &Person| name_of(*person, guests);
    let hook = |id: &HookId| hooks.get(*id).map(|hook| hook.name.as_str());
    match extended {
        // Facts arrive in any order, and one that follows its own revocation adds nothing.
        ExtendedFact::Account(account) if !guests.accounts.is_removed(account.person()) => {
            let person = account.person();
            info!(name = account.name.as_str(), %person, moderator = account.is_moderator, "an account is added");
        }
        ExtendedFact::AccountRemoved(person) => info!(name = name(person), %person, "an account is removed"),
        ExtendedFact::AccountRenewed(person, successor) => {
            info!(name = name(person), %person, %successor, "an account is renewed");
        }
        ExtendedFact::AccountRestored(person) => {
            info!(name = name(person), %person, "an account is restored from a backup")
        }
        ExtendedFact::GuestRemoved(person, by) => {
            info!(name = name(person), %person, by = by.as_str(), "a person is removed")
        }
        ExtendedFact::LinksRetired(person, _) => info!(%person, "a removal retires the guest URL"),
        ExtendedFact::Closed(_) => info!("the guest URL is closed"),
        ExtendedFact::Reopened(_) => info!("a closing of the guest URL is undone"),
        ExtendedFact::Hook(id, added) if !hooks.is_revoked(*id) => {
            info!(hook = added.name.as_str(), by = added.by.as_str(), "a hook is created");
        }
        ExtendedFact::HookRevoked(id) => info!(hook = hook(id), "a hook is revoked"),
        ExtendedFact::HookRestored(id, _) => info!(hook = hook(id), "a hook is restored from a backup"),
        ExtendedFact::HookConfirmed(id, _) => info!(hook = hook(id), "a restored hook is confirmed"),
        _ => {}
    }
}

fn name_of(person: Person, guests: &Guests) -> Option<&str> {
    let reserved = guests.accounts.get(person).map(|account| account.name.as_str());
    reserved.or_else(|| guests.registration(person).map(|registration| registration.name.as_str()))
}
