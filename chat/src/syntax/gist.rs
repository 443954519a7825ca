//! What an alert with labels means to a person.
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
//! Here `claim` is shown only because a [neighbour](Neighbours) differs in it. Nothing in this file affects an identity.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::layout;
use super::mark::Line;
use super::shorten::shorten;

/// The most labels that a gist keeps, the longest name or label, and the longest summary. Lengths are in characters.
const MAX_LABELS: usize = 32;
const MAX_LABEL_CHARS: usize = 120;
const MAX_SUMMARY_CHARS: usize = 400;

/// The labels that say where an alert is, the most telling first.
const PLACES: [&str; 5] = ["pod", "instance", "host", "hostname", "node"];

/// Parts of the names of pods that only report on other things. Their `pod` label says nothing about the trouble.
const REPORTERS: [&str; 2] = ["exporter", "kube-state-metrics"];

/// The labels with which Kubernetes names a broken thing that is no pod. Its `instance` is then only the reporter's.
const OBJECTS: [&str; 6] =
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
    shared: BTreeMap<(&'a str, Option<&'a str>), Vec<&'a String>>,
}

impl Gist {
    /// Reads an alert's lines, if the first is a header.
    pub(super) fn read(lines: &[Line<'_>]) -> Option<Self> {
        let (header, below) = lines.split_first()?;
        if !layout::is_header(header.raw) {
            return None;
        }
        let (_mark, rest) = header.raw.split_once(']')?;
        let (name, rest) = rest.split_once("**")?;
        let (mut labels, beside) = split_labels(rest);
        let severity = take_label(&mut labels, "severity");
        let (place_label, place) = take_place(&mut labels).unzip();
        labels.truncate(MAX_LABELS);
        // A shortened post has the summary on the line of the header.
        let first_prose = || below.iter().find(|line| is_prose(line)).map_or("", |line| line.text.as_str());
        let summary = if beside.is_empty() { first_prose() } else { beside };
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
        match self.severity.as_deref().unwrap_or_default().to_ascii_lowercase().as_str() {
            "critical" | "crit" | "emergency" | "fatal" | "disaster" | "page" | "high" | "error" => Urgency::High,
            "warning" | "warn" | "medium" | "minor" => Urgency::Medium,
            "info" | "information" | "notice" | "low" | "none" => Urgency::Low,
            _ => Urgency::Unknown,
        }
    }

    /// Returns `NAME (LABELS)`, like the header, but with only the labels of this gist.
    pub fn short_headline(&self) -> String {
        let mut labels = Vec::from_iter(self.severity.as_ref().map(|severity| format!("severity={severity}")));
        labels.extend(self.labelled_place());
        labels.extend_from_slice(&self.labels);
        if labels.is_empty() { self.name.clone() } else { format!("{} ({})", self.name, labels.join(", ")) }
    }

    fn labelled_place(&self) -> Option<String> {
        Some(format!("{}={}", self.place_label.as_ref()?, self.place.as_ref()?))
    }

    fn neighbourhood(&self) -> (&str, Option<&str>) {
        (&self.name, self.place.as_deref())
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
        let mut shared = BTreeMap::new();
        for gist in gists {
            let labels = shared.entry(gist.neighbourhood()).or_insert_with(|| Vec::from_iter(&gist.labels));
            labels.retain(|label| gist.labels.contains(label));
        }
        Self { shared }
    }

    /// Returns one of the alerts with only the labels that tell it from its neighbours, or that name what is broken.
    pub fn tell_apart(&self, gist: &Gist) -> Gist {
        let mut told = gist.clone();
        if let Some(shared) = self.shared.get(&gist.neighbourhood()) {
            let names_object = |label: &str| OBJECTS.iter().any(|name| label.starts_with(name));
            told.labels.retain(|label| names_object(label) || !shared.contains(&label));
        }
        told
    }
}

/// Splits what follows the name in a header into the labels and the rest.
fn split_labels(text: &str) -> (Vec<String>, &str) {
    let enclosed = if text.starts_with(" (") { layout::through_parentheses(text) } else { None };
    let Some(enclosed) = enclosed.filter(|enclosed| enclosed.contains('=')) else { return (Vec::new(), text.trim()) };
    let mut labels: Vec<String> = Vec::new();
    for part in enclosed[" (".len()..enclosed.len() - ")".len()].split(", ") {
        // A value may have a comma of its own.
        let begins_label = part.split_once('=').is_some_and(|(name, _)| !name.contains(' '));
        match labels.last_mut() {
            Some(last) if !begins_label => last.extend([", ", part]),
            _ => labels.push(part.into()),
        }
    }
    let labels = labels.iter().map(|label| shorten(label, MAX_LABEL_CHARS)).collect();
    (labels, text[enclosed.len()..].trim())
}

/// Takes out the label that says best where the alert is, and returns its name and value.
fn take_place(labels: &mut Vec<String>) -> Option<(String, String)> {
    let is_reporter = |label: &String| label.starts_with("pod=") && REPORTERS.iter().any(|it| label.contains(it));
    let mut names = PLACES;
    if labels.iter().any(is_reporter) {
        // `pod` goes from the first place to the last.
        names.rotate_left(1);
    }
    names.into_iter().find_map(|name| Some((name.to_owned(), take_label(labels, name)?)))
}

/// Takes out a label, and returns its value.
fn take_label(labels: &mut Vec<String>, name: &str) -> Option<String> {
    let prefix = format!("{name}=");
    let at = labels.iter().position(|label| label.starts_with(&prefix))?;
    Some(labels.remove(at).split_off(prefix.len()))
}

/// Returns false for code, for a line that only calls people or gives a time, and for one such as `Source: https://…`.
fn is_prose(line: &Line<'_>) -> bool {
    let is_link = line.text.split_whitespace().take(2).any(|word| word.starts_with("http") && word.contains("://"))
        && line.text.split(" · ").all(|part| part.split_whitespace().count() <= 2);
    !line.is_code && !line.only_calls() && !is_link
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
