//! Finds the accounts whose owners cannot sign in or may miss messages, for `folkmoot doctor` (pure).
//!
//! An account's sign-in link ends with the guest URL under which it was issued, as when the group's secret is replaced.
//! Suppose that Ana changes the secret while Ben is on call. `doctor` first warns that he will be signed out, and
//! afterwards that his account has *lapsed*. It also names an account that exists twice, because both sides of a
//! partition have added it.

use std::collections::BTreeSet;

use chat::{Account, Guests};

use super::finding::{Finding, FindingKind};

const RENEW: &str = "run `folkmoot person renew NAME` or `folkmoot person remove NAME` for each";

/// Returns one finding for each kind of trouble, which names all accounts that have it.
pub(crate) fn diagnose(guests: &Guests) -> impl Iterator<Item = Finding> {
    // A backup cannot know who was removed after it, so its accounts cannot be confirmed all at once.
    let (restored, lapsed) = guests.lapsed_accounts().partition(|account| guests.is_restored(account.person()));
    let unconfirmed = guests.unconfirmed_accounts().collect();
    let duplicated = guests.all_accounts().filter(|account| guests.duplicates(account).next().is_some()).collect();
    let findings = [
        about(duplicated, FindingKind::DuplicateAccounts, "exist twice, so they can miss private messages and pages"),
        about(lapsed, FindingKind::LapsedAccounts, "cannot sign in since `web new` or a change of the secret"),
        about(restored, FindingKind::LapsedAccounts, "cannot sign in since a restore")
            .map(|finding| Finding { remedy: RENEW, ..finding }),
        about(unconfirmed, FindingKind::UnconfirmedAccounts, "will be signed out when the old secret is dropped"),
    ];
    findings.into_iter().flatten()
}

/// Returns the finding that these accounts have a problem, unless there are none.
fn about(accounts: Vec<&Account>, kind: FindingKind, problem: &str) -> Option<Finding> {
    let names: BTreeSet<_> = accounts.into_iter().map(|account| account.name.as_str()).collect();
    let listed = Vec::from_iter(names).join(", ");
    (!listed.is_empty()).then(|| Finding::new(kind, Vec::new(), format!("these accounts {problem}: {listed}")))
}
