//! Finds the message that a person means by a handle.
//!
//! A message's id is too long to type, so commands also take a short name for it, its handle, such as `%kqxvtr`. Two
//! messages can have the same one. A command such as `retract` must not hit the wrong message, so it then does nothing,
//! and the error says what to type for each.

use folkmoot::internal::MessageHandle;
use folkmoot::{MessageId, Node};

use super::error::CommandError;
use super::text::message::{Quote, Row};
use super::wording::Wording;

/// The most messages that the error about an ambiguous handle lists.
const MAX_CANDIDATES: usize = 10;

/// Returns the latest version of the only message with a handle. A retracted message makes a handle ambiguous too,
/// because it may still be on the person's screen.
pub(super) async fn resolve(handle: MessageHandle, node: &Node) -> Result<MessageId, CommandError> {
    let lookup = async {
        let found = node.archive().with_handle(handle).await?;
        Ok(if found.is_empty() { None } else { Some(found) })
    };
    let found = node.archive().if_current(lookup).await?.unwrap_or_default();
    let problem = match found[..] {
        [] => format!("there is no message {handle}: give a handle or number that `history` or `search` shows"),
        [only] => match node.archive().find_if_current(only).await? {
            Some(post) => return Ok(post.line.message.id),
            None => format!("the message {handle} was retracted"),
        },
        _ => {
            let mut choices = Vec::new();
            for id in found.iter().take(MAX_CANDIDATES) {
                choices.push(describe(*id, node).await?);
            }
            format!("{handle} is ambiguous, so nothing was done: type {}", choices.join(", or "))
        }
    };
    Err(CommandError::Handle(problem))
}

/// Says what to type for a message, and which one it is.
async fn describe(id: MessageId, node: &Node) -> Result<String, CommandError> {
    let Some(post) = node.archive().find(id).await? else { return Ok(format!("{id} (retracted)")) };
    // A shell would take `#12` for a comment.
    let name = post.line.index.map_or_else(|| post.line.message.id.to_string(), |index| index.to_string());
    let Quote { author, text, .. } = Row::from(&post).quote(Wording::ForScripts);
    Ok(format!("{name} ({author}: {})", folkmoot::text::escape(&text)))
}
