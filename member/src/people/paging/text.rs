//! The two texts of a page about alerts.
//!
//! The *summary* is a released form that scripts may take apart. The *brief* is for a person who has just woken up:
//!
//! ```text
//! summary   [FIRING] DiskFull (instance=db1, job=node, severity=critical): db1 has 2% left
//! brief     [FIRING] critical DiskFull (instance=db1): db1 has 2% left
//! ```

use chat::AlertState;
use chat::alerting::{Description, Gist, Neighbours, Urgency};

/// The most bytes in the lines of one page. It only counts any further alerts.
const MAX_TEXT_BYTES: usize = 60_000;

/// From this many alerts on, a summary has only their headlines, so that a phone shows more of them.
const BRIEF_FROM: usize = 4;

/// An alert's state, and what it says.
type Alert<'a> = (Option<AlertState>, &'a Description);

/// The alerts of one page, in the order of the summary.
pub(super) struct PageText<'a> {
    alerts: Vec<Alert<'a>>,
    neighbours: Neighbours<'a>,
}

impl<'a> PageText<'a> {
    /// `listed` has all open alerts, since the reader must be able to tell those of this page from them too.
    pub(super) fn new(alerts: Vec<Alert<'a>>, listed: impl Iterator<Item = &'a Gist>) -> Self {
        let own = alerts.iter().filter_map(|(_, description)| description.gist.as_ref());
        let neighbours = Neighbours::new(own.chain(listed));
        Self { alerts, neighbours }
    }

    pub(super) fn summary(&self) -> String {
        join(&self.alerts, |description| self.summary_line(description))
    }

    /// Returns the brief, with the most urgent of the firing alerts first. There is none if no alert has a header.
    pub(super) fn brief(&self) -> Option<String> {
        if self.alerts.iter().all(|(_, description)| description.gist.is_none()) {
            return None;
        }
        let mut alerts = self.alerts.clone();
        alerts.sort_by_cached_key(|alert| rank(*alert));
        Some(join(&alerts, |description| match &description.gist {
            Some(gist) => self.neighbours.tell_apart(gist).to_string(),
            None => self.summary_line(description),
        }))
    }

    fn summary_line(&self, description: &Description) -> String {
        let Description { headline, detail, .. } = description;
        if description.is_crowded()
            && let Some(gist) = &description.gist
        {
            return with_detail(&self.neighbours.tell_apart(gist).short_headline(), detail);
        }
        let is_ambiguous = || self.alerts.iter().filter(|(_, other)| other.headline == *headline).nth(1).is_some();
        if self.alerts.len() < BRIEF_FROM || is_ambiguous() { with_detail(headline, detail) } else { headline.clone() }
    }
}

/// Returns a key by which the most urgent of the firing alerts sorts first.
pub(super) fn rank((state, description): Alert<'_>) -> (bool, Urgency) {
    let urgency = description.gist.as_ref().map_or(Urgency::Unknown, Gist::urgency);
    (state == Some(AlertState::Resolved), urgency)
}

fn with_detail(headline: &str, detail: &str) -> String {
    if detail.is_empty() { headline.into() } else { format!("{headline}: {detail}") }
}

/// Returns a line for each alert, with its state in front. Several come after their count.
fn join(alerts: &[Alert<'_>], describe: impl Fn(&Description) -> String) -> String {
    let mut lines = Vec::new();
    if alerts.len() > 1 {
        lines.push(format!("{} alerts", alerts.len()));
    }
    let mut bytes = 0;
    for (told, (state, description)) in alerts.iter().enumerate() {
        if bytes > MAX_TEXT_BYTES {
            lines.push(format!("and {} more", alerts.len() - told));
            break;
        }
        let line = match state {
            Some(state) => format!("{} {}", state.mark(), describe(description)),
            None => describe(description),
        };
        bytes += line.len() + 1;
        lines.push(line);
    }
    lines.join("\n")
}
