//! One client of a control socket: commands come in, answers and events go out.

use std::convert::Infallible;
use std::io;
use std::pin::pin;

use async_channel::Receiver;
use folkmoot::{Event, Node, Status, Update, Updates};
use futures::future::{Fuse, FusedFuture as _, LocalBoxFuture, pending};
use futures::io::BufReader;
use futures::{AsyncBufReadExt as _, AsyncWriteExt as _, FutureExt as _, StreamExt as _, select_biased};
use transport::runtime::{self, UnixStream};

use super::held::{self, Holdings};
use super::streams::{self, Piece, Transfer};
use crate::command::json::{EventLines, Request, failure, line};
use crate::command::text::{notices, rooms};
use crate::command::wire::Text;
use crate::command::{Command, CommandError};
use crate::display::announcement::{self, Reporter};
use crate::session::seats::{Seat, Seats};
use crate::stdio::stdin::{Input, Partial};
use crate::stdio::stdout::MAX_WAITING_BYTES;

/// The most clients that follow the events. Even if each keeps a second connection for its commands, as the Python client
/// does, they leave room for subcommands and cron jobs.
const MAX_FOLLOWERS: usize = 100;

/// The room for clients that stay connected.
pub(super) struct Places {
    pub(super) holders: Seats,
    followers: Seats,
}

impl Places {
    pub(super) fn new() -> Self {
        Self { holders: held::seats(), followers: Seats::new("the control socket", "followers", MAX_FOLLOWERS) }
    }
}

/// A client, and what it has not read yet.
pub(super) struct Client<'a> {
    node: &'a Node,
    stream: &'a UnixStream,
    input: BufReader<&'a UnixStream>,
    /// The beginning of the next line.
    partial: Partial,
    /// The answer to the last command, until it is there. The client's next command waits for it.
    answer: Fuse<LocalBoxFuture<'a, String>>,
    /// The events, if the client wants them.
    events: Option<(Updates, Form)>,
    follower_seat: Option<Seat>,
    holdings: Holdings,
    places: &'a Places,
    /// True if the end of the input cancels the last command, because that may take long.
    is_cancellable: bool,
    /// The last command, if it is a transfer.
    transfer: Option<Transfer>,
    unread: Vec<u8>,
}

/// The form of the events for one client.
enum Form {
    /// JSON, for a program.
    Fields(Box<EventLines>),
    /// The public conversation, for a person.
    Shown(Reporter),
}

/// Something from a client, or for it.
enum Happening {
    Written(usize),
    Answer(String),
    Piece(Piece),
    Event(Option<Update>),
    Input(Input),
    /// The member has left.
    Closed,
}

impl<'a> Client<'a> {
    pub(super) fn new(stream: &'a UnixStream, node: &'a Node, places: &'a Places) -> Self {
        let (input, answer) = (BufReader::new(stream), Fuse::terminated());
        Self {
            node,
            stream,
            input,
            partial: Partial::default(),
            answer,
            events: None,
            follower_seat: None,
            holdings: Holdings::default(),
            places,
            is_cancellable: false,
            transfer: None,
            unread: Vec::new(),
        }
    }

    /// Serves the client until it ends its input, or the member leaves.
    ///
    /// # Errors
    ///
    /// The connection is broken, or the client does not read.
    pub(super) async fn run(mut self, closed: &Receiver<Infallible>) -> io::Result<()> {
        let served = self.serve(closed).await;
        let Self { stream, holdings, answer, .. } = self;
        drop(answer);
        holdings.close(stream).await;
        served
    }

    async fn serve(&mut self, closed: &Receiver<Infallible>) -> io::Result<()> {
        loop {
            match self.next(closed).await? {
                Happening::Written(written) => {
                    self.unread.drain(..written);
                    self.holdings.handle_written();
                }
                Happening::Answer(line) => {
                    // The client first hears what happened before the answer.
                    self.show(None);
                    self.write_piece(self.transfer.as_ref().and_then(|transfer| transfer.pieces.try_recv().ok()));
                    self.tell(&line);
                }
                Happening::Piece(piece) => {
                    self.write_piece(Some(piece));
                    runtime::yield_now().await;
                }
                Happening::Event(Some(event)) => {
                    self.show(Some(event));
                    // All clients share this task. Without a turn during a flood, the others would wait for its end.
                    runtime::yield_now().await;
                }
                Happening::Input(input) => match Request::read(input) {
                    Some(request) => self.begin(request).await,
                    None => break,
                },
                Happening::Event(None) => break,
                Happening::Closed => {
                    // The last events, such as the member's goodbye, may wait still.
                    self.show(None);
                    break;
                }
            }
            if self.unread.len() > MAX_WAITING_BYTES {
                return Err(io::Error::other("it does not read"));
            }
        }
        self.stream.write_all(&self.unread).await.map(|()| self.holdings.handle_written())
    }

