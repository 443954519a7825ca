//! A person outlives their link, and a private message its host.
//!
//! - **A1, paged call:** an account that nobody has removed is paged, even if it has lapsed. [`people`](super::people)
//!   has the calls.
//! - **A2, deliberate revival:** a lapsed link works again only by a member's command.
//! - **A3, final removal:** a removal or a renewal ends a link, whenever and wherever that is confirmed. A removal
//!   also ends the links that renewals have made from it.
//! - **S1, two disks:** at rest, two hosts have each private message of an account.
//! - **S2, trusted holders:** no copy of a record reaches a member at which its person could not sign in.
//! - **S3, readable page:** a private message that any disk has taken reaches its person, even if its sender has gone.

use std::collections::{BTreeMap, BTreeSet};

use chat::{Person, Token};
use overlay::PeerId;

use super::Verdict;

/// The links of accounts, and the members that must not hold their messages.
#[derive(Debug, Default)]
pub struct Accounts {
    links: BTreeMap<Person, Link>,
    laptops: BTreeSet<PeerId>,
}

#[derive(Debug)]
struct Link {
    token: Token,
    confirmations: usize,
    /// The processes that have removed or renewed its account.
    ended_by: BTreeSet<u32>,
    /// The link that it has replaced.
    renews: Option<Person>,
    /// The processes that have removed its account.
    removed_by: BTreeSet<u32>,
    /// The processes that admit it.
    admitting: BTreeSet<u32>,
    /// How often each process has begun to do so.
    admissions: BTreeMap<u32, usize>,
}

impl Accounts {
    /// Notes a new link.
    pub fn note_issued(&mut self, token: Token) {
        let link = Link {
            token,
            confirmations: 0,
            ended_by: BTreeSet::new(),
            renews: None,
            removed_by: BTreeSet::new(),
            admitting: BTreeSet::new(),
            admissions: BTreeMap::new(),
        };
        self.links.insert(token.person(), link);
    }

    /// Notes that a member's command confirms a link.
    pub fn note_confirmed(&mut self, person: Person) {
        self.links.entry(person).and_modify(|link| link.confirmations += 1);
    }

    /// Notes that a process replaces an account's link by the one of a new token.
    pub fn note_renewed(&mut self, run: u32, old: Person, token: Token) {
        self.note_issued(token);
        self.links.entry(token.person()).and_modify(|link| link.renews = Some(old));
        self.links.entry(old).and_modify(|link| _ = link.ended_by.insert(run));
    }

    /// Notes that a process removes an account.
    pub fn note_removed(&mut self, run: u32, person: Person) {
        if let Some(link) = self.links.get_mut(&person) {
            link.ended_by.insert(run);
            link.removed_by.insert(run);
        }
    }

    /// Notes a member that serves no page.
    pub fn note_laptop(&mut self, peer: PeerId) {
        self.laptops.insert(peer);
    }

    /// Notes which links a process admits from now on.
    ///
    /// # Errors
    ///
    /// It has revived one more often than that was confirmed, or admits one that it has ended.
    pub fn note_judged(&mut self, run: u32, admits: impl Fn(Token) -> bool) -> Verdict {
        for (person, link) in &mut self.links {
            if !admits(link.token) {
                link.admitting.remove(&run);
                continue;
            }
            let admissions = link.admissions.entry(run).or_default();
            *admissions += usize::from(link.admitting.insert(run));
            if *admissions > 1 + link.confirmations {
                return Err(format!("deliberate revival: {person} is admitted again, and nobody has asked for that"));
            }
            if link.ended_by.contains(&run) {
                return Err(format!("final removal: {person} is admitted where that link was ended"));
            }
        }
        Ok(())
    }

    /// Checks one member's view at rest, among the processes that are `running`.
    ///
    /// # Errors
    ///
    /// It admits a link that one of them has ended, or that comes from one which they have removed.
    pub fn check_removals(&self, running: &BTreeSet<u32>, admits: impl Fn(Token) -> bool) -> Verdict {
        for (person, link) in self.links.iter().filter(|(_, link)| admits(link.token)) {
            let mut lineage = std::iter::successors(Some(link), |link| self.links.get(&link.renews?));
            if !link.ended_by.is_disjoint(running) || lineage.any(|link| !link.removed_by.is_disjoint(running)) {
                return Err(format!("final removal: {person} is admitted"));
            }
        }
        Ok(())
    }

    /// Checks an envelope about records on its way to some peers.
    ///
    /// # Errors
    ///
    /// It takes private text to a laptop.
    pub fn check_copy(&self, to: &[PeerId], content: &[u8]) -> Verdict {
        let laptop = to.iter().find(|peer| self.laptops.contains(peer)).filter(|_| contains(content, b"private "));
        laptop.map_or(Ok(()), |peer| Err(format!("trusted holders: private text goes to {peer}")))
    }
}

pub(crate) fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}
