//! Everybody whom a message can mention.
//!
//! Whether `@ben` is a mention depends on whether anybody is called Ben. A reader of the chat's events keeps an
//! `Audience`, which follows the joins, departures and renames, and asks it whom each text mentions.

use std::cell::OnceCell;
use std::collections::{BTreeMap, VecDeque};

use group::{Event, Name};
use overlay::PeerId;

use super::search::{Mention, Search};
use super::{EVERYONE, may_mention};

/// The most absent people who can be mentioned: as many as a member remembers. Beyond that, the earliest is forgotten.
const MAX_AWAY: usize = 1024;

/// The people of a chat. Those who are away count too, because they may read a message when they return.
#[derive(Clone, Debug, Default)]
pub struct Audience {
    present: BTreeMap<PeerId, Name>,
    /// The latest first.
    away: VecDeque<Name>,
    /// The names of accounts, which count whatever their nicks.
    reserved: Vec<Name>,
    /// All names by their keys. The first search after a change builds this.
    names: OnceCell<BTreeMap<String, Name>>,
}

impl Audience {
    /// Creates an audience. `away` begins with the person who left last.
    pub fn new(present: impl IntoIterator<Item = (PeerId, Name)>, away: Vec<Name>) -> Self {
        Self { present: present.into_iter().collect(), away: away.into(), reserved: Vec::new(), names: OnceCell::new() }
    }

    /// Adds the names of accounts.
    #[must_use]
    pub fn with_reserved(self, reserved: Vec<Name>) -> Self {
        Self { reserved, names: OnceCell::new(), ..self }
    }

    /// Follows who comes, goes and is renamed.
    pub fn handle_event(&mut self, event: &Event) {
        match event {
            Event::Joined { id, name, .. } | Event::Renamed { id, to: name, .. } => {
                self.present.insert(*id, name.clone());
                self.away.retain(|absent| absent != name);
            }
            Event::Left { id, name, .. } => {
                self.present.remove(id);
                self.away.push_front(name.clone());
                self.away.truncate(MAX_AWAY);
            }
            _ => return,
        }
        self.names.take();
    }

    /// Returns whom a text mentions outside code and links, which may include its author.
    ///
    /// The `author` matters only if it is a hook, which has more words for everyone.
    pub fn mentions(&self, text: &str, author: Option<PeerId>) -> Vec<Mention> {
        if !may_mention(text) {
            return Vec::new();
        }
        let names = self.names.get_or_init(|| self.names_by_key());
        Search::new(names, author, |word| names.contains_key(word)).run(text)
    }

    fn names_by_key(&self) -> BTreeMap<String, Name> {
        let keyed = |name: &Name| (name.key(), name.clone());
        let mut names = BTreeMap::new();
        // Somebody called `all` gives that word back by leaving. Of two spellings, the later one wins.
        names.extend(self.away.iter().rev().map(keyed).filter(|(key, _)| !EVERYONE.contains(&key.as_str())));
        names.extend(self.reserved.iter().chain(self.present.values()).map(keyed));
        names
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_called_all_has_that_word_only_while_here() {
        let id = PeerId::new(Default::default());
        let name: Name = "All".parse().unwrap();
        let named = |audience: &Audience| Vec::from_iter(audience.mentions("@all", None).into_iter().map(|it| it.name));
        let mut audience = Audience::new([(id, name.clone())], Vec::new());
        assert_eq!(named(&audience), [Some(name.clone())]);
        audience.handle_event(&Event::Left { id, name, reason: group::LeftReason::Left, detail: String::new() });
        assert_eq!(named(&audience), [None]);
    }
}
