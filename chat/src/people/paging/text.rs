//! Writes the two texts of a page about alerts, which the paging command can send to a phone.
//!
//! The *summary* has a released form that scripts may take apart. The *brief* is for a person who has just woken up, so
//! it begins with the severity, and has only the labels that tell the alert from the other open ones:
//!
//! ```text
//! summary   [FIRING] DiskFull (instance=db1, job=node, severity=critical): db1 has 2% left
//! brief     [FIRING] critical DiskFull (instance=db1): db1 has 2% left
//! ```
//!
//! In that summary, the part before the colon is the alert's *headline*, and the rest is its *detail*. The brief is
//! made from the alert's [`Gist`], which is its parsed meaning. Only alerts with a header have one. If a page has
//! several alerts, both texts begin with a line such as `3 alerts`, and have one line for each.

use crate::alerting::{Description, Gist, Neighbours, Urgency};
use crate::syntax::AlertState;

/// The bytes after which a text ends. Any further alerts are only counted.
const MAX_TEXT_BYTES: usize = 60_000;

/// From this many alerts on, a summary has only their headlines, so that a phone shows more of them.
const HEADLINES_ONLY_FROM: usize = 4;

/// Stands in the place of the state, for an outage that has ended before its page could go out.
const MISSED_MARK: &str = "[fired, now resolved]";

/// One alert in a page.
#[derive(Clone, Copy)]
pub(super) struct Alert<'a> {
    /// `None` if the sender did not say whether it is firing or resolved.
    pub(super) state: Option<AlertState>,
    /// True if it is resolved, and this is the first that the person hears of its outage.
    pub(super) was_missed: bool,
    pub(super) description: &'a Description,
}

/// A sort key by which the most urgent of the firing alerts comes first, and the resolved ones come last.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Rank {
    is_resolved: bool,
    is_recovery: bool,
    urgency: Urgency,
}

/// The alerts of one page, in the order of the summary.
pub(super) struct PageText<'a> {
    alerts: Vec<Alert<'a>>,
    /// Knows which labels tell an alert from similar ones.
    neighbours: Neighbours<'a>,
}

impl<'a> PageText<'a> {
    /// `listed` has all open alerts, since the reader must be able to tell those of this page from them too.
    pub(super) fn new(alerts: Vec<Alert<'a>>, listed: impl Iterator<Item = &'a Gist>) -> Self {
        let in_page = alerts.iter().filter_map(|alert| alert.description.gist.as_ref());
        let neighbours = Neighbours::new(in_page.chain(listed));
        Self { alerts, neighbours }
    }

    pub(super) fn summary(&self) -> String {
        join_lines(&self.alerts, |description| self.summary_line(description))
    }

    /// Returns the brief, with the most urgent of the firing alerts first. There is none if no alert has a header.
    pub(super) fn brief(&self) -> Option<String> {
        if self.alerts.iter().all(|alert| alert.description.gist.is_none()) {
            return None;
        }
        let mut alerts = self.alerts.clone();
        alerts.sort_by_cached_key(Alert::rank);
        Some(join_lines(&alerts, |description| self.brief_line(description)))
    }

    fn summary_line(&self, description: &Description) -> String {
        let Description { headline, detail, .. } = description;
        // A crowded alert has more labels than its headline can show, and the one that matters may be cut off.
        if description.is_crowded()
            && let Some(gist) = &description.gist
        {
            let short_headline = self.neighbours.tell_apart(gist).short_headline();
            return with_detail(&short_headline, detail);
        }
        // Alerts with the same headline keep their details even in a long list, or their lines would be equal.
        if self.alerts.len() < HEADLINES_ONLY_FROM || self.is_shared(headline) {
            with_detail(headline, detail)
        } else {
            headline.clone()
        }
    }

    fn brief_line(&self, description: &Description) -> String {
        match &description.gist {
            Some(gist) => self.neighbours.tell_apart(gist).to_string(),
            None => self.summary_line(description),
        }
    }

    /// Returns true if at least two alerts of this page have this headline.
    fn is_shared(&self, headline: &str) -> bool {
        let with_headline = self.alerts.iter().filter(|alert| alert.description.headline == headline);
        with_headline.take(2).count() == 2
    }
}

impl Alert<'_> {
    pub(super) fn is_resolved(&self) -> bool {
        self.state == Some(AlertState::Resolved)
    }

    /// Returns true if it only ends an outage of which the person knows.
    pub(super) fn is_recovery(&self) -> bool {
        self.is_resolved() && !self.was_missed
    }

    pub(super) fn rank(&self) -> Rank {
        let urgency = match &self.description.gist {
            Some(gist) => gist.urgency(),
            None => Urgency::Unknown,
        };
        Rank { is_resolved: self.is_resolved(), is_recovery: self.is_recovery(), urgency }
    }
}

fn with_detail(headline: &str, detail: &str) -> String {
    if detail.is_empty() { headline.into() } else { format!("{headline}: {detail}") }
}

/// Returns a line for each alert, with its state in front. If there are several, their count comes first.
fn join_lines(alerts: &[Alert<'_>], describe: impl Fn(&Description) -> String) -> String {
    let mut lines = Vec::new();
    if alerts.len() > 1 {
        lines.push(format!("{} alerts", alerts.len()));
    }
    let mut bytes = 0;
    for (written, alert) in alerts.iter().enumerate() {
        if bytes > MAX_TEXT_BYTES {
            lines.push(format!("and {} more", alerts.len() - written));
            break;
        }
        let text = describe(alert.description);
        let line = match alert.state {
            _ if alert.was_missed => format!("{MISSED_MARK} {text}"),
            Some(state) => format!("{} {text}", state.mark()),
            None => text,
        };
        bytes += line.len() + 1;
        lines.push(line);
    }
    lines.join("\n")
}
