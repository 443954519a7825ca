//! The life of a member as all front ends share it: join the group, show events, act on input, and leave.
//!
//! The console, the JSON interface and a headless service differ only in how they show events and read input, which is
//! the trait [`FrontEnd`]. [`admit()`] starts the member, and [`run()`] is the loop that drives a front end until the
//! member has left.
//!
//! The loop shows the events that are ready before it reads input or shows an answer. So a person who changes their
//! name hears of the change before the reply, and a fast script cannot fill the queue of events with its own commands.
//!
//! Leaving has a deadline, [`LEAVING`], so that a peer that hangs cannot keep the process alive. Open commands get a
//! part of that time to finish, and a further signal cuts the wait short.

pub(crate) mod client_limit;
pub(crate) mod tasks;

use std::any::Any;
use std::path::PathBuf;
use std::pin::{Pin, pin};
use std::time::{Duration, Instant};

use folkmoot::internal::Timer;
use folkmoot::mention::Callee;
use folkmoot::{Address, ByeReason, Event, Events, Node, StartError, Update, Updates};
use futures::future::{self, Either, LocalBoxFuture, select};
use futures::stream::{BoxStream, Fuse, FusedStream as _};
use futures::{FutureExt as _, StreamExt as _, select};
use transport::runtime::{sleep_until, timeout};

use crate::logs;
use crate::logs::diagnostics;
use crate::process::exit::{ExitReason, Failure};
use crate::process::signals::Signals;
use crate::session::tasks::Tasks;
use crate::settings::Wanted;
use crate::stdio::stdin::Input;
use crate::stdio::stdout::{Output, OutputError};

const LOG_TARGET: &str = "node::cli::session";

/// The usual limit for leaving, whatever the others do: 2 s, less the time for ending the process.
const LEAVING: Duration = Duration::from_millis(1900);

/// The part of that time for open questions: `printf '@members\n' | node` gets its answer.
const LAST_ANSWERS: Duration = Duration::from_secs(1);

/// The part of that time for [`FrontEnd::prepare_to_leave`].
const PREPARING: Duration = Duration::from_millis(400);

/// The longest wait for the first events, before the session acts on input. They are the member's own arrival and the
/// leader, and come with the admission. So this bounds a fault only.
const GREETING: Duration = Duration::from_secs(1);

/// The time that an unwanted member waits for an admission that may be on its way.
const JUST_ADMITTED: Duration = Duration::from_millis(100);

/// The least time for writing the last lines.
const LAST_LINES: Duration = Duration::from_millis(100);

/// Starts a member. A front end is handed this function, so that it need not know the others that start with it.
pub(crate) type Start = fn(Wanted) -> LocalBoxFuture<'static, Result<Member, Failure>>;

/// A member that the group admitted.
pub(crate) struct Member {
    pub(crate) node: Node,
    pub(crate) events: Events,
    /// The member as its first event finds it.
    pub(crate) callee: Callee,
    /// The path of its control socket.
    pub(crate) socket: Option<PathBuf>,
    /// What `folkmoot open` has done, if that started the member.
    pub(crate) opened: Option<Opened>,
    /// What runs beside the session until this is dropped.
    pub(crate) services: Box<dyn Any>,
}

impl Member {
    /// Returns true if nobody else has the group's secret yet, so that the user needs an invitation to pass on.
    pub(crate) fn has_new_secret(&self) -> bool {
        matches!(self.opened, Some(Opened::Created | Opened::WithNewSecret))
    }
}

/// The outcomes of `folkmoot open`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Opened {
    Created,
    Joined,
    Resumed,
    WithNewSecret,
    Rejoined,
}

/// An interface that shows a member to somebody.
pub(crate) trait FrontEnd {
    /// Shows an update.
    fn show(&mut self, update: Update);

    /// Returns the time for the next call of [`FrontEnd::handle_timeout`]. An earlier call changes nothing.
    fn poll_timeout(&self) -> Option<Instant> {
        None
    }

    /// Shows lines that are due without an event.
    fn handle_timeout(&mut self, _: Instant) {}

