//! The question that a terminal asks before it gives up a lost laptop.
//!
//! If Ben's laptop is a voter and never comes back, the group may have no quorum until somebody gives up its vote. That
//! loses whatever only the laptop had, so the person must type `yes` first. The question also follows a plain
//! `@remove Ben` if the group turns out to be waiting for that vote.

use folkmoot::{Node, PeerId};

use super::answers::Answers;
use super::printer::Printer;
use super::question::{Question, VALID};
use crate::command::text::format::Ids;
use crate::command::wording::Wording;
use crate::command::{Command, CommandError, Invocation, Outcome, Reply, reply};
use crate::display::clock::now;

/// Asks before `@remove NAME --lost`, or says why that does not apply.
pub(super) async fn ask(given: &str, node: &Node, printer: &Printer) -> Option<Question> {
    let lost = match node.voters().find_lost(given).await.ok()? {
        Ok(lost) => lost,
        Err(error) => {
            show(&Err(error.into()), node, printer);
            return None;
        }
    };
    let name = awaited_name(lost.id, node).await.unwrap_or_else(|| lost.name.to_string());
    Some(pose(lost.id, &name, printer))
}

/// Carries out a plain `@remove`, which must not wait for an answer, and then asks if the group still needs that vote.
pub(super) async fn remove_and_ask(name: String, answers: &Answers) -> Option<Question> {
    let Answers { node, printer, .. } = answers;
    let outcome = Invocation::from(Command::Remove { name, with_files: false }).run(node).await;
    answers.lines(&outcome, false).await.iter().for_each(|line| printer.show(line));
    match outcome {
        Ok(Reply::Removed { id, .. }) => Some(pose(id, &awaited_name(id, node).await?, printer)),
        Err(CommandError::OnlyAwaited(name)) => ask(name.as_str(), node, printer).await,
        _ => None,
    }
}

async fn awaited_name(member: PeerId, node: &Node) -> Option<String> {
    let awaited = node.voters().awaited().await.ok()??;
    awaited.voters.iter().find(|voter| voter.id == member).map(ToString::to_string)
}

fn pose(member: PeerId, name: &str, printer: &Printer) -> Question {
    printer.answer(format!(
        "Is {name}'s laptop gone for good? What only it holds is lost, and messages that others exchanged with it may \
         be renumbered.\nType `yes` within {} s to go on without it; anything else leaves it.",
        VALID.as_secs()
    ));
    Question::new(Command::RemoveLost { name: member.to_string() }, "nothing was given up")
}

fn show(outcome: &Outcome, node: &Node, printer: &Printer) {
    if let Some(shown) = reply::shown(outcome, node, Ids::Short, Wording::ForPeople, now()) {
        printer.show(&shown);
    }
}
