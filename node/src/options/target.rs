//! The options by which `folkmoot lock` and `folkmoot run --once` choose a running member.
//!
//! These commands start no member, but talk to one on this machine through its control socket. If several run here,
//! `--group ops` or `--member db1`, for example, says which.

use std::path::PathBuf;

use structopt::StructOpt;

use super::values::path;
use crate::settings::place::{Place, Target};

// A doc comment here would replace the description of the command.
#[derive(StructOpt)]
pub(super) struct TargetOptions {
    /// The name of the member, if several run on this machine
    #[structopt(long, value_name = "NAME")]
    member: Option<String>,

    /// The name of its group
    #[structopt(long, value_name = "NAME")]
    group: Option<String>,

    /// The settings of the member to ask, as `folkmoot init` writes them
    #[structopt(name = "config", long = "config", value_name = "FILE", parse(try_from_str = path))]
    _config: Option<PathBuf>,

    /// The control socket of the member, if it has a --control
    #[structopt(long, value_name = "PATH")]
    control: Option<Place>,
}

impl From<TargetOptions> for Target {
    fn from(TargetOptions { member, group, control, .. }: TargetOptions) -> Self {
        Self { control: control.unwrap_or_default(), member, group }
    }
}
