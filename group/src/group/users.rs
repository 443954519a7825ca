//! Keeps the leader's roster in step with the users of this member's gateway.
//!
//! A user chats through a member without being one, for example at its gateway, a TCP port for simple clients. That
//! member is the user's home. A user has no part in elections, connections between members or votes. Users are still
//! listed in the leader's roster, so that their names are unique and private messages can find them (decision 9 in
//! `docs/decisions`).
//!
//! Suppose that Ana connects to the gateway of b, while a leads:
//!
//! 1. b sends a the *claim* that Ana is here, and repeats it to whoever leads.
//! 2. a adds her to the roster. When b sees her there, it closes the claim and reports that she is admitted. If a
//!    refuses the name, or no leader answers in time, b turns her away.
//! 3. When Ana disconnects, b claims that she is gone, until the roster lacks her.
//!
//! The roster can also lose an edit, because a leader died before publishing it, or because two groups met. So after
//! each change, b compares the roster with its users, and makes a new claim wherever the two differ.
//!
//! A newcomer is a user that waits for its first admission. In its claim, `Join::member` is false. That flag says only
//! whether the user was admitted before, and does not make the user a member of the group.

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

/// How long a newcomer waits for a leader, as long as any request does. Its client then gets an error instead of
/// silence.
const ADMISSION_TIMEOUT: Duration = Duration::from_secs(5);

/// The number of open claims from which a newcomer is refused as if there were no leader. It bounds the claims that
/// pile up while nobody leads.
const MAX_NEWCOMERS: usize = 1_024;

/// The pause before a home repeats a claim. Users of a killed gateway try the next one at once, and may be there before
/// the leader has noticed. So a home asks twice before it believes that another gateway has a name.
const REPEAT_INTERVAL: Duration = Duration::from_millis(300);

/// The claims that this member makes as the home of its users.
#[derive(Clone, Debug, Default)]
pub(super) struct Users {
    /// The latest claim about each user, until the roster agrees with it.
    open: BTreeMap<PeerId, OpenClaim>,
}

impl Users {
    /// Asks for the admission of a user. [`Output::User`] follows.
    pub(super) fn admit(&mut self, user: PeerId, name: Name, members: &mut Members, cx: &mut Context) {
        if self.open.len() >= MAX_NEWCOMERS {
            cx.outbox.push(Output::User(user, Err(UserRefusal::NoLeader)));
            return;
        }
        members.host(user);
        self.open.insert(user, OpenClaim::new(Claim::Here(Join { name, member: false }), cx.now.instant));
    }

    /// Removes a user that is gone. This replaces any claim that the user is here.
    pub(super) fn remove(&mut self, user: PeerId, why: Unreachable, members: &mut Members, cx: &mut Context) {
        members.dismiss(user, why, &mut cx.outbox);
        self.open.insert(user, OpenClaim::new(Claim::Gone(why), cx.now.instant));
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
        let Some(OpenClaim { claim: Claim::Here(join), since, .. }) = self.open.get(&user) else { return };
        // The leader refuses only newcomers, and a newcomer may ask again under another name. So in these two cases the
        // refusal is a late answer to an earlier claim.
        if join.member || join.name != *name {
            return;
        }
        // Unless a member has the name, its holder may be this same person, still listed at a gateway that has just
        // died. Then only the refusal of the repeated claim counts.
        let holder = members.roster().and_then(|roster| roster.holder(name.as_str()));
        let may_be_free_soon = refusal == NameRefusal::InUse && holder.is_none_or(|holder| !holder.is_member());
        if may_be_free_soon && cx.now.instant < *since + REPEAT_INTERVAL {
            return;
        }
        self.refuse(user, refusal.into(), members, cx);
    }

