//! The command `remove`, which says what a removal has done and what it has left open.
//!
//! Banning an id rarely shuts a person out. Suppose that Ana removes Ben. He still has the group's secret, and could
//! join under another id. He may also know the URL for guests and the URLs of webhooks, and his disk may hold the only
//! copy of a shared file. Ana must not believe that she is done.
//!
//! So [`remove()`] has the member carry out the removal, closes the ways back that it can, and names each remaining one
//! in the reply, with the command that closes it. The same command removes a guest, who has only a browser and no
//! member. [`remove_as()`] is the narrower form for a moderator.

use std::time::{Duration, Instant};

use chat::identity::Removable;
use folkmoot::internal::LastCopies;
use folkmoot::{Ended, Name, Node, PeerId, Person, RemoveError, RemoveRefusal, runtime};
use group::AwaitedVoter;

use super::aftermath::{
    account_notice, fallback_notice, guest_url_after_removal, kept_guest_url, own_name, remaining_namesakes,
};
use super::error::CommandError;
use super::level_watch::LevelWatch;
use super::reply::{Outcome, Reply};
use super::text::guest_url::GuestUrl;
use super::text::level::{LevelNotice, TakenBack};
use super::text::notices;
use super::text::phrases::list;

/// The notice about a removed guest.
const GUEST_CLEARED: &str = "their files and waiting messages are retracted";

/// The refusal of `--files` for somebody who is no guest.
const NO_ACCOUNT: &str = "nobody was removed: --files is only for accounts and guests, which `person list` shows";

/// The addition while the guest URL is neither retired nor closed.
const MAY_RETURN: &str =
    "; whoever has the guest URL can join again: @web new revokes it, and @web close signs nobody out";

/// The same for a moderator, who can neither replace the guest URL nor open it.
const MAY_RETURN_FOR_MODERATOR: &str =
    "; whoever has the guest URL can join again: @web close stops that until a member opens it, and signs nobody out";

/// The notice about a removed member of a group with a secret, which the remedy follows.
const SECRET_KEPT: &str =
    "the removal is incomplete, because it still has the group's secret, and can join under another id";

/// The notice about a removed member of a group without a secret.
const OPEN_GROUP: &str = "this group has no secret, so anybody can join under another id: `folkmoot secret new` makes \
                          one";

/// The addition for a group with a guest URL.
const LINK_KEPT: &str = "; it also knows the guest URL, which still works: @web new revokes it";

/// The longest wait for the voters to drop a removed member, which usually takes less than a second.
const VOTE_TIMEOUT: Duration = Duration::from_secs(3);

const LOOK_INTERVAL: Duration = Duration::from_millis(20);

pub(super) async fn remove(node: &Node, given: String, with_files: bool) -> Outcome {
    let (id, name) = match node.removals().whom_to_remove(&given).await? {
        Some(Removable::Guest(id)) => return remove_guest(node, id, given, with_files).await,
        Some(Removable::Member(..) | Removable::Named(_)) if with_files => {
            return Err(CommandError::Invalid(NO_ACCOUNT.into()));
        }
        Some(Removable::Member(id, name)) => (Some(id), name),
        Some(Removable::Named(name)) => (None, name),
        Some(Removable::Several(several)) => return Err(CommandError::Several(several)),
        _ => return Err(RemoveError::from(RemoveRefusal::Unknown).into()),
    };
    let status = node.status().await?;
    let holder = node.present().await?.into_iter().find(|member| member.name.key() == name.key());
    let is_here = holder.as_ref().is_some_and(|holder| holder.id != status.id && id.is_none_or(|id| id == holder.id));
    // After the ban, nobody can ask it what it holds.
    let present_id = if is_here { holder.as_ref().map(|holder| holder.id) } else { None };
    let last_copies = node.lost_files().last_copies(id.or(present_id)).await?;
    let is_server = match id.or(present_id) {
        Some(id) => node.voters().is_server(id).await?,
        None => false,
    };
    let watch = LevelWatch::begin(node).await?;
    let removed = match id {
        Some(id) => node.removals().remove_member(id, name.clone()).await?,
        None => match (node.remove(name.clone()).await, node.lobby().absent_owner(name.clone()).await) {
            (Err(RemoveError::Refused(RemoveRefusal::User(_))), Some(owner)) => {
                return Err(CommandError::NameInUse(owner));
            }
            (Err(unknown @ RemoveError::Refused(RemoveRefusal::Unknown)), _) => {
                let awaited = awaited_voter(node, |voter| voter.name.key() == name.key()).await?;
                return Err(awaited.map_or(unknown.into(), |voter| CommandError::OnlyAwaited(voter.name)));
            }
            (removed, _) => removed?,
        },
    };
    // A leader without a data directory only leaves. Its successor records the ban.
    let was_leader = holder.is_some_and(|holder| holder.id == removed && holder.leader);
    if was_leader && !node.status().await?.barred.iter().any(|barred| barred.id == removed) {
        match node.removals().remove_member(removed, name.clone()).await {
            Ok(_) | Err(RemoveError::Refused(RemoveRefusal::Unknown)) => {}
            Err(error) => return Err(error.into()),
        }
    }
    if is_here && status.quorum {
        until_vote_ends(node, removed).await?;
    }
    let is_repeated = status.barred.iter().any(|barred| barred.id == removed);
    let (url, level) = retire_guest_url(node, removed, is_server, is_repeated, watch).await?;
    let unreached = node.removals().end_invitations(removed, is_repeated).await?;
    let (hooks, mut notice) = ways_back(node, &url, unreached.as_deref()).await?;
    let mut warnings = Vec::from_iter(files_taken(last_copies));
    warnings.extend(unaware_voters(node, &name).await?);
    warnings.iter().for_each(|warning| notice += &format!("; {warning}"));
    if let Some(AwaitedVoter { name, .. }) = awaited_voter(node, |voter| voter.id == removed).await? {
        notice += &format!("; the group still waits for its vote: `remove {name} --lost` gives that up");
    }
    let namesakes = remaining_namesakes(node, name.as_str(), |other| other != removed).await?;
    notice += &addition(namesakes.clone());
    warnings.extend(namesakes);
    Ok(Reply::Removed { id: removed, notice, hooks, name: given, warnings, unreached, url, level })
}

