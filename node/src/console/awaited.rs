//! What a terminal says while a group without fixed voters lacks its quorum. Pipes have [their own words](super::quorum).
//!
//! Such a group is often a few laptops, so a lost quorum is ordinary: somebody has closed a lid. The chat goes on, and
//! only the messages' indexes in the history, which people know as numbers, have to wait. So the notice is calm, as in
//! "chat works; messages get no numbers without ben", and it is printed only when it changes.
//!
//! `@takeover` would give up the missing voters for good, with whatever only they have. So [`notice()`] recommends it
//! outright only if none of them is merely away.

use folkmoot::{Event, Name, Node, runtime};
use futures::FutureExt as _;
use futures::future::{self, LocalBoxFuture};
use group::{Awaited, AwaitedVoter};

use super::confirmations::DELAYED_AFTER;
use crate::command::text::phrases::list;
use crate::command::text::shown::Shown;

/// Looks at the missing voters at intervals, because no event tells of a removal, and people often arrive together.
pub(super) struct AwaitedNotices {
    node: Node,
    /// The next look, while there is no quorum.
    look: Option<LocalBoxFuture<'static, Option<String>>>,
    /// The last notice since the quorum was lost.
    told: Option<String>,
}

impl AwaitedNotices {
    /// Returns `None` if the voters are fixed. More than the numbers of messages depends on the quorum there.
    pub(super) async fn new(node: Node) -> Option<Self> {
        node.voters().awaited().await.ok()??;
        Some(Self { node, look: None, told: None })
    }

    /// Returns a notice if one is due at once.
    pub(super) fn handle(&mut self, event: &Event) -> Option<Shown> {
        let Event::Quorum { held, .. } = event else { return None };
        if *held {
            self.look = None;
            return self.told.take().map(|_| Shown::News("**messages get their numbers again**".into()));
        }
        if self.look.is_none() {
            self.schedule_look();
        }
        None
    }

    /// Waits until there is something else to say. Cancelling this loses nothing.
    pub(super) async fn next(&mut self) -> Vec<Shown> {
        while let Some(look) = &mut self.look {
            let notice = look.await;
            self.schedule_look();
            if let Some(notice) = notice.filter(|notice| self.told.as_ref() != Some(notice)) {
                let shown = Shown::News(format!("**{notice}**"));
                self.told = Some(notice);
                return vec![shown];
            }
        }
        future::pending().await
    }

    fn schedule_look(&mut self) {
        let node = self.node.clone();
        let look = async move {
            runtime::sleep(DELAYED_AFTER).await;
            let awaited = node.voters().awaited().await.ok()?.filter(|awaited| awaited.needed > 0)?;
            let healing_awaits = node.voters().healing_awaits().await.ok()?;
            Some(notice(&awaited, healing_awaits.as_deref()))
        };
        self.look = Some(look.boxed_local());
    }
}

/// `healing_awaits` has the members that must answer before the group goes on by itself, if it can do that.
fn notice(awaited: &Awaited, healing_awaits: Option<&[Name]>) -> String {
    if awaited.voters.is_empty() {
        return "chat works; messages get their numbers later, and @doctor says why".into();
    }
    if let Some(absent) = healing_awaits.filter(|_| awaited.outlook().is_none()) {
        return match absent {
            [] => "chat works; messages get their numbers in a moment".into(),
            [one] => format!("chat works; messages get their numbers when {one} answers"),
            several => format!("chat works; messages get their numbers when {} answer", list(several)),
        };
    }
    let outlook = awaited
        .outlook()
        .unwrap_or_else(|| format!("chat works; messages get no numbers without {}", list(&awaited.voters)));
    if let Some(who) = subject(awaited, |voter| voter.is_reachable && !voter.is_removed, ["is", "are"]) {
        return format!("{outlook}; {who} here but cannot vote, and @doctor says why");
    }
    // A takeover gives up every missing voter, and with them whatever only they have.
    let is_anybody_just_away = awaited.voters.iter().any(|voter| !voter.is_removed && !voter.has_namesake);
    let advice = if is_anybody_just_away { "" } else { ", and @takeover goes on from here" };
    if let Some(who) = subject(awaited, |voter| voter.has_namesake, ["has", "have"]) {
        return format!("{outlook}; {who} come back without their earlier vote{advice}");
    }
    match awaited.voters.iter().find(|voter| voter.is_removed) {
        _ if awaited.outlook().is_some() => outlook,
        Some(removed) => format!("{outlook}; {removed} is removed{advice}"),
        // Nobody here can tell a voter that has ended from one that is cut off, but the person may know.
        None => format!("{outlook}; if they have ended, @takeover goes on from here"),
    }
}

/// Returns the names of some of the voters, followed by the form of a verb that fits their number.
fn subject(awaited: &Awaited, is_meant: fn(&AwaitedVoter) -> bool, [singular, plural]: [&str; 2]) -> Option<String> {
    let names: Vec<_> = awaited.voters.iter().filter(|voter| is_meant(voter)).map(|voter| &voter.name).collect();
    let verb = if names.len() == 1 { singular } else { plural };
    (!names.is_empty()).then(|| format!("{} {verb}", list(&names)))
}

#[cfg(test)]
mod tests {
    use folkmoot::PeerId;

    use super::*;

    fn voter(name: &str, is_removed: bool, has_namesake: bool) -> AwaitedVoter {
        AwaitedVoter {
            id: PeerId::random(),
            name: name.parse().unwrap(),
            is_reachable: false,
            is_removed,
            has_namesake,
            has_disk: true,
        }
    }

    #[test]
    fn a_takeover_is_advised_only_if_no_awaited_voter_is_merely_away() {
        for gone in [voter("ben", true, false), voter("ben", false, true)] {
            let alone = Awaited { voters: vec![gone.clone()], needed: 1 };
            assert!(notice(&alone, None).contains("@takeover"), "{}", notice(&alone, None));
            for needed in [1, 2] {
                let with_cy = Awaited { voters: vec![gone.clone(), voter("cy", false, false)], needed };
                assert!(!notice(&with_cy, None).contains("@takeover"), "{}", notice(&with_cy, None));
            }
        }
    }

    #[test]
    fn the_return_of_a_voter_without_a_disk_is_never_promised() {
        let diskless = |name| AwaitedVoter { has_disk: false, ..voter(name, false, false) };
        let awaited = Awaited { voters: vec![diskless("ben"), diskless("cy")], needed: 1 };
        assert_eq!(
            notice(&awaited, None),
            "chat works; messages get no numbers without ben, cy; if they have ended, @takeover goes on from here"
        );
        let paused = ["dee".parse().unwrap()];
        assert_eq!(notice(&awaited, Some(&paused)), "chat works; messages get their numbers when dee answers");
    }
}
