//! The names of the first release, 687c3bb, so that programs written against it keep compiling.

#![allow(deprecated, non_upper_case_globals)]

use history::MessageId;
use overlay::{PeerId, Unreachable};
use thiserror::Error;

use crate::{BacklogFull, Group, LeaderError, Line, MsgError, Name, NameRefusal, Now, RequestError, SayError};

/// The reasons why a guest's message was not sent.
#[deprecated(note = "use `SayError` or `MsgError`")]
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum GuestError<E> {
    /// The guest has not been admitted.
    #[error("not a member: join first")]
    NoMember,
    /// A member's message would have failed too.
    #[error(transparent)]
    Other(#[from] E),
}

impl NameRefusal {
    /// The former name of `TooManyUsers`.
    #[deprecated(note = "use `TooManyUsers`")]
    pub const TooManyGuests: Self = Self::TooManyUsers;
}

impl RequestError {
    /// The former name of `LeaderError::NoLeader`.
    #[deprecated(note = "use `LeaderError::NoLeader`")]
    pub const NoLeader: Self = Self::Leader(LeaderError::NoLeader);
}

impl Group {
    /// The former name of `admit_user`. The id must come from [`user_id`](crate::user_id).
    #[deprecated(note = "use `admit_user`")]
    pub fn admit_guest(&mut self, guest: PeerId, name: Name, now: Now) {
        self.admit_user(guest, name, now);
    }

    /// The former name of `drop_user`.
    #[deprecated(note = "use `drop_user`")]
    pub fn drop_guest(&mut self, guest: PeerId, now: Now) {
        self.drop_user(guest, Unreachable::Left, now);
    }

    /// The former name of `user_name`.
    #[deprecated(note = "use `user_name`")]
    pub fn guest_name(&self, guest: PeerId) -> Option<&Name> {
        if guest == self.me().id { None } else { self.user_name(guest) }
    }

    /// The former name of `own_users`.
    #[deprecated(note = "use `own_users`")]
    pub fn own_guests(&self) -> impl Iterator<Item = PeerId> {
        self.own_users()
    }

    /// The former name of `roster_users`.
    #[deprecated(note = "use `roster_users`")]
    pub fn roster_guests(&self) -> impl Iterator<Item = (PeerId, &Name, PeerId)> {
        self.roster_users()
    }

    /// Sends a guest's message to everyone.
    ///
    /// # Errors
    ///
    /// The guest has not been admitted, or the backlog is full.
    #[deprecated(note = "use `say`")]
    pub fn say_as(&mut self, guest: PeerId, text: String, now: Now) -> Result<MessageId, GuestError<BacklogFull>> {
        self.say(guest, text, now).map_err(|error| match error {
            SayError::BacklogFull(full) => full.into(),
            _ => GuestError::NoMember,
        })
    }

    /// Sends a guest's private message.
    ///
    /// # Errors
    ///
    /// The guest has not been admitted, or nobody has the name `to`.
    #[deprecated(note = "use `msg`")]
    pub fn msg_as(
        &mut self,
        guest: PeerId,
        to: &str,
        text: String,
        now: Now,
    ) -> Result<MessageId, GuestError<MsgError>> {
        self.guest_name(guest).ok_or(GuestError::NoMember)?;
        Ok(self.msg(guest, to, text, now)?)
    }

    /// Returns the messages that await confirmation.
    #[deprecated(note = "ask for `HistoryQuery::Last`, which ends with them")]
    pub fn unconfirmed_lines(&self) -> Vec<Line> {
        self.backlog().waiting_lines()
    }
}