/// Retires the guest URL that a removed member knows, if that is a person. Replacing a server ends nobody's invitation.
pub(super) async fn retire_guest_url(
    node: &Node,
    removed: PeerId,
    is_server: bool,
    is_repeated: bool,
    watch: LevelWatch,
) -> Result<(GuestUrl, LevelNotice), Ended> {
    if is_server {
        return Ok((kept_guest_url(node), watch.end(TakenBack::Access, node).await?));
    }
    node.lobby().retire_links(removed, is_repeated).await?;
    guest_url_after_removal(watch, node).await
}

/// Waits for the voters to drop a removed member. If this member left before that, it could leave it the only vote.
async fn until_vote_ends(node: &Node, removed: PeerId) -> Result<(), Ended> {
    let deadline = Instant::now() + VOTE_TIMEOUT;
    while node.voters().is_unfixed_voter(removed).await? && Instant::now() < deadline {
        runtime::sleep(LOOK_INTERVAL).await;
    }
    Ok(())
}

/// Returns the warning about a member that had the last copy of some files, or may have had it.
pub(super) fn files_taken(last_copies: LastCopies) -> Option<String> {
    let files = |count| if count == 1 { "1 shared file".to_owned() } else { format!("{count} shared files") };
    let loss = match last_copies {
        LastCopies::Held(0) | LastCopies::Possible(0) => return None,
        LastCopies::Held(count) => format!("it had the only copy in reach of {}", files(count)),
        LastCopies::Possible(count) => {
            format!("it may have had the last copy of {} that no member in reach holds", files(count))
        }
    };
    Some(format!(
        "{loss}: to recover from that, allow it, start it with its data directory, and wait until `folkmoot doctor \
         --cluster` reports nothing about files"
    ))
}

/// Returns a warning if the absent voters could go on with the removed member.
async fn unaware_voters(node: &Node, removed: &Name) -> Result<Option<String>, Ended> {
    let status = node.status().await?;
    let absent: Vec<_> = status.missing.into_iter().filter(|voter| voter.key() != removed.key()).collect();
    // Laptops are rarely all open, and pass a removal on as they meet.
    if status.quorum || absent.is_empty() || node.voters().is_among_laptops().await? {
        return Ok(None);
    }
    Ok(Some(format!(
        "there is no quorum, and the absent voters ({}) do not know of this yet: keep this member running until they \
         are back",
        list(&absent)
    )))
}

/// Finds one of the voters that `--lost` could give up.
pub(super) async fn awaited_voter(
    node: &Node,
    is_meant: impl Fn(&AwaitedVoter) -> bool,
) -> Result<Option<AwaitedVoter>, Ended> {
    Ok(node.voters().awaited().await?.unwrap_or_default().voters.into_iter().find(is_meant))
}

