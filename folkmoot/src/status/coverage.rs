//! Checks that enough hosts page people, and that they do so alike, for `folkmoot doctor --cluster` (pure).
//!
//! A *pager* is a member with `--notify-person`, which notifies the owners of accounts outside the chat. Suppose that
//! hosts a and b have that option, and b is replaced by a host on which it is forgotten. Everything works until a is
//! down, and then nobody is paged. Only the reports of all hosts together show that.

use std::collections::BTreeMap;

use chat::call::PagerOptions;
use group::Name;
use member::Member;
use member::reports::{HostAnswer, HostReport};

use super::finding::{Finding, FindingKind, list};

/// The hosts that have answered, with their reports.
type Reports<'a> = [(&'a Name, &'a HostReport)];

/// What the group's accounts expect of its hosts.
#[derive(Clone, Copy, Default)]
pub(crate) struct Needs {
    /// The number of fixed voters and spares that could serve accounts. It is zero if there are no accounts.
    possible_hosts: usize,
    /// True if there are accounts, and the group has paged before.
    expects_pages: bool,
}

impl Needs {
    pub(crate) fn of(member: &Member) -> Self {
        let group = member.group();
        if member.chat().guests().all_accounts().next().is_none() {
            return Self::default();
        }
        let hosts = group.voters() + group.history().log().spares().len();
        let possible_hosts = if group.initial_config().is_some() { hosts } else { 0 };
        Self { possible_hosts, expects_pages: member.chat().has_paged() }
    }
}

/// Returns the findings about a group with no pager, with only one, or with pagers whose options differ.
pub(crate) fn diagnose(answers: &BTreeMap<Name, HostAnswer>, needs: Needs) -> Vec<Finding> {
    let Needs { possible_hosts, expects_pages } = needs;
    let mut reports = Vec::new();
    for (host, answer) in answers {
        if let HostAnswer::Report(report) = answer {
            reports.push((host, report));
        }
    }
    let mut findings = Vec::new();
    // A host without a report may be the missing one, and has a finding of its own.
    let is_complete = reports.len() == answers.len();
    if is_complete && expects_pages && reports.iter().all(|(_, report)| report.pager.is_none()) {
        let problem = "the group has paged people before, but no host pages them now";
        findings.push(Finding::new(FindingKind::NoPager, Vec::new(), problem.into()));
    }
    if is_complete && possible_hosts > 1 {
        findings.extend(sole_pager(&reports));
    }
    findings.extend(mixed(&reports, "--notify-repeat", |pager| pager.repeat.map(|time| format!("{time:?}"))));
    findings.extend(mixed(&reports, "--notify-fallback", |pager| pager.fallback.as_ref().map(Name::to_string)));
    findings
}

fn sole_pager(reports: &Reports<'_>) -> Option<Finding> {
    let mut pagers = reports.iter().filter(|(_, report)| report.pager.is_some());
    let (host, _) = pagers.next()?;
    if pagers.next().is_some() {
        return None;
    }
    Some(Finding::new(FindingKind::SolePager, vec![(*host).clone()], format!("only {host} pages people")))
}

/// Returns a finding if the pagers differ in the `value` of an option.
fn mixed(reports: &Reports<'_>, option: &str, value: fn(&PagerOptions) -> Option<String>) -> Option<Finding> {
    let mut by_value: BTreeMap<String, Vec<Name>> = BTreeMap::new();
    for &(host, report) in reports {
        if let Some(pager) = &report.pager {
            by_value.entry(value(pager).unwrap_or_else(|| "unset".into())).or_default().push(host.clone());
        }
    }
    let each: Vec<_> = by_value.iter().map(|(value, hosts)| format!("{value} ({})", list(hosts))).collect();
    let problem = format!("{option} differs: {}", each.join("; "));
    (each.len() > 1)
        .then(|| Finding::new(FindingKind::MixedPaging, by_value.into_values().flatten().collect(), problem))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sole_pager_is_named_only_if_a_second_is_needed_and_known_to_be_missing() {
        let bare = || HostAnswer::Report(HostReport::default());
        assert_eq!(problems([serving(None), bare()], 2), ["only a pages people"]);
        assert!(problems([serving(None), bare()], 1).is_empty());
        for other in [serving(None), HostAnswer::Silent] {
            assert!(problems([serving(None), other], 2).is_empty());
        }
    }

    #[test]
    fn pagers_with_different_fallbacks_are_named() {
        assert_eq!(
            problems([serving(Some("ana")), serving(None)], 0),
            ["--notify-fallback differs: ana (a); unset (b)"]
        );
    }

    #[test]
    fn a_group_without_any_pager_fails_only_if_it_has_paged_before() {
        let bare = || HostAnswer::Report(HostReport::default());
        let kinds = |other: HostAnswer, expects_pages| {
            let answers = [("a".parse().unwrap(), bare()), ("b".parse().unwrap(), other)].into();
            Vec::from_iter(diagnose(&answers, Needs { possible_hosts: 0, expects_pages }).into_iter().map(|it| it.kind))
        };
        assert_eq!(kinds(bare(), true), [FindingKind::NoPager]);
        assert!(FindingKind::NoPager.fails_cluster());
        assert_eq!([kinds(bare(), false), kinds(serving(None), true)], [[], []]);
    }

    fn serving(fallback: Option<&str>) -> HostAnswer {
        let pager = Some(PagerOptions { repeat: None, fallback: fallback.map(|name| name.parse().unwrap()) });
        HostAnswer::Report(HostReport { pager, ..HostReport::default() })
    }

    fn problems(answers: [HostAnswer; 2], possible_hosts: usize) -> Vec<String> {
        let names: [Name; 2] = ["a", "b"].map(|name| name.parse().unwrap());
        let findings =
            diagnose(&names.into_iter().zip(answers).collect(), Needs { possible_hosts, expects_pages: false });
        assert!(findings.iter().all(|finding| finding.kind.is_advice()));
        findings.into_iter().map(|finding| finding.problem).collect()
    }
}
