//! `--notify-person`: runs a command for each call that the member decides to page, and tells `doctor` of failures.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use async_channel::Receiver;
use folkmoot::internal::{Extras, PagerTask};
use folkmoot::{FindingKind, Node, Person, Update, runtime};
use member::Call;
use serde_json::json;

use super::command::{LOSS_MEMORY, PageCommand};
use super::replay::behind_reactions;
use crate::command::json::{EventLines, Object, line};
use crate::display::concerns;

/// The time between two looks for troubles that are over. A pager that is not first in turn may never run again.
const REVIEW_INTERVAL: Duration = Duration::from_secs(60);

pub(crate) struct PersonPager {
    command: String,
    tasks: Receiver<PagerTask>,
}

/// What has gone wrong. One person's page says nothing about another's, whose address the command may lack.
#[derive(Default)]
struct Troubles {
    failures: BTreeMap<Person, (Instant, String)>,
    lost_at: Option<Instant>,
}

impl PersonPager {
    /// Makes a member a pager, before it starts.
    pub(crate) fn attach(command: String, extras: &mut Extras) -> Self {
        let (sender, tasks) = async_channel::unbounded();
        extras.pager = Some(sender);
        Self { command, tasks }
    }

    pub(crate) fn start(self, node: &Node) {
        let command = PageCommand::new("--notify-person", self.command, node);
        let runner = Arc::new(Runner { node: node.clone(), command, troubles: Mutex::default() });
        runtime::spawn_on_event_loop(runner.clone().examine_buried());
        runtime::spawn_on_event_loop(async move {
            while let Ok(task) = runtime::timeout(REVIEW_INTERVAL, self.tasks.recv()).await.transpose() {
                match task {
                    Some(PagerTask::Page(call)) => runner.begin(&call),
                    Some(PagerTask::ReportLoss) => runner.report(|troubles| troubles.lost_at = Some(Instant::now())),
                    None => runner.report(|_| {}),
                }
            }
        });
    }
}

struct Runner {
    node: Node,
    command: PageCommand,
    troubles: Mutex<Troubles>,
}

impl Runner {
    /// Shows the member the earlier messages that reactions may have kept from it. It knows which calls it has had.
    async fn examine_buried(self: Arc<Self>) {
        let Ok(posts) = behind_reactions(&self.node).await else {
            return self.report(|troubles| troubles.lost_at = Some(Instant::now()));
        };
        for post in posts {
            let _ = self.node.examine_earlier(post).await;
        }
    }

    fn begin(self: &Arc<Self>, call: &Call) {
        let runner = self.clone();
        let own = call.clone();
        let run = move || {
            runner.finish(&own, runner.command.clone().for_person(&own.to).run(input(&own, &runner.node) + "\n"))
        };
        if let Err(error) = thread::Builder::new().name("notify".into()).spawn(run) {
            self.finish(call, Some(format!("cannot run: {error}")));
        }
    }

    fn finish(&self, call: &Call, failure: Option<String>) {
        self.node.report_paged(call.id, failure.is_none());
        self.report(|Troubles { failures, .. }| match failure {
            Some(failure) => {
                _ = failures.insert(call.id.person, (Instant::now(), format!("for {} {failure}", call.to)))
            }
            None => _ = failures.remove(&call.id.person),
        });
    }

    fn report(&self, change: impl FnOnce(&mut Troubles)) {
        let mut troubles = self.troubles.lock().unwrap_or_else(PoisonError::into_inner);
        change(&mut troubles);
        troubles.failures.retain(|_, (at, _)| at.elapsed() < LOSS_MEMORY);
        troubles.lost_at.take_if(|at| at.elapsed() > LOSS_MEMORY);
        let failure = troubles.failures.values().next().map(|(_, failure)| failure.as_str());
        let parts: Vec<_> = failure.into_iter().chain(troubles.lost_at.map(|_| "may have missed calls")).collect();
        let concern = (!parts.is_empty()).then(|| format!("the --notify-person command {}", parts.join(", and ")));
        concerns::set(FindingKind::PagingFailed, concern);
    }
}

/// Returns the event for the command's stdin.
fn input(call: &Call, node: &Node) -> String {
    match call.message() {
        Some((message, annotation)) => {
            EventLines::new(0, None, node).of_update(&Update::Annotated(message, annotation.into())).collect()
        }
        None => line("private", Object([("from", json!(call.from)), ("to", json!(call.to))])),
    }
}
