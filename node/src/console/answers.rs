//! Carries out commands for a terminal, whose answers are briefer than a pipe's, and which keeps a refused draft.
//!
//! Scripts depend on the exact words that a pipe gets. A person is better served by short ids, local times and folded
//! alerts, so [`Answers::lines()`] words some replies itself, and leaves the rest to the common text.
//!
//! Commands finish in the background, while the person types on. But if Ana's long message is refused, she should get
//! it back in the editor, and only a prompt that has not opened yet can be given a text. So after such a command the
//! next prompt waits briefly for a refusal. If that comes later, she is told that the Up key has her text.

use std::collections::BTreeSet;
use std::time::Duration;

use folkmoot::text::escape;
use folkmoot::{KeepError, MessageId, Name, Node, Posts, runtime};
use futures::channel::oneshot;

use super::printer::Printer;
use super::removal;
use super::undelivered::Undelivered;
use crate::command::text::alerts::AlertReply;
use crate::command::text::format::Ids;
use crate::command::text::message::{Row, View};
use crate::command::text::shown::Shown;
use crate::command::text::{files, history, notices};
use crate::command::wording::Wording;
use crate::command::{Author, Command, CommandError, Invocation, Outcome, Reply, Target, ack, reply};
use crate::display::clock::{Clock, now};
use crate::process::exit::ExitReason;
use crate::session::tasks::{ShowReply, Tasks};

/// How long the next prompt waits to learn whether an edit or a topic is refused. An open prompt cannot be given a draft.
const REFUSAL_TIMEOUT: Duration = Duration::from_millis(500);

/// The most messages that are looked up for the reactions on one page.
const MAX_LOOKUPS: usize = 200;

#[derive(Clone)]
pub(super) struct Answers {
    pub(super) node: Node,
    pub(super) printer: Printer,
    pub(super) undelivered: Undelivered,
    pub(super) met: removal::Met,
}

/// What the console does after a line.
pub(super) enum Next {
    Prompt,
    /// Prompts with the same line, if the terminal can edit one.
    KeepDraft,
    Leave(ExitReason),
}

impl Answers {
    pub(super) async fn carry_out(&self, invocation: Invocation, tasks: &mut Tasks) -> Next {
        let command = &invocation.command;
        // A reply to a private message is private, and waits too.
        let may_wait = matches!(command, Command::Msg { may_wait: true, .. } | Command::Say { reply_to: Some(_), .. });
        let is_answer = matches!(command, Command::Msg { to, .. } if Name::id_in(to).is_some());
        let has_draft =
            matches!(command, Command::Say { .. } | Command::Edit { .. } | Command::Topic(Some(_)) | Command::Room(_));
        let is_bare_ack = ack::is_bare_word(command);
        let (report, refused) = oneshot::channel();
        let answers = self.clone();
        let prepare = move |outcome: Outcome| async move {
            let mut lines = answers.lines(&outcome, is_answer).await;
            if is_bare_ack && let Some(notice) = ack::notice_of_bare_word(&outcome, &answers.node).await {
                lines.push(Shown::Complaint(notice.into()));
            }
            if outcome.is_err() && has_draft && report.send(()).is_err() {
                lines.push(Shown::Answer("the Up key brings back what you typed".into()));
            }
            Box::new(move || {
                if let Ok(Reply::Sent { message, state: Some(state), .. }) = outcome {
                    answers.undelivered.handle_state(message, state);
                }
                lines.iter().for_each(|line| answers.printer.show(line));
            }) as ShowReply
        };
        if let Some(reason) = tasks.carry_out_with(invocation, &self.node, self.printer.waiting(), prepare).await {
            return Next::Leave(reason);
        }
        if may_wait {
            self.undelivered.refresh(&self.node).await;
        }
        if has_draft && tasks.run_until(runtime::timeout(REFUSAL_TIMEOUT, refused)).await == Some(Ok(())) {
            return Next::KeepDraft;
        }
        Next::Prompt
    }

