//! Finds the people whom a public message calls, and who should therefore be paged about it.
//!
//! A message calls those whom it mentions, and the author of the message that it replies to. `@ana look` calls the
//! account `ana`, and also an account whose guest has chosen that nickname. `@all` calls everybody. An alert whose
//! mentions match nobody, such as a mistyped `@anna`, calls the fallback account of `--notify-fallback` instead.
//!
//! [`Recipients`] is an index of all names that one paging command answers to, so a text is searched once, however many
//! people there are. It is built for one moment and then dropped, because accounts and names change.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use group::{Message, Name, Timestamp};

use super::calls::CALL_LIFETIME;
use super::lookups::Thread;
use crate::alerting::Calls as AlertMentions;
use crate::alerts::board::View;
use crate::id::Person;
use crate::mention::{Audience, EVERYONE, Mention};
use crate::private::retention::age;

/// Whom a command pages.
#[derive(Clone, Debug)]
pub(super) enum Role {
    /// All accounts, as with `--notify-person`.
    Accounts { fallback: Option<Name> },
    /// The person who runs the member, as with `--notify`. No other member hears of their calls.
    Owner {
        /// The names under which the member was started. Alert rules go on naming `bob` after a clash of names has made
        /// him `bob-2`, so these call him too.
        original_names: Vec<Name>,
    },
}

/// The people whom one command pages, and the names that call them.
pub(super) struct Recipients<'a> {
    view: View<'a>,
    pub(super) people: BTreeMap<Person, Recipient>,
    /// Who answers to each name, by the name's key.
    by_name: BTreeMap<String, Vec<Person>>,
    /// The names for which a text is searched.
    audience: Audience,
    pub(super) fallback: Option<Person>,
    /// The names of everybody in the group, paged or not. Few messages need them, so they are collected on demand.
    everybody: OnceCell<Audience>,
}

pub(super) struct Recipient {
    pub(super) name: Name,
    /// When the account was added. The owner has no such time.
    pub(super) created: Option<Timestamp>,
}

/// A name for which texts are searched.
struct Alias {
    name: Name,
    /// Whom it calls. This is `None` if the name belongs to somebody whom this command does not page.
    person: Option<Person>,
}

impl<'a> Recipients<'a> {
    pub(super) fn new(role: &Role, view: View<'a>) -> Self {
        match role {
            Role::Accounts { fallback } => Self::accounts(fallback.as_ref(), view),
            Role::Owner { original_names } => Self::owner(original_names, view),
        }
    }

    /// Returns whom a message calls by mentioning them or replying to them. That may include people who are not paged.
    pub(super) fn called_by_thread(&self, thread: &Thread) -> BTreeSet<Person> {
        let mut called = self.called_by_version(&thread.message, thread);
        // An edit must not call the same people again. For a recent version, the pager remembers whom it has paged. For
        // an older one it may have forgotten, so everybody whom that version called counts as reached.
        for version in thread.earlier_versions() {
            if age(version.sent_at, self.view.now) > CALL_LIFETIME {
                let reached = self.called_by_version(version, thread);
                called.retain(|person| !reached.contains(person));
            }
        }
        // Nobody is paged about their own message.
        called.remove(&self.author_of(&thread.message));
        called
    }

    /// Returns whom one alert calls. That is the fallback if its mentions match nobody in the group.
    pub(super) fn called_by_alert(&self, mentions: &AlertMentions) -> BTreeSet<Person> {
        let mut called = self.resolve(&mentions.among(&self.audience));
        if called.is_empty()
            && let Some(fallback) = self.fallback
            && self.is_misaddressed(mentions)
        {
            called.insert(fallback);
        }
        called
    }

    /// Returns true if an alert has mentions, but none of them matches anybody in the group, paged or not.
    pub(super) fn is_misaddressed(&self, mentions: &AlertMentions) -> bool {
        if mentions.is_empty() || !mentions.among(&self.audience).is_empty() {
            return false;
        }
        let everybody = self.everybody.get_or_init(|| self.view.everybody());
        self.view.reach_nobody(mentions, everybody)
    }

