//! Words the findings of `folkmoot doctor` about copies of shared files that are damaged, missing or lost (pure).
//!
//! A file has only three copies, and a new host takes a while to get its share. An operator who replaced each host as
//! soon as `doctor` passed would lose every file. So `doctor` says, for example, "c lacks 2 shared files that are not
//! known to have enough copies".
//!
//! The member does the counting. Each function here gets a count or a list, and returns `None` if all is well. `me` is
//! this member's name.

use chat::FileId;
use chat::file::Attachment;
use group::Name;

use super::finding::{Finding, FindingKind};

/// The most lost files that a finding names.
const MAX_NAMED: usize = 10;

/// Reports this member's damaged copies.
pub(crate) fn diagnose(me: &Name, damaged: &[FileId]) -> Option<Finding> {
    let problem = match damaged {
        [] => return None,
        [id] => format!("{me}'s copy of the file {id} is damaged, and not replaced yet"),
        [id, ..] => {
            format!("{me}'s copies of {} files, such as {id}, are damaged, and not replaced yet", damaged.len())
        }
    };
    Some(Finding::new(FindingKind::DamagedFile, vec![me.clone()], problem))
}

/// Reports the files that no member holds, although they have not expired.
pub(crate) fn diagnose_lost(lost: &[Attachment]) -> Option<Finding> {
    let files = files_that(lost.len(), "has", "have")?;
    let named: Vec<_> =
        lost.iter().take(MAX_NAMED).map(|file| format!("{} ({})", file.id, file.name.as_str())).collect();
    let more = if lost.len() > MAX_NAMED { ", and more" } else { "" };
    let problem = format!("no member holds {files} not expired: {}{more}", named.join(", "));
    Some(Finding::new(FindingKind::LostFiles, Vec::new(), problem))
}

/// Reports the files that this member should still copy. `count` is `None` while it does not know which files there
/// are, and that must not pass for health.
pub(crate) fn diagnose_missing(me: &Name, count: Option<usize>) -> Option<Finding> {
    let problem = match count {
        None => format!("{me} has not learnt yet which files are shared"),
        Some(count) => format!("{me} lacks {} not known to have enough copies", files_that(count, "is", "are")?),
    };
    Some(Finding::new(FindingKind::MissingFiles, vec![me.clone()], problem))
}

/// Reports the files that retiring one host could lose.
pub(crate) fn diagnose_at_risk(me: &Name, count: usize) -> Option<Finding> {
    let problem = format!("{me} lacks {} only one copy, or none on a voter", files_that(count, "has", "have")?);
    Some(Finding::new(FindingKind::FilesAtRisk, vec![me.clone()], problem))
}

/// Reports the files that have too few copies because this member's quota is small.
pub(crate) fn diagnose_refused(me: &Name, count: usize) -> Option<Finding> {
    let problem = format!("{me} has no room for {} on fewer than three disks", files_that(count, "is", "are")?);
    Some(Finding::new(FindingKind::RefusedFiles, vec![me.clone()], problem))
}

/// Returns a phrase such as "2 shared files that are", unless there are none.
fn files_that(count: usize, singular: &str, plural: &str) -> Option<String> {
    match count {
        0 => None,
        1 => Some(format!("a shared file that {singular}")),
        _ => Some(format!("{count} shared files that {plural}")),
    }
}