    /// Drives the interface's own work, until it has shown a result. Whatever else happens cancels the call.
    fn work(&mut self) -> impl Future<Output = ()> {
        future::pending()
    }

    /// Acts on input. Work that may take long goes to `tasks`.
    fn act(&mut self, input: Input, tasks: &mut Tasks) -> impl Future<Output = Option<ExitReason>>;

    /// Takes the last chance to ask the member something, or to write to its data directory.
    fn prepare_to_leave(&mut self) -> impl Future<Output = ()> {
        future::ready(())
    }

    /// Shows that the session is over. Nothing follows.
    fn bye(&mut self, why: &ExitReason);
}

/// The time after which the program names the members that it looks for.
const SILENCE: Duration = Duration::from_millis(500);

/// Joins the group, or founds one. Returns `None` after a signal, or if the reader of the output has gone.
pub(crate) async fn admit(
    start: Start,
    wanted: Wanted,
    signals: &mut Signals,
    output: &Output,
) -> Result<Option<Member>, Failure> {
    let sought = wanted.builder.config.leaders.iter().map(Address::as_str).collect::<Vec<_>>().join(", ");
    let mut starting = pin!(start(wanted).fuse());
    let mut silence = pin!(sleep_until(Instant::now() + SILENCE).fuse());
    let unwanted = loop {
        select! {
            started = starting => return Ok(Some(started?)),
            () = signals.next() => break ExitReason::Signal,
            trouble = output.trouble() => break ExitReason::Output(trouble),
            () = silence => if !sought.is_empty() {
                diagnostics::tell(&format!("looking for {sought} ..."));
            },
        }
    };
    // The group may have admitted the member in this very moment. Then it says goodbye.
    if let Some(Ok(member)) = timeout(JUST_ADMITTED, starting).await {
        member.node.leave().await;
    }
    fate_of(&unwanted).map(|()| None)
}

/// Runs an admitted member until it has left. The session reads `input` only from here on.
///
/// # Errors
///
/// The member left although nobody asked it to.
pub(crate) async fn run(
    Member { node, events, services: _services, .. }: Member,
    input: BoxStream<'static, Input>,
    mut signals: Signals,
    output: Output,
    face: &mut impl FrontEnd,
) -> Result<(), Failure> {
    let events = Box::pin(events.updates()).fuse();
    let disk = node.status().await.ok().and_then(|status| status.details.disk);
    let mut session = Running { node, events, input: input.fuse(), output, tasks: Tasks::default() };
    let why = session.talk(&mut signals, face).await;
    tracing::info!(target: LOG_TARGET, ?why, "leaving");
    session.leave(&why, &mut signals, face).await;
    fate_of(&why).map_err(|failure| match disk {
        Some(disk) if matches!(failure, Failure::Fault) && disk.path.join("damaged").exists() => Failure::Directory(format!(
            "the data directory {} is damaged: the next start moves it aside, and the one after that makes a new member",
            disk.path.display()
        )),
        _ => failure,
    })
}

/// Returns an error if leaving for this reason is a failure.
fn fate_of(why: &ExitReason) -> Result<(), Failure> {
    match why {
        ExitReason::Asked | ExitReason::EndOfInput | ExitReason::Signal | ExitReason::Output(OutputError::Closed) => {
            Ok(())
        }
        ExitReason::Output(trouble) => Err(Failure::Output(trouble.clone())),
        ExitReason::IdInUse => Err(StartError::IdInUse.into()),
        ExitReason::Removed => Err(StartError::Removed.into()),
        ExitReason::Fault => Err(Failure::Fault),
    }
}

struct Running {
    node: Node,
    events: Fuse<Pin<Box<Updates>>>,
    input: Fuse<BoxStream<'static, Input>>,
    output: Output,
    tasks: Tasks,
}

