//! The command `hook`.
//!
//! A hook is a secret URL with which another program, such as a monitoring system, posts to the chat. This command
//! creates, lists, moves, confirms and revokes hooks. Each member that serves the web page accepts the posts, so a new
//! hook has a URL at each, with this member's first. `unreached` names the members that a change has not reached yet.

use folkmoot::{Node, RoomName};

use super::arguments::HookCommand;
use super::error::CommandError;
use super::reply::{Outcome, Reply};
use super::text::hooks::HookReply;
use super::text::rooms::RoomReply;
use crate::display::links::links;

impl HookCommand {
    pub(super) async fn run(self, node: &Node) -> Outcome {
        Ok(Reply::Hook(match self {
            Self::List => HookReply::Listed { hooks: node.hooks().list().await? },
            Self::New { name, room } => {
                let mut pages = node.hooks().pages().await?;
                pages.sort_by_key(|page| links().is_none_or(|own| own.page != *page));
                let first = pages.first().ok_or(CommandError::NoReceiver)?.clone();
                let (token, unreached) =
                    node.hooks().create_in(name, room.as_deref().unwrap_or(RoomName::MAIN)).await?;
                let url = |page: &String| format!("{page}hooks/{token}");
                HookReply::Created {
                    token: token.to_string(),
                    url: url(&first),
                    urls: pages.iter().map(url).collect(),
                    unreached,
                }
            }
            Self::Move { name, room } => {
                let unreached = node.hooks().move_to(&name, &room).await?;
                return Ok(Reply::Room(RoomReply::HookMoved { unreached, name, room }));
            }
            Self::Revoke(name) => {
                let unreached = node.hooks().revoke(&name).await?;
                HookReply::Revoked { unreached, alerts: node.hooks().alerts_of(&name).await?, name }
            }
            Self::Confirm(name) => HookReply::Confirmed { unreached: node.hooks().confirm(&name).await?, name },
        }))
    }
}
