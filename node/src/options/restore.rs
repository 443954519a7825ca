//! The command line of `folkmoot restore`.

use std::path::PathBuf;

use structopt::StructOpt;

use super::{HELP_WIDTH, SETTINGS, path};

const ABOUT: &str = "Verifies a backup, makes a data directory from it, and prints the remaining steps. Restore at one \
                     member only, and only if no member has the history any longer.";

const MORE: &str = "\
EXAMPLES:
    folkmoot restore backup.db --check
    folkmoot restore backup.db --data-dir restored

EXIT CODES:
    0  restored; with --check, the backup is sound
    1  the backup is unusable, and nothing was restored
    2  unusable arguments
    3  the history is restored or sound, but some shared files are not
    6  the directory is used, full or not writable, and nothing was restored";

#[derive(StructOpt, Debug)]
#[structopt(
    name = "restore",
    about = ABOUT,
    after_help = MORE,
    global_settings = &SETTINGS,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
pub(crate) struct RestoreOptions {
    /// The file that `folkmoot backup` wrote, or - for stdin
    #[structopt(value_name = "FILE", parse(try_from_str = path))]
    pub(crate) file: PathBuf,

    /// The data directory to make, which must be missing or empty
    #[structopt(long, value_name = "DIR", required_unless = "check", parse(try_from_str = path))]
    pub(crate) data_dir: Option<PathBuf>,

    /// The directory with the backup's shared files [default: backup-files beside FILE]
    #[structopt(long, value_name = "DIR", parse(try_from_str = path))]
    pub(crate) files: Option<PathBuf>,

    /// Leave out the shared files
    #[structopt(long, conflicts_with = "files")]
    pub(crate) no_files: bool,

    /// Only verify the backup and its shared files
    #[structopt(long)]
    pub(crate) check: bool,

    /// Print the result as a line of JSON
    #[structopt(long)]
    pub(crate) json: bool,
}
