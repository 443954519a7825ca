//! The command `alerts`, which lists the open alerts of monitoring systems, and takes, gives back or closes one of
//! them.
//!
//! For example, `alerts take 7f3a` tells the group that one is dealing with the alert whose id begins with these
//! digits. There is no shared table to write to. Each action is a chat message that answers the alert's own, and every
//! member derives the list of open alerts from the history.
//!
//! One message can hold several alerts, while a reaction concerns the whole message. So [`take_one()`] uses a reaction
//! only where that covers just the one alert, and otherwise a reply that names it.

use chat::alerts::board::{OpenAlert, closing_text, taking_text};
use folkmoot::text::quote;
use folkmoot::{MessageId, Node, Person, PostError, Reaction, RoomName, Speaker, User};

use super::alert_names::AlertName;
use super::error::CommandError;
use super::reply::{Outcome, Reply};
use super::text::alerts::AlertReply;

/// The fewest digits by which a person can name an alert.
const MIN_DIGITS: usize = 4;

pub(super) async fn list(node: &Node, room: Option<&str>) -> Outcome {
    let (alerts, complete) = in_room(node, room).await?;
    Ok(Reply::Alerts(AlertReply::Listed { alerts, complete }))
}

/// Returns the open alerts of one room or of all, and false if the member may have missed some news of them.
pub(super) async fn in_room(node: &Node, room: Option<&str>) -> Result<(Vec<OpenAlert>, bool), CommandError> {
    let is_wanted = room_filter(node, room).await?;
    let (mut alerts, complete) = all(node).await?;
    alerts.retain(|alert| is_wanted(alert.room.as_ref()));
    Ok((alerts, complete))
}

pub(super) async fn close(node: &Node, user: Option<&User>, given: &str) -> Outcome {
    if user.is_some_and(|user| node.lobby().guests().account(Person::of(user.id())).is_none()) {
        return Err(CommandError::Invalid("only members and people with accounts can close an alert".into()));
    }
    let alert = find(node, given).await?;
    speaker(node, user).answer_alert(&alert, &closing_text(alert.id)).await?;
    Ok(Reply::Alerts(AlertReply::Closed { closed: alert.id.to_string(), name: AlertName::of(&alert) }))
}

pub(super) async fn take(node: &Node, user: Option<&User>, given: &str) -> Outcome {
    let alert = find(node, given).await?;
    take_one(node, speaker(node, user), &alert).await?;
    Ok(Reply::Alerts(AlertReply::Taken { taken: alert.id.to_string(), name: AlertName::of(&alert) }))
}

pub(super) async fn give_back(node: &Node, user: Option<&User>, given: &str) -> Outcome {
    let alert = find(node, given).await?;
    let speaker = speaker(node, user);
    let message = alert.message;
    let taker = speaker.id();
    let held = node.hooks().alerts(move |alerts| alerts.given_back_with(message, taker)).await?;
    if held.iter().all(|other| other.id != alert.id) {
        return Err(CommandError::NoAlert(format!("you have not taken the alert `{given}`")));
    }
    // Pagers understand only the withdrawal for a whole message, so its other alerts are taken again.
    let withdrawal = Reaction::new(Reaction::ACK, false).map_err(PostError::from)?;
    speaker.answer_alert(&alert, &withdrawal.text()).await?;
    for other in held.iter().filter(|other| other.id != alert.id) {
        take_one(node, speaker, other).await?;
    }
    Ok(Reply::Alerts(AlertReply::GivenBack { given_back: alert.id.to_string(), name: AlertName::of(&alert) }))
}

/// Takes this alert and no other. A reaction is enough if it would cover just that.
pub(super) async fn take_one(node: &Node, speaker: Speaker<'_>, alert: &OpenAlert) -> Result<MessageId, CommandError> {
    let message = alert.message;
    let taker = speaker.id();
    let text = match node.hooks().alerts(move |alerts| alerts.taken_with(message, taker)).await?.as_slice() {
        [only] if only.id == alert.id => Reaction::new(Reaction::ACK, true).map_err(PostError::from)?.text(),
        _ => taking_text(alert.id),
    };
    Ok(speaker.answer_alert(alert, &text).await?)
}

fn speaker<'a>(node: &'a Node, user: Option<&'a User>) -> Speaker<'a> {
    user.map_or(node.speaker(), |user| node.speaker().for_user(user))
}

/// Returns the open alert whose id begins with some digits.
async fn find(node: &Node, given: &str) -> Result<OpenAlert, CommandError> {
    if given.len() < MIN_DIGITS {
        return Err(CommandError::NoAlert(format!("give at least {MIN_DIGITS} digits of an alert's id")));
    }
    let (mut alerts, _) = all(node).await?;
    alerts.retain(|alert| alert.id.to_string().starts_with(&given.to_lowercase()));
    match alerts.as_slice() {
        [only] => Ok(only.clone()),
        [] => Err(CommandError::NoAlert(format!("no open alert has the id `{}`", quote(given)))),
        _ => Err(CommandError::NoAlert(format!("the ids of several alerts begin with `{given}`"))),
    }
}

/// Returns a function that picks a room, or without one all rooms.
pub(super) async fn room_filter(
    node: &Node,
    room: Option<&str>,
) -> Result<impl Fn(Option<&RoomName>) -> bool + Send + use<>, CommandError> {
    let wanted = match room {
        Some(name) => Some(node.rooms().get(name).await?.map(|room| room.name)),
        None => None,
    };
    Ok(move |room: Option<&RoomName>| wanted.as_ref().is_none_or(|wanted| wanted.as_ref() == room))
}

/// Returns the open alerts, and false if the member may have missed some news of them.
async fn all(node: &Node) -> Result<(Vec<OpenAlert>, bool), CommandError> {
    Ok(node.hooks().alerts(|alerts| (alerts.list(), alerts.is_complete())).await?)
}