    fn accounts(fallback: Option<&Name>, view: View<'a>) -> Self {
        let guests = view.chat.guests();
        let mut people = BTreeMap::new();
        let mut aliases = Vec::new();
        for account in guests.all_accounts() {
            let person = account.person();
            // A name that is reserved for another account calls only that account.
            let may_use = |name: &Name| guests.reserved(name.as_str()).is_none_or(|owner| owner.person() == person);
            if let Some(guest) = guests.get(person) {
                let nickname = guest.name;
                // A guest who calls themselves `all` must not stop that word from paging everybody.
                let means_everyone = EVERYONE.contains(&nickname.key().as_str());
                if nickname != account.name && !means_everyone && may_use(&nickname) {
                    aliases.push(Alias { name: nickname, person: Some(person) });
                }
            }
            if may_use(&account.name) {
                aliases.push(Alias { name: account.name.clone(), person: Some(person) });
            }
            people.insert(person, Recipient { name: account.name.clone(), created: Some(account.created) });
        }
        let mut recipients = Self::index(people, aliases, view);
        if let Some(name) = fallback {
            recipients.fallback = guests.reserved(name.as_str()).map(|account| account.person());
        }
        recipients
    }

    fn owner(original_names: &[Name], view: View<'a>) -> Self {
        let person = Person::of(view.group.me().id);
        let name = view.group.name();
        let mut aliases = Vec::new();
        // While somebody here is named `all`, `@all` means that person, and so does not call the owner.
        for word in EVERYONE {
            if view.chat.is_here(word)
                && let Ok(namesake) = word.parse()
            {
                aliases.push(Alias { name: namesake, person: None });
            }
        }
        aliases.push(Alias { name: name.clone(), person: Some(person) });
        for original in original_names {
            aliases.push(Alias { name: original.clone(), person: Some(person) });
        }
        let people = BTreeMap::from([(person, Recipient { name: name.clone(), created: None })]);
        Self::index(people, aliases, view)
    }

    fn index(people: BTreeMap<Person, Recipient>, aliases: Vec<Alias>, view: View<'a>) -> Self {
        let mut by_name = BTreeMap::<String, Vec<Person>>::new();
        for alias in &aliases {
            by_name.entry(alias.name.key()).or_default().extend(alias.person);
        }
        let names = aliases.into_iter().map(|alias| alias.name).collect();
        let audience = Audience::default().with_reserved(names);
        Self { view, people, by_name, audience, fallback: None, everybody: OnceCell::new() }
    }

    /// Returns whom one version of a thread's message calls: the present version, or one that it replaces.
    fn called_by_version(&self, version: &Message, thread: &Thread) -> BTreeSet<Person> {
        let mut called = BTreeSet::new();
        // The text of a file's message is only the file's name, in which an `@` means nothing.
        if thread.annotation.file.is_none() {
            called = self.resolve(&self.audience.mentions(&version.text, Some(version.from_id)));
        }
        // A webhook replies only to put its message in order, and not to address anybody.
        if let Some(target) = thread.replied_to()
            && self.author_of(&thread.message) != Person::HOOK
        {
            called.insert(self.author_of(target));
        }
        called
    }

    /// Returns who a message's author is today. Renewing an account gives its person another id.
    fn author_of(&self, message: &Message) -> Person {
        self.view.chat.guests().current(Person::of(message.from_id))
    }

    fn resolve(&self, mentions: &[Mention]) -> BTreeSet<Person> {
        let mut called = BTreeSet::new();
        for mention in mentions {
            // A mention without a name is one of everyone, such as `@all`.
            let Some(name) = &mention.name else { return self.by_name.values().flatten().copied().collect() };
            if let Some(people) = self.by_name.get(&name.key()) {
                called.extend(people);
            }
        }
        called
    }
}
