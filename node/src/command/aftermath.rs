//! The notices that `remove` and `person remove` share, about whom a removal has hit and what it has left.
//!
//! Removing "Ben" may not shut him out. He may also have an account of that name, or still know the shared URL by which
//! guests enter the chat in a browser. And if he was the one to page when nobody takes an alert (`--notify-fallback`),
//! such pages reach nobody. So the reply says what is left to do.

use folkmoot::{Ended, Name, Node, PeerId, Person};

use super::level_watch::LevelWatch;
use super::text::guest_url::GuestUrl;
use super::text::level::{LevelNotice, TakenBack};
use crate::display::links::links;

/// Returns the notice for an account that was not given by its own name. Call this before the removal.
pub(super) fn account_notice(node: &Node, person: Person, given: &str) -> Option<String> {
    let guests = node.lobby().guests();
    let account = guests.account(person).filter(|account| account.name.key() != Name::key_of(given))?;
    Some(format!("that was the account {}", account.name))
}

/// Returns the name behind a nick or an id. An account's is forgotten with its removal.
pub(super) fn own_name(node: &Node, person: Option<Person>, given: &str) -> String {
    let guests = node.lobby().guests();
    person.and_then(|person| guests.own_name(person)).map_or(given, Name::as_str).to_owned()
}

/// Returns the notice about others with the same name. Removing the one that it names shows the next.
pub(super) async fn remaining_namesakes(
    node: &Node,
    name: &str,
    is_relevant: impl Fn(PeerId) -> bool,
) -> Result<Option<String>, Ended> {
    let mut others = node.removals().namesakes(name).await?;
    others.retain(|other| is_relevant(*other));
    let Some(&first) = others.first() else { return Ok(None) };
    let guests = node.lobby().guests();
    let person = Person::of(first);
    let (kind, command) = match guests.account(person) {
        Some(account) => ("an account", format!("person remove {}", account.name)),
        None if guests.get(person).is_some() => ("a guest", format!("remove {first}")),
        None => ("a member", format!("remove {first}")),
    };
    Ok(Some(match others.len() {
        1 => format!("{kind} with that name can still get in: `{command}` ends that too"),
        count => format!("{count} others with that name can still get in: `{command}` removes {kind}"),
    }))
}

/// Returns the warning for a removal that leaves this member without its fallback.
pub(super) async fn fallback_notice(node: &Node) -> Result<Option<String>, Ended> {
    let removed = node.hooks().removed_fallback().await?;
    Ok(removed
        .map(|name| format!("--notify-fallback still names {name}, so alerts may page nobody: change it on each host")))
}

/// Looks at the guest URL once a person is removed. Also returns the notice about the level, which that may have raised.
pub(super) async fn guest_url_after_removal(watch: LevelWatch, node: &Node) -> Result<(GuestUrl, LevelNotice), Ended> {
    let mut url = kept_guest_url(node);
    if node.level_obstacles().await?.is_none() {
        url.lets_back_in = false;
        if let Some(page) = page_url(node).await? {
            url.link = Some(format!("{page}#{}", node.lobby().link().await?));
        }
    }
    let level = watch.end(if url.lets_back_in { TakenBack::GuestUrl } else { TakenBack::Access }, node).await?;
    Ok((url, level))
}

/// Looks at the guest URL after a removal that does not retire it.
pub(super) fn kept_guest_url(node: &Node) -> GuestUrl {
    let guests = node.lobby().guests();
    let is_closed = guests.is_closed();
    GuestUrl { link: None, lets_back_in: !is_closed && guests.link().is_some(), is_closed }
}

/// Returns the URL for people's links. A member without a page names another's.
pub(super) async fn page_url(node: &Node) -> Result<Option<String>, Ended> {
    let other = node.lobby().pages().await?.pop().map(|(_, url)| url);
    Ok(links().map(|links| links.bookmark.clone()).or(other))
}
