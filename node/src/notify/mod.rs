//! `--notify`: a command that gets each new message which calls this member, so that a pager can be attached.

mod command;
mod people;
mod record;
mod replay;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::thread;
use std::time::{Duration, Instant};

use folkmoot::internal::{EarlyEvents, Seen};
use folkmoot::mention::Callee;
use folkmoot::{
    Annotation, Event, FindingKind, HistoryError, Message, MessageId, Node, Person, Post, Query, Reaction, Update,
    Updates, runtime,
};
use futures::channel::mpsc::{UnboundedSender, unbounded};
use futures::{StreamExt as _, stream};

use self::command::{LOSS_MEMORY, PageCommand};
pub(crate) use self::people::PersonPager;
use self::record::{Record, is_recent};
use self::replay::{behind_reactions, catch_up};
use crate::command::json::EventLines;
use crate::display::concerns;
use crate::process::exit::Failure;

/// The most calls that wait in each queue.
const MAX_WAITING: usize = 1024;

/// How long a run holds up its queue. Its calls keep their order unless the command is slower than this, or fails.
const HEAD_START: Duration = Duration::from_secs(1);

/// The most runs for one call.
const MAX_RUNS: u32 = 4;

/// The pause before a call's second run. Each further one is five times as long, to outlast a push service's restart.
const RETRY_PAUSE: Duration = Duration::from_secs(2);

/// The time in which a restarted member that has caught up shows its earlier messages. No event says that there are none.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(5);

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
    is_retracted: AtomicBool,
    /// The earlier versions of its message.
    replaces: Vec<MessageId>,
    /// Held during each run for any version, so that a correction learns whether an earlier one was paged.
    running: Arc<Mutex<()>>,
}

/// The public calls that wait or run.
#[derive(Default)]
struct Unfinished(BTreeMap<MessageId, Weak<Call>>);

impl Unfinished {
    /// Creates the call for an update, with `line` as the command's input.
    fn add(&mut self, update: &Update, line: String) -> Arc<Call> {
        let (id, replaces) = match update {
            Update::Event(Event::Message(message)) => (Some(message.id), Vec::new()),
            Update::Annotated(message, annotation) => (Some(message.id), annotation.replaces.clone()),
            _ => (None, Vec::new()),
        };
        let earlier = replaces.iter().find_map(|id| self.0.get(id)?.upgrade());
        let running = earlier.map(|call| call.running.clone()).unwrap_or_default();
        let call = Arc::new(Call { id, line, is_retracted: AtomicBool::new(false), replaces, running });
        self.0.retain(|_, call| call.strong_count() > 0);
        self.0.extend(id.map(|id| (id, Arc::downgrade(&call))));
        call
    }

    fn retract(&self, id: MessageId) {
        if let Some(call) = self.0.get(&id).and_then(Weak::upgrade) {
            call.is_retracted.store(true, Ordering::Relaxed);
        }
    }
}

/// The calls that wait. Hooks have a queue of their own, so that a storm neither delays nor displaces a person's call.
struct Queues {
    people: SyncSender<Arc<Call>>,
    hooks: SyncSender<Arc<Call>>,
}

