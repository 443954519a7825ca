//! The command line of `folkmoot secret`.
//!
//! A group's secret is the key that all members share, and lies in a file on each host. The file can hold several, so
//! that a running group can change its secret without a moment in which two members have none in common: add the new
//! one everywhere, then put it first, then drop the old one. Each step is a variant of [`SecretCommand`]. The doc
//! comments are the program's help, and `shell/secret.rs` does the work.

use std::path::PathBuf;

use folkmoot::SecretId;
use structopt::StructOpt;
use structopt::clap::AppSettings;

use super::{HELP_WIDTH, SETTINGS, path};

const MORE: &str = "\
TO CHANGE THE SECRET of a running group, nobody has to leave:
    1. folkmoot secret add PATH      on one machine; then copy the file to all
                                     other members, but to no removed one
    2. folkmoot secret promote PATH  everywhere, once @status shows that all
                                     members accept the new secret
    3. folkmoot web close            at one member, if people have accounts:
       folkmoot person confirm --all the next step would sign them out
    4. folkmoot secret drop PATH ID  everywhere, with the id of the old secret

Members notice a changed file within 5 seconds.

EXAMPLES:
    folkmoot secret new ops.secret  make the secret for a new group
    folkmoot secret id ops.secret   show which secrets the file has";

/// A question about a secret file, or a change of it.
#[derive(StructOpt, Debug)]
#[structopt(
    name = "secret",
    about = "Makes and changes the file with a group's secrets. Members use the first one and accept all, 4 at most.",
    after_help = MORE,
    global_settings = &SETTINGS,
    global_setting = AppSettings::DisableHelpSubcommand,
    setting = AppSettings::SubcommandRequired,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
pub(crate) enum SecretCommand {
    /// Writes a new file with a new secret, and prints its id
    #[structopt(after_help = "EXAMPLES:\n    folkmoot secret new ops.secret")]
    New {
        /// Read the secret from its 24 words, which `words` prints elsewhere
        #[structopt(long)]
        words: bool,
        /// The file, which must not exist
        #[structopt(value_name = "PATH", parse(try_from_str = path))]
        path: PathBuf,
    },
    /// Prints the ids of the secrets, the first one first. Ids are no secrets
    #[structopt(after_help = "EXAMPLES:\n    folkmoot secret id ops.secret")]
    Id {
        /// The file
        #[structopt(value_name = "PATH", parse(try_from_str = path))]
        path: PathBuf,
    },
    /// Adds a new secret behind the others, and prints its id
    #[structopt(after_help = "EXAMPLES:\n    folkmoot secret add ops.secret")]
    Add {
        /// The file
        #[structopt(value_name = "PATH", parse(try_from_str = path))]
        path: PathBuf,
    },
    /// Makes the last secret the first
    #[structopt(after_help = "EXAMPLES:\n    folkmoot secret promote ops.secret")]
    Promote {
        /// The file
        #[structopt(value_name = "PATH", parse(try_from_str = path))]
        path: PathBuf,
    },
    /// Removes a secret
    #[structopt(after_help = "EXAMPLES:\n    folkmoot secret drop ops.secret k7m2-a5xq")]
    Drop {
        /// The file
        #[structopt(value_name = "PATH", parse(try_from_str = path))]
        path: PathBuf,
        /// The id of the secret, such as k7m2-a5xq
        #[structopt(value_name = "ID")]
        id: SecretId,
    },
    /// Prints the first secret as 24 words, to dictate it. Anybody who hears them can join
    #[structopt(after_help = "EXAMPLES:\n    folkmoot secret words ops.secret")]
    Words {
        /// The file
        #[structopt(value_name = "PATH", parse(try_from_str = path))]
        path: PathBuf,
    },
}
