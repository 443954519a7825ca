//! Picks out the parts of an alert that a person needs first: its severity, name, place and summary.
//!
//! The header of an alert has all its labels, because they are its identity. With Kubernetes those are ten or more, and
//! hide what is wrong. So lists, pages and cards show a [`Gist`] instead:
//!
//! ```text
//! **[FIRING] VolumeFull** (claim=orders, endpoint=metrics, instance=db1, job=kubelet, severity=critical)
//! The database stops writing in ten minutes.
//!
//! critical VolumeFull (instance=db1): The database stops writing in ten minutes. · claim=orders
//! ```
//!
//! The first two lines are the alert, and the last is its gist. `claim` is shown there only because another alert in
//! the same list has the same name and place, and differs in that label: see [`Neighbours`]. A gist is only for
//! display, and has no effect on which alert a resolution ends.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::layout;
use super::mark::Line;
use super::shorten::shorten;

/// The most labels that a gist keeps, apart from the severity and the place.
const MAX_LABELS: usize = 32;

/// The longest name or label, in characters.
const MAX_LABEL_CHARS: usize = 120;

/// The longest summary, in characters.
const MAX_SUMMARY_CHARS: usize = 400;

/// The labels that say where an alert is, the most telling first.
const PLACE_LABELS: [&str; 5] = ["pod", "instance", "host", "hostname", "node"];

/// Parts of the names of pods that only export the metrics of other things. Their `pod` label says nothing about the
/// trouble.
const EXPORTERS: [&str; 2] = ["exporter", "kube-state-metrics"];

/// The labels with which Kubernetes names a broken object other than a pod. `instance` then only names the exporter, so
/// these are always shown.
const OBJECT_LABELS: [&str; 6] =
    ["deployment=", "statefulset=", "daemonset=", "job_name=", "persistentvolumeclaim=", "horizontalpodautoscaler="];

/// The parts of an alert that a person needs first.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Gist {
    /// The value of its label `severity`.
    pub severity: Option<String>,
    /// Its name.
    pub name: String,
    /// The name of the label that says where it is, such as `instance`.
    pub place_label: Option<String>,
    /// The value of that label.
    pub place: Option<String>,
    /// Its first line of prose. It may be empty.
    pub summary: String,
    /// Its other labels, each as `name=value`.
    pub labels: Vec<String>,
}

/// How soon an alert needs somebody. The most urgent sorts first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Urgency {
    /// A severity such as `critical`.
    High,
    /// No severity, or one whose meaning is unknown. It must not look harmless.
    Unknown,
    /// A severity such as `warning`.
    Medium,
    /// A severity such as `info`.
    Low,
}

/// The alerts that are shown together. Those with the same name and place need labels to be told apart.
#[derive(Debug, Default)]
pub struct Neighbours<'a> {
    /// For each name and place, the labels that all its alerts have.
    shared_labels: BTreeMap<NameAndPlace<'a>, Vec<&'a String>>,
}

/// What a person sees of an alert before any other labels.
#[derive(PartialEq, Eq, PartialOrd, Ord, Debug)]
struct NameAndPlace<'a> {
    name: &'a str,
    place: Option<&'a str>,
}

impl Gist {
    /// Reads an alert's lines. Returns `None` unless the first is a header, such as `**[FIRING] NAME** (LABELS)`.
    pub(super) fn read(lines: &[Line<'_>]) -> Option<Self> {
        let (header, below) = lines.split_first()?;
        if !layout::is_header(header.raw) {
            return None;
        }
        let (_mark, after_mark) = header.raw.split_once(']')?;
        let (name, after_name) = after_mark.split_once("**")?;
        let (mut labels, after_labels) = split_labels(after_name);

        // These come out before the limit applies, so that they are found among any number of labels.
        let severity = take_label(&mut labels, "severity");
        let (place_label, place) = take_place(&mut labels).unzip();
        labels.truncate(MAX_LABELS);

        // A post that was shortened to fit into a message has the summary on the line of the header.
        let summary = if after_labels.is_empty() { first_prose(below) } else { after_labels };
        Some(Self {
            severity,
            name: shorten(name.trim(), MAX_LABEL_CHARS),
            place_label,
            place,
            summary: shorten(summary, MAX_SUMMARY_CHARS),
            labels,
        })
    }

    /// Returns what its severity means.
    pub fn urgency(&self) -> Urgency {
        let Some(severity) = &self.severity else { return Urgency::Unknown };
        match severity.to_ascii_lowercase().as_str() {
            "critical" | "crit" | "emergency" | "fatal" | "disaster" | "page" | "high" | "error" => Urgency::High,
            "warning" | "warn" | "medium" | "minor" => Urgency::Medium,
            "info" | "information" | "notice" | "low" | "none" => Urgency::Low,
            _ => Urgency::Unknown,
        }
    }

    /// Returns `NAME (LABELS)`, like the header, but with only the labels of this gist.
    pub fn short_headline(&self) -> String {
        let mut labels = Vec::new();
        if let Some(severity) = &self.severity {
            labels.push(format!("severity={severity}"));
        }
        labels.extend(self.labelled_place());
        labels.extend_from_slice(&self.labels);
        if labels.is_empty() { self.name.clone() } else { format!("{} ({})", self.name, labels.join(", ")) }
    }

    /// Returns the place as a label, such as `instance=db1`.
    fn labelled_place(&self) -> Option<String> {
        let label = self.place_label.as_ref()?;
        let place = self.place.as_ref()?;
        Some(format!("{label}={place}"))
    }

    fn name_and_place(&self) -> NameAndPlace<'_> {
        NameAndPlace { name: &self.name, place: self.place.as_deref() }
    }
}

