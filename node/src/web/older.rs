//! A guest's commands for a home before version 0.1.3, which would ignore their room.

use folkmoot::{Node, PostError, Reaction};
use serde_json::json;

use crate::command::json::Request;
use crate::command::{Author, Command, CommandError, Target};

/// Returns a line that makes such a home carry out a command, which the guest sent as `line`.
pub(super) async fn translate(command: Command, line: &str, node: &Node) -> Result<String, CommandError> {
    let (mut room, command) = command.split();
    let author = Author::new(node, None, room.as_deref());
    let reaction = |with: &str, is_on| Reaction::new(with, is_on).map(|it| it.text()).map_err(PostError::from);
    let (body, target, key) = match command {
        Command::Say { text } if room.is_some() => (text, None, None),
        Command::Post { text, reply_to: None, key } if room.is_some() => (text, None, key),
        Command::Post { text, reply_to: reply_to @ Some(_), key } => match author.find(reply_to).await {
            Ok(post) => (text, Some(post), key),
            // Only the home knows whether that message is private, and then its answer gets no label.
            Err(_) => return Ok(line.into()),
        },
        Command::React { message, with, is_on, key } => {
            (reaction(&with, is_on)?, Some(author.find(Some(message)).await?), key)
        }
        Command::Ack { message, key } => {
            let alert = author.find(message).await?;
            room = None;
            (reaction(Reaction::ACK, true)?, Some(alert), key)
        }
        Command::Edit { .. } => return Err(unable("edit a message")),
        Command::Retract { message: Target::OwnLast } if room.is_some() => {
            return Err(unable("find your last message in a room"));
        }
        _ => return Ok(line.into()),
    };
    let speaker = node.speaker().in_room(room.as_deref()).replying_to(target.map(|post| post.line.message.id));
    let (text, reply_to) = speaker.compose(&body).await?;
    let mut say = json!({
        "do": "say", "text": text, "reply_to": reply_to.map(|id| id.to_string()), "key": key.map(|key| key.to_string()),
    });
    if let Some(reference) = Request::parse(line).wishes.reference {
        say["ref"] = serde_json::to_value(reference).unwrap_or_default();
    }
    Ok(say.to_string())
}

pub(super) fn unable(task: &str) -> CommandError {
    CommandError::Invalid(format!("the member that serves you is too old to {task}: open the page of an upgraded one"))
}
