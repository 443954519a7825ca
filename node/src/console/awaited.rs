//! What a terminal says while a group without fixed voters lacks its quorum. Pipes have [their own words](super::quorum).

use folkmoot::{Event, Node, runtime};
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
    look: Option<LocalBoxFuture<'static, Option<Awaited>>>,
    /// The last notice since the quorum was lost.
    told: Option<String>,
}

impl AwaitedNotices {
    /// Returns `None` if the voters are fixed. More than the numbers of messages depends on the quorum there.
    pub(super) async fn new(node: Node) -> Option<Self> {
        node.awaited().await.ok()??;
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
            let notice = look.await.map(|awaited| notice(&awaited));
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
            node.awaited().await.ok()?.filter(|awaited| awaited.needed > 0)
        };
        self.look = Some(look.boxed_local());
    }
}

fn notice(awaited: &Awaited) -> String {
    if awaited.voters.is_empty() {
        return "chat works; messages get their numbers later, and @doctor says why".into();
    }
    let outlook = awaited.outlook();
    let is_stuck = outlook.is_none();
    let mut clauses = vec![
        outlook.unwrap_or_else(|| format!("chat works; messages get no numbers without {}", list(&awaited.voters))),
    ];
    if let Some(who) = subject(awaited, |voter| voter.is_reachable && !voter.is_removed, ["is", "are"]) {
        clauses.push(format!("{who} here but cannot vote, and @doctor says why"));
    }
    if let Some(who) = subject(awaited, |voter| voter.has_namesake, ["has", "have"]) {
        clauses.push(format!("{who} come back without their history, and @takeover goes on from here"));
    } else if let Some(removed) = awaited.voters.iter().find(|voter| is_stuck && voter.is_removed) {
        clauses.push(format!("{removed} is removed, and @takeover goes on from here"));
    }
    clauses.join("; ")
}

/// Returns the names of some of the voters, followed by the form of a verb that fits their number.
fn subject(awaited: &Awaited, is_meant: fn(&AwaitedVoter) -> bool, [singular, plural]: [&str; 2]) -> Option<String> {
    let names: Vec<_> = awaited.voters.iter().filter(|voter| is_meant(voter)).map(|voter| &voter.name).collect();
    let verb = if names.len() == 1 { singular } else { plural };
    (!names.is_empty()).then(|| format!("{} {verb}", list(&names)))
}
