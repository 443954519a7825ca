//! What a backup has to achieve to count as a success (pure).
//!
//! A nightly job looks only at the exit code. So `folkmoot backup monday.db` saves the shared files without being asked,
//! and in a group with fixed voters it fails unless a quorum vouches that the copy is current. A pipe has no place for a
//! folder, and `--from` has no member that could ask a quorum, so those two do either only on request.

use std::path::{Path, PathBuf};

use crate::options::Backup;

/// The name of the folder of shared files. It does not depend on the backup's name, or nightly backups with new names
/// would copy all files each night.
const FOLDER: &str = "backup-files";

/// Where the database goes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Output {
    File,
    Stdout,
}

/// When a quorum has to vouch that a backup is current.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Proof {
    Always,
    /// In a group without fixed voters, it is normal that most laptops are closed.
    WithFixedVoters,
    Never,
}

#[derive(Debug)]
pub(super) struct Plan {
    /// The folder for the shared files, unless they are left out.
    pub(super) folder: Option<PathBuf>,
    proof: Proof,
}

impl Plan {
    pub(super) fn new(options: &Backup, output: Output) -> Result<Self, String> {
        if options.files.is_some() && output == Output::Stdout {
            return Err("--files reads the finished backup: name a file instead of stdout".into());
        }
        let is_usual = output == Output::File && options.from.is_none();
        let folder = match &options.files {
            Some(given) => Some(given.clone()),
            None if is_usual && !options.no_files => Some(folder_beside(&options.path)),
            None => None,
        };
        let proof = if options.require_current {
            Proof::Always
        } else if is_usual && !options.stale {
            Proof::WithFixedVoters
        } else {
            Proof::Never
        };
        Ok(Self { folder, proof })
    }

    /// Returns the end of the error for a backup that is not shown to be current, or `None` if that is no error.
    pub(super) fn demand_for_proof(&self, has_fixed_voters: bool) -> Option<&'static str> {
        match self.proof {
            Proof::Always => Some("which --require-current demands"),
            Proof::WithFixedVoters if has_fixed_voters => {
                Some("so back up a member that has a quorum, or add --stale if this copy is the best that you can get")
            }
            Proof::WithFixedVoters | Proof::Never => None,
        }
    }
}

/// Returns the folder in which the backup at this path has its shared files, unless `--files` names another.
pub(crate) fn folder_beside(backup: &Path) -> PathBuf {
    backup.with_file_name(FOLDER)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backups_in_one_directory_share_a_folder_unless_they_are_told_otherwise() {
        for path in ["nightly/monday.db", "nightly/tuesday.db"] {
            assert_eq!(plan(usual(path)).folder, Some("nightly/backup-files".into()));
        }
        assert_eq!(plan(Backup { files: Some("saved".into()), ..usual("a.db") }).folder, Some("saved".into()));
        assert_eq!(plan(Backup { no_files: true, ..usual("a.db") }).folder, None);
    }

    #[test]
    fn only_fixed_voters_need_a_current_backup_unless_they_are_told_otherwise() {
        assert_eq!(demands(&plan(usual("a.db"))), [false, true]);
        assert_eq!(demands(&plan(Backup { stale: true, ..usual("a.db") })), [false, false]);
        assert_eq!(demands(&plan(Backup { require_current: true, ..usual("a.db") })), [true, true]);
    }

    #[test]
    fn a_pipe_and_a_stopped_member_need_neither_files_nor_a_quorum() {
        let piped = Plan::new(&usual("-"), Output::Stdout).unwrap();
        let stopped = plan(Backup { from: Some("data".into()), ..usual("a.db") });
        for plan in [piped, stopped] {
            assert_eq!((demands(&plan), plan.folder), ([false, false], None));
        }
    }

    fn usual(path: &str) -> Backup {
        Backup { path: path.into(), from: None, files: None, no_files: false, require_current: false, stale: false }
    }

    fn plan(options: Backup) -> Plan {
        Plan::new(&options, Output::File).unwrap()
    }

    /// Returns whether a proof is demanded without fixed voters, and with them.
    fn demands(plan: &Plan) -> [bool; 2] {
        [false, true].map(|has_fixed_voters| plan.demand_for_proof(has_fixed_voters).is_some())
    }
}
