//! What `doctor` and the log say about the paging commands.
//!
//! A member pages people, usually on their phones, by running a shell command: `--notify` for its owner, and
//! `--notify-person` for people with accounts. A call is a message that such a page is about. If the command is broken,
//! nobody notices, because the only sign is silence.
//!
//! So [`Troubles`] remembers failed runs and lost calls, and reports them as findings of `folkmoot doctor`. If Ana's
//! page fails, the finding stays until a later page to her succeeds, she is removed, or an hour has passed.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use chat::call::{Call, OwnCall};
use folkmoot::{FindingKind, Guests, MessageId, Person};

use crate::display::concerns;

/// How long a failure or a lost call is reported, if nothing shows that it is over.
const MEMORY: Duration = Duration::from_secs(3600);

pub(super) struct Troubles {
    owner: Trouble,
    accounts: Trouble,
    /// The owner's calls that await their pages.
    unfinished: BTreeSet<MessageId>,
}

/// What has gone wrong with one command.
struct Trouble {
    /// One person's page says nothing about another's, whose address the command may lack.
    failures: BTreeMap<Person, Failed>,
    lost_at: Option<Instant>,
}

struct Failed {
    at: Instant,
    how: String,
    /// True once a later run has succeeded.
    has_recovered: bool,
}

impl Troubles {
    pub(super) const fn new() -> Self {
        Self { owner: Trouble::new(), accounts: Trouble::new(), unfinished: BTreeSet::new() }
    }

    pub(super) fn handle_run(&mut self, call: &Call, failure: Option<String>) {
        let is_for_owner = call.details.is_for_owner;
        let failures = if is_for_owner { &mut self.owner.failures } else { &mut self.accounts.failures };
        if let Some(how) = failure {
            let how = if is_for_owner { how } else { format!("for {} {how}", call.to) };
            failures.insert(call.id.person, Failed { at: Instant::now(), how, has_recovered: false });
        } else if let Some(failed) = failures.get_mut(&call.id.person) {
            failed.has_recovered = true;
        }
        self.report();
    }

    pub(super) fn handle_loss(&mut self) {
        self.accounts.lost_at = Some(Instant::now());
        self.report();
    }

    pub(super) fn handle_own_call(&mut self, news: OwnCall) {
        match news {
            OwnCall::Opened(id, _) => _ = self.unfinished.insert(id),
            OwnCall::Closed(id) | OwnCall::Cancelled(id) => _ = self.unfinished.remove(&id),
            OwnCall::Missed => self.owner.lost_at = Some(Instant::now()),
        }
        self.report();
    }

    /// No other member takes the owner's calls over.
    pub(super) fn handle_exit(&self) {
        let count = self.unfinished.len();
        if count > 0 {
            let concern =
                format!("the --notify command may miss {count} of its calls, because this member is stopping");
            concerns::set(FindingKind::NotifyFailed, Some(concern));
        }
    }

    /// Ends the troubles that are over. No later page can show that for somebody who was removed or renewed.
    pub(super) fn review(&mut self, guests: &Guests) {
        let failures = std::mem::take(&mut self.accounts.failures).into_iter();
        let remaining = failures.filter(|(person, _)| !guests.is_removed(*person));
        self.accounts.failures = remaining.map(|(person, failed)| (guests.current(person), failed)).collect();
        self.report();
    }

    fn report(&mut self) {
        // The owner's command has recovered only once none of their calls is left.
        self.owner.failures.retain(|_, failed| !failed.has_recovered || !self.unfinished.is_empty());
        self.accounts.failures.retain(|_, failed| !failed.has_recovered);
        concerns::set(FindingKind::NotifyFailed, self.owner.describe("--notify"));
        concerns::set(FindingKind::PagingFailed, self.accounts.describe("--notify-person"));
    }
}

impl Trouble {
    const fn new() -> Self {
        Self { failures: BTreeMap::new(), lost_at: None }
    }

    fn describe(&mut self, option: &str) -> Option<String> {
        self.failures.retain(|_, failed| failed.at.elapsed() < MEMORY);
        self.lost_at.take_if(|at| at.elapsed() > MEMORY);
        let failure = self.failures.values().next().map(|failed| failed.how.as_str());
        let parts: Vec<_> = failure.into_iter().chain(self.lost_at.map(|_| "may have missed calls")).collect();
        (!parts.is_empty()).then(|| format!("the {option} command {}", parts.join(", and ")))
    }
}
