//! The findings about copies of shared files that are damaged or missing (pure).

use chat::FileId;
use group::Name;

use super::finding::{Finding, FindingKind};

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

pub(crate) fn diagnose_missing(me: &Name, count: Option<usize>) -> Option<Finding> {
    let problem = match count {
        None => format!("{me} has not learnt yet which files are shared"),
        Some(0) => return None,
        Some(1) => format!("{me} lacks a shared file that is not known to have enough copies"),
        Some(count) => format!("{me} lacks {count} shared files that are not known to have enough copies"),
    };
    Some(Finding::new(FindingKind::MissingFiles, vec![me.clone()], problem))
}

pub(crate) fn diagnose_at_risk(me: &Name, count: usize) -> Option<Finding> {
    let problem = match count {
        0 => return None,
        1 => format!("{me} lacks a shared file that has only one copy, or none on a voter"),
        _ => format!("{me} lacks {count} shared files that have only one copy, or none on a voter"),
    };
    Some(Finding::new(FindingKind::FilesAtRisk, vec![me.clone()], problem))
}

pub(crate) fn diagnose_refused(me: &Name, count: usize) -> Option<Finding> {
    let problem = match count {
        0 => return None,
        1 => format!("{me} has no room for a shared file that is on fewer than three disks"),
        _ => format!("{me} has no room for {count} shared files that are on fewer than three disks"),
    };
    Some(Finding::new(FindingKind::RefusedFiles, vec![me.clone()], problem))
}
