//! Manages the rooms of the chat, and reads the messages of one.
//!
//! A room is only a label on messages in the one history: what Ana says in `db` is sent as `[#db] disk full`. The list
//! of rooms spreads beside the log, as facts that members pass to each other, so a change needs no leader or quorum.
//!
//! A member that has just joined has no facts yet, and would call every room unknown. So all methods but
//! [`Rooms::known`] first wait for them.

use std::sync::{Arc, PoisonError};

use chat::{Room, RoomChange, RoomError, RoomList, Scope};
use group::Name;

use super::Node;
use super::file_space::FileSpace;
use crate::messaging::query::{Posts, Query};

/// The rooms of a group, through one member: see [`Node::rooms`]. [`Speaker::in_room`](crate::Speaker::in_room) writes
/// to one.
///
/// Names ignore case and a leading `#`, and `main` is the room of all messages without another. Each change returns the
/// room, and the members that have not been reached yet.
#[derive(Clone, Copy, Debug)]
pub struct Rooms<'a>(&'a Node);

impl Node {
    /// Returns the group's rooms.
    pub fn rooms(&self) -> Rooms<'_> {
        Rooms(self)
    }
}

impl Rooms<'_> {
    /// Returns the rooms as this member knows them now, for [reading](RoomList::read) live messages.
    /// [`Update::Room`](crate::Update::Room) announces a change.
    pub fn known(self) -> Arc<RoomList> {
        self.0.shared.rooms.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns the rooms by name, archived ones included.
    ///
    /// # Errors
    ///
    /// The member has just joined and does not know them yet, or it has left.
    pub async fn list(self) -> Result<Vec<Room>, RoomError> {
        Ok(self.current().await?.iter().cloned().collect())
    }

    /// Returns a room, or `None` for the main room.
    ///
    /// # Errors
    ///
    /// Those of [`list`](Self::list), or there is no such room.
    pub async fn get(self, name: &str) -> Result<Option<Room>, RoomError> {
        Ok(self.current().await?.find(name)?.cloned())
    }

    /// Creates a room. Its topic may be empty.
    ///
    /// # Errors
    ///
    /// The name is invalid or taken, the topic is too long, or too many rooms are open.
    pub async fn create(self, name: &str, topic: &str) -> Result<(Room, Vec<Name>), RoomError> {
        self.change(name, RoomChange::Create(topic.into()), None).await
    }

    /// Sets a room's topic. An empty text clears it.
    ///
    /// # Errors
    ///
    /// The room is unknown or archived, or the text is too long.
    pub async fn set_topic(self, name: &str, text: &str) -> Result<(Room, Vec<Name>), RoomError> {
        self.change(name, RoomChange::SetTopic(text.into()), None).await
    }

    /// Makes a room read-only. Its hooks post to the main room meanwhile.
    ///
    /// # Errors
    ///
    /// There is no such room.
    pub async fn archive(self, name: &str) -> Result<(Room, Vec<Name>), RoomError> {
        self.change(name, RoomChange::Archive, None).await
    }

    /// Opens an archived room again.
    ///
    /// # Errors
    ///
    /// There is no such room, or too many are open.
    pub async fn reopen(self, name: &str) -> Result<(Room, Vec<Name>), RoomError> {
        self.change(name, RoomChange::Reopen, None).await
    }

    /// Makes any of these changes, perhaps for a moderator whose role the caller has checked.
    #[doc(hidden)]
    pub async fn change(
        self,
        name: &str,
        change: RoomChange,
        moderator: Option<Name>,
    ) -> Result<(Room, Vec<Name>), RoomError> {
        self.0.archive().await_facts().await?;
        let name = name.to_owned();
        let (room, receipt) = self.0.call(move |cx| cx.member.change_room(&name, change, moderator, cx.now)).await??;
        Ok((room, self.0.settle(vec![receipt]).await?.stored()?))
    }

    /// Returns messages of one room.
    ///
    /// # Errors
    ///
    /// Those of [`Archive::posts`](crate::Archive::posts), or there is no such room.
    pub async fn posts(self, name: &str, query: Query) -> Result<Posts, RoomError> {
        Ok(self.0.archive().posts_in(&Scope::room(self.current().await?, name)?, query).await?)
    }

    /// Does what [`Archive::files`](crate::Archive::files) does for the files that were sent to one room.
    ///
    /// # Errors
    ///
    /// Those of [`posts`](Self::posts).
    pub async fn files(self, name: &str, most: usize) -> Result<FileSpace, RoomError> {
        Ok(self.0.archive().files_in(&Scope::room(self.current().await?, name)?, most).await?)
    }

    /// Returns the rooms once this member has its peers' facts, so that a newcomer calls none of them unknown.
    pub(super) async fn current(self) -> Result<Arc<RoomList>, RoomError> {
        self.0.archive().await_facts().await?;
        Ok(self.known())
    }
}
