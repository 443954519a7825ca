//! The one line to which an alert folds.

use group::Name;
use serde::Serialize;

use super::gist::{Gist, Neighbours, Urgency};
use super::layout;
use super::mark::AlertState;
use super::outline::{Found, Outline, words_of};
use super::shorten::shorten;
use crate::alerts::series_of;
use crate::annotation::Annotation;
use crate::id::AlertId;

/// The longest headline, in characters.
pub(super) const MAX_CHARS: usize = 160;

/// The most alerts of one message that are shown with their meaning.
const MAX_SHOWN: usize = 20;

/// The summary of a hook's message.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
#[non_exhaustive]
pub struct Headline {
    /// `None` if the sender gave none.
    pub state: Option<AlertState>,
    /// One line of plain text, without the state.
    #[serde(rename = "headline")]
    pub text: String,
    /// The same for all messages of a hook about one matter, so that the latest says whether that is still open.
    pub series: String,
    /// Tells apart alerts that only share a headline, such as those of one script on several hosts. `None` stands for
    /// the whole series.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub instance: Option<String>,
    /// The alerts that it says are firing.
    #[doc(hidden)]
    #[serde(skip)]
    pub firing: Vec<AlertId>,
    /// Its alerts that have a header, the firing and the most urgent ones first.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub alerts: Vec<ShownAlert>,
    /// The line above those, such as `2 firing, 1 resolved`.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heading: Option<String>,
}

/// One alert of a message, as a card shows it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct ShownAlert {
    id: String,
    state: AlertState,
    urgency: Urgency,
    /// Its meaning, with only the labels that tell it from the others in its message.
    #[serde(flatten)]
    pub gist: Gist,
}

impl Headline {
    pub(crate) fn of(body: &str, hook: &Name, annotation: &Annotation) -> Self {
        let given = annotation.key.as_ref().and_then(|(_, key)| series_of(key));
        let outline = Outline::parse(body, hook, given);
        let text = text_of(&outline);
        let state = outline.main_alert().map(|alert| alert.state);
        let subject = outline.main_alert().map(|alert| &outline.lines[alert.line]);
        let named = subject.into_iter().flat_map(|line| [&line.monitor, &line.text]).find(|name| !name.is_empty());
        let series = digest(&[hook.as_str().as_bytes(), given.unwrap_or(named.unwrap_or(&text).as_bytes())].concat());
        let may_be_script = subject.is_some_and(|line| line.mark == "firing" || !line.is_firing());
        let words = if given.is_none() && may_be_script { words_of(&outline.lines) } else { String::new() };
        let instance = (!words.is_empty()).then(|| digest(words.trim_end().as_bytes()));
        let text = focused_text(&outline, &annotation.untaken).unwrap_or(text);
        let firing = firing(&outline).map(|alert| alert.identities[0].id).collect();
        let alerts = shown_alerts(&outline);
        let heading = if alerts.is_empty() { None } else { heading_of(&outline) };
        Self { state, text, series, instance, firing, alerts, heading }
    }

    /// Returns true if two messages are about the same alert, so that the later one says whether it still fires.
    pub fn is_same_alert(&self, other: &Self) -> bool {
        let instances = self.instance.as_ref().zip(other.instance.as_ref());
        self.series == other.series && instances.is_none_or(|(own, others)| own == others)
    }
}

/// Returns the headline of a message as a whole.
pub(super) fn text_of(outline: &Outline<'_>) -> String {
    let (first, others) = outline.lines.split_first().expect("an outline has a line");
    let subject = match outline.main_alert() {
        Some(alert) if first.state.is_none() => Some(&outline.lines[alert.line]),
        Some(alert) if first.state != Some(alert.state) => return shorten(&alert.subject, MAX_CHARS),
        // A step has worked, and a later one has not.
        None if first.state.is_some() => match others.iter().find(|line| line.has_unknown_mark) {
            Some(failure) => return shorten(&failure.text, MAX_CHARS),
            None => None,
        },
        _ => None,
    };
    // The first line may only count the alerts, name their sender or call somebody.
    match subject.or(others.first().filter(|_| first.only_calls())) {
        Some(second) if first.text.is_empty() => shorten(&second.text, MAX_CHARS),
        Some(second) => shorten(&format!("{}: {}", first.text, second.text), MAX_CHARS),
        None => shorten(&first.text, MAX_CHARS),
    }
}

