//! `--notify`: a command that gets each new message which calls this member, so that a pager can be attached.

mod record;

use std::collections::BTreeMap;
use std::io::{self, Read as _, Write as _};
use std::path::Path;
use std::process::{Child, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use folkmoot::internal::{EarlyEvents, Seen};
use folkmoot::mention::Callee;
use folkmoot::text::escape;
use folkmoot::{Event, FindingKind, HistoryError, Message, MessageId, Node, Person, Query, Update, Updates, runtime};
use futures::StreamExt as _;

use self::record::{Record, is_recent};
use crate::command::json::EventLines;
use crate::display::concerns;
use crate::platform;
use crate::process::exit::Failure;

const LOG_TARGET: &str = "node::cli::notify";

/// The most calls that wait in each queue.
const MAX_WAITING: usize = 1024;

/// How long a run holds up its queue. Its calls keep their order unless the command is slower than this, or fails.
const HEAD_START: Duration = Duration::from_secs(1);

/// The time after which a run is killed. With [`HEAD_START`], it bounds the runs at once.
const RUN_TIMEOUT: Duration = Duration::from_secs(30);

/// The most runs for one call.
const MAX_RUNS: u32 = 4;

/// The pause before a call's second run. Each further one is five times as long, to outlast a push service's restart.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// The least time for which `doctor` reports a lost call, however well later ones go.
const LOSS_MEMORY: Duration = Duration::from_secs(3600);

/// The time between two looks at a run, or at a history that catches up.
const LOOK_INTERVAL: Duration = Duration::from_millis(10);

/// The time in which a restarted member that has caught up shows its earlier messages. No event says that there are none.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(5);

/// The most bytes of a run's stderr that go to the log.
const MAX_OUTPUT: u64 = 512;

/// One process has one pager.
static UNPAGED: Mutex<Unpaged> = Mutex::new(Unpaged { under_way: 0, lost_at: None });

/// The calls that keep another's success from ending the finding.
struct Unpaged {
    /// The calls that wait, run or await another run.
    under_way: usize,
    lost_at: Option<Instant>,
}

struct Call {
    /// `None` for a private message, which no restart shows again.
    id: Option<MessageId>,
    /// The command's input.
    line: String,
    is_retracted: Arc<AtomicBool>,
}

/// The calls that wait. Hooks have a queue of their own, so that a storm neither delays nor displaces a person's call.
struct Queues {
    people: SyncSender<Call>,
    hooks: SyncSender<Call>,
}

impl Queues {
    fn of(&self, call: &Update) -> &SyncSender<Call> {
        match call.event().as_deref() {
            Some(Event::Message(message)) if Person::of(message.from_id) == Person::HOOK => &self.hooks,
            _ => &self.people,
        }
    }
}

/// Runs a shell command for each call among some events.
///
/// # Errors
///
/// The system gives no thread.
pub(crate) fn start(
    command: String,
    (events, stored): EarlyEvents,
    node: &Node,
    callee: Callee,
    data_dir: Option<&Path>,
) -> Result<(), Failure> {
    let variables = [("FOLKMOOT_NAME", node.name().to_string()), ("FOLKMOOT_GROUP", node.group().into())];
    let record = Record::open(data_dir).map_err(Failure::no_thread)?;
    let pager = Arc::new(Pager { command, variables, record: record.clone() });
    let queues = Queues { people: pager.clone().start_queue()?, hooks: pager.start_queue()? };
    runtime::spawn_on_event_loop(follow(events.updates(), node.clone(), callee, stored, record, queues));
    Ok(())
}

/// Warns of the calls that are unfinished at the end of the process.
pub(crate) fn finish() {
    let count = unpaged().under_way;
    if count > 0 {
        report(&format!("may miss {count} of its calls, because this member is stopping"));
    }
}

async fn follow(
    mut updates: Updates,
    node: Node,
    mut callee: Callee,
    stored: Option<Seen>,
    record: Record,
    queues: Queues,
) {
    let mut unfinished = BTreeMap::<MessageId, Arc<AtomicBool>>::new();
    let mut unchecked = stored.clone().map(|stored| (stored, record.unsettled()));
    let has_replayed = Arc::new(AtomicBool::new(false));
    runtime::spawn_on_event_loop(report_empty_replay(
        node.clone(),
        record.unsettled(),
        record.clone(),
        has_replayed.clone(),
    ));
    // Alert rules go on naming `bob` after a clash has made him `bob-2`. Only `callee` knows what `@all` means.
    let original = Callee::new(node.id(), callee.name().clone(), |_| true);
    while let Some(update) = updates.next().await {
        if let Update::Event(Event::Message(oldest)) | Update::Annotated(oldest, _) = &update
            && oldest.earlier
            && let Some((stored, unsettled)) = unchecked.take()
        {
            has_replayed.store(true, Ordering::Relaxed);
            if was_missed(oldest, &stored) || !unsettled.is_empty() {
                runtime::spawn_on_event_loop(report_gap(node.clone(), oldest.id, stored, unsettled));
            }
        }
        match &update {
            Update::Event(Event::Lagged { events }) => report_loss(&format!("missed {events} events in a flood")),
            Update::Event(Event::Skipped { lines }) | Update::Omitted(lines) => {
                report_loss(&format!("may have missed calls among {lines} messages that this member has not shown"));
            }
            Update::Retracted(id) => {
                record.settle(*id);
                if let Some(is_retracted) = unfinished.get(id) {
                    is_retracted.store(true, Ordering::Relaxed);
                }
            }
            Update::Event(event) | Update::Moving(event) => callee.handle_event(event),
            _ => {}
        }
        if is_call(&update, [&callee, &original], &node, stored.as_ref(), &record).await
            && let Some(line) = EventLines::new(0, callee.clone()).of_update(&update).next()
        {
            let mut call = Call { id: None, line: line + "\n", is_retracted: Arc::default() };
            if let Update::Event(Event::Message(message)) | Update::Annotated(message, _) = &update {
                call.id = Some(message.id);
                record.add(message);
                unfinished.retain(|_, flag| Arc::strong_count(flag) > 1);
                unfinished.insert(message.id, call.is_retracted.clone());
            }
            unpaged().under_way += 1;
            if queues.of(&update).try_send(call).is_err() {
                unpaged().under_way -= 1;
                report_loss(&format!("is {MAX_WAITING} calls behind, and missed one"));
            }
        }
    }
}

/// Returns true for a live or unpaged message that mentions the member, replies to it, or is for it alone.
async fn is_call(update: &Update, callees: [&Callee; 2], node: &Node, stored: Option<&Seen>, record: &Record) -> bool {
    let (message, reply_to) = match update {
        Update::Event(Event::Private(private)) => return private.from_id != node.id(),
        Update::Event(Event::Message(message)) => (message, None),
        Update::Annotated(message, annotation) => (message, annotation.reply_to),
        _ => return false,
    };
    let is_due = |stored: &Seen| record.is_due(message).unwrap_or_else(|| was_missed(message, stored));
    if (message.earlier && !stored.is_some_and(is_due)) || message.from_id == node.id() {
        return false;
    }
    match reply_to {
        _ if callees.iter().any(|callee| callee.is_mentioned(message)) => true,
        Some(id) => matches!(node.archive().find(id).await, Ok(Some(post)) if post.line.message.from_id == node.id()),
        None => false,
    }
}

/// Returns true if an earlier message is recent, and not among those that the member's last run has `stored`.
fn was_missed(message: &Message, stored: &Seen) -> bool {
    is_recent(message.sent_at.as_millis()) && !stored.contains(message.id)
}

/// Reports a loss if missed messages or `unsettled` calls precede the `oldest` that a restarted member shows.
async fn report_gap(node: Node, oldest: MessageId, stored: Seen, unsettled: Vec<MessageId>) {
    catch_up(&node).await;
    if follows_missed(&node, oldest, &stored, unsettled).await.unwrap_or(true) {
        report_loss("may have missed calls, because too many messages arrived before this member restarted");
    }
}

/// Reports a loss if the last run left calls `unsettled`, and this one shows no earlier message to find a gap before.
async fn report_empty_replay(node: Node, unsettled: Vec<MessageId>, record: Record, has_replayed: Arc<AtomicBool>) {
    if unsettled.is_empty() {
        return;
    }
    catch_up(&node).await;
    runtime::sleep(REPLAY_TIMEOUT).await;
    if !has_replayed.load(Ordering::Relaxed) && record.unsettled().iter().any(|call| unsettled.contains(call)) {
        report_loss("may have missed calls that were unfinished when this member restarted");
    }
}

async fn catch_up(node: &Node) {
    while node.archive().is_catching_up().await {
        runtime::sleep(LOOK_INTERVAL).await;
    }
}

async fn follows_missed(
    node: &Node,
    id: MessageId,
    stored: &Seen,
    unsettled: Vec<MessageId>,
) -> Result<bool, HistoryError> {
    let Some(index) = node.archive().find(id).await?.and_then(|post| post.line.index) else { return Ok(false) };
    for call in unsettled {
        if node.archive().find(call).await?.and_then(|post| post.line.index).is_some_and(|at| at < index) {
            return Ok(true);
        }
    }
    let before = node.archive().posts(Query::Before(index, 1)).await?;
    Ok(before.posts.iter().any(|post| was_missed(&post.line.message, stored)))
}

/// Tells `doctor` and the log of a failure.
fn report(failure: &str) {
    concerns::set(FindingKind::NotifyFailed, Some(format!("the --notify command {failure}")));
}

fn report_loss(failure: &str) {
    unpaged().lost_at = Some(Instant::now());
    report(failure);
}

fn unpaged() -> MutexGuard<'static, Unpaged> {
    UNPAGED.lock().unwrap_or_else(PoisonError::into_inner)
}

