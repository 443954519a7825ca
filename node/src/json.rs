//! The interface for programs: newline-delimited JSON on stdin and stdout.
//!
//! A bot starts `folkmoot --json --name bot` as its child, and so has a member of the group chat to itself. It first
//! reads a `ready` line, then writes commands such as `{"do":"say","text":"hi"}`, and reads their replies among the
//! chat's events. The last line is `bye`, with the reason. The end of stdin makes the member leave, so it does not
//! outlive the bot.
//!
//! This file only connects the streams to the session. The lines are defined in `command/json/`, because the control
//! socket and the web page use them too.

use folkmoot::{Node, Update};
use futures::{StreamExt as _, stream};

use crate::command::json::{EventLines, Request, Ways, bye, outcome, ready};
use crate::command::{CommandError, Outcome};
use crate::display::links::links;
use crate::options::Options;
use crate::process::exit::{ExitReason, Failure};
use crate::process::signals::Signals;
use crate::session::tasks::Tasks;
use crate::session::{self, FrontEnd, Start};
use crate::stdio::stdin::{self, Input};
use crate::stdio::stdout::Output;

/// Joins the group, speaks JSON, and leaves. With `events_only` it does not read stdin.
///
/// # Errors
///
/// The member did not start, or it left although nobody asked it to.
pub(crate) async fn run(
    start: Start,
    options: Options,
    events_only: bool,
    mut signals: Signals,
) -> Result<(), Failure> {
    let wanted = options.wanted()?;
    let output = Output::stdout().map_err(Failure::no_thread)?;
    let Some(member) = session::admit(start, wanted, &mut signals, &output).await? else { return Ok(()) };
    let input =
        if events_only { stream::pending().boxed() } else { stdin::lines().map_err(Failure::no_thread)?.boxed() };
    let control = member.socket.as_ref().map(|path| path.to_string_lossy());
    let invitation =
        if member.has_new_secret() { member.node.access().invitation().map(|it| it.to_text()) } else { None };
    let ways = Ways {
        invitation: invitation.as_deref().map(String::as_str),
        control: control.as_deref(),
        web: links().map(|links| &*links.owner),
    };
    output.line(&ready(&member.node, member.node.admitted_with(), ways));
    let lines = EventLines::new(0, Some(member.callee.clone()), &member.node);
    let mut json = Json { node: member.node.clone(), output: output.clone(), lines };
    session::run(member, input, signals, output, &mut json).await
}

/// The interface of a member for programs.
struct Json {
    node: Node,
    output: Output,
    lines: EventLines,
}

impl FrontEnd for Json {
    fn show(&mut self, update: Update) {
        self.lines.of_update(&update).for_each(|line| _ = self.output.line(&line));
    }

    /// Carries out a command. Replies from other members appear when they arrive, all others in order.
    async fn act(&mut self, input: Input, tasks: &mut Tasks) -> Option<ExitReason> {
        let end = if input == Input::Interrupted { ExitReason::Signal } else { ExitReason::EndOfInput };
        let Some(Request { wishes, command }) = Request::read(input) else { return Some(end) };
        let node = self.node.clone();
        let output = self.output.clone();
        let unread = output.waiting();
        let answer = move |reply: &Outcome| _ = output.line(&outcome(&wishes, reply, &node));
        match command {
            Ok(invocation) => tasks.carry_out(invocation, &self.node, unread, answer).await,
            Err(invalid) => {
                answer(&Err(CommandError::Bad(invalid)));
                None
            }
        }
    }

    fn bye(&mut self, why: &ExitReason) {
        let reason = match why {
            ExitReason::Asked => "left",
            ExitReason::EndOfInput => "end_of_input",
            ExitReason::Signal => "signal",
            ExitReason::Removed => "removed",
            ExitReason::Output(_) | ExitReason::IdInUse | ExitReason::Fault => "fault",
        };
        self.output.line(&bye(reason));
    }
}
