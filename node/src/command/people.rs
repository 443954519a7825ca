//! Carries out the commands `person` and `web`, which decide who may chat from a browser.
//!
//! `web` shows the guest URL, with which anybody can join as a plain guest, and `web new` replaces it. `person add ana`
//! creates an account, which has a reserved name and a personal sign-in link. The other actions list, renew, confirm
//! and remove accounts.
//!
//! The member makes the changes. This file turns its tokens into links and QR codes, and gathers what the reply must
//! warn of. A token stands in the fragment of its link, which a browser does not send in requests. The page's address
//! is looked up first, so that no token is issued that could not be shown.

use std::collections::BTreeSet;

use folkmoot::{Account, Guest, Name, NameRefusal, Node, Person, Spread, Token};

use super::aftermath::{
    account_notice, fallback_notice, guest_url_after_removal, own_name, page_url, remaining_namesakes,
};
use super::arguments::PeopleCommand;
use super::error::CommandError;
use super::level_watch::LevelWatch;
use super::reply::{Outcome, Reply};
use super::test_page;
use super::text::alerts::AlertReply;
use super::text::people::{Listed, PeopleReply};
use super::wire::Closed;
use crate::display::links::links;
use crate::display::qr;

impl PeopleCommand {
    pub(super) async fn run(self, node: &Node) -> Outcome {
        let is_closed = || node.lobby().guests().is_closed();
        Ok(Reply::People(match self {
            Self::List => PeopleReply::Listed { people: list(node).await?, closed: is_closed() },
            Self::Add { name, is_moderator } => add(node, name, is_moderator).await?,
            Self::Renew { name, is_moderator } => renew(node, &name, is_moderator).await?,
            Self::Confirm(names) => confirm(node, names).await?,
            Self::Test(name) => {
                return Ok(Reply::Alerts(AlertReply::Paged { paged: test_page::send(node, &name).await? }));
            }
            Self::Remove(name) => remove(node, name).await?,
            Self::SetClosed(closes) => PeopleReply::Switched {
                spread: node.durably(node.people().set_closed(closes)).await?,
                state: Closed { closed: is_closed() },
            },
        }))
    }
}

/// Returns the guest URL of this member's page.
pub(crate) fn web(node: &Node, token: Token) -> Outcome {
    Ok(web_reply(node, links().ok_or(CommandError::NoPage)?.for_guests(token), None, Vec::new()))
}

/// Replaces the guest URL, which ends the accounts too.
pub(super) async fn new_web(node: &Node) -> Outcome {
    let page = any_page(node).await?;
    let mut accounts: Vec<_> = node.lobby().guests().accounts().map(|account| account.name.clone()).collect();
    accounts.sort_by_key(Name::key);
    let (token, unreached) = node.durably(node.lobby().replace_link()).await?;
    Ok(web_reply(node, format!("{page}#{token}"), Some(unreached), accounts))
}

fn web_reply(node: &Node, link: String, unreached: Option<Vec<Name>>, accounts: Vec<Name>) -> Reply {
    let closed = node.lobby().guests().is_closed();
    Reply::Web { qr: qr::rows(&link).unwrap_or_default(), link, unreached, closed, accounts }
}

async fn add(node: &Node, given: String, moderator: bool) -> Result<PeopleReply, CommandError> {
    let name: Name =
        given.parse().map_err(|invalid| CommandError::of_name(given, NameRefusal::Invalid(invalid).into()))?;
    let page = any_page(node).await?;
    let (token, spread) = node.people().add(name.clone(), moderator).await?;
    Ok(sign_in_link(name, moderator, &page, token, spread, false))
}

async fn renew(node: &Node, name: &str, moderator: Option<bool>) -> Result<PeopleReply, CommandError> {
    let page = any_page(node).await?;
    let (account, token, spread) = node.people().renew(name, moderator).await?;
    Ok(sign_in_link(account.name, account.is_moderator, &page, token, spread, true))
}

async fn remove(node: &Node, given: String) -> Result<PeopleReply, CommandError> {
    let guests = node.lobby().guests();
    let by_nick = guests.iter().find(|guest| guest.name.key() == Name::key_of(&given)).map(|guest| guest.person);
    let by_nick = if guests.reserved(&given).is_none() { by_nick } else { None };
    let account = by_nick.and_then(|person| account_notice(node, person, &given));
    let person = given.parse().ok().or(Name::id_in(&given).map(Person::of)).or(by_nick);
    let name = own_name(node, person, &given);
    let watch = LevelWatch::begin(node).await?;
    let unreached = node.people().remove(&given).await?;
    let (url, level) = guest_url_after_removal(watch, node).await?;
    let namesakes = remaining_namesakes(node, &name, |_| true).await?;
    let fallback = fallback_notice(node).await?;
    let notice =
        [account, namesakes, fallback].into_iter().flatten().reduce(|first, second| format!("{first}; {second}"));
    Ok(PeopleReply::Removed { unreached, closed: node.lobby().guests().is_closed(), notice, name: given, url, level })
}

fn sign_in_link(
    name: Name,
    moderator: bool,
    page: &str,
    token: Token,
    spread: Spread,
    is_renewal: bool,
) -> PeopleReply {
    let url = format!("{page}#{token}");
    let qr = qr::rows(&url).unwrap_or_default();
    PeopleReply::Added { name, token: token.to_string(), url, qr, moderator, spread, is_renewal }
}

async fn confirm(node: &Node, names: Option<Vec<String>>) -> Result<PeopleReply, CommandError> {
    let outcome = node.people().confirm(names).await?;
    let secrets = node.status().await?.secrets;
    let secret = (!secrets.is_empty()).then(|| outcome.secret.to_string());
    Ok(PeopleReply::Confirmed { outcome, secret, is_rotating: secrets.len() > 1 })
}

/// Lists the accounts, and then the plain guests.
async fn list(node: &Node) -> Result<Vec<Listed>, CommandError> {
    let here: BTreeSet<_> = node.present().await?.iter().map(|member| Person::of(member.id)).collect();
    let guests = node.lobby().guests();
    let describe = |person: Person, name: Name, role| {
        let nick = guests.get(person).map(|guest| guest.name);
        Listed {
            person: person.to_string(),
            name,
            role,
            here: here.contains(&person),
            lapsed: nick.is_none(),
            is_restored: guests.is_restored(person),
            nick,
        }
    };
    let of_account = |account: &Account| {
        describe(account.person(), account.name.clone(), if account.is_moderator { "moderator" } else { "account" })
    };
    let plain = guests.iter().filter(|guest| guests.account(guest.person).is_none());
    let mut people: Vec<_> = guests.unrevoked_accounts().map(of_account).collect();
    people.extend(plain.map(|Guest { person, name, .. }| describe(person, name, "guest")));
    people.sort_by_cached_key(|listed| (listed.role == "guest", listed.name.key()));
    Ok(people)
}

async fn any_page(node: &Node) -> Result<String, CommandError> {
    page_url(node).await?.ok_or(CommandError::NoPage)
}