    /// Waits for the next thing to do. The client first gets its answer, and only then may the rest go on.
    async fn next(&mut self, closed: &Receiver<Infallible>) -> io::Result<Happening> {
        let Self { stream, input, partial, answer, events, holdings, is_cancellable, transfer, unread, .. } = self;
        let (pieces, intake) = transfer.as_mut().map(|transfer| (&transfer.pieces, &mut transfer.intake)).unzip();
        let is_answering = !answer.is_terminated();
        let mut news = pin!(holdings.news().fuse());
        let mut written =
            pin!(async { if unread.is_empty() { pending().await } else { stream.write(unread).await } }.fuse());
        let mut event =
            pin!(async { if let Some((events, _)) = events { events.next().await } else { pending().await } }.fuse());
        let read = async {
            if let Some(intake) = intake
                && !intake.take(input).await?
            {
                return Ok(Input::End);
            }
            match (is_answering, *is_cancellable) {
                (false, _) => read(input, partial).await,
                (true, true) if input.fill_buf().await?.is_empty() => Ok(Input::End),
                (true, _) => pending().await,
            }
        };
        let mut read = pin!(read.fuse());
        // The next piece waits until the client has read the last one.
        let piece = async {
            if let Some(pieces) = pieces.filter(|_| unread.is_empty())
                && let Ok(piece) = pieces.recv().await
            {
                return piece;
            }
            pending().await
        };
        let mut piece = pin!(piece.fuse());
        let mut closed = pin!(async { if is_answering { pending().await } else { closed.recv().await } }.fuse());
        Ok(select_biased! {
            written = written => Happening::Written(written?),
            line = &mut *answer => Happening::Answer(line),
            line = news => Happening::Answer(line),
            piece = piece => Happening::Piece(piece),
            input = read => Happening::Input(input?),
            _ = closed => Happening::Closed,
            event = event => Happening::Event(event),
        })
    }

    /// Begins a command.
    async fn begin(&mut self, request: Request) {
        self.is_cancellable = match &request.command {
            Ok(Command::Held(command)) => command.is_cancellable(),
            other => matches!(other, Ok(Command::Streamed(_))),
        };
        self.transfer = None;
        if let Ok(Command::Streamed(command)) = request.command {
            let (transfer, answer) = streams::begin(command, request.wishes, self.node);
            (self.transfer, self.answer) = (Some(transfer), answer.boxed_local().fuse());
        } else if let Ok(Command::Held(command)) = request.command {
            self.answer = self
                .holdings
                .clone()
                .answer(command, request.wishes, self.node, &self.places.holders)
                .boxed_local()
                .fuse();
        } else if request.command == Ok(Command::Events) {
            let take_seat = || self.places.followers.take(("the command", "events".into()));
            self.follower_seat = self.follower_seat.take().or_else(take_seat);
            if self.follower_seat.is_none() {
                return self.tell(&failure(&request.wishes, &CommandError::TooManyFollowers(MAX_FOLLOWERS)));
            }
            let events = follow(self.node, request.wishes.shown).await;
            // The events begin behind the answer.
            let line = request.answer(self.node).await;
            self.tell(&line);
            self.events = events;
        } else {
            self.answer = request.answer(self.node).boxed_local().fuse();
        }
    }

    /// Shows an event, if any, and those that already wait behind it.
    fn show(&mut self, event: Option<Update>) {
        let Some((events, form)) = &mut self.events else { return };
        let shows_private = matches!(form, Form::Fields(_));
        let updates = event.into_iter().chain(events.all_ready()).inspect(|update| {
            if let (Update::Event(Event::Private(private)), true) = (update, shows_private) {
                self.node.inbox().mark_seen(private.id);
            }
        });
        let lines: Vec<_> = updates.flat_map(|update| form.lines(&update)).collect();
        lines.iter().for_each(|line| self.tell(line));
    }

    fn write_piece(&mut self, piece: Option<Piece>) {
        if let Some((transfer, piece)) = self.transfer.as_ref().zip(piece) {
            transfer.write(piece, &mut self.unread);
        }
    }

    fn tell(&mut self, line: &str) {
        self.unread.extend_from_slice(line.as_bytes());
        self.unread.push(b'\n');
    }
}

async fn read(input: &mut BufReader<&UnixStream>, partial: &mut Partial) -> io::Result<Input> {
    loop {
        let (taken, line) = partial.take(input.fill_buf().await?);
        input.consume_unpin(taken);
        if let Some(line) = line {
            return Ok(line);
        }
    }
}

/// Returns the events from now on. `None`: the member has left.
async fn follow(node: &Node, shown: bool) -> Option<(Updates, Form)> {
    let events = node.subscribe().await.ok()?.updates();
    let Status { id, epoch, name, .. } = node.status().await.ok()?;
    let form = if shown {
        Form::Shown(Reporter { id, name })
    } else {
        Form::Fields(EventLines::new(epoch, Some(node.callee().await.ok()?), node).into())
    };
    Some((events, form))
}

impl Form {
    fn lines(&mut self, update: &Update) -> Vec<String> {
        match self {
            Self::Fields(lines) => lines.of_update(update).collect(),
            Self::Shown(me) => {
                let kind = if matches!(update, Update::Event(Event::Bye(_))) { "bye" } else { "shown" };
                let text = match update {
                    Update::Report(report) => Some(format!("**{report}**")),
                    Update::TakenDown(id, by) => Some(format!("**{by} takes down the message {id}**")),
                    Update::Topic(topic) => Some(notices::new_topic(topic)),
                    Update::Room(room) => Some(format!("**room {}**", rooms::describe(room))),
                    Update::Edited(_, replaced) => replaced.last().map(|id| format!("**the message {id} is edited**")),
                    Update::Omitted(count) => Some(format!("**{}**", notices::omitted(*count))),
                    Update::Retracted(id) => Some(format!("**the message {id} is retracted**")),
                    update => update.event().and_then(|event| {
                        me.follow(&event);
                        announcement::public(&event, Some(me))
                    }),
                };
                text.map(|text| line(kind, Text { shown: Some(text) })).into_iter().collect()
            }
        }
    }
}
