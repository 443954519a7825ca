//! Manages the group's incoming webhooks, and the alerts that they post.
//!
//! A *hook* is a secret URL with which another program can post to the chat, but not read it. Ana creates one for her
//! monitoring, and gets its token. Every member learns the token's hash, so the monitoring can post at any of them,
//! even without a quorum. Each change returns the members that have not heard of it yet.
//!
//! Each member works out the list of open alerts from its own history. After a start it must first read that, so some
//! questions wait for the list, and others say that they answer from what has been read so far.

use std::time::Duration;

use chat::alerts::board::{Choice, OpenAlert, View};
use chat::output::ChatAnswer;
use chat::{Alert, AlertError, Chat, DiskError, Hook, HookError, Receipt, RoomName, Token};
use group::{Ended, HistoryError, Name, Now};
use history::MessageId;
use member::{Answer, Member};
use overlay::PeerId;
use transport::runtime;

use super::Node;
use crate::answer::wrong_answer;

/// The longest wait for a complete list of alerts. The shell waits longer for its reply.
const ALERTS_TIMEOUT: Duration = Duration::from_secs(4);

/// The hooks of a group, through one member: see [`Node::hooks`].
#[derive(Clone, Copy, Debug)]
pub struct Hooks<'a>(pub(super) &'a Node);