/// Returns a headline that names the untaken ones among several alerts.
fn focused_text(outline: &Outline<'_>, untaken: &[AlertId]) -> Option<String> {
    let named = untaken.iter().filter_map(|id| firing(outline).find(|alert| alert.identities[0].id == *id));
    let subjects: Vec<_> = named.map(|alert| alert.subject.as_str()).collect();
    let first = &outline.lines[0];
    let is_heading = first.state.is_none() || layout::firing_count(first.raw).is_some();
    let heading = if is_heading { shorten(&first.text, MAX_CHARS / 3) + ": " } else { String::new() };
    (!subjects.is_empty()).then(|| shorten(&(heading + &subjects.join("; ")), MAX_CHARS))
}

/// Returns the alerts of a message with their meaning. If any has no header, the message is shown by its headline instead.
fn shown_alerts(outline: &Outline<'_>) -> Vec<ShownAlert> {
    let mut alerts = Vec::new();
    for (found, section) in outline.sections() {
        let Some(gist) = Gist::read(section) else { return Vec::new() };
        alerts.push((found, gist));
    }
    alerts.sort_by_cached_key(|(found, gist)| (found.state == AlertState::Resolved, gist.urgency()));
    let neighbours = Neighbours::new(alerts.iter().map(|(_, gist)| gist));
    let show = |(found, gist): &(&Found, Gist)| ShownAlert {
        id: found.identities[0].id.to_string(),
        state: found.state,
        urgency: gist.urgency(),
        gist: neighbours.tell_apart(gist),
    };
    alerts.iter().take(MAX_SHOWN).map(show).collect()
}

/// Returns the title above the first alert, with the count of the group if that stands on a line of its own.
fn heading_of(outline: &Outline<'_>) -> Option<String> {
    let above = &outline.lines[..outline.alerts.first()?.line];
    let shown = above.iter().filter(|line| !line.only_calls());
    let mut parts = Vec::from_iter(shown.clone().next());
    parts.extend(shown.skip(1).find(|line| layout::firing_count(line.raw).is_some()));
    let texts: Vec<_> = parts.iter().map(|line| shorten(&line.text, MAX_CHARS / 2)).collect();
    (!texts.is_empty()).then(|| texts.join(": "))
}

fn firing<'a>(outline: &'a Outline<'_>) -> impl Iterator<Item = &'a Found> {
    outline.alerts.iter().filter(|alert| alert.state == AlertState::Firing)
}

fn digest(bytes: &[u8]) -> String {
    blake3::hash(bytes).to_hex()[..16].into()
}

#[cfg(test)]
mod tests {
    use super::AlertState::{Firing, Resolved};
    use super::*;

    #[test]
    fn a_headline_says_what_is_wrong_and_whether_it_still_is() {
        for (body, state, text) in [
            ("**[FIRING] DiskFull** (host=db1)\n95 %", Some(Firing), "DiskFull (host=db1)"),
            ("**[RESOLVED] DiskFull**", Some(Resolved), "DiskFull"),
            ("[FIRING:2]\nDiskFull", Some(Firing), "DiskFull"),
            ("**1 firing, 1 resolved**\n**[FIRING] A**\n**[RESOLVED] B**", Some(Firing), "1 firing, 1 resolved: A"),
            ("**0 firing, 2 resolved**\n**[RESOLVED] A**\n**[RESOLVED] B**", Some(Resolved), "0 firing, 2 resolved: A"),
            ("[RESOLVED] A\n[FIRING] B", Some(Firing), "B"),
            ("[OK] mount\n[OK] dump\n[FAILED] upload", None, "[FAILED] upload"),
            ("[OK] mount\n```\n[ERROR] upload\n```", None, "[ERROR] upload"),
            ("[RESOLVED] A\n[FAILED] before", Some(Resolved), "A"),
            ("[RESOLVED] A\n```\n[FIRING] A\n```", Some(Resolved), "A"),
            ("```\n[FIRING] A\n```", Some(Firing), "A"),
            ("[shop] [🔴 Down] timeout", Some(Firing), "[shop] timeout"),
            ("backup failed\n[OK] mount", None, "backup failed"),
            ("\n*.example.org is not resolved", None, "*.example.org is not resolved"),
            ("**prod**\n**[RESOLVED] A**", Some(Resolved), "prod: A"),
            ("@all\n*Backup* failed", None, "@all: Backup failed"),
        ] {
            let headline = headline(body, "");
            assert_eq!((headline.state, headline.text.as_str()), (state, text));
        }
        assert_eq!(headline(&"é".repeat(500), "").text.chars().count(), MAX_CHARS);
    }