impl Running {
    /// Shows events and acts on input, until there is a reason to leave.
    async fn talk(&mut self, signals: &mut Signals, face: &mut impl FrontEnd) -> ExitReason {
        match select(pin!(timeout(GREETING, self.greet(face))), signals.next()).await {
            Either::Left((Some(Some(why)), _)) => return why,
            Either::Left(_) => {}
            Either::Right(_) => return ExitReason::Signal,
        }
        let mut timer = Timer::default();
        let mut due = None;
        loop {
            // Events that are there come first. Each command may add some, and the mailbox must not fill up.
            if let Some(why) = self.catch_up_until(signals, face).await {
                return why;
            }
            // A later deadline leaves the timer as it is. Ringing once too early costs less than a timer for every line.
            due = due.into_iter().chain(face.poll_timeout()).min();
            let input = select! {
                () = timer.until(due).fuse() => {
                    due = None;
                    face.handle_timeout(Instant::now());
                    continue;
                }
                event = self.events.next() => match happen(event, face) {
                    Some(why) => return why,
                    None => continue,
                },
                answer = self.tasks.next() => {
                    let departure = self.catch_up_until(signals, face).await;
                    answer();
                    match departure {
                        Some(why) => return why,
                        None => continue,
                    }
                }
                () = face.work().fuse() => continue,
                () = signals.next() => return ExitReason::Signal,
                trouble = self.output.trouble() => return ExitReason::Output(trouble),
                input = self.input.select_next_some() => input,
            };
            let acting = pin!(face.act(input, &mut self.tasks));
            match select(acting, signals.next()).await {
                Either::Left((None, _)) => {}
                Either::Left((Some(why), _)) => return why,
                Either::Right(_) => return ExitReason::Signal,
            }
        }
    }

    /// Shows the events that are there already. If one ends the membership, returns the reason.
    async fn catch_up(&mut self, face: &mut impl FrontEnd) -> Option<ExitReason> {
        self.output.pace().await;
        for event in self.events.get_mut().all_ready() {
            if let Some(why) = happen(Some(event), face) {
                return Some(why);
            }
            self.output.pace().await;
        }
        None
    }

    /// Does the same, unless a signal comes while the output is slow.
    async fn catch_up_until(&mut self, signals: &mut Signals, face: &mut impl FrontEnd) -> Option<ExitReason> {
        match select(pin!(self.catch_up(face)), signals.next()).await {
            Either::Left((why, _)) => why,
            Either::Right(_) => Some(ExitReason::Signal),
        }
    }

    /// Shows the first events, up to the one about the leader.
    async fn greet(&mut self, face: &mut impl FrontEnd) -> Option<ExitReason> {
        loop {
            let event = self.events.next().await;
            let last = matches!(event, Some(Update::Event(Event::Leader(_))));
            let departure = happen(event, face);
            if last || departure.is_some() {
                return departure;
            }
        }
    }

    /// Leaves the group within [`LEAVING`], unless a spare is taking this voter's seat or a once-key waits for the disk.
    /// Another signal ends the wait at once.
    async fn leave(mut self, why: &ExitReason, signals: &mut Signals, face: &mut impl FrontEnd) {
        let deadline = Instant::now() + LEAVING;
        let left = || deadline.saturating_duration_since(Instant::now());
        let polite = matches!(why, ExitReason::Asked | ExitReason::EndOfInput);
        let parting = async {
            if polite {
                let _ = timeout(LAST_ANSWERS, self.answer(face)).await;
            }
            let _ = timeout(PREPARING, face.prepare_to_leave()).await;
            if timeout(left(), self.part(face)).await.is_none() {
                // The goodbye can begin only when the seat has changed hands.
                let for_seat = self.node.jobs().seat_delay().map_or(Duration::ZERO, |delay| delay + LEAVING);
                let _ = timeout(for_seat + self.node.jobs().exit_delay(), self.part(face)).await;
            }
        };
        let hurry = matches!(select(pin!(parting), signals.next()).await, Either::Right(_));
        face.bye(why);
        if !matches!(why, ExitReason::Output(_)) {
            let limit = if hurry { LAST_LINES } else { left().max(LAST_LINES) };
            let _ = timeout(limit, self.output.written()).await;
        }
    }

