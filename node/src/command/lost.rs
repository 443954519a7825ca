//! The commands that give up lost voters, and what they say if messages are still not confirmed.
//!
//! Suppose that Ben's laptop is stolen, and the group has no quorum without its vote. `remove Ben --lost` removes that
//! member and has the group go on without it. The removal can succeed while the quorum stays away, for example because
//! another voter is missing too. The error then also says what has been done, and by which ways Ben could come back.

use folkmoot::Node;
use group::AwaitedVoter;
use member::takeovers::GiveUpError;

use super::error::CommandError;
use super::level_watch::LevelWatch;
use super::removal;
use super::reply::{Outcome, Reply};
use super::text::phrases::list;

/// Carries out `remove NAME --lost`.
pub(super) async fn remove(node: &Node, given: &str) -> Outcome {
    let lost = node.voters().find_lost(given).await??;
    let awaited = removal::awaited_voter(node, |voter| voter.id == lost.id).await?;
    let name = awaited.map_or_else(|| lost.name.to_string(), |voter| voter.to_string());
    let id = lost.id;
    let last_copies = node.lost_files().last_copies(Some(id)).await?;
    let is_server = node.voters().is_server(id).await?;
    let is_repeated = node.status().await?.barred.iter().any(|barred| barred.id == id);
    let watch = LevelWatch::begin(node).await?;
    let verdict = node.voters().remove_lost(lost).await?;
    if let Err(refusal) = &verdict
        && !matches!(refusal, GiveUpError::Awaited(_) | GiveUpError::Unfinished(_) | GiveUpError::LeaderUnable(_))
    {
        return Err(explain(refusal.clone(), |why| why));
    }
    let (url, level) = removal::retire_guest_url(node, id, is_server, is_repeated, watch).await?;
    let unreached = node.removals().end_invitations(id, is_repeated).await?;
    let (hooks, mut aftermath) = removal::ways_back(node, &url, unreached.as_deref()).await?;
    let mut warnings = Vec::from_iter(removal::files_taken(last_copies));
    if unreached.is_some() {
        warnings.push(format!("if the laptop may have been stolen, {}", removal::new_secret_steps(node)));
    }
    for warning in &warnings {
        aftermath += &format!("; {warning}");
    }
    match verdict {
        Ok(()) => {
            let notice = format!("messages get their numbers without its vote; {aftermath}");
            Ok(Reply::Removed { id, notice, hooks, name, warnings, unreached, url, level })
        }
        Err(error) => {
            aftermath.extend(level.text.map(|text| format!("; {text}")));
            aftermath += &url.lines();
            Err(explain(error, |why| format!("{name} is removed, but {why}. As for {name}, {aftermath}")))
        }
    }
}

/// Carries out a terminal's `@takeover`.
pub(super) async fn give_up(node: &Node, voters: &[AwaitedVoter]) -> Outcome {
    let verdict = node.voters().give_up(voters.iter().map(|voter| voter.id).collect()).await?;
    verdict.map_err(|error| explain(error, |why| why))?;
    Ok(Reply::TakenOver { lost: voters.iter().map(AwaitedVoter::to_string).collect(), report: None })
}

/// `complete` adds what the command has done all the same.
pub(super) fn explain(error: GiveUpError, complete: impl FnOnce(String) -> String) -> CommandError {
    match error {
        GiveUpError::Refused(error) => error.into(),
        GiveUpError::LeftBehind => CommandError::StillAwaited("this host cannot take over".into()),
        GiveUpError::TooFewDisks(lacking) => CommandError::TooFewDisks(lacking),
        GiveUpError::NotRemoved(error) => error.into(),
        GiveUpError::Awaited(voters) => CommandError::StillAwaited(complete(format!(
            "the group still waits for {}: repeat the command when they are back, or use `remove NAME --lost` for \
             each that is gone for good",
            list(&voters)
        ))),
        GiveUpError::LeaderUnable(refusal) => {
            CommandError::StillAwaited(complete(format!("the leader cannot take over, because {refusal}")))
        }
        GiveUpError::Unfinished(voters) => {
            let who = if voters.is_empty() { String::new() } else { format!(" (no vote from {})", list(&voters)) };
            let why = format!("messages are not confirmed yet{who}: repeat the command, or ask `doctor` why");
            CommandError::StillAwaited(complete(why))
        }
    }
}
