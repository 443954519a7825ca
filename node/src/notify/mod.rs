//! Runs the shell commands of `--notify` and `--notify-person`, which page people outside the chat, usually on a phone.
//!
//! Suppose that an alert mentions Ana. The member decides whether and when she is paged, but it does no I/O, so it
//! sends a task to this module. The command runs on a thread of its own, with the event as JSON on stdin, and the
//! member is told whether it has succeeded. `--notify` is for the person who runs this member, and `--notify-person`
//! for those who have accounts.
//!
//! The member needs the channel before it starts, and the commands need the started member. Hence the two steps,
//! [`Pager::attach()`] and [`Pager::start()`]. Failures are kept for `folkmoot doctor`, since a page that never arrives
//! is noticed by nobody.

mod command;
mod input;
mod record;
mod troubles;

use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_channel::Receiver;
use chat::call::Call;
use folkmoot::internal::{Extras, PagerTask};
use folkmoot::{Name, Node, runtime};
use transport::runtime::spawn_thread;

use self::command::{Failed, PageCommand};
use self::record::{Record, Unopened};
use self::troubles::Troubles;
use crate::command::test_page;
use crate::process::exit::Failure;

/// The time between two looks for troubles that are over. A pager that is not first in turn may never run again.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);

/// One process has one member.
static TROUBLES: Mutex<Troubles> = Mutex::new(Troubles::new());

/// The commands of a member that has not started yet.
pub(crate) struct Pager {
    owner: Option<(String, Unopened)>,
    accounts: Option<String>,
    tasks: Receiver<PagerTask>,
}

struct Commands {
    owner: Option<PageCommand>,
    accounts: Option<PageCommand>,
}

impl Pager {
    /// Makes a member page its `owner`, the `accounts` or both, if there is a command for them.
    pub(crate) fn attach(
        owner: Option<String>,
        accounts: Option<String>,
        data_dir: Option<&Path>,
        extras: &mut Extras,
    ) -> Option<Self> {
        owner.as_ref().or(accounts.as_ref())?;
        let (sender, tasks) = async_channel::unbounded();
        let owner = owner.map(|command| (command, Unopened::read(data_dir)));
        extras.pager = Some(sender);
        extras.pages_accounts = accounts.is_some();
        extras.paging.owner = owner.as_ref().map(|(_, record)| record.for_member());
        Some(Self { owner, accounts, tasks })
    }

    /// # Errors
    ///
    /// The system gives no thread.
    pub(crate) fn start(self, node: &Node) -> Result<(), Failure> {
        let (owner, record) = self.owner.unzip();
        let record = record.map(Unopened::open).transpose().map_err(Failure::no_thread)?;
        let commands = Arc::new(Commands {
            owner: owner.map(|command| PageCommand::new("--notify", command, node)),
            accounts: self.accounts.map(|command| PageCommand::new("--notify-person", command, node)),
        });
        let tested = commands.clone();
        test_page::set_runner(move |account, line| {
            let Failed { how, said } = tested.run(account, line, false)?;
            Some(if said.is_empty() { how } else { format!("{how}: {said}") })
        });
        runtime::spawn_on_event_loop(serve(self.tasks, commands, record, node.clone()));
        Ok(())
    }
}

/// Warns of the calls that are unfinished at the end of the process.
pub(crate) fn finish() {
    troubles().handle_exit();
}

async fn serve(tasks: Receiver<PagerTask>, commands: Arc<Commands>, record: Option<Record>, node: Node) {
    while let Ok(task) = runtime::timeout(REVIEW_INTERVAL, tasks.recv()).await.transpose() {
        match task {
            Some(PagerTask::Page(call)) => begin(&call, commands.clone(), &node),
            Some(PagerTask::ReportLoss) => troubles().handle_loss(),
            Some(PagerTask::Note(news)) => {
                troubles().handle_own_call(news);
                record.iter().for_each(|record| record.note(news));
            }
            None => {}
        }
        troubles().review(&node.lobby().guests());
    }
}

fn begin(call: &Call, commands: Arc<Commands>, node: &Node) {
    let run = {
        let call = call.clone();
        let node = node.clone();
        move || {
            let account = (!call.details.is_for_owner).then_some(&call.to);
            let failed = commands.run(account, input::of(&call, &node), call.details.private.is_some());
            end(&call, failed.map(|failed| failed.how), &node);
        }
    };
    if let Err(error) = spawn_thread("notify", run) {
        end(call, Some(format!("cannot run: {error}")), node);
    }
}

fn end(call: &Call, failure: Option<String>, node: &Node) {
    let has_succeeded = failure.is_none();
    troubles().handle_run(call, failure);
    node.devices().report_paged(call.id, has_succeeded);
}

impl Commands {
    /// Pages an account, or else the owner. Returns how that has failed, if it has.
    fn run(&self, account: Option<&Name>, line: String, has_private_text: bool) -> Option<Failed> {
        let command = match account {
            Some(name) => self.accounts.clone().map(|command| command.for_person(name)),
            None => self.owner.clone(),
        };
        command.map_or_else(
            || Some(test_page::NOT_SET.to_owned().into()),
            |command| command.run(line + "\n", has_private_text),
        )
    }
}

fn troubles() -> MutexGuard<'static, Troubles> {
    TROUBLES.lock().unwrap_or_else(PoisonError::into_inner)
}