    /// Waits for the answers to open questions.
    async fn answer(&mut self, face: &mut impl FrontEnd) {
        while !self.tasks.is_empty() && !self.events.is_terminated() {
            select! {
                answer = self.tasks.next() => {
                    self.catch_up(face).await;
                    answer();
                }
                event = self.events.next() => _ = happen(event, face),
            }
        }
    }

    /// Says goodbye, and shows events until the last one. Ctrl-C at an open prompt ends the wait.
    async fn part(&mut self, face: &mut impl FrontEnd) {
        let node = self.node.clone();
        let mut leaving = pin!(node.leave().fuse());
        while !self.events.is_terminated() {
            select! {
                () = leaving => {}
                answer = self.tasks.next() => {
                    self.catch_up(face).await;
                    answer();
                }
                event = self.events.next() => _ = happen(event, face),
                input = self.input.select_next_some() => if input == Input::Interrupted { return },
            }
        }
    }
}

/// Shows an event, and writes it to the log. If it ends the membership, returns the reason instead: [`FrontEnd::bye`]
/// shows the departure.
fn happen(update: Option<Update>, face: &mut impl FrontEnd) -> Option<ExitReason> {
    update.iter().filter_map(Update::event).for_each(|event| logs::note(&event));
    match update {
        Some(Update::Event(Event::Bye(ByeReason::Left))) => Some(ExitReason::Asked),
        Some(Update::Event(Event::Bye(ByeReason::IdInUse))) => Some(ExitReason::IdInUse),
        Some(Update::Event(Event::Bye(ByeReason::Removed))) => Some(ExitReason::Removed),
        Some(Update::Event(Event::Bye(ByeReason::Fault))) | None => Some(ExitReason::Fault),
        Some(update) => {
            face.show(update);
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use folkmoot::Config;
    use futures::stream;
    use transport::runtime::block_on;

    use super::*;
    use crate::command::Command;

    /// An interface that notes the kinds of what it shows.
    #[derive(Clone, Default)]
    struct Notes(Arc<Mutex<Vec<&'static str>>>);

    impl Notes {
        fn add(&self, kind: &'static str) {
            self.0.lock().unwrap().push(kind);
        }
    }

    impl FrontEnd for Notes {
        fn show(&mut self, update: Update) {
            match update.into_event() {
                Some(Event::Renamed { .. }) => self.add("renamed"),
                Some(Event::Private(_)) => self.add("private"),
                Some(Event::Message(_)) => self.add("message"),
                _ => {}
            }
        }

        async fn act(&mut self, _: Input, _: &mut Tasks) -> Option<ExitReason> {
            None
        }

        fn bye(&mut self, _: &ExitReason) {}
    }

    /// Carries out commands for a member that is alone. Returns the kinds of the events and replies.
    fn shown(commands: impl IntoIterator<Item = Command>) -> Vec<&'static str> {
        block_on(async {
            let (node, events) = Node::start(Config::new("alice".parse().unwrap())).await.unwrap();
            let (input, mut notes) = (stream::pending().boxed().fuse(), Notes::default());
            let (events, output) = (Box::pin(events.updates()).fuse(), Output::nowhere());
            let mut session = Running { node: node.clone(), events, input, output, tasks: Tasks::default() };
            for command in commands {
                let answers = notes.clone();
                session.tasks.carry_out(command.into(), &node, 0, move |_| answers.add("reply")).await;
            }
            session.answer(&mut notes).await;
            session.catch_up(&mut notes).await;
            node.leave().await;
            notes.0.lock().unwrap().clone()
        })
    }

    #[test]
    fn who_has_another_name_hears_so_before_the_reply() {
        for _ in 0..10 {
            assert_eq!(shown([Command::Nick { name: "al".into() }]), ["renamed", "reply"]);
        }
    }

    #[test]
    fn a_command_that_waits_begins_before_the_next_one() {
        let msg = Command::Msg { to: "alice".into(), text: "Hi".into(), may_wait: false, key: None, written_at: None };
        let shown = shown([msg, Command::say("Hi")]);
        let events: Vec<_> = shown.into_iter().filter(|kind| *kind != "reply").collect();
        assert_eq!(events, ["private", "message"]);
    }
}
