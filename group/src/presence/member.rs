//! Decides when the application is told that one member, or a user who chats through it, has joined or left (pure).
//!
//! Two sources say whether a member is here: the leader's roster, and this peer's own link to it. They change at
//! different moments. Suppose that the leader admits host c. The roster lists c before its link to this peer is up, and
//! that must not look like a failure. When two groups meet, c may in turn be reachable while the roster lacks it for a
//! moment. So a [`Sight`] gives each such disagreement a deadline, and c counts as gone only if that passes. If an
//! established link is lost, c is gone at once, unless this process has just been paused itself.
//!
//! [`Member::look`] updates the sight. [`Member::compare`] then compares the users that the application was shown with
//! those that it should see, and collects the differences as events in [`News`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use overlay::{Incarnation, PeerId, PeerInfo, Unreachable};

use super::Notes;
use crate::event::{Event, LeftReason, Via};
use crate::name::Name;
use crate::roster::{Home, User};

/// The time that a new member's link has to come up, and that a leader has to take in somebody of another group. The
/// unit is the silence after which a member counts as gone.
const EXPECTATION: u32 = 3;

/// The state of a member, as another peer sees it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Sight {
    /// Just admitted. Until this instant, its link may still come up.
    Expected(Instant),
    /// Reachable, or this peer itself.
    Here,
    /// Lost for this reason just after a pause of this process. Until this instant, its link may come back unnoticed.
    Reconnecting(Instant, Unreachable),
    /// Unreachable since this instant, for this reason.
    Absent(Instant, Unreachable),
    /// Reachable, but not in the roster. Until this instant, its leader may still add it, as happens when two groups
    /// meet. Otherwise the member left for this reason.
    Unlisted(Instant, Unreachable),
}

/// One run of a member, with its users.
#[derive(Clone, Debug)]
pub(super) struct Member {
    pub(super) run: Incarnation,
    pub(super) sight: Sight,
    /// The users that the roster lists or the application knows, the member's own included.
    users: BTreeMap<PeerId, Seen>,
}

/// A user, as the application knows it.
#[derive(Clone, Debug)]
struct Seen {
    name: Name,
    seniority: u64,
    /// True while the application knows that the user is in the chat.
    is_shown: bool,
    /// Set while the roster lacks a shown user. Until this instant, a leader may take it in.
    unlisted: Option<Instant>,
}

impl Member {
    /// Creates the state of a member that is new in the roster. `is_absent` is true if the leader cannot reach it.
    pub(super) fn new(run: Incarnation, is_absent: bool, timeout: Duration, now: Instant) -> Self {
        let expected = Sight::Expected(now + timeout * EXPECTATION);
        let sight = if is_absent { Sight::Absent(now, Unreachable::Silent) } else { expected };
        Self { run, sight, users: BTreeMap::new() }
    }

    /// Creates the state of this peer.
    pub(super) fn oneself(me: &PeerInfo, name: &Name) -> Self {
        let seen = Seen { name: name.clone(), seniority: 0, is_shown: true, unlisted: None };
        Self { run: me.incarnation, sight: Sight::Here, users: BTreeMap::from([(me.id, seen)]) }
    }

    pub(super) fn is_here(&self) -> bool {
        !matches!(self.sight, Sight::Absent(..))
    }

    /// Returns true if only an event can change the state.
    pub(super) fn is_settled(&self) -> bool {
        self.sight == Sight::Here && self.due().is_none()
    }

    /// Returns the next time at which this peer gives up on the member or on a user.
    pub(super) fn due(&self) -> Option<Instant> {
        let link = match self.sight {
            Sight::Expected(until) | Sight::Unlisted(until, _) | Sight::Reconnecting(until, _) => Some(until),
            Sight::Here | Sight::Absent(..) => None,
        };
        self.users.values().filter_map(|seen| seen.unlisted).chain(link).min()
    }

    /// Returns the name of a user that appears in lists.
    pub(super) fn name(&self, user: PeerId) -> Option<&Name> {
        self.users.get(&user).filter(|seen| seen.is_shown).map(|seen| &seen.name)
    }

