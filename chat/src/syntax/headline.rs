//! Sums up a webhook's message in one line, which the chat shows in place of the whole text.
//!
//! An alert can fill a screen, so front ends fold it. A [`Headline`] has what they need for that: the state, one line
//! of text, and hashes by which they match a resolution with the message that it ends. This message:
//!
//! ```text
//! **1 firing, 1 resolved**
//! **[FIRING] DiskFull** (instance=db1)
//! db1 has 2% left
//! **[RESOLVED] DiskFull** (instance=db2)
//! ```
//!
//! has the state *firing*, and the text `1 firing, 1 resolved: DiskFull (instance=db1)`. Its headline also lists both
//! alerts, for the card that the web page draws. The parsing itself is done by [`Outline`].

use group::Name;
use serde::Serialize;

use super::gist::{Gist, Neighbours, Urgency};
use super::layout;
use super::mark::{AlertState, Line};
use super::outline::{Outline, ParsedAlert, words_of};
use super::shorten::shorten;
use crate::alert::series_of;
use crate::annotation::Annotation;
use crate::id::AlertId;

/// The longest headline, in characters.
pub(super) const MAX_CHARS: usize = 160;

/// The most alerts of one message that its card shows.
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
    /// The alerts that the message says are firing.
    #[doc(hidden)]
    #[serde(skip)]
    pub firing: Vec<AlertId>,
    /// The alerts for the message's card, the firing and the most urgent ones first. It is empty if any lacks a header.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub alerts: Vec<ShownAlert>,
    /// The line above the alerts on the card, such as `2 firing, 1 resolved`.
    #[doc(hidden)]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heading: Option<String>,
    /// One line for a person. Unlike `text`, it has an alert's summary, and only the labels that matter.
    #[doc(hidden)]
    #[serde(skip)]
    pub short_form: String,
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
    /// Sums up a message of the hook with this name. `body` is its text without the label of its room.
    pub(crate) fn of(body: &str, hook: &Name, annotation: &Annotation) -> Self {
        let named_series = annotation.key.as_ref().and_then(|(_author, key)| series_of(key));
        let outline = Outline::parse(body, hook, named_series);
        let state = outline.main_alert().map(|alert| alert.state);
        let main_line = outline.main_alert().map(|alert| &outline.lines[alert.line_index]);
        let overall_text = text_of(&outline);

        // If the sender has named no series, messages belong together if their alerts have the same name.
        let matter = match named_series {
            Some(series) => series,
            None => main_line.and_then(alert_name).unwrap_or(&overall_text).as_bytes(),
        };
        let series = digest(&[hook.as_str().as_bytes(), matter].concat());
        let instance = match main_line {
            Some(line) if named_series.is_none() && may_be_from_script(line) => instance_of(&outline),
            _ => None,
        };

        let text = text_of_untaken(&outline, &annotation.untaken).unwrap_or(overall_text);
        let firing = firing_alerts(&outline).map(|alert| alert.identities[0].id).collect();
        let mut alerts = shown_alerts(&outline);
        let heading = if alerts.is_empty() { None } else { heading_of(&outline) };
        let short_form =
            short_form_of(&alerts, heading.as_deref(), &annotation.untaken).unwrap_or_else(|| text.clone());
        alerts.truncate(MAX_SHOWN);
        Self { state, text, series, instance, firing, alerts, heading, short_form }
    }

    /// Returns true if two messages are about the same alert, so that the later one says whether it still fires.
    pub fn is_same_alert(&self, other: &Self) -> bool {
        if self.series != other.series {
            return false;
        }
        match (&self.instance, &other.instance) {
            (Some(own), Some(others)) => own == others,
            // A message without an instance is about the whole series.
            _ => true,
        }
    }
}

/// Returns the name in the first line of an alert, unless that line has only the state.
fn alert_name<'a>(line: &'a Line<'_>) -> Option<&'a str> {
    if !line.monitor.is_empty() {
        Some(&line.monitor)
    } else if !line.text.is_empty() {
        Some(&line.text)
    } else {
        None
    }
}

/// Returns false if the first line of an alert has a firing mark that only monitoring tools write, such as
/// `[FIRING:2]`.
fn may_be_from_script(line: &Line<'_>) -> bool {
    !line.is_firing() || line.mark == "firing"
}

/// Returns a hash of the words in a script's message that stay the same while its alert lasts, such as a host's name.
fn instance_of(outline: &Outline<'_>) -> Option<String> {
    let words = words_of(&outline.lines);
    if words.is_empty() {
        return None;
    }
    Some(digest(words.trim_end().as_bytes()))
}

