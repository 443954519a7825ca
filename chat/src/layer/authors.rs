//! Shows the chat who has written in the history, so that they can be addressed.
//!
//! Events cover the latest and the unconfirmed messages. The older ones reach a newcomer's log without any event.

use group::{Event, Group, Message, News};
use history::Lineage;
use overlay::PeerId;

use crate::chat::Chat;
use crate::names::authors::StoredAuthor;

/// How far the confirmed history has been searched for authors.
#[derive(Clone, Debug, Default)]
pub(crate) struct AuthorSearch {
    lineage: Option<Lineage<PeerId>>,
    searched: u64,
}

impl AuthorSearch {
    /// Searches the entries that were confirmed since the last call. Returns true if they brought a name.
    pub(crate) fn advance(&mut self, chat: &mut Chat, group: &Group) -> bool {
        let log = group.history().log();
        if log.decided() == self.searched {
            return false;
        }
        if self.lineage.as_ref() != Some(log.lineage()) {
            // Another history has other messages at the same indexes.
            *self = Self { lineage: Some(log.lineage().clone()), searched: 0 };
        }
        let searched = std::mem::replace(&mut self.searched, log.decided());
        let mut has_new_name = false;
        for (_, batch) in log.records().rev().take_while(|(first, batch)| first.number() + batch.count() > searched + 1)
        {
            let Some(author) = batch.author() else { continue };
            let id = PeerId::new(author.id());
            if !chat.directory().is_absent_person(id) {
                continue;
            }
            if let Some(message) = News::messages(batch).and_then(last_message) {
                has_new_name |= chat.note_author(&message, || Some(author.is_user()));
            }
        }
        has_new_name
    }
}

/// Notes the author of messages on their way to the application. Returns true if they brought a name.
pub(crate) fn follow(news: &News, chat: &mut Chat, group: &Group) -> bool {
    if !news.author().is_some_and(|author| chat.directory().is_absent_person(author)) {
        return false;
    }
    let Some(message) = last_message(news.clone()) else { return false };
    let is_by_user = || group.find_recent(message.id, usize::MAX).map(|(_, is_by_user)| is_by_user);
    chat.note_author(&message, is_by_user)
}

/// Notes the authors whom a member has found on its disk.
pub fn restore(authors: Vec<StoredAuthor>, chat: &mut Chat) {
    for author in authors {
        chat.note_author(&author.message, || Some(author.is_user));
    }
}

fn last_message(news: News) -> Option<Message> {
    if let Event::Message(message) = news.last()? { Some(message) } else { None }
}