    /// Marks the member as unreachable, or updates the reason. Unless its process is known to have ended, it may have
    /// a `grace` in which to come back.
    pub(super) fn lose(&mut self, why: Unreachable, grace: Option<Instant>, now: Instant) {
        let is_final =
            matches!(why, Unreachable::Gone | Unreachable::Left | Unreachable::Restarted | Unreachable::Barred);
        let grace = grace.filter(|until| now < *until && !is_final);
        self.sight = match self.sight {
            // No later reason can be worse.
            Sight::Absent(_, Unreachable::Gone | Unreachable::Left) => return,
            Sight::Absent(since, _) => Sight::Absent(since, why),
            Sight::Here | Sight::Reconnecting(..) => {
                grace.map_or(Sight::Absent(now, why), |until| Sight::Reconnecting(until, why))
            }
            Sight::Expected(_) | Sight::Unlisted(..) => Sight::Absent(now, why),
        };
    }

    /// Looks if another member is present. `is_reached` is true if this peer reaches this run of it.
    pub(super) fn look(
        &mut self,
        peer: PeerId,
        is_listed: bool,
        is_reached: bool,
        notes: &Notes,
        (timeout, now): (Duration, Instant),
    ) {
        let dropped = notes.dropped.get(&peer).copied().unwrap_or(Unreachable::CutOff);
        self.sight = match self.sight {
            _ if is_listed && is_reached => Sight::Here,
            Sight::Unlisted(until, _) if is_listed => Sight::Expected(until),
            Sight::Unlisted(until, why) if until <= now => Sight::Absent(now, why),
            Sight::Reconnecting(until, why) if until <= now || !is_listed => Sight::Absent(now, why),
            Sight::Here if !is_listed => Sight::Unlisted(now + timeout * EXPECTATION, dropped),
            // Two groups are meeting, and their rosters arrive in turn, before all members have links.
            Sight::Expected(until) if !is_listed && notes.is_replaced => Sight::Unlisted(until, dropped),
            Sight::Expected(_) if !is_listed => Sight::Absent(now, dropped),
            Sight::Expected(until) if until <= now => Sight::Absent(now, Unreachable::CutOff),
            sight => sight,
        };
    }

    /// Compares the users with those that the roster lists. `hosted` are the living users of this peer's gateway, if
    /// the member is this peer itself.
    pub(super) fn compare(
        &mut self,
        peer: PeerId,
        listed: Option<&Home>,
        hosted: Option<&BTreeSet<PeerId>>,
        notes: &Notes,
        (timeout, now): (Duration, Instant),
        news: &mut News,
    ) {
        if let Sight::Absent(_, why) = self.sight {
            self.see_off(peer, why, news);
        }
        for (id, seen) in self.users.iter_mut().filter(|(id, seen)| seen.is_shown && **id != peer) {
            if listed.is_some_and(|home| home.users.contains_key(id)) {
                seen.unlisted = None;
            } else if hosted.is_none() {
                let is_replaced = notes.is_replaced || listed.is_none() || seen.unlisted.is_some();
                let until = *seen.unlisted.get_or_insert(now + timeout * EXPECTATION);
                let dropped = notes.dropped.get(id).copied();
                if dropped.is_some() || !is_replaced || until <= now {
                    let why = dropped.unwrap_or(Unreachable::Left);
                    news.left.push((seen.seniority, seen.leave(*id, LeftReason::Left, why.to_string())));
                }
            }
        }
        let is_here = self.is_here();
        for (id, user) in listed.into_iter().flat_map(|home| home.everybody(peer)) {
            let is_new = !self.users.contains_key(&id);
            let seen = self.users.entry(id).or_insert_with(|| Seen::hidden(user));
            let is_gone = id != peer && hosted.is_some_and(|hosted| !hosted.contains(&id));
            seen.seniority = user.seniority;
            if seen.name != user.name {
                let from = std::mem::replace(&mut seen.name, user.name.clone());
                let renamed = Event::Renamed { id, from, to: user.name.clone() };
                news.renamed.extend(seen.is_shown.then_some(renamed));
            }
            let appears = is_here && !is_gone && !seen.is_shown;
            if appears && let Some(home) = listed {
                seen.is_shown = true;
                news.join(id, user, home, is_new, if id == peer { Via::Peer } else { Via::Gateway });
            }
        }
        let is_listed = |id: &PeerId| listed.is_some_and(|home| *id == peer || home.users.contains_key(id));
        self.users.retain(|id, seen| seen.is_shown || is_listed(id));
    }

