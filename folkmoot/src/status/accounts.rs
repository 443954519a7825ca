//! The finding about accounts whose tokens have ended with their guest URL (pure).

use chat::Guests;

use super::diagnosis::{Finding, FindingKind};

pub(crate) fn diagnose(guests: &Guests) -> Option<Finding> {
    let mut names: Vec<_> = guests.lapsed_accounts().map(|account| account.name.as_str()).collect();
    names.sort_unstable();
    let cause = "since `web new`, a change of the secret or a restore";
    let problem = format!("these accounts cannot sign in or be paged {cause}: {}", names.join(", "));
    (!names.is_empty()).then(|| Finding::new(FindingKind::LapsedAccounts, Vec::new(), problem))
}