impl Hooks<'_> {
    /// Creates a hook. Returns its token, which no member keeps, and the members not reached yet.
    ///
    /// # Errors
    ///
    /// See [`HookError`].
    pub async fn create(self, name: Name) -> Result<(Token, Vec<Name>), HookError> {
        self.create_in(name, RoomName::MAIN).await
    }

    /// Like [`create`](Self::create), for a hook that posts to a room.
    pub async fn create_in(self, name: Name, room: &str) -> Result<(Token, Vec<Name>), HookError> {
        let room = room.to_owned();
        self.0.require_disk().await?;
        let token = Token(rand::random());
        let created = self.0.call(move |cx| {
            let by = cx.member.group().name().clone();
            cx.member.chat_mut().create_hook_in(token.hook(), name, &room, by, cx.now)
        });
        let settled = self.0.settle(vec![created.await??]).await?;
        Ok((token, settled.stored().or(Err(DiskError::UnstoredToken))?))
    }

    /// Has a hook post to another room, under the same URL. Returns the members not reached yet.
    ///
    /// # Errors
    ///
    /// There is no such hook, the room is unknown or archived, or the member has left.
    pub async fn move_to(self, name: &str, room: &str) -> Result<Vec<Name>, HookError> {
        let room = room.to_owned();
        self.change(name, move |chat, name, now| chat.move_hook(name, &room, now)).await
    }

    /// Revokes the hook with a name. Its messages stay. Returns the members not reached yet, which still honour it.
    ///
    /// # Errors
    ///
    /// There is no such hook, or the member has left.
    pub async fn revoke(self, name: &str) -> Result<Vec<Name>, HookError> {
        self.change(name, |chat, name, now| chat.revoke_hook(name, now.instant)).await
    }

    /// Confirms that a hook which a backup has brought back is still wanted, so that `doctor` stops listing it. Returns
    /// the members not reached yet.
    ///
    /// # Errors
    ///
    /// There is no such hook, or the member has left.
    pub async fn confirm(self, name: &str) -> Result<Vec<Name>, HookError> {
        self.change(name, |chat, name, now| chat.confirm_hook(name, now.instant)).await
    }

    /// Applies a change to the hook with a name, and waits until a disk has it. Returns the members not reached yet.
    async fn change(
        self,
        name: &str,
        change: impl FnOnce(&mut Chat, &str, Now) -> Result<Vec<Receipt>, HookError> + Send + 'static,
    ) -> Result<Vec<Name>, HookError> {
        let name = name.to_owned();
        let receipts = self.0.call(move |cx| change(cx.member.chat_mut(), &name, cx.now)).await??;
        Ok(self.0.settle(receipts).await?.stored()?)
    }

    /// Returns the hooks, by name.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn list(self) -> Result<Vec<Hook>, Ended> {
        self.0.call(|cx| cx.member.chat().hooks()).await
    }

    /// Returns the pages of the reachable members that take alerts. A hook's URL is one of them, `hooks/` and its
    /// token.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn pages(self) -> Result<Vec<String>, Ended> {
        self.0.call(|cx| cx.member.alert_receivers().into_iter().map(|(_, url)| url).collect()).await
    }

    /// Asks a question about the open alerts, once the member has read its history for them.
    #[doc(hidden)]
    pub async fn alerts<T: Send + 'static>(
        self,
        ask: impl FnOnce(View<'_>) -> T + Send + 'static,
    ) -> Result<T, HistoryError> {
        self.await_alerts().await?;
        Ok(self.0.call(|cx| ask(cx.member.open_alerts(cx.now))).await?)
    }

    /// Returns what somebody means by a plain `ack`, among the rooms that `is_wanted` picks.
    #[doc(hidden)]
    pub async fn alert_to_take(
        self,
        taker: PeerId,
        is_wanted: impl Fn(Option<&RoomName>) -> bool + Send + 'static,
    ) -> Result<Choice, HistoryError> {
        self.await_alerts().await?;
        Ok(self.0.call(move |cx| cx.member.alert_to_take(taker, is_wanted, cx.now)).await?)
    }

    /// Waits until the member has read its history for alerts.
    async fn await_alerts(self) -> Result<(), HistoryError> {
        let known = self.0.ask(|cx, reply| cx.outputs.replies.await_state(Member::knows_alerts, reply));
        let late = || HistoryError::Short("this member is still reading its history for alerts: try again".into());
        runtime::timeout(ALERTS_TIMEOUT, known).await.ok_or_else(late)??;
        Ok(())
    }

    /// Returns the open alerts of the hooks with a name, as far as the member has read its history.
    #[doc(hidden)]
    pub async fn alerts_of(self, name: &str) -> Result<Vec<OpenAlert>, Ended> {
        let mut alerts = self.0.call(|cx| cx.member.open_alerts(cx.now).list()).await?;
        alerts.retain(|alert| Hook::is_author_named(&alert.hook, name));
        Ok(alerts)
    }

    /// Returns true if nobody has taken some open alert, as far as the member has read its history.
    #[doc(hidden)]
    pub async fn has_untaken_alert(self) -> Result<bool, Ended> {
        self.0.call(|cx| cx.member.open_alerts(cx.now).has_untaken()).await
    }

    /// Returns true if an alert that fired in a message is still listed, as far as the member has read its history.
    #[doc(hidden)]
    pub async fn has_open_alert_in(self, message: MessageId) -> Result<bool, Ended> {
        self.0.call(move |cx| cx.member.open_alerts(cx.now).has_open_in(message)).await
    }

    /// Returns those of the names whose mention would call nobody.
    #[doc(hidden)]
    pub async fn unknown_names(self, names: Vec<Name>) -> Result<Vec<Name>, Ended> {
        self.0.call(|cx| cx.member.open_alerts(cx.now).unknown_names(names)).await
    }

    /// Returns the name of this member's fallback for alerts, if its account was removed.
    #[doc(hidden)]
    pub async fn removed_fallback(self) -> Result<Option<Name>, Ended> {
        self.0.call(|cx| cx.member.people().removed_fallback().cloned()).await
    }

    /// Checks that a token is a hook's.
    ///
    /// # Errors
    ///
    /// It is not, or this member cannot tell yet.
    pub async fn check(self, token: Token) -> Result<(), AlertError> {
        self.0.call(move |cx| cx.member.alert_posters(token.hook())).await?.map(drop)
    }

    /// Posts an alert, unless it is a copy of its hook's previous one. Resolves within 9 s, once its message is
    /// confirmed or, without a quorum, on a disk or at two members.
    ///
    /// # Errors
    ///
    /// See [`AlertError`]. It is safe to post the alert again.
    pub async fn post(self, alert: Alert) -> Result<(), AlertError> {
        let asked = self.0.ask_member(|member, request, now| member.deliver_alert(request, alert, now));
        let Answer::Chat(ChatAnswer::Alert(outcome)) = asked.await? else { return Err(wrong_answer().into()) };
        outcome
    }
}