    /// Hides all users, because the member is gone.
    pub(super) fn see_off(&mut self, peer: PeerId, why: Unreachable, news: &mut News) {
        for (id, seen) in self.users.iter_mut().filter(|(_, seen)| seen.is_shown) {
            let detail = if *id == peer { cause(why, news.timeout) } else { cause_of_home(why).into() };
            news.left.push((seen.seniority, seen.leave(*id, why.into(), detail)));
        }
    }

    /// Hides a user of this peer's gateway that is gone.
    pub(super) fn dismiss(&mut self, user: PeerId, why: Unreachable) -> Option<Event> {
        let seen = self.users.get_mut(&user).filter(|seen| seen.is_shown)?;
        Some(seen.leave(user, LeftReason::Left, why.to_string()))
    }
}

impl Seen {
    /// Creates the state of a user that the application does not know yet.
    fn hidden(user: &User) -> Self {
        Self { name: user.name.clone(), seniority: user.seniority, is_shown: false, unlisted: None }
    }

    /// Hides the user.
    fn leave(&mut self, id: PeerId, reason: LeftReason, detail: String) -> Event {
        self.is_shown = false;
        self.unlisted = None;
        Event::Left { id, name: self.name.clone(), reason, detail }
    }
}

/// The events of one change. Users leave and join in the order of their join numbers, and so behind their home.
#[derive(Debug)]
pub(super) struct News {
    timeout: Duration,
    left: Vec<(u64, Event)>,
    renamed: Vec<Event>,
    joined: Vec<(u64, Event)>,
}

impl News {
    pub(super) fn new(timeout: Duration) -> Self {
        Self { timeout, left: Vec::new(), renamed: Vec::new(), joined: Vec::new() }
    }

    /// Adds the arrival of a user. One that is new here and had another name first appears under that name. So a list
    /// that follows the events is always right.
    fn join(&mut self, id: PeerId, user: &User, home: &Home, is_new: bool, via: Via) {
        let formerly = if is_new { user.formerly.clone() } else { None };
        let name = formerly.clone().unwrap_or_else(|| user.name.clone());
        let address = home.address.clone();
        let known = user.is_known || !is_new;
        self.joined.push((user.seniority, Event::Joined { id, name, address, via, known }));
        let renamed = formerly.map(|from| Event::Renamed { id, from, to: user.name.clone() });
        self.joined.extend(renamed.map(|renamed| (user.seniority, renamed)));
    }

    pub(super) fn into_events(mut self) -> Vec<Event> {
        self.left.sort_by_key(|(seniority, _)| *seniority);
        self.joined.sort_by_key(|(seniority, _)| *seniority);
        let [left, joined] = [self.left, self.joined].map(|events| events.into_iter().map(|(_, event)| event));
        left.chain(self.renamed).chain(joined).collect()
    }
}

/// Describes the reason why a member is gone.
fn cause(why: Unreachable, timeout: Duration) -> String {
    match why {
        Unreachable::Silent => format!("it has not answered for {} s", timeout.as_secs_f64()),
        why => why.to_string(),
    }
}

/// Describes the reason why a user is gone whose home is.
fn cause_of_home(why: Unreachable) -> &'static str {
    match why {
        Unreachable::Left => "its member left",
        Unreachable::Restarted => "its member was started anew",
        _ => "its member cannot be reached",
    }
}