impl fmt::Display for Gist {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(severity) = &self.severity {
            write!(f, "{severity} ")?;
        }
        f.write_str(&self.name)?;
        if let Some(place) = self.labelled_place() {
            write!(f, " ({place})")?;
        }
        if !self.summary.is_empty() {
            write!(f, ": {}", self.summary)?;
        }
        if !self.labels.is_empty() {
            write!(f, " · {}", self.labels.join(", "))?;
        }
        Ok(())
    }
}

impl<'a> Neighbours<'a> {
    /// Compares these alerts with each other.
    pub fn new(gists: impl IntoIterator<Item = &'a Gist>) -> Self {
        let mut shared_labels = BTreeMap::new();
        for gist in gists {
            // The first alert with a name and place brings all its labels, and each later one removes those that it
            // lacks.
            let shared = shared_labels.entry(gist.name_and_place()).or_insert_with(|| Vec::from_iter(&gist.labels));
            shared.retain(|label| gist.labels.contains(label));
        }
        Self { shared_labels }
    }

    /// Returns an alert with only the labels that tell it from its neighbours, or that name what is broken.
    pub fn tell_apart(&self, gist: &Gist) -> Gist {
        let shared = self.shared_labels.get(&gist.name_and_place());
        let tells_apart = |label: &String| match shared {
            Some(shared) => !shared.contains(&label),
            // It is not among these alerts, and none of them looks like it.
            None => false,
        };
        let mut reduced = gist.clone();
        reduced.labels.retain(|label| names_broken_object(label) || tells_apart(label));
        reduced
    }
}

fn names_broken_object(label: &str) -> bool {
    OBJECT_LABELS.iter().any(|prefix| label.starts_with(prefix))
}

/// Splits what follows the name in a header into the labels and the rest: ` (a=1, b=2) text` has two labels and `text`.
fn split_labels(text: &str) -> (Vec<String>, &str) {
    let Some(enclosed) = enclosed_labels(text) else { return (Vec::new(), text.trim()) };
    let list = &enclosed[" (".len()..enclosed.len() - ")".len()];
    let rest = text[enclosed.len()..].trim();

    let mut labels: Vec<String> = Vec::new();
    for part in list.split(", ") {
        let begins_label = part.split_once('=').is_some_and(|(name, _value)| !name.contains(' '));
        match labels.last_mut() {
            // The comma was part of the last label's value.
            Some(last) if !begins_label => last.extend([", ", part]),
            _ => labels.push(part.into()),
        }
    }
    let labels = labels.iter().map(|label| shorten(label, MAX_LABEL_CHARS)).collect();
    (labels, rest)
}

/// Returns the ` (…)` with which a text begins, if it has labels.
fn enclosed_labels(text: &str) -> Option<&str> {
    if !text.starts_with(" (") {
        return None;
    }
    let enclosed = layout::through_parentheses(text)?;
    // Without an `=`, it is only a remark in parentheses.
    if enclosed.contains('=') { Some(enclosed) } else { None }
}

