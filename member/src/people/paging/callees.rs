//! Finds whom a public message calls. Its text is searched once, however many people there are.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use chat::Person;
use chat::alerting::Calls;
use chat::mention::{Audience, EVERYONE, Mention};
use group::{Message, Name, Timestamp};

use crate::board::View;

/// The people whom one command pages.
pub(super) struct Recipients<'a> {
    view: View<'a>,
    pub(super) people: BTreeMap<Person, Recipient>,
    /// Who answers to each name.
    by_name: BTreeMap<String, Vec<Person>>,
    audience: Audience,
    pub(super) fallback: Option<Person>,
    everybody: OnceCell<Audience>,
}

pub(super) struct Recipient {
    pub(super) name: Name,
    /// When the account was added.
    pub(super) created: Option<Timestamp>,
}

impl<'a> Recipients<'a> {
    pub(super) fn accounts(fallback: Option<&Name>, view: View<'a>) -> Self {
        let guests = view.chat.guests();
        let mut people = BTreeMap::new();
        let mut names = Vec::new();
        for account in guests.all_accounts() {
            let person = account.person();
            let is_own = |name: &Name| guests.reserved(name.as_str()).is_none_or(|owner| owner.person() == person);
            // A guest who calls themselves `all` must not silence that word for everybody's pager.
            let is_nick = |nick: &Name| *nick != account.name && !EVERYONE.contains(&nick.key().as_str());
            let nick = guests.get(person).map(|guest| guest.name).filter(is_nick);
            names
                .extend(nick.into_iter().chain([account.name.clone()]).filter(is_own).map(|name| (name, Some(person))));
            people.insert(person, Recipient { name: account.name.clone(), created: Some(account.created) });
        }
        let fallback = fallback.and_then(|name| guests.account_named(name.as_str())).map(|account| account.person());
        Self { fallback, ..Self::new(people, names, view) }
    }

    /// Alert rules go on naming `bob` after a clash has made him `bob-2`, so the `originals` count too.
    pub(super) fn owner(originals: &[Name], view: View<'a>) -> Self {
        let person = Person::of(view.group.me().id);
        let name = view.group.name();
        let namesakes =
            EVERYONE.into_iter().filter(|word| view.chat.is_here(word)).filter_map(|word| word.parse().ok());
        let own = [name].into_iter().chain(originals).map(|name| (name.clone(), Some(person)));
        let people = BTreeMap::from([(person, Recipient { name: name.clone(), created: None })]);
        Self::new(people, namesakes.map(|name| (name, None)).chain(own).collect(), view)
    }

    fn new(people: BTreeMap<Person, Recipient>, names: Vec<(Name, Option<Person>)>, view: View<'a>) -> Self {
        let mut by_name = BTreeMap::<_, Vec<_>>::new();
        for (name, person) in &names {
            by_name.entry(name.key()).or_default().extend(*person);
        }
        let audience = Audience::default().with_reserved(names.into_iter().map(|(name, _)| name).collect());
        Self { view, people, by_name, audience, fallback: None, everybody: OnceCell::new() }
    }

    pub(super) fn mentioned_in(&self, message: &Message) -> BTreeSet<Person> {
        self.resolve(&self.audience.mentions(&message.text, Some(message.from_id)))
    }

    /// Returns whom one alert calls, which is the fallback if its mentions match nobody.
    pub(super) fn called_by(&self, calls: &Calls) -> BTreeSet<Person> {
        let mut called = self.resolve(&calls.among(&self.audience));
        if called.is_empty() {
            called.extend(self.fallback.filter(|_| self.reach_nobody(calls)));
        }
        called
    }

    pub(super) fn reach_nobody(&self, calls: &Calls) -> bool {
        !calls.is_empty()
            && calls.among(&self.audience).is_empty()
            && self.view.reach_nobody(calls, self.everybody.get_or_init(|| self.view.everybody()))
    }

    fn resolve(&self, mentions: &[Mention]) -> BTreeSet<Person> {
        let names: Option<Vec<_>> = mentions.iter().map(|mention| mention.name.as_ref()).collect();
        match names {
            Some(names) => names.iter().filter_map(|name| self.by_name.get(&name.key())).flatten().copied().collect(),
            None => self.by_name.values().flatten().copied().collect(),
        }
    }
}