    /// Compares a changed roster with the users. Closes the claims that it fulfils, and opens those that it calls for.
    pub(super) fn handle_roster(&mut self, members: &Members, cx: &mut Context) {
        let me = members.me().id;
        let now = cx.now.instant;
        // If the roster lacks this member, or has it only from before its restart, the member must be admitted first.
        // Any users listed there are those of the earlier process, and the leader would ignore claims.
        if !members.lists_run_of(me) {
            return;
        }
        let Some(home) = members.roster().and_then(|roster| roster.home(me)) else { return };

        self.open.retain(|user, open| match (&open.claim, home.users.get(user)) {
            (Claim::Here(join), Some(listed)) => {
                // Only a newcomer waits for an answer. A user that the roster had lost is already chatting.
                if !join.member {
                    cx.outbox.push(Output::User(*user, Ok(listed.name.clone())));
                }
                false
            }
            // A claim that is due still goes out, because the leader may have admitted the user a moment ago.
            (Claim::Gone(_), None) => open.due <= now,
            _ => true,
        });

        // The hosted users are those that are connected here, including the newcomers. In both loops, a claim that is
        // already open stays, with its reason and its deadline.
        let hosted = members.presence().hosted();
        for &user in hosted.iter().filter(|user| !home.users.contains_key(user)) {
            // A newcomer has no name yet.
            let Some(name) = members.name_of(UserId { home: me, user }) else { continue };
            // `member` says that the user was admitted before. If the name is taken, the leader then gives the user
            // another one instead of refusing.
            let claim = Claim::Here(Join { name: name.clone(), member: true });
            self.open.entry(user).or_insert(OpenClaim::new(claim, now));
        }
        for &user in home.users.keys().filter(|user| !hosted.contains(user)) {
            self.open.entry(user).or_insert(OpenClaim::new(Claim::Gone(Unreachable::Left), now));
        }
    }

    /// Makes all claims due again, because another peer leads, or the same one has been elected again.
    pub(super) fn ask_again(&mut self, now: Instant) {
        for open in self.open.values_mut() {
            open.due = now;
        }
    }

    /// Gives up on newcomers whose time is over, and returns the claims to send to the leader. Without one, they wait.
    pub(super) fn poll_claims(
        &mut self,
        leader: Option<PeerId>,
        members: &mut Members,
        cx: &mut Context,
    ) -> Vec<(PeerId, Claim)> {
        if self.open.is_empty() {
            return Vec::new();
        }
        let me = members.me().id;
        let now = cx.now.instant;
        let late = self.open.iter().filter(|(_, open)| open.gives_up_at().is_some_and(|at| at <= now));
        for user in late.map(|(user, _)| *user).collect::<Vec<_>>() {
            self.refuse(user, UserRefusal::NoLeader, members, cx);
        }

        // The deadlines move on even without a leader, or the event loop would be woken again at once.
        let mut claims = Vec::new();
        for (user, open) in self.open.iter_mut().filter(|(_, open)| open.due <= now) {
            open.due = now + REPEAT_INTERVAL;
            claims.push((*user, open.claim.clone()));
        }
        if leader.is_none() {
            return Vec::new();
        }

        // It is enough to report once that a user is gone whom the roster lacks anyway.
        let is_listed = |user| members.roster().is_some_and(|roster| roster.user(UserId { home: me, user }).is_some());
        self.open.retain(|user, open| matches!(open.claim, Claim::Here(_)) || is_listed(*user));
        // The users that are gone come first, so that their names are free for the newcomers in the same message.
        claims.sort_by_key(|(_, claim)| matches!(claim, Claim::Here(_)));
        claims
    }

    /// Returns the next time at which a claim is repeated, or a newcomer gives up.
    pub(super) fn poll_timeout(&self) -> Option<Instant> {
        self.open.values().flat_map(|open| open.gives_up_at().into_iter().chain([open.due])).min()
    }

    /// Turns a newcomer away.
    fn refuse(&mut self, user: PeerId, refusal: UserRefusal, members: &mut Members, cx: &mut Context) {
        self.open.remove(&user);
        members.dismiss(user, Unreachable::Left, &mut cx.outbox);
        cx.outbox.push(Output::User(user, Err(refusal)));
    }
}

/// A claim that the roster does not show yet.
#[derive(Clone, Debug)]
struct OpenClaim {
    claim: Claim,
    /// The time at which the claim was first made.
    since: Instant,
    /// The next time at which the home sends the claim.
    due: Instant,
}

impl OpenClaim {
    /// Creates a claim that is due at once.
    fn new(claim: Claim, now: Instant) -> Self {
        Self { claim, since: now, due: now }
    }

    /// Returns the time at which a newcomer gives up. Any other claim is repeated for as long as it takes.
    fn gives_up_at(&self) -> Option<Instant> {
        let is_newcomer = matches!(self.claim, Claim::Here(Join { member: false, .. }));
        if is_newcomer { Some(self.since + ADMISSION_TIMEOUT) } else { None }
    }
}
