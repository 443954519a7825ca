//! The users of this peer's gateway. They talk as members do, and have no part in elections, links or votes.
//!
//! This peer is their *home*. It claims a place in the roster for each of them, and reports those that are gone. It
//! repeats each claim to the present leader until the roster agrees. After a change of the roster it compares the
//! roster with its users, and repeats its claims where the two differ. They differ if a leader died before it published
//! an edit, or if two groups met.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use overlay::{PeerId, Unreachable};

use super::context::Context;
use super::members::Members;
use super::output::Output;
use crate::error::{NameRefusal, UserRefusal};
use crate::message::{Claim, Join};
use crate::name::Name;
use crate::roster::UserId;

/// The longest wait of a newcomer for a leader.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(5);

/// The most newcomers that wait for a leader. One more fails as if there were none.
const MAX_NEWCOMERS: usize = 1_024;

/// The pause before a home repeats a claim. Users of a killed gateway try the next one at once, and may be there before
/// the leader has noticed. So a home asks twice before it believes that another gateway has a name.
const REPEAT_INTERVAL: Duration = Duration::from_millis(300);

/// A claim that the roster does not show.
#[derive(Clone, Debug)]
struct Open {
    claim: Claim,
    since: Instant,
    /// The next time at which the home sends the claim.
    due: Instant,
}

/// The claims of this home.
#[derive(Clone, Debug, Default)]
pub(super) struct Users {
    open: BTreeMap<PeerId, Open>,
}

impl Users {
    /// Asks for the admission of a user. [`Output::User`] follows.
    pub(super) fn admit(&mut self, user: PeerId, name: Name, members: &mut Members, cx: &mut Context) {
        if self.open.len() >= MAX_NEWCOMERS {
            return cx.outbox.push(Output::User(user, Err(UserRefusal::NoLeader)));
        }
        members.host(user);
        self.claim(user, Claim::Here(Join { name, member: false }), cx.now.instant);
    }

    /// Removes a user that is gone.
    pub(super) fn remove(&mut self, user: PeerId, why: Unreachable, members: &mut Members, cx: &mut Context) {
        members.dismiss(user, why, &mut cx.outbox);
        self.claim(user, Claim::Gone(why), cx.now.instant);
    }

    /// Handles the leader's refusal of a name.
    pub(super) fn handle_refused(
        &mut self,
        user: PeerId,
        name: &Name,
        refusal: NameRefusal,
        members: &mut Members,
        cx: &mut Context,
    ) {
        let Some(Open { claim: Claim::Here(join), since, .. }) = self.open.get(&user) else { return };
        let holder = members.roster().and_then(|roster| roster.holder(name.as_str()));
        let is_doubtful = refusal == NameRefusal::InUse && holder.is_none_or(|holder| !holder.is_member());
        if join.member || join.name != *name || is_doubtful && cx.now.instant < *since + REPEAT_INTERVAL {
            return;
        }
        self.refuse(user, refusal.into(), members, cx);
    }

    /// Compares the roster with the users, after one of the two has changed.
    pub(super) fn handle_roster(&mut self, members: &Members, cx: &mut Context) {
        let (me, now) = (members.me().id, cx.now.instant);
        // A home that the roster lacks waits for its own admission first.
        let Some(home) = members.roster().filter(|_| members.lists_run_of(me)).and_then(|roster| roster.home(me))
        else {
            return;
        };
        let hosted = members.presence().hosted();
        self.open.retain(|user, open| match (&open.claim, home.users.get(user)) {
            (Claim::Here(join), Some(listed)) => {
                if !join.member {
                    cx.outbox.push(Output::User(*user, Ok(listed.name.clone())));
                }
                false
            }
            (Claim::Gone(_), None) => open.due <= now,
            _ => true,
        });
        let lacking = hosted.iter().filter(|user| !home.users.contains_key(user)).filter_map(|user| {
            let name = members.name_of(UserId { home: me, user: *user })?.clone();
            Some((*user, Claim::Here(Join { name, member: true })))
        });
        let strange = home.users.keys().filter(|user| !hosted.contains(user));
        let wrong = lacking.chain(strange.map(|user| (*user, Claim::Gone(Unreachable::Left))));
        for (user, claim) in wrong {
            self.open.entry(user).or_insert(Open { claim, since: now, due: now });
        }
    }

    /// Makes all claims due again, because another peer leads, or the same one anew.
    pub(super) fn ask_again(&mut self, now: Instant) {
        self.open.values_mut().for_each(|open| open.due = now);
    }

    /// Gives up on newcomers whose time is over. Returns the claims that are due, first those of users that are gone:
    /// their names are free. Without a leader, the claims wait.
    pub(super) fn poll_claims(
        &mut self,
        has_leader: bool,
        members: &mut Members,
        cx: &mut Context,
    ) -> Vec<(PeerId, Claim)> {
        if self.open.is_empty() {
            return Vec::new();
        }
        let (me, now) = (members.me().id, cx.now.instant);
        let late = self.open.iter().filter(|(_, open)| open.gives_up_at().is_some_and(|at| at <= now));
        for user in late.map(|(user, _)| *user).collect::<Vec<_>>() {
            self.refuse(user, UserRefusal::NoLeader, members, cx);
        }
        let mut claims = Vec::new();
        for (user, open) in self.open.iter_mut().filter(|(_, open)| open.due <= now) {
            open.due = now + REPEAT_INTERVAL;
            claims.push((*user, open.claim.clone()));
        }
        if !has_leader {
            return Vec::new();
        }
        // One report is enough about a user that the roster lacks.
        let is_listed = |user| members.roster().is_some_and(|roster| roster.user(UserId { home: me, user }).is_some());
        self.open.retain(|user, open| matches!(open.claim, Claim::Here(_)) || open.due <= now || is_listed(*user));
        claims.sort_by_key(|(_, claim)| matches!(claim, Claim::Here(_)));
        claims
    }

    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.open.values().flat_map(|open| open.gives_up_at().into_iter().chain([open.due])).min()
    }

    fn claim(&mut self, user: PeerId, claim: Claim, now: Instant) {
        self.open.insert(user, Open { claim, since: now, due: now });
    }

    fn refuse(&mut self, user: PeerId, refusal: UserRefusal, members: &mut Members, cx: &mut Context) {
        self.open.remove(&user);
        members.dismiss(user, Unreachable::Left, &mut cx.outbox);
        cx.outbox.push(Output::User(user, Err(refusal)));
    }
}

impl Open {
    /// Returns the time at which a newcomer gives up.
    fn gives_up_at(&self) -> Option<Instant> {
        let is_newcomer = matches!(self.claim, Claim::Here(Join { member: false, .. }));
        is_newcomer.then(|| self.since + ADMISSION_TIMEOUT)
    }
}