/// Removes the label that says best where the alert is, and returns its name and value.
fn take_place(labels: &mut Vec<String>) -> Option<(String, String)> {
    let mut names = PLACE_LABELS;
    if labels.iter().any(|label| is_exporter_pod(label)) {
        // The trouble is not in that pod, so `pod` goes from the first choice to the last.
        names.rotate_left(1);
    }
    for name in names {
        if let Some(value) = take_label(labels, name) {
            return Some((name.to_owned(), value));
        }
    }
    None
}

fn is_exporter_pod(label: &str) -> bool {
    label.starts_with("pod=") && EXPORTERS.iter().any(|exporter| label.contains(exporter))
}

/// Removes the label with a name, and returns its value.
fn take_label(labels: &mut Vec<String>, name: &str) -> Option<String> {
    let prefix = format!("{name}=");
    let index = labels.iter().position(|label| label.starts_with(&prefix))?;
    let mut label = labels.remove(index);
    Some(label.split_off(prefix.len()))
}

/// Returns the first line that tells a person what is wrong, or an empty text.
fn first_prose<'a>(mut lines: &'a [Line<'_>]) -> &'a str {
    // The hook's notes are about the post, and not about the alert. They come last, unlike a sender's own "Note: ".
    while let [above @ .., last] = lines
        && last.raw.starts_with(layout::NOTE)
    {
        lines = above;
    }
    for line in lines {
        // The line with the start of the outage is one mark without any text, so `has_only_mentions` covers it too.
        if !line.is_code && !line.has_only_mentions() && !is_list_of_links(&line.text) {
            return &line.text;
        }
    }
    ""
}

/// Returns true for a line such as `Source: https://… · Panel: https://…`, but not for a sentence with a link in it.
fn is_list_of_links(text: &str) -> bool {
    let is_url = |word: &str| word.starts_with("http") && word.contains("://");
    let begins_with_link = text.split_whitespace().take(2).any(is_url);
    begins_with_link && text.split(" · ").all(|part| part.split_whitespace().count() <= 2)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::syntax::mark;

    #[test]
    fn severity_name_place_and_summary_come_first() {
        for (text, shown) in [
            (
                "**[FIRING] Full** (a=1, instance=db1, severity=critical)\n@ben\nit is full\nmore",
                "critical Full (instance=db1): it is full · a=1",
            ),
            ("**[FIRING] Loop** (instance=10.0.0.5:80, pod=api-7d9)", "Loop (pod=api-7d9) · instance=10.0.0.5:80"),
            ("**[FIRING] Load** (instance=db1, pod=node-exporter-x)", "Load (instance=db1) · pod=node-exporter-x"),
            (
                "**[FIRING] A** (about=x, y and z (or w), host=h) it is (very) bad",
                "A (host=h): it is (very) bad · about=x, y and z (or w)",
            ),
            ("**[FIRING] A**\n[firing: since 2027-01-03T05:20:00.000Z]\nSource: http://p/g · Panel: http://p", "A"),
            ("**[RESOLVED] A**\n```\ncode\n```\nsee https://wiki for more", "A: see https://wiki for more"),
        ] {
            assert_eq!(gist(text).to_string(), shown);
        }
        assert_eq!(Gist::read(&mark::lines("[FIRING] A (x=1)")), None);
    }

    #[test]
    fn only_labels_that_tell_neighbours_apart_remain() {
        let gists = ["claim=orders, host=a, job=x", "claim=cache, host=a, job=x", "claim=logs, host=b, job=y"]
            .map(|labels| gist(&format!("**[FIRING] Full** ({labels})")));
        let neighbours = Neighbours::new(&gists);
        let shown = gists.each_ref().map(|gist| neighbours.tell_apart(gist).to_string());
        assert_eq!(shown, ["Full (host=a) · claim=orders", "Full (host=a) · claim=cache", "Full (host=b)"]);
    }

    #[test]
    fn a_lone_alert_of_kubernetes_still_names_what_is_broken() {
        let lone = gist("**[FIRING] Mismatch** (deployment=shop, instance=10.0.0.5:80, job=kube-state-metrics)");
        let shown = Neighbours::new([&lone]).tell_apart(&lone);
        assert_eq!(shown.to_string(), "Mismatch (instance=10.0.0.5:80) · deployment=shop");
    }

    #[test]
    fn an_unknown_severity_ranks_above_a_warning() {
        let urgency = |severity| gist(&format!("**[FIRING] A** (severity={severity})")).urgency();
        assert!(["Critical", "P1", "warning", "info"].map(urgency).is_sorted_by(|a, b| a < b));
    }

    fn gist(text: &str) -> Gist {
        Gist::read(&mark::lines(text)).unwrap()
    }
}
