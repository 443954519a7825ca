//! The command `doctor`: its reply for programs and for people, and what the shell makes of it.
//!
//! An operator runs `folkmoot doctor` to learn what is wrong with the group. The member replies with findings, each a
//! problem with its remedy. The shell command reads the same reply back as `Verdicts`, to tell faults from mere advice.
//! The member may be of a later release, so that reader accepts kinds of findings that it does not know.

use folkmoot::internal::cluster::{Diagnosis, Elsewhere};
use folkmoot::text::escape;
use folkmoot::{Ended, FindingKind, Node};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

use crate::display::concerns;

#[derive(Debug, Serialize)]
pub(crate) struct DoctorReply {
    #[serde(flatten)]
    diagnosis: Diagnosis,
    #[serde(skip_serializing_if = "Option::is_none")]
    certificate_expires: Option<String>,
}

/// What the shell reads of that reply.
#[derive(Debug, Deserialize)]
pub(crate) struct Verdicts {
    findings: Vec<Finding>,
    #[serde(default)]
    elsewhere: Vec<Severity>,
}

#[derive(Debug, Deserialize)]
#[serde(untagged)]
enum Finding {
    Known { kind: FindingKind },
    Other(IgnoredAny),
}

#[derive(Debug, Deserialize)]
struct Severity {
    advice: bool,
}

pub(super) async fn run(node: &Node) -> Result<DoctorReply, Ended> {
    let certificate_expires = concerns::certificate_expiry().map(|time| time.to_string());
    Ok(DoctorReply { diagnosis: node.doctor().diagnose_cluster().await?, certificate_expires })
}

impl DoctorReply {
    pub(super) fn text(&self) -> String {
        let shown = |problem: &str, remedy: &str| format!("{}\n  remedy: {}", one_line(problem), one_line(remedy));
        let mut lines: Vec<_> =
            self.diagnosis.findings.iter().map(|found| shown(&found.problem, found.remedy)).collect();
        for Elsewhere { host, finding } in &self.diagnosis.elsewhere {
            lines.push(format!("on {host}: {}", shown(&finding.problem, &finding.remedy)));
        }
        if lines.is_empty() {
            lines.push(format!("no findings: the group looks healthy ({})", self.diagnosis.overview));
        }
        lines.extend(self.certificate_expires.iter().map(|time| format!("expiry of the page's certificate: {time}")));
        lines.join("\n")
    }
}

impl Verdicts {
    /// Returns true if a finding is more than advice. A kind from a later release counts as a fault.
    pub(crate) fn has_fault(&self, counts_other_hosts: bool) -> bool {
        let is_fault = |kind: FindingKind| if counts_other_hosts { kind.fails_cluster() } else { !kind.is_advice() };
        self.findings.iter().any(|finding| !matches!(finding, Finding::Known { kind } if !is_fault(*kind)))
            || counts_other_hosts && self.elsewhere.iter().any(|finding| !finding.advice)
    }
}

fn one_line(text: &str) -> String {
    escape(text).replace('\n', " ")
}
