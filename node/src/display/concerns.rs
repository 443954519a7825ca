//! What `doctor` reports about the parts of the program that the member itself does not know.
//!
//! `doctor` asks the member for its problems, but the web server and the paging commands live outside it. If the
//! `--notify` script keeps failing, or the page's certificate is about to expire, that part notes a concern in this
//! process-wide list and clears it when the trouble ends. `doctor` adds the open ones to its findings.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use folkmoot::text::escape;
use folkmoot::{Finding, FindingKind, Name, Timestamp};
use tracing::warn;

const LOG_TARGET: &str = "node::cli::display::concerns";

/// One process has one member.
static CONCERNS: Mutex<Concerns> =
    Mutex::new(Concerns { open: BTreeMap::new(), near_limit: BTreeMap::new(), certificate_expiry: None });

struct Concerns {
    open: BTreeMap<FindingKind, String>,
    near_limit: BTreeMap<&'static str, String>,
    certificate_expiry: Option<Timestamp>,
}

/// Replaces or ends the concern of a kind. A new one is also logged.
pub(crate) fn set(kind: FindingKind, concern: Option<String>) {
    let open = &mut lock().open;
    let before = open.remove(&kind);
    if let Some(problem) = &concern
        && concern != before
    {
        warn!(target: LOG_TARGET, "{}: {}", escape(problem), kind.remedy());
    }
    open.extend(concern.map(|concern| (kind, concern)));
}

/// Replaces or ends the concern about the limit on a kind of clients, which may come and go too often for the log.
pub(crate) fn set_near_limit(clients: &'static str, concern: Option<String>) {
    let near_limit = &mut lock().near_limit;
    near_limit.remove(clients);
    near_limit.extend(concern.map(|concern| (clients, concern)));
}

pub(crate) fn set_certificate_expiry(time: Timestamp) {
    lock().certificate_expiry = Some(time);
}

/// Returns the concerns as findings about the member `me`.
pub(crate) fn findings(me: &Name) -> Vec<Finding> {
    let finding = |(kind, problem)| Finding::new(kind, vec![me.clone()], problem);
    let concerns = lock();
    let near_limit = concerns.near_limit.values().map(|problem| (FindingKind::NearLimit, problem.clone()));
    concerns.open.clone().into_iter().chain(near_limit).map(finding).collect()
}

pub(crate) fn has(kind: FindingKind) -> bool {
    lock().open.contains_key(&kind)
}

/// Returns when the page's certificate expires, if it has one.
pub(crate) fn certificate_expiry() -> Option<Timestamp> {
    lock().certificate_expiry
}

fn lock() -> MutexGuard<'static, Concerns> {
    CONCERNS.lock().unwrap_or_else(PoisonError::into_inner)
}