    #[test]
    fn a_resolution_has_the_series_of_its_own_alert() {
        let series = |body, named| headline(body, named).series;
        assert_eq!(series("2 firing, 0 resolved\n[FIRING] A", "disks"), series("[RESOLVED] B", "disks"));
        assert_ne!(series("[FIRING] A", "one"), series("[RESOLVED] A", "other"));
        assert_eq!(series("[shop] [🔴 Down] timeout", ""), series("[shop] [✅ Up] 200", ""));
        assert_eq!(series("@here\n[FIRING:1] A", ""), series("[RESOLVED] A", ""));
        assert_ne!(series("[prod] [FIRING] A", ""), series("[prod] [RESOLVED] B", ""));
    }

    #[test]
    fn the_recovery_of_one_host_does_not_end_the_alert_of_another() {
        for (firing, resolved, ends) in [
            ("[FIRING] Disk\nzeus is 98% full @all", "[RESOLVED] Disk\nzeus is 40.5% full", true),
            ("[FIRING] Disk\nzeus is 98% full", "[RESOLVED] Disk\nhera is 40% full", false),
            ("[FIRING] Disk\nhost=10.0.0.1:80", "[OK] Disk\nhost=10.0.0.2:80", false),
            ("**db1**\n[FIRING] Disk", "**db2**\n[RESOLVED] Disk", false),
            ("[FIRING] Disk on db1\nit is full", "[RESOLVED] Disk on db1", true),
            ("[FIRING:1] Disk db1\n**Firing**", "[RESOLVED] Disk db1\n**Resolved**", true),
        ] {
            assert_eq!(headline(resolved, "").is_same_alert(&headline(firing, "")), ends, "{resolved}");
        }
    }

    #[test]
    fn only_measurements_may_differ_between_an_alert_and_its_resolution() {
        for (firing, resolved, ends) in [
            ("shard 1", "shard 2", false),
            ("shard=1 at 98%", "shard=2 at 10%", false),
            ("container 3f2a", "container 9c1b", false),
            ("zone 1b", "zone 1d", false),
            ("device 00:11:22:33:44:55", "device 00:11:22:33:44:56", false),
            ("分片1", "分片2", false),
            ("shard 1 at 98%.", "shard 1 at 7 %.", true),
            ("zeus 98\u{a0}%", "zeus 7\u{a0}%", true),
            ("temp -5°C", "temp 3°C", true),
            ("900 MB left, load 12.5", "2.5GB left, load 0.3", true),
            ("zeus at 2026-01-01 09:15", "zeus at 2026-01-02 10:20", true),
            ("磁盘使用率98%。", "磁盘使用率40%。", true),
        ] {
            let alert = headline(&format!("[FIRING] A\n{firing}"), "");
            assert_eq!(headline(&format!("[RESOLVED] A\n{resolved}"), "").is_same_alert(&alert), ends, "{resolved}");
        }
    }

    fn headline(body: &str, series: &str) -> Headline {
        let alert = crate::Alert::new(crate::HookId([0; 32]), body.into(), (series, body.as_bytes()), [0; 4]);
        let annotation = Annotation { key: Some((crate::Person::HOOK, alert.key)), ..Annotation::default() };
        Headline::of(body, &"prom".parse().unwrap(), &annotation)
    }
}
