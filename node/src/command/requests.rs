//! The commands that ask the group for something: an invitation, a lock's release, a vote or a name.
//!
//! Each function turns a parsed command into calls to the member, and the result into a reply that any front end can
//! show. For example, a vote may name its proposal by id, by number, or not at all if only one is open. The command
//! that sets the number of voters is here too.

use std::time::Duration;

use folkmoot::{NameRefusal, Node, Proposal, ProposalState, User};

use super::arguments::Motion;
use super::error::CommandError;
use super::reply::{Outcome, Reply};
use super::{chosen_name, reports};

/// Makes an invitation that works once within so many seconds, or else returns the lasting one.
pub(super) async fn invite(node: &Node, seconds: Option<u64>) -> Outcome {
    reports::check_address(node).await?;
    let Some(seconds) = seconds else { return Ok(Reply::InvitedAll { invitation: node.access().invitation() }) };
    Ok(Reply::Invited { invitation: node.access().invite_once(Duration::from_secs(seconds))?, seconds })
}

pub(super) async fn unlock(node: &Node, name: String) -> Outcome {
    let revoked = node.revoke_lock(&name).await?;
    Ok(Reply::Unlocked { name, holder: revoked.holder, wait_ms: revoked.wait.as_millis() as u64 })
}

pub(super) async fn vote(node: &Node, on: Motion, consent: bool) -> Outcome {
    let id = match on {
        Motion::Id(id) => id,
        Motion::Number(number) => {
            let found = node.proposals().await?.into_iter().find(|proposal| proposal.number == number);
            match found.ok_or(CommandError::NoProposal(number))? {
                Proposal { id, state: ProposalState::Open, .. } => id,
                Proposal { state, .. } => return Ok(Reply::Decided { state, number }),
            }
        }
        Motion::OnlyOpen => {
            let mut open = node.proposals().await?;
            open.retain(|proposal| proposal.state == ProposalState::Open);
            match open.as_slice() {
                [] => return Err(CommandError::NoOpenProposal),
                [only] => only.id,
                several => return Err(CommandError::SeveralOpenProposals(several.len())),
            }
        }
    };
    Ok(Reply::Voted { state: node.vote(id, consent).await? })
}

/// Asks for another name, for a user or for the member.
pub(super) async fn rename(node: &Node, user: Option<&User>, name: String) -> Outcome {
    let renamed = match (name.parse(), user) {
        (Ok(name), Some(user)) => user.rename(name).await,
        (Ok(name), None) => node.rename(name).await,
        (Err(invalid), _) => Err(NameRefusal::Invalid(invalid).into()),
    };
    if renamed.is_ok() && user.is_none() {
        chosen_name::save(name.clone()).await;
    }
    match renamed {
        Ok(()) => Ok(Reply::Renamed { name }),
        Err(refusal) => Err(CommandError::of_name(name, refusal)),
    }
}

pub(super) async fn set_voters(node: &Node, count: usize) -> Outcome {
    node.set_voters(count).await?;
    Ok(Reply::Voters { voters: count, missing: node.status().await?.missing })
}
