//! The options of a member that services rely on.
//!
//! A group that only chats lets its voters follow whoever is there. One that runs a job on its leader, or hands out
//! locks, must rather stop than split, and so is founded with a fixed number of voters, as in `--voters 3`. Most
//! options here need that. [`ServiceOptions::apply()`] notes the first such option that was given, so that the error
//! can name it. The doc comments of the fields are the program's help.

use std::time::Duration;

use folkmoot::{Builder, Keep, Tag};
use structopt::StructOpt;

use super::values::{check_command, keep, seconds, stopping_time, voters};
use crate::settings::CheckCommands;

// A doc comment here would replace the description of the whole program.
#[derive(StructOpt)]
pub(super) struct ServiceOptions {
    /// Keep exactly this many voters, 1, 3, 5 or 7, and stop rather than split. It needs --data-dir, and a --leader for
    /// each founder [default: none: the voters follow the members]
    #[structopt(long, value_name = "N", parse(try_from_str = voters))]
    pub(super) voters: Option<usize>,

    /// Join a group with --voters, but never become a voter or run its job. For the hosts of applications that only take
    /// locks or use --consul. It implies --join-only
    #[structopt(long)]
    pub(super) observer: bool,

    /// Give the group named locks. Every member with a --data-dir needs it, and --voters
    #[structopt(long)]
    locks: bool,

    /// Post failed runs and stalled work to the chat, once for the group. It needs --voters
    #[structopt(long)]
    announce: bool,

    /// Delete the oldest history beyond a size or an age, such as 100MiB or 30d. It needs --voters [default: keep
    /// everything]
    #[structopt(long, value_name = "SIZE|AGE", parse(try_from_str = keep))]
    keep: Option<Keep>,

    /// The time that the leader's work gets to stop after its lease has ended, in seconds. It needs --voters [default:
    /// 2 for `folkmoot run`, otherwise 0]
    #[structopt(long, value_name = "S", parse(try_from_str = stopping_time))]
    pub(super) stop_after: Option<Duration>,

    /// A shell command that says whether this member may lead and work. Three failures in a row bar it, until one success.
    /// It needs --voters
    #[structopt(long, value_name = "CMD", parse(try_from_str = check_command))]
    host_check: Option<String>,

    /// A shell command that says whether the running job is well. Three failures in a row move the job. They count after a
    /// first success, or after a minute. It needs --voters
    #[structopt(long, value_name = "CMD", parse(try_from_str = check_command))]
    job_check: Option<String>,

    /// The time between two checks, after which one that still runs is killed, in seconds [default: 2]
    #[structopt(long, value_name = "S", parse(try_from_str = seconds))]
    check_interval: Option<Duration>,

    /// Something that `members` and `leader` show about this member, such as http=10.0.0.5:80; may be repeated
    #[structopt(name = "tag", long, value_name = "KEY=VALUE", number_of_values = 1)]
    tags: Vec<Tag>,
}

impl ServiceOptions {
    pub(super) fn checks(&self) -> CheckCommands {
        CheckCommands { host: self.host_check.clone(), job: self.job_check.clone() }
    }

    pub(super) fn apply(self, builder: Builder) -> Builder {
        let builder = builder.announce(self.announce).observer(self.observer);
        let mut builder =
            self.tags.into_iter().fold(builder.voters(self.voters).keep(self.keep).locks(self.locks), Builder::tag);
        builder.extras.stopping = self.stop_after.unwrap_or_default();
        builder.extras.check_interval = self.check_interval;
        let needing_voters = [
            self.host_check.map(|_| "--host-check"),
            self.job_check.map(|_| "--job-check"),
            self.check_interval.map(|_| "--check-interval"),
            self.stop_after.map(|_| "--stop-after"),
        ];
        builder.extras.needs_voters = needing_voters.into_iter().flatten().next().or(builder.extras.needs_voters);
        builder
    }
}