/// Returns the headline of a message as a whole. That is its first line, unless this would mislead or say too little.
pub(super) fn text_of(outline: &Outline<'_>) -> String {
    let (first, others) = outline.lines.split_first().expect("an outline has a line");
    let main_alert = outline.main_alert();

    if let Some(first_state) = first.state {
        match main_alert {
            // The first line is a resolution, but a later alert fires.
            Some(alert) if alert.state != first_state => return shorten(&alert.subject, MAX_CHARS),
            Some(_) => {}
            // The parser did not believe the first line: a step has worked, and a later one has not.
            None => {
                if let Some(failure) = others.iter().find(|line| line.has_unknown_mark) {
                    return shorten(&failure.text, MAX_CHARS);
                }
            }
        }
    }

    let second = match main_alert {
        // The first line only counts the alerts or names their sender.
        Some(alert) if first.state.is_none() => Some(&outline.lines[alert.line_index]),
        // The first line only calls somebody, or has nothing but its state.
        _ if first.has_only_mentions() => others.first(),
        _ => None,
    };
    match second {
        Some(second) if first.text.is_empty() => shorten(&second.text, MAX_CHARS),
        Some(second) => shorten(&format!("{}: {}", first.text, second.text), MAX_CHARS),
        None => shorten(&first.text, MAX_CHARS),
    }
}

/// Returns a headline that names the alerts which nobody has taken, or `None` if none of them fires in this message.
///
/// A group is posted again whenever an alert joins it. Its first alert may have been taken long ago, and would then
/// hide the one that needs somebody.
fn text_of_untaken(outline: &Outline<'_>, untaken: &[AlertId]) -> Option<String> {
    let mut subjects = Vec::new();
    for id in untaken {
        if let Some(alert) = firing_alerts(outline).find(|alert| alert.identities[0].id == *id) {
            subjects.push(alert.subject.as_str());
        }
    }
    if subjects.is_empty() {
        return None;
    }

    let mut text = String::new();
    let first = &outline.lines[0];
    let is_heading = first.state.is_none() || layout::firing_count(first.raw).is_some();
    if is_heading {
        // Most of the room is for the alerts.
        text = shorten(&first.text, MAX_CHARS / 3) + ": ";
    }
    text += &subjects.join("; ");
    Some(shorten(&text, MAX_CHARS))
}

/// Returns the gist of the alert that a person should see first, or `None` if the message has no card.
fn short_form_of(alerts: &[ShownAlert], heading: Option<&str>, untaken: &[AlertId]) -> Option<String> {
    // The newest untaken alert is usually the reason for the post, as in `text_of_untaken`.
    let newest_untaken = untaken.first().map(AlertId::to_string);
    let alert = match alerts.iter().find(|alert| Some(&alert.id) == newest_untaken.as_ref()) {
        Some(alert) => alert,
        None => alerts.first()?,
    };
    match heading {
        Some(heading) if alerts.len() > 1 => Some(format!("{heading}: {}", alert.gist)),
        _ => Some(alert.gist.to_string()),
    }
}

/// Returns all alerts of a message in the order of its card.
fn shown_alerts(outline: &Outline<'_>) -> Vec<ShownAlert> {
    let mut alerts = Vec::new();
    for (alert, section) in outline.sections() {
        // An alert without a header cannot go on a card. Rather than hide it, the message gets no card at all.
        let Some(gist) = Gist::read(section) else { return Vec::new() };
        alerts.push((alert, gist));
    }
    // The firing alerts come first, and within each state the most urgent.
    alerts.sort_by_cached_key(|(alert, gist)| (alert.state == AlertState::Resolved, gist.urgency()));

    let neighbours = Neighbours::new(alerts.iter().map(|(_, gist)| gist));
    let mut shown = Vec::new();
    for (alert, gist) in &alerts {
        shown.push(ShownAlert {
            id: alert.identities[0].id.to_string(),
            state: alert.state,
            urgency: gist.urgency(),
            gist: neighbours.tell_apart(gist),
        });
    }
    shown
}

/// Returns the title above the first alert, with the count of the group if that stands on a line of its own.
fn heading_of(outline: &Outline<'_>) -> Option<String> {
    let first_alert = outline.alerts.first()?;
    let mut above = outline.lines[..first_alert.line_index].iter().filter(|line| !line.has_only_mentions());
    let title = shorten(&above.next()?.text, MAX_CHARS / 2);
    match above.find(|line| layout::firing_count(line.raw).is_some()) {
        Some(count) => Some(format!("{title}: {}", shorten(&count.text, MAX_CHARS / 2))),
        None => Some(title),
    }
}

fn firing_alerts<'a>(outline: &'a Outline<'_>) -> impl Iterator<Item = &'a ParsedAlert> {
    outline.alerts.iter().filter(|alert| alert.state == AlertState::Firing)
}

/// Returns a hash as 16 hexadecimal digits.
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