/// Returns the remaining hooks, and the notice about all the ways in which a removed member could still get in.
/// `unreached` is given if the earlier invitations have ended.
pub(super) async fn ways_back(
    node: &Node,
    url: &GuestUrl,
    unreached: Option<&[Name]>,
) -> Result<(Vec<Name>, String), Ended> {
    let secret = if let Some(unreached) = unreached {
        notices::invitations_ended(unreached)
    } else if node.status().await?.secrets.is_empty() {
        OPEN_GROUP.to_owned()
    } else if node.voters().is_among_laptops().await? {
        format!("{SECRET_KEPT}: {}", new_secret_steps(node))
    } else {
        format!("{SECRET_KEPT}: change the secret, as `folkmoot secret --help` says")
    };
    let link = if url.lets_back_in { LINK_KEPT } else { "" };
    let (hooks, hooks_kept) = remaining_hooks(node).await?;
    Ok((hooks, format!("{secret}{link}{hooks_kept}")))
}

/// Says how a group of laptops changes its secret.
pub(super) fn new_secret_steps(node: &Node) -> String {
    let open = format!("folkmoot open {}", node.group());
    format!("leave and run `{open} --new-secret`, whose invitation the others paste into `{open} --rejoin`")
}

async fn remove_guest(node: &Node, id: PeerId, given: String, with_files: bool) -> Outcome {
    let cleared = if with_files || !node.lobby().guests().has_had_account(Person::of(id)) {
        GUEST_CLEARED.to_owned()
    } else {
        format!("their files stay, unless you run `remove {id} --files`")
    };
    let account = addition(account_notice(node, Person::of(id), &given));
    let name = own_name(node, Some(Person::of(id)), &given);
    let watch = LevelWatch::begin(node).await?;
    let (unreached, files) = node.lobby().remove_guest(Person::of(id), with_files).await?;
    let (url, level) = guest_url_after_removal(watch, node).await?;
    let absent_owner = match given.parse::<Name>() {
        Ok(name) => node.lobby().absent_owner(name).await,
        Err(_) => None,
    };
    let owner = if absent_owner.is_some() {
        "; the absent member of that name is not removed: repeat the command for that"
    } else {
        ""
    };
    let namesakes = addition(remaining_namesakes(node, &name, |other| Some(other) != absent_owner).await?);
    let (hooks, hooks_kept) = remaining_hooks(node).await?;
    let fallback = addition(fallback_notice(node).await?);
    Ok(Reply::GuestRemoved {
        id,
        notice: [&cleared, while_open(&url, MAY_RETURN), &account, &namesakes, owner, &hooks_kept, &fallback].concat(),
        files,
        unreached,
        hooks,
        name: given,
        url,
        level,
    })
}

pub(super) async fn remove_as(node: &Node, moderator: Person, given: String) -> Outcome {
    let watch = LevelWatch::begin(node).await?;
    let (id, unreached, files) = node.people().remove_as(moderator, given.clone()).await?;
    let (url, level) = guest_url_after_removal(watch, node).await?;
    let name = own_name(node, Some(Person::of(id)), &given);
    let guests = node.lobby().guests();
    let is_plain_guest = |person: Person| guests.get(person).is_some() && !guests.has_had_account(person);
    let namesakes = remaining_namesakes(node, &name, |other| is_plain_guest(Person::of(other))).await?;
    Ok(Reply::GuestRemoved {
        id,
        notice: [GUEST_CLEARED, while_open(&url, MAY_RETURN_FOR_MODERATOR), &addition(namesakes)].concat(),
        files,
        unreached,
        hooks: Vec::new(),
        name: given,
        url,
        level,
    })
}

fn while_open(url: &GuestUrl, notice: &'static str) -> &'static str {
    if url.lets_back_in { notice } else { "" }
}

fn addition(notice: Option<String>) -> String {
    notice.map(|notice| format!("; {notice}")).unwrap_or_default()
}

/// Returns the names of the hooks, whose URLs a removed person may know, and the addition to the notice about them.
async fn remaining_hooks(node: &Node) -> Result<(Vec<Name>, String), Ended> {
    let hooks: Vec<_> = node.hooks().list().await?.into_iter().map(|hook| hook.name).collect();
    let notice =
        (!hooks.is_empty()).then(|| format!("; these hooks remain: {} (@hook revoke NAME ends one)", list(&hooks)));
    Ok((hooks, notice.unwrap_or_default()))
}
