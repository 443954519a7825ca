//! Who posts a hook's alert, and how it becomes a message.
//!
//! Monitoring may send the same alert to the webhooks of several members, and people should see it once. So each member
//! tries the possible posters in the order of their ids. All then begin with the same one, which recognises the copies.
//! Only members that serve the web page take alerts.

use std::time::{Duration, Instant};

use group::{Draft, Group, Name, Now, SayError, text};
use history::MessageId;
use overlay::PeerId;

use crate::alert::{Alert, AlertError};
use crate::alerts::board::Table;
use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::holdback;
use crate::id::HookId;

/// The entries and bytes of the backlog that alerts leave to this member's people and programs.
const RESERVE: (u64, usize) = (200, 3 * text::MAX_TEXT_BYTES);

/// The longest time for which an alert waits for a member that is arriving.
pub(super) const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(1);

/// Posts an alert as a message of its hook, unless it is a copy, and returns the message's id. `receiver` is the member
/// that got it from the sender. Part of the backlog is left to people, so that a storm cannot silence them.
pub fn post(
    alert: &Alert,
    receiver: PeerId,
    table: &Table,
    chat: &mut Chat,
    group: &mut Group,
    now: Now,
) -> Result<MessageId, AlertError> {
    text::check(&alert.text).map_err(|_| AlertError::Text)?;
    // Clocks differ, and a post that seems late would change nothing. As a reply, it is known to be the later one.
    let follows = table.ahead_of(|| chat.report_of(alert), now.wall);
    let send = |(author, name): (PeerId, Name), annotation: &Annotation| {
        let mut annotation = annotation.clone();
        annotation.reply_to = follows;
        let (entries, bytes) = group.history().room();
        if entries < RESERVE.0 || bytes < RESERVE.1 {
            return Err(AlertError::Backlog);
        }
        let draft = Draft { unlisted_name: Some(name), ..annotation.draft(alert.text.clone()) };
        let sent = group.say(author, draft, now);
        sent.map_err(|error| if matches!(error, SayError::Ended(_)) { AlertError::Ended } else { AlertError::Backlog })
    };
    chat.post_alert(alert, receiver, send, now)
}

/// Returns true if an alert that has waited `since` then should wait some more. While a member arrives, only some of
/// the others know that it has a page, and it may not know the hook. Copies would then end up at different posters.
pub(super) fn must_wait(since: Instant, chat: &Chat, group: &Group, now: Instant) -> bool {
    let is_introduced = |peer| {
        // A peer's facts can overtake its hello, without which it cannot be asked to post.
        let has_facts = chat.contacts().any(|contact| contact == (peer, true));
        has_facts && group.has_hello_of(peer) && group.partners().contains(&peer)
    };
    now < since + ARRIVAL_TIMEOUT && !group.peer_view().arrivals(ARRIVAL_TIMEOUT, now).all(is_introduced)
}

/// Returns the members that a hook's alert goes to, in the order in which they are tried. The last is this member.
pub fn posters(hook: HookId, chat: &Chat, group: &Group) -> Result<Vec<PeerId>, AlertError> {
    match chat.hook_author(hook) {
        // Senders do not retry a refusal, so only a member that has all the facts gives one.
        Err(AlertError::Unsure) if group.has_quorum() && holdback::has_facts(chat, group) => Err(AlertError::Unknown),
        known => known,
    }?;
    let me = group.me().id;
    Ok(receivers(chat, group).into_iter().map(|(peer, _)| peer).filter(|peer| *peer < me).chain([me]).collect())
}

/// Returns the reachable members that take alerts, in the order of their ids, each with the URL of its page.
pub fn receivers(chat: &Chat, group: &Group) -> Vec<(PeerId, String)> {
    let is_able = |peer: PeerId| peer == group.me().id || group.has_hello_of(peer);
    chat.pages().clone().into_iter().filter(|(peer, _)| is_able(*peer)).collect()
}