struct Pager {
    command: String,
    variables: [(&'static str, String); 2],
    record: Record,
}

impl Pager {
    fn start_queue(self: Arc<Self>) -> Result<SyncSender<Call>, Failure> {
        let (calls, waiting) = mpsc::sync_channel::<Call>(MAX_WAITING);
        thread::Builder::new().name("notify".into()).spawn(move || self.serve(&waiting)).map_err(Failure::no_thread)?;
        Ok(calls)
    }

    fn serve(self: Arc<Self>, waiting: &Receiver<Call>) {
        for call in waiting {
            let (pager, (running, ended)) = (self.clone(), mpsc::channel::<()>());
            let run = move || {
                pager.page(&call);
                drop(running);
            };
            if let Err(error) = thread::Builder::new().name("notify".into()).spawn(run) {
                unpaged().under_way -= 1;
                report_loss(&format!("cannot run: {error}"));
            }
            let _ = ended.recv_timeout(HEAD_START);
        }
    }

    /// Runs the command until it succeeds, or the call is lost or retracted.
    fn page(&self, call: &Call) {
        for run in 1..=MAX_RUNS {
            if call.is_retracted.load(Ordering::Relaxed) {
                // Only a success shows that the command works again.
                unpaged().under_way -= 1;
                return;
            }
            match self.run(call.line.clone()).unwrap_or_else(|error| Some(format!("cannot run: {error}"))) {
                None => {
                    if let Some(id) = call.id {
                        self.record.settle(id);
                    }
                    break;
                }
                Some(failure) if run == MAX_RUNS => report_loss(&format!("{failure}, and missed a call")),
                Some(failure) => {
                    report(&failure);
                    thread::sleep(RETRY_PAUSE * 5_u32.pow(run - 1));
                }
            }
        }
        let mut calls = unpaged();
        calls.under_way -= 1;
        if calls.under_way == 0 && calls.lost_at.is_none_or(|at| at.elapsed() > LOSS_MEMORY) {
            concerns::set(FindingKind::NotifyFailed, None);
        }
    }

    /// Runs the command once. Returns how it has failed, if it has.
    fn run(&self, line: String) -> io::Result<Option<String>> {
        let mut shell = platform::process::shell(&self.command);
        shell.envs(self.variables.clone()).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        let mut child = shell.spawn()?;
        let (mut stdin, mut stderr) =
            (child.stdin.take().expect("it is piped"), child.stderr.take().expect("so is this"));
        let (said, output) = mpsc::channel();
        // A command need not read its input, and something that it starts may keep either pipe open.
        let talk = move || {
            drop(stdin.write_all(line.as_bytes()));
            drop(stdin);
            let mut start = Vec::new();
            let _ = stderr.by_ref().take(MAX_OUTPUT).read_to_end(&mut start);
            let _ = (said.send(start), io::copy(&mut stderr, &mut io::sink()));
        };
        let talking = thread::Builder::new().name("notify".into()).spawn(talk);
        let failure = wait(&mut child)?;
        let said = failure.as_ref().and_then(|_| output.recv_timeout(HEAD_START).ok()).unwrap_or_default();
        if !said.trim_ascii().is_empty() {
            tracing::warn!(
                target: LOG_TARGET,
                "the --notify command said: {}",
                escape(&String::from_utf8_lossy(said.trim_ascii()))
            );
        }
        talking.map(|_| failure)
    }
}

fn wait(child: &mut Child) -> io::Result<Option<String>> {
    let deadline = Instant::now() + RUN_TIMEOUT;
    while Instant::now() < deadline {
        if let Some(status) = child.try_wait()? {
            return Ok((!status.success()).then(|| format!("has failed ({status})")));
        }
        thread::sleep(LOOK_INTERVAL);
    }
    platform::job::kill_group(child.id());
    child.kill().and_then(|()| child.wait())?;
    Ok(Some(format!("was killed after {RUN_TIMEOUT:?}")))
}
