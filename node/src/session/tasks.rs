//! Runs the commands of a front end, so that those which wait for other members or the disk do not hold up the chat.
//!
//! If Ana types `@members` during an election, the answer may take seconds, and meanwhile she must still see messages
//! and be able to write. So such a command becomes one of the [`Tasks`], which the session's loop polls beside its
//! events and input. All other commands finish before the next line is read.
//!
//! A task yields a function that shows its answer, instead of showing it itself. The loop can then first show the
//! events that came before it.

use std::pin::pin;

use folkmoot::Node;
use futures::future::{self, BoxFuture};
use futures::stream::{FuturesUnordered, SelectNextSome};
use futures::{FutureExt as _, StreamExt as _, select_biased};

use crate::command::paging::MAX_BEFORE_PAGE_BYTES;
use crate::command::{CommandError, Invocation, Outcome, Reply};
use crate::process::exit::ExitReason;

/// The commands that wait for others, which may take long and run beside the session. Each ends with its answer, which
/// is shown after the events from before it.
#[derive(Default)]
pub(crate) struct Tasks(FuturesUnordered<BoxFuture<'static, ShowReply>>);

/// Shows the answer to a command.
pub(crate) type ShowReply = Box<dyn FnOnce() + Send>;

impl Tasks {
    /// The most commands that may wait at once. Each holds a line of input.
    pub(crate) const MAX_OPEN: usize = 1024;

    /// Carries out a command, and passes its outcome to `answer`. Returns a reason if the member is to leave.
    ///
    /// Commands that wait for others run beside the session. `unread` is the number of bytes that wait for the reader
    /// of the answer.
    pub(crate) async fn carry_out(
        &mut self,
        invocation: Invocation,
        node: &Node,
        unread: usize,
        answer: impl FnOnce(&Outcome) + Send + 'static,
    ) -> Option<ExitReason> {
        let prepare = |outcome| future::ready(Box::new(move || answer(&outcome)) as ShowReply);
        self.carry_out_with(invocation, node, unread, prepare).await
    }

    /// Does the same for an answer that takes further questions to `prepare`.
    pub(crate) async fn carry_out_with<F: Future<Output = ShowReply> + Send>(
        &mut self,
        invocation: Invocation,
        node: &Node,
        unread: usize,
        prepare: impl FnOnce(Outcome) -> F + Send + 'static,
    ) -> Option<ExitReason> {
        if invocation.command.returns_page() && unread > MAX_BEFORE_PAGE_BYTES {
            (prepare(Err(CommandError::Unread)).await)();
        } else if !invocation.command.waits() {
            match invocation.run(node).await {
                Ok(Reply::Leaving) => return Some(ExitReason::Asked),
                outcome => (prepare(outcome).await)(),
            }
        } else if self.0.len() < Self::MAX_OPEN {
            let node = node.clone();
            let mut task = async move {
                let outcome = invocation.run(&node).await;
                prepare(outcome).await
            }
            .boxed();
            // It begins before the next command, so that the two take effect in their order.
            let answered = (&mut task).now_or_never();
            self.0.push(answered.map_or(task, |answer| future::ready(answer).boxed()));
        } else {
            (prepare(Err(CommandError::Busy(Self::MAX_OPEN))).await)();
        }
        None
    }

    /// Lets the commands run until `end`, and keeps their answers for [`next`](Self::next).
    pub(crate) async fn run_until<T>(&mut self, end: impl Future<Output = T>) -> T {
        let mut end = pin!(end.fuse());
        let mut answers = Vec::new();
        let output = loop {
            select_biased! {
                output = end => break output,
                answer = self.next() => answers.push(future::ready(answer).boxed()),
            }
        };
        self.0.extend(answers);
        output
    }

    /// Returns the next answer, once there is one.
    pub(crate) fn next(&mut self) -> SelectNextSome<'_, FuturesUnordered<BoxFuture<'static, ShowReply>>> {
        self.0.select_next_some()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