    pub(super) async fn lines(&self, outcome: &Outcome, is_answer: bool) -> Vec<Shown> {
        match outcome {
            Err(CommandError::Keep(KeepError::Unknown(_))) if is_answer => {
                vec![Shown::Complaint(notices::SENDER_GONE.into())]
            }
            Ok(Reply::History { posts, .. }) => self.page(posts, View::BRIEF, history::last).await,
            // The words may stand anywhere in an alert.
            Ok(Reply::Found(posts, wanted)) => {
                let posts = posts.clone().last(*wanted);
                self.page(&posts, View { folds_alerts: false, ..View::BRIEF }, history::found_on_terminal).await
            }
            Ok(Reply::Files(space)) => vec![Shown::Answer(files::space(space, Ids::Short))],
            Ok(Reply::Stored { file, copies, .. }) => {
                vec![Shown::Answer(notices::stored(file, *copies, Ids::Short))]
            }
            // The reaction's own line says the same, unless the message has other alerts too.
            Ok(Reply::Alerts(AlertReply::Acked(acked))) if acked.is_whole => Vec::new(),
            Ok(Reply::Removed { id, name, hooks, warnings, unreached, url, level, .. }) => {
                let mut lines = removal::notices(
                    name,
                    self.met.lacks_secret(*id),
                    unreached.as_deref(),
                    hooks,
                    warnings,
                    &self.node,
                )
                .await;
                lines.extend(url.text().map(Shown::Answer));
                lines.extend(level.text.clone().map(Shown::Answer));
                lines
            }
            Ok(Reply::Topic { topic: Some(topic), unreached: None, .. }) if !topic.text.is_empty() => {
                let time = Clock::local().date_and_time(topic.at);
                vec![Shown::Answer(format!("{} (set by {} at {time})", escape(&topic.text), topic.by))]
            }
            _ => {
                let mut shown = reply::shown(outcome, &self.node, Ids::Short, Wording::ForPeople, now());
                if let Some(Shown::Answer(text)) = &mut shown
                    && outcome.as_ref().is_ok_and(has_times)
                {
                    *text = Clock::local().convert_all(text);
                }
                Vec::from_iter(shown)
            }
        }
    }

    async fn page(&self, page: &Posts, view: View, format: fn(Vec<Row>, bool) -> Shown) -> Vec<Shown> {
        let mut missing = BTreeSet::new();
        for post in page.posts.iter().rev() {
            missing.remove(&post.line.message.id);
            missing.extend(post.parts().reaction.and(post.annotation.reply_to));
        }
        let mut targets = Vec::new();
        for id in missing.into_iter().take(MAX_LOOKUPS) {
            targets.extend(self.node.archive().find(id).await.ok().flatten().as_ref().map(Row::from));
        }
        let mut rows = history::rows(page);
        history::use_clock(&mut rows, &Clock::local());
        let hint = history::condense(&mut rows, &targets, view).then_some(history::UNFOLD);
        let mut lines = vec![format(rows, page.is_partial())];
        lines.extend(hint);
        if page.incomplete {
            lines.push(Shown::Complaint(history::INCOMPLETE.into()));
        }
        lines
    }
}

/// Returns true for a reply whose text names moments, and quotes nobody's message. A terminal gives those in local time.
fn has_times(reply: &Reply) -> bool {
    matches!(
        reply,
        Reply::Leader { .. }
            | Reply::Leaders { .. }
            | Reply::Waiting { .. }
            | Reply::Status { .. }
            | Reply::Hook(_)
            | Reply::People(_)
    )
}

/// Returns the answer to `/show`.
///
/// # Errors
///
/// There is no such message.
pub(super) async fn show(given: &str, last_folded: Option<MessageId>, node: &Node) -> Result<Shown, String> {
    let target = match given {
        "" => Target::Id(last_folded.ok_or("no alert is folded: name a message by its number, as in /show #12")?),
        given => given.parse()?,
    };
    let found = Author::new(node, None, None).find(Some(target)).await;
    found.map(|post| history::whole(&post, &Clock::local())).map_err(|error| escape(&error.to_string()).into())
}
