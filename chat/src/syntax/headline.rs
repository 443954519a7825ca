//! The one line to which an alert folds.

use group::Name;
use serde::Serialize;

use super::instance::identifying_words;
use crate::alerts::series_of;
use crate::id::MessageKey;

/// The longest headline, in characters.
const MAX_CHARS: usize = 160;

/// The marks in brackets with which Alertmanager, Grafana and Uptime Kuma give an alert's state.
const MARKS: [(&str, AlertState); 6] = [
    ("firing", AlertState::Firing),
    ("alerting", AlertState::Firing),
    ("🔴 down", AlertState::Firing),
    ("resolved", AlertState::Resolved),
    ("ok", AlertState::Resolved),
    ("✅ up", AlertState::Resolved),
];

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
}

/// Whether an alert needs somebody.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum AlertState {
    /// At least one of the message's alerts is firing.
    Firing,
    /// All of them are resolved.
    Resolved,
}

/// One line of an alert.
#[derive(Default)]
struct Line {
    state: Option<AlertState>,
    /// The name of Uptime Kuma's monitor. Nothing else in its line stays the same when that recovers.
    monitor: String,
    /// True for a bare `[FIRING]`. Monitoring tools mark a firing alert otherwise, and identify it in its title.
    is_from_script: bool,
    text: String,
}

impl Headline {
    pub(crate) fn of(body: &str, hook: &Name, key: Option<MessageKey>) -> Self {
        let mut lines = body.lines().map(str::trim).filter(|line| !line.trim_start_matches('`').is_empty());
        let first = lines.next().map(Line::read).unwrap_or_default();
        // Scripts print `[OK]` for each step that has worked, also in the report of a failure.
        let is_step = |line: &&str| line.get(..4).is_some_and(|mark| mark.eq_ignore_ascii_case("[ok]"));
        let others: Vec<_> = lines.filter(|line| !is_step(line)).map(Line::read).collect();
        let with_state = |state| [&first].into_iter().chain(&others).find(|line| line.state == Some(state));
        let subject = with_state(AlertState::Firing).or_else(|| with_state(AlertState::Resolved));
        // The first line may only count the alerts, name their sender or call somebody.
        let only_calls = first.text.split_whitespace().all(|word| word.starts_with('@'));
        let second = subject.filter(|_| first.state.is_none()).or(others.first().filter(|_| only_calls));
        let text = match second {
            Some(second) if first.text.is_empty() => shorten(&second.text),
            Some(second) => shorten(&format!("{}: {}", first.text, second.text)),
            None => shorten(&first.text),
        };
        let named = subject.into_iter().flat_map(|line| [&line.monitor, &line.text]).find(|name| !name.is_empty());
        let given = key.as_ref().and_then(series_of);
        let series = digest(&[hook.as_str().as_bytes(), given.unwrap_or(named.unwrap_or(&text).as_bytes())].concat());
        let state = subject.and_then(|line| line.state);
        let may_be_script = subject.is_some_and(|line| line.is_from_script) || state == Some(AlertState::Resolved);
        let details = [&first].into_iter().chain(&others).filter(|line| line.state.is_none());
        let instance = if given.is_none() && may_be_script { instance_of(details) } else { None };
        Self { state, text, series, instance }
    }

    /// Returns true if two messages are about the same alert, so that the later one says whether it still fires.
    pub fn is_same_alert(&self, other: &Self) -> bool {
        let instances = self.instance.as_ref().zip(other.instance.as_ref());
        self.series == other.series && instances.is_none_or(|(own, others)| own == others)
    }
}

impl Line {
    /// Looks for a state among the marks with which a line begins.
    fn read(line: &str) -> Self {
        let line = without_bold(line.trim_start_matches("```"));
        let mut rest = line.as_str();
        while let Some((mark, after)) = rest.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
            let word = mark.split_once(':').map_or(mark, |(word, _count)| word);
            if let Some((_, state)) = MARKS.iter().find(|(known, _)| known.eq_ignore_ascii_case(word)) {
                let before = &line[..line.len() - rest.len()];
                // Only Uptime Kuma's marks have emoji.
                let monitor = if word.is_ascii() { String::new() } else { before.into() };
                let text = format!("{before}{}", after.trim_start());
                return Self {
                    state: Some(*state),
                    monitor,
                    is_from_script: mark.eq_ignore_ascii_case("firing"),
                    text,
                };
            }
            rest = after.trim_start();
        }
        Self { text: line, ..Self::default() }
    }
}

fn instance_of<'a>(details: impl Iterator<Item = &'a Line>) -> Option<String> {
    let words: Vec<_> = details.flat_map(|line| identifying_words(&line.text)).collect();
    (!words.is_empty()).then(|| digest(words.join(" ").as_bytes()))
}

fn digest(bytes: &[u8]) -> String {
    blake3::hash(bytes).to_hex()[..16].into()
}

/// Removes the stars around the title with which a line begins.
fn without_bold(line: &str) -> String {
    let is_title = |rest: &&str| rest.starts_with(|c: char| c == '[' || c.is_alphabetic());
    let title = line.strip_prefix("**").and_then(|rest| rest.split_once("**"));
    let title = title.or_else(|| line.strip_prefix('*').filter(is_title)?.split_once('*'));
    title.map_or_else(|| line.into(), |(title, rest)| format!("{title}{rest}"))
}

fn shorten(text: &str) -> String {
    if text.chars().nth(MAX_CHARS).is_none() {
        return text.into();
    }
    text.chars().take(MAX_CHARS - 1).chain(['…']).collect()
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
            ("[RESOLVED] A\n[FIRING] B", Some(Firing), "A"),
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
        Headline::of(body, &"prom".parse().unwrap(), Some(alert.key))
    }
}