impl Queues {
    fn of(&self, call: &Update) -> &SyncSender<Arc<Call>> {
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
    let record = Record::open(data_dir).map_err(Failure::no_thread)?;
    let pager = Arc::new(Pager { command: PageCommand::new("--notify", command, node), record: record.clone() });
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
    updates: Updates,
    node: Node,
    mut callee: Callee,
    stored: Option<Seen>,
    record: Record,
    queues: Queues,
) {
    let mut unfinished = Unfinished::default();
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
    let (recovered, buried) = unbounded();
    let mut updates = stream::select(updates.map(Some).chain(stream::iter([None])), buried.map(Some));
    while let Some(Some(update)) = updates.next().await {
        if let Update::Event(Event::Message(oldest)) | Update::Annotated(oldest, _) = &update
            && oldest.earlier
            && let Some((stored, unsettled)) = unchecked.take()
        {
            has_replayed.store(true, Ordering::Relaxed);
            if was_missed(oldest, &stored) || !unsettled.is_empty() {
                runtime::spawn_on_event_loop(close_gap(node.clone(), oldest.id, stored, unsettled, recovered.clone()));
            }
        }
        match &update {
            Update::Event(Event::Lagged { events }) => report_loss(&format!("missed {events} events in a flood")),
            Update::Event(Event::Skipped { lines }) | Update::Omitted(lines) => {
                report_loss(&format!("may have missed calls among {lines} messages that this member has not shown"));
            }
            Update::Retracted(id) => {
                record.cancel(*id);
                unfinished.retract(*id);
            }
            Update::Event(event) | Update::Moving(event) => callee.handle_event(event),
            _ => {}
        }
        if is_call(&update, [&callee, &original], &node, stored.as_ref(), &record).await
            && let Some(line) = EventLines::new(0, Some(callee.clone()), &node).of_update(&update).next()
        {
            let call = unfinished.add(&update, line + "\n");
            if let Update::Event(Event::Message(message)) | Update::Annotated(message, _) = &update {
                record.add(message);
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
    let (message, annotation) = match update {
        Update::Event(Event::Private(private)) => return private.from_id != node.id(),
        Update::Event(Event::Message(message)) => (message, &Annotation::default()),
        Update::Annotated(message, annotation) => (message, &**annotation),
        _ => return false,
    };
    let is_due = |stored: &Seen| record.is_due(message).unwrap_or_else(|| was_missed(message, stored));
    if (message.earlier && !stored.is_some_and(is_due)) || message.from_id == node.id() {
        return false;
    }
    if Reaction::of(&message.text, annotation).is_some() || !calls(message, annotation, callees, node).await {
        return false;
    }
    // The record forgets old calls, so their texts must tell.
    for id in &annotation.replaces {
        if let Ok(Some(earlier)) = node.archive().find_as_sent(*id).await
            && !is_recent(earlier.message.sent_at.as_millis())
            && calls(&earlier.message, annotation, callees, node).await
        {
            return false;
        }
    }
    true
}

async fn calls(message: &Message, annotation: &Annotation, callees: [&Callee; 2], node: &Node) -> bool {
    match annotation.reply_to {
        _ if callees.iter().any(|callee| callee.is_mentioned(message)) => true,
        Some(id) => matches!(node.archive().find(id).await, Ok(Some(post)) if post.line.message.from_id == node.id()),
        None => false,
    }
}

/// Returns true if an earlier message is recent, and not among those that the member's last run has `stored`.
fn was_missed(message: &Message, stored: &Seen) -> bool {
    is_recent(message.sent_at.as_millis()) && !stored.contains(message.id)
}

/// Recovers the messages that reactions have pushed out before the `oldest` that a restarted member shows. Reports a loss
/// if missed messages or `unsettled` calls precede those too.
async fn close_gap(
    node: Node,
    oldest: MessageId,
    stored: Seen,
    unsettled: Vec<MessageId>,
    recovered: UnboundedSender<Update>,
) {
    let mut buried = behind_reactions(&node).await.unwrap_or_default();
    let shown_from = node.archive().find_as_sent(oldest).await.ok().flatten().and_then(|line| line.index);
    buried.retain(|post| post.line.index.is_some() && post.line.index < shown_from);
    let oldest = buried.first().map_or(oldest, |post| post.line.message.id);
    for Post { line, annotation, .. } in buried {
        let _ =
            recovered.unbounded_send(Update::Annotated(Message { earlier: true, ..line.message }, annotation.into()));
    }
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
    command: PageCommand,
    record: Record,
}

impl Pager {
    fn start_queue(self: Arc<Self>) -> Result<SyncSender<Arc<Call>>, Failure> {
        let (calls, waiting) = mpsc::sync_channel(MAX_WAITING);
        thread::Builder::new().name("notify".into()).spawn(move || self.serve(&waiting)).map_err(Failure::no_thread)?;
        Ok(calls)
    }

    fn serve(self: Arc<Self>, waiting: &Receiver<Arc<Call>>) {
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

    /// Runs the command once, unless an earlier version was paged. Returns its failure.
    fn run(&self, call: &Call) -> Option<String> {
        let _running = call.running.lock().unwrap_or_else(PoisonError::into_inner);
        let is_paged = call.replaces.iter().any(|id| self.record.is_paged(*id));
        let failure = if is_paged { None } else { self.command.run(call.line.clone()) };
        if let Some(id) = call.id.filter(|_| failure.is_none()) {
            self.record.settle(id);
        }
        failure
    }

    /// Runs the command until it succeeds, or the call is lost or retracted.
    fn page(&self, call: &Call) {
        for run in 1..=MAX_RUNS {
            if call.is_retracted.load(Ordering::Relaxed) {
                // Only a success shows that the command works again.
                unpaged().under_way -= 1;
                return;
            }
            match self.run(call) {
                None => break,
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
}
