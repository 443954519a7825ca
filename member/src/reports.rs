//! What a member finds out for its callers about its own host, and about the others.
//!
//! `doctor` runs on one host, but should also show that another's disk is nearly full. So each host sends a
//! `HostReport` when it is asked. Its findings are text, because the asking member may be older and not know their
//! kinds, and they are cut to a bounded number and length.

use std::collections::BTreeMap;
use std::time::Duration;

use chat::call::PagerOptions;
use group::{Name, Timestamp};
use serde::{Deserialize, Serialize};

/// The most findings that one host reports. They are the most serious ones.
const MAX_FINDINGS: usize = 32;

/// The most characters of each text in an answer.
const MAX_CHARS: usize = 500;

/// What a member knows about its own host. The order of the fields is part of the protocol.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct HostReport {
    /// The most serious first.
    pub findings: Vec<HostFinding>,
    /// The time since its store last passed an audit.
    pub audit_age: Option<Duration>,
    /// The index after which its disk has all messages, if it has a disk that answers.
    pub log_base: Option<u64>,
    /// True if it deletes old entries on purpose.
    pub trims_log: bool,
    /// True if it can keep the private messages of accounts. Only version 0.1.6 asks for this.
    pub is_keeper: bool,
    /// Present if it pages accounts.
    pub pager: Option<PagerOptions>,
}

/// A finding as text, so that a member can show kinds that it does not know. Nothing in it is escaped.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct HostFinding {
    /// The kind, as in JSON.
    pub kind: String,
    /// What is wrong.
    pub problem: String,
    /// What to do about it.
    pub remedy: String,
    /// True if it only suggests a step.
    pub advice: bool,
}

/// What has come of asking one host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum HostAnswer {
    /// It has answered.
    Report(HostReport),
    /// It is out of reach, or did not answer in time.
    Silent,
}

/// The milliseconds by which each host's clock is ahead of this member's.
pub type ClockOffsets = BTreeMap<Name, i128>;

/// Why the highest-ranked member in reach does not lead.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PassedOver {
    /// That member.
    pub name: Name,
    /// A clause such as "it has crashed repeatedly". It is not escaped.
    pub reason: String,
    /// When that reason ends, if time alone ends it.
    pub until: Option<Timestamp>,
}

impl HostReport {
    pub(crate) fn bounded(mut self) -> Self {
        // Advice must not crowd out a fault.
        self.findings.sort_by_key(|finding| finding.advice);
        self.findings.truncate(MAX_FINDINGS);
        for HostFinding { kind, problem, remedy, .. } in &mut self.findings {
            for text in [kind, problem, remedy] {
                *text = text.chars().take(MAX_CHARS).collect();
            }
        }
        self
    }
}

/// Reads any bytes as a host's report, for a fuzzer.
///
/// # Panics
///
/// The report exceeds its bounds.
pub fn fuzz(bytes: &[u8]) {
    let report = overlay::decode(bytes).map(HostReport::bounded).unwrap_or_default();
    assert!(report.findings.len() <= MAX_FINDINGS);
    assert!(report.findings.iter().all(|finding| finding.problem.chars().count() <= MAX_CHARS));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finding(text: &str, advice: bool) -> HostFinding {
        HostFinding { kind: "a".into(), problem: text.into(), remedy: "c".into(), advice }
    }

    #[test]
    fn a_report_keeps_its_bytes() {
        let audit_age = Some(Duration::from_secs(1));
        let pager = Some(PagerOptions { repeat: None, fallback: Some("d".parse().unwrap()) });
        let report = HostReport {
            findings: vec![finding("b", true)],
            audit_age,
            log_base: Some(1),
            trims_log: false,
            is_keeper: true,
            pager,
        };
        let hex: String = overlay::encode(&report).unwrap().iter().map(|byte| format!("{byte:02x}")).collect();
        let one = "0000000000000001";
        assert_eq!(hex, format!("{one}{one}61{one}62{one}630101{one}0000000001{one}0001010001{one}64"));
    }

    #[test]
    fn a_long_report_is_cut_without_losing_its_fault() {
        let mut findings = vec![finding("advice", true); 100];
        findings.push(finding(&"é".repeat(9_000), false));
        let report = HostReport { findings, ..HostReport::default() }.bounded();
        assert_eq!(report.findings.len(), MAX_FINDINGS);
        assert_eq!(report.findings[0], finding(&"é".repeat(MAX_CHARS), false));
    }
}
