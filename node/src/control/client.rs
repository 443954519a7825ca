//! Serves one connection to a member's control socket: commands come in, and answers and events go out, as lines of
//! JSON.
//!
//! A connection runs one command at a time. Suppose that Ana's program sends `lock`, which waits until Ben's has
//! released that lock. Meanwhile her next command stays unread, but the connection is not idle: she gets events if she
//! *follows* them, and if she hangs up, the wait is cancelled. Once she has the lock, it is among her *holdings*, which
//! last as long as the connection, and she gets *news* of its deadline. A command may also be a *transfer* of a file,
//! whose *pieces* go out before its answer.
//!
//! [`Client::next`] waits for whichever of these comes first, and [`Client::serve`] acts on it. All output goes through
//! a buffer, so a client that is slow to read holds up nobody else. One that falls too far behind is disconnected.

use std::convert::Infallible;
use std::io;
use std::pin::pin;

use async_channel::Receiver;
use folkmoot::{Node, Update};
use futures::future::{Fuse, FusedFuture as _, LocalBoxFuture, pending};
use futures::io::BufReader;
use futures::{AsyncBufReadExt as _, AsyncWriteExt as _, FutureExt as _, StreamExt as _, select_biased};
use transport::runtime::{self, UnixStream};

use super::events::Subscription;
use super::held::{self, Holdings};
use super::streams::{self, Piece, Transfer};
use crate::command::json::{Request, failure};
use crate::command::{Command, CommandError, Invocation};
use crate::session::client_limit::{ClientLimit, Permit, Purpose};
use crate::stdio::stdin::{Input, Partial};
use crate::stdio::stdout::MAX_WAITING_BYTES;

/// The most clients that follow the events. Even if each keeps a second connection for its commands, as the Python
/// client does, they leave room for subcommands and cron jobs.
const MAX_FOLLOWERS: usize = 100;

/// The limits on clients that stay connected for long, which all connections share. Each such client takes a
/// [`Permit`].
pub(super) struct Places {
    /// The limit on clients that hold or await the leader's lease (its permission to work), a lock or a once-key (the
    /// name of a job that must run at most once).
    pub(super) holders: ClientLimit,
    followers: ClientLimit,
}

impl Places {
    pub(super) fn new() -> Self {
        Self {
            holders: held::client_limit(),
            followers: ClientLimit::new("the control socket", "followers", MAX_FOLLOWERS),
        }
    }
}

/// The state of one connection.
pub(super) struct Client<'a> {
    node: &'a Node,
    stream: &'a UnixStream,
    input: BufReader<&'a UnixStream>,
    /// The beginning of a line whose end has not arrived yet.
    partial: Partial,
    /// The command under way, which yields its answer. The future is terminated while there is none.
    answer: Fuse<LocalBoxFuture<'a, String>>,
    /// The events, if the client wants them.
    events: Option<Subscription>,
    follower_permit: Option<Permit>,
    holdings: Holdings,
    places: &'a Places,
    /// True if the end of the input cancels the last command, because that may take long.
    is_cancellable: bool,
    /// The last command, if it is a transfer.
    transfer: Option<Transfer>,
    /// The output that the connection has not taken yet.
    unread: Vec<u8>,
}

/// Something from a client, or for it.
enum Happening {
    /// The connection has taken this many bytes of the output.
    Written(usize),
    /// The answer to a command, or news of the holdings.
    Answer(String),
    Piece(Piece),
    /// The next event, or `None` if the events have ended.
    Event(Option<Update>),
    Input(Input),
    /// The member has left.
    Closed,
}

impl<'a> Client<'a> {
    pub(super) fn new(stream: &'a UnixStream, node: &'a Node, places: &'a Places) -> Self {
        Self {
            node,
            stream,
            input: BufReader::new(stream),
            partial: Partial::default(),
            answer: Fuse::terminated(),
            events: None,
            follower_permit: None,
            holdings: Holdings::default(),
            places,
            is_cancellable: false,
            transfer: None,
            unread: Vec::new(),
        }
    }

    /// Serves the client until it ends its input, or the member leaves. Nothing is ever sent on `closed`: its other end
    /// is closed when the member has left its group.
    ///
    /// # Errors
    ///
    /// The connection is broken, or the client does not read.
    pub(super) async fn run(mut self, closed: &Receiver<Infallible>) -> io::Result<()> {
        let served = self.serve(closed).await;
        let Self { stream, holdings, answer, .. } = self;
        // A command under way shares the holdings, so it is cancelled before they are closed.
        drop(answer);
        holdings.close(stream).await;
        served
    }

    async fn serve(&mut self, closed: &Receiver<Infallible>) -> io::Result<()> {
        loop {
            match self.next(closed).await? {
                Happening::Written(written) => {
                    // The client may have read that it has won a once-key, after which a hang-up must not free that
                    // key.
                    self.unread.drain(..written);
                    self.holdings.handle_written();
                }
                Happening::Answer(line) => {
                    // The client first hears what happened before the answer. That includes a transfer's last piece,
                    // which may still be in its channel.
                    self.show(None);
                    let last_piece = self.transfer.as_ref().and_then(|transfer| transfer.pieces.try_recv().ok());
                    self.write_piece(last_piece);
                    self.tell(&line);
                }
                Happening::Piece(piece) => {
                    self.write_piece(Some(piece));
                    // All clients share one task. Without a turn during a large file, the others would wait for its
                    // end.
                    runtime::yield_now().await;
                }
                Happening::Event(Some(event)) => {
                    self.show(Some(event));
                    // The other clients need their turn during a flood of events too.
                    runtime::yield_now().await;
                }
                Happening::Input(input) => match Request::read(input) {
                    Some(request) => self.begin(request).await,
                    None => break,
                },
                Happening::Event(None) => break,
                Happening::Closed => {
                    // The last events, such as the member's goodbye, may still be waiting.
                    self.show(None);
                    break;
                }
            }
            // Events keep coming whether or not the client reads, so the buffer would grow without a limit.
            if self.unread.len() > MAX_WAITING_BYTES {
                return Err(io::Error::other("it does not read"));
            }
        }
        self.stream.write_all(&self.unread).await?;
        self.holdings.handle_written();
        Ok(())
    }

