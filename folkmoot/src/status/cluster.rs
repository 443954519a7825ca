//! Joins the answers of all hosts into the one diagnosis of `folkmoot doctor --cluster` (pure).
//!
//! Only a host itself sees some of its problems, such as a disk that is nearly full. So if Ana runs the command on host
//! a, hosts b and c each send their findings. What a has found already is not repeated. If c does not answer, that is a
//! fault too, because operators wait for this command to pass before they go on to the next host.

use std::collections::BTreeMap;

use group::Name;
use member::reports::{HostAnswer, HostFinding};
use serde::Serialize;

use super::finding::{Finding, FindingKind};

/// The kind of the finding about a member that a restore has locked out.
pub(super) const LOCKED_OUT: &str = "locked_out";

/// What `doctor` has found.
#[derive(Debug, Default, Serialize)]
pub struct Diagnosis {
    /// About the group, and about this host.
    pub findings: Vec<Finding>,
    /// About the other hosts.
    pub elsewhere: Vec<Elsewhere>,
    /// The other hosts that have answered, each with the seconds since its store last passed an audit.
    pub answered: BTreeMap<Name, Option<u64>>,
    /// What the group consists of, such as "3 voters, no spare, no job".
    #[serde(skip)]
    pub overview: String,
}

/// A finding about another host. Its silence is one too, and so is a version that cannot be asked.
#[derive(Debug, Serialize)]
pub struct Elsewhere {
    /// That host.
    pub host: Name,
    /// The finding.
    #[serde(flatten)]
    pub finding: HostFinding,
}

impl Diagnosis {
    /// Adds the other hosts' `answers` to the `findings` of the member `me`, which are complete without its own answer.
    /// `locked_out` has its findings about the members that a restore has locked out.
    pub(crate) fn new(
        me: &Name,
        findings: Vec<Finding>,
        locked_out: Vec<Elsewhere>,
        answers: &BTreeMap<Name, HostAnswer>,
    ) -> Self {
        let has_quorum = findings.iter().all(|found| found.kind != FindingKind::NoQuorum);
        let mut diagnosis = Self { findings, elsewhere: locked_out, ..Self::default() };
        for (host, answer) in answers.iter().filter(|(host, _)| *host != me) {
            let mut theirs = match answer {
                HostAnswer::Report(report) => {
                    diagnosis.answered.insert(host.clone(), report.audit_age.map(|age| age.as_secs()));
                    report.findings.clone()
                }
                HostAnswer::Silent => vec![silent(host, has_quorum)],
            };
            theirs.retain(|finding| !diagnosis.has_already(host, finding));
            diagnosis.elsewhere.extend(theirs.into_iter().map(|finding| Elsewhere { host: host.clone(), finding }));
        }
        diagnosis
    }

    /// Returns true if a host's finding says nothing new. The group may have seen its lag or damage too, and several
    /// hosts may have refused the same old member.
    fn has_already(&self, host: &Name, finding: &HostFinding) -> bool {
        if finding.kind == LOCKED_OUT {
            return self.elsewhere.iter().any(|known| known.finding == *finding);
        }
        self.findings.iter().filter(|own| own.members.contains(host)).any(|own| match own.kind {
            FindingKind::CatchingUp | FindingKind::HistoryDiverged => {
                finding.kind == FindingKind::CatchingUp.to_string()
            }
            _ => finding.problem.starts_with(&own.problem),
        })
    }
}

/// Returns the finding about a host that did not answer.
fn silent(host: &Name, has_quorum: bool) -> HostFinding {
    // Without a quorum, the silent hosts may be the group that still works.
    let remedy = if has_quorum {
        "if that member is gone for good or a takeover has given it up, run `folkmoot remove NAME` (if it had no data \
         directory, you can wait ten minutes instead); otherwise check that it runs and is not hung"
    } else {
        "the member that you asked has no quorum, so follow the first remedy above"
    };
    HostFinding {
        kind: "no_answer".into(),
        problem: format!("{host} did not answer, so nothing is known about its host"),
        remedy: remedy.into(),
        advice: false,
    }
}

#[cfg(test)]
mod tests {
    use member::reports::HostReport;

    use super::*;

    #[test]
    fn an_old_member_that_only_other_hosts_have_refused_is_reported_once() {
        let finding = HostFinding { kind: LOCKED_OUT.into(), problem: "app".into(), remedy: "".into(), advice: false };
        let answer = HostAnswer::Report(HostReport { findings: vec![finding.clone()], ..HostReport::default() });
        let answers = ["b", "c"].map(|name| (name.parse().unwrap(), answer.clone())).into();
        let elsewhere = Diagnosis::new(&"me".parse().unwrap(), Vec::new(), Vec::new(), &answers).elsewhere;
        assert!(elsewhere.iter().map(|found| &found.finding).eq([&finding]));
    }

    #[test]
    fn a_silent_host_is_a_fault() {
        let answers = [("b".parse().unwrap(), HostAnswer::Silent)].into();
        let elsewhere = Diagnosis::new(&"me".parse().unwrap(), Vec::new(), Vec::new(), &answers).elsewhere;
        assert!(elsewhere.iter().map(|found| found.finding.advice).eq([false]));
    }
}
