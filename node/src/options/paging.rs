//! The options for paging people.
//!
//! To page somebody is to notify them outside the chat, usually on their phone. The member does that by running a shell
//! command of the operator's, for example when an alert mentions `@ana`. Repeats and a fallback person would do nothing
//! without such a command, so those options are refused without one.

use std::ops::RangeInclusive;
use std::time::Duration;

use folkmoot::Name;
use folkmoot::text::quote;
use structopt::StructOpt;

use super::values::command;
use crate::display::clock::duration;
use crate::process::exit::Failure;
use crate::settings::Wanted;

/// After four hours, a sender's own repeat counts as a new outage.
const REPEAT_INTERVALS: RangeInclusive<Duration> = Duration::from_secs(1)..=Duration::from_secs(4 * 3600);

#[derive(StructOpt, Debug)]
pub(super) struct PagingOptions {
    /// A shell command that gets each live message which calls this member, as JSON on stdin [default: none]
    #[structopt(long, value_name = "CMD", parse(try_from_str = command))]
    notify: Option<String>,

    /// The same for each call that an account has not read after 10 s, with its name in FOLKMOOT_PERSON [default: none]
    #[structopt(long, value_name = "CMD", parse(try_from_str = command))]
    notify_person: Option<String>,

    /// Page an alert again this often until it is taken or ends, and bundle storms [default: one page for each call]
    #[structopt(long, value_name = "DURATION", parse(try_from_str = interval))]
    notify_repeat: Option<Duration>,

    /// Also page this account with each repeat, and at once if an alert calls nobody who exists [default: none]
    #[structopt(long, value_name = "NAME", parse(try_from_str = account))]
    notify_fallback: Option<Name>,
}

impl PagingOptions {
    pub(super) fn apply(self, wanted: &mut Wanted) -> Result<(), Failure> {
        if self.notify_person.is_none() && self.notify_fallback.is_some() {
            return Err(Failure::Arguments("--notify-fallback needs --notify-person, which pages accounts".into()));
        }
        if self.notify_person.is_none() && self.notify.is_none() && self.notify_repeat.is_some() {
            return Err(Failure::Arguments("--notify-repeat needs a command: add --notify-person or --notify".into()));
        }
        wanted.notify = self.notify;
        wanted.notify_person = self.notify_person;
        wanted.builder.extras.paging.repeat = self.notify_repeat;
        wanted.builder.extras.paging.fallback = self.notify_fallback;
        Ok(())
    }
}

fn interval(text: &str) -> Result<Duration, String> {
    let interval = duration(text).filter(|interval| REPEAT_INTERVALS.contains(interval));
    interval.ok_or_else(|| format!("`{}` is not a time from 1s to 4h: write it like 90s or 5min", quote(text)))
}

fn account(text: &str) -> Result<Name, String> {
    if text.contains(',') {
        return Err(format!("`{}` names several accounts, but there is only one fallback: choose one", quote(text)));
    }
    text.trim_start_matches('@')
        .parse()
        .map_err(|why| format!("`{}` is not the name of an account: {why}", quote(text)))
}