    /// Waits for the next thing to do. The futures that lose the race are dropped, so each must be safe to cancel.
    async fn next(&mut self, closed: &Receiver<Infallible>) -> io::Result<Happening> {
        let Self { stream, input, partial, answer, events, holdings, is_cancellable, transfer, unread, .. } = self;
        // Two of the futures below use the transfer at once, so each borrows its own part.
        let (pieces, intake) = transfer.as_mut().map(|transfer| (&transfer.pieces, &mut transfer.intake)).unzip();
        let is_answering = !answer.is_terminated();

        let mut news = pin!(holdings.news().fuse());
        let write = async { if unread.is_empty() { pending().await } else { stream.write(unread).await } };
        let mut written = pin!(write.fuse());
        let piece = async {
            // The next piece waits until the last one is written, so a transfer goes at the client's pace.
            if let Some(pieces) = pieces
                && unread.is_empty()
                && let Ok(piece) = pieces.recv().await
            {
                return piece;
            }
            pending().await
        };
        let read = async {
            // The bytes of an upload come before the next command.
            let has_ended = if let Some(intake) = intake { !intake.take(input).await? } else { false };
            if has_ended {
                return Ok(Input::End);
            }
            if !is_answering {
                return read_line(input, partial).await;
            }
            // A client that hangs up during a long wait is noticed by looking ahead, without consuming its next
            // command. A short command is answered even if the input has ended behind it.
            let has_hung_up = *is_cancellable && input.fill_buf().await?.is_empty();
            if has_hung_up { Ok(Input::End) } else { pending().await }
        };
        // A command under way, such as `leave` itself, gets its answer even if the member has left.
        let closed = async { if is_answering { pending().await } else { closed.recv().await } };
        let event = async { if let Some(events) = events { events.updates.next().await } else { pending().await } };

        let mut event = pin!(event.fuse());
        let mut read = pin!(read.fuse());
        let mut piece = pin!(piece.fuse());
        let mut closed = pin!(closed.fuse());
        // Earlier branches win. Writing comes first, so that an answer goes out before more is taken on, and events
        // come last, so that a flood of them cannot keep a command from being read.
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

    /// Begins a command. Except for `events`, its answer comes later, through [`next`](Self::next). No other command is
    /// under way, because `next` reads no line before the last one is answered.
    async fn begin(&mut self, request: Request) {
        self.is_cancellable = false;
        self.transfer = None;
        match request.command {
            Ok(Invocation { command: Command::Streamed(command), .. }) => {
                self.is_cancellable = true;
                let (transfer, answer) = streams::begin(command, request.wishes, self.node);
                self.transfer = Some(transfer);
                self.answer = answer.boxed_local().fuse();
            }
            Ok(Invocation { command: Command::Held(command), .. }) => {
                self.is_cancellable = command.is_cancellable();
                let answer = self.holdings.clone().answer(command, request.wishes, self.node, &self.places.holders);
                self.answer = answer.boxed_local().fuse();
            }
            Ok(Invocation { command: Command::Events, .. }) => self.follow_events(request).await,
            _ => self.answer = request.answer(self.node).boxed_local().fuse(),
        }
    }

    /// Answers the command `events`, and makes the client a follower if there is a permit for it.
    async fn follow_events(&mut self, request: Request) {
        if self.follower_permit.is_none() {
            self.follower_permit = self.places.followers.take(Purpose { kind: "the command", name: "events".into() });
        }
        if self.follower_permit.is_none() {
            return self.tell(&failure(&request.wishes, &CommandError::TooManyFollowers(MAX_FOLLOWERS)));
        }
        // The subscription begins before the answer is made, so that no event falls between the two. It is put in place
        // only afterwards, so that the client reads the answer first.
        let events = Subscription::begin(self.node, &request.wishes).await;
        let line = request.answer(self.node).await;
        self.tell(&line);
        self.events = events;
    }

    /// Adds an event, if any, to the output, and also those that already wait behind it.
    fn show(&mut self, event: Option<Update>) {
        let Some(events) = &mut self.events else { return };
        events.take_lines(event, self.node).iter().for_each(|line| self.tell(line));
    }

    fn write_piece(&mut self, piece: Option<Piece>) {
        if let Some((transfer, piece)) = self.transfer.as_ref().zip(piece) {
            transfer.write(piece, &mut self.unread);
        }
    }

    /// Adds a line to the output.
    fn tell(&mut self, line: &str) {
        self.unread.extend_from_slice(line.as_bytes());
        self.unread.push(b'\n');
    }
}

/// Reads the next line. A part of one is kept in `partial`, so a cancelled call loses nothing.
async fn read_line(input: &mut BufReader<&UnixStream>, partial: &mut Partial) -> io::Result<Input> {
    loop {
        let (taken, line) = partial.take(input.fill_buf().await?);
        input.consume_unpin(taken);
        if let Some(line) = line {
            return Ok(line);
        }
    }
}
