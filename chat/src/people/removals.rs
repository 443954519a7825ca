//! The removal of guests, together with all their files.
//!
//! The chat takes down the files that it knows to be a guest's. But a member of version 0.1.1 recorded no owner for a
//! file whose message has no key. Only the history says who sent those, so each is looked up there. Members' own
//! files look the same, and may be thousands. Their authors are therefore remembered for the next removal.

use std::collections::BTreeMap;
use std::time::Instant;

use group::Name;
use history::MessageId;
use overlay::PeerId;

use crate::annotation::Annotation;
use crate::chat::Chat;
use crate::fact::Receipt;
use crate::id::Person;
use crate::output::{ChatAction, ChatAnswer, Outbox, Output};

/// The removals under way, and what earlier ones have learnt.
#[derive(Clone, Debug, Default)]
pub struct Removals {
    /// The removals that wait for a lookup, by the numbers of their requests.
    waiting: BTreeMap<u64, Removal>,
    /// The authors that lookups have found. There is at most one for each file message in the chat's facts.
    authors: BTreeMap<MessageId, Person>,
}

#[derive(Clone, Debug)]
struct Removal {
    guest: Person,
    by: Name,
    receipt: Receipt,
    /// The number of files taken down so far.
    files: usize,
    /// The messages that may be the guest's. The last is being looked up.
    unchecked: Vec<MessageId>,
}

impl Removals {
    /// Removes a guest in the name of `by`, and takes down their files. [`ChatAnswer::GuestRemoved`] follows.
    pub fn begin(&mut self, request: u64, guest: Person, by: Name, chat: &mut Chat, outbox: &mut Outbox, now: Instant) {
        let (receipt, files) = chat.remove_guest(guest, by.clone(), now);
        let identities = chat.guests().identities(guest);
        let mut unchecked = chat.keyless_messages_with_files();
        unchecked.retain(|message| self.authors.get(message).is_none_or(|author| identities.contains(author)));
        self.proceed(request, Removal { guest, by, receipt, files, unchecked }, outbox);
    }

    /// Takes the answer to [`ChatAction::FindAuthor`], and takes the message down if it is the guest's.
    pub fn handle_author(
        &mut self,
        request: u64,
        author: Option<PeerId>,
        chat: &mut Chat,
        outbox: &mut Outbox,
        now: Instant,
    ) {
        let Some(mut removal) = self.waiting.remove(&request) else { return };
        let message = removal.unchecked.pop();
        // A message that the history lacks may still arrive, so that answer is not remembered.
        if let Some(message) = message
            && let Some(author) = author.map(Person::of)
        {
            self.authors.insert(message, author);
            if chat.guests().identities(removal.guest).contains(&author) {
                // A retraction needs only the key from an annotation, and this message has none.
                chat.take_down(message, &Annotation::default(), removal.by.clone(), now);
                removal.files += 1;
            }
        }
        self.proceed(request, removal, outbox);
    }

    fn proceed(&mut self, request: u64, removal: Removal, outbox: &mut Outbox) {
        // One lookup at a time, so that thousands of them do not hold up other readers of the history.
        if let Some(&message) = removal.unchecked.last() {
            outbox.push_back(Output::App(ChatAction::FindAuthor(request, message)));
            self.waiting.insert(request, removal);
        } else {
            let answer = ChatAnswer::GuestRemoved { receipt: removal.receipt, files: removal.files };
            outbox.push_back(Output::Answer(request, answer));
        }
    }
}
