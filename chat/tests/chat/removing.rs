//! The lookups in the history that the removal of a guest needs.

use std::collections::VecDeque;

use chat::output::{ChatAction, ChatAnswer, Output};
use chat::people::Removals;
use chat::{Annotation, Chat, FileId, Person};
use history::MessageId;
use overlay::PeerId;

use crate::{message, peer};

#[test]
fn a_later_removal_looks_up_only_the_files_that_may_be_the_guests() {
    let mut site = Site::with_files_by(&[Some(peer(0)), Some(peer(1)), Some(peer(2)), None]);
    assert_eq!(site.remove(peer(1)), Removed { lookups: 4, files: 1 });

    // The history may have the last message by now, so that is looked up again.
    site.authors[3] = Some(peer(2));
    assert_eq!(site.remove(peer(2)), Removed { lookups: 2, files: 2 });
    assert_eq!(site.remove(peer(3)), Removed { lookups: 0, files: 0 });
    assert_eq!(site.chat.keyless_messages_with_files(), [message(0)]);
}

#[derive(PartialEq, Eq, Debug)]
struct Removed {
    lookups: usize,
    files: usize,
}

struct Site {
    chat: Chat,
    removals: Removals,
    /// What the history says about each message, by its number.
    authors: Vec<Option<PeerId>>,
}

impl Site {
    /// Records files without their owners, as version 0.1.1 did.
    fn with_files_by(authors: &[Option<PeerId>]) -> Self {
        let mut chat = Chat::new(peer(0), Vec::new(), testkit::start());
        for number in 0..authors.len() {
            let file: FileId = format!("{number:064x}").parse().expect("this is the form of an id");
            chat.attach(file, message(number as u64), &Annotation::default(), testkit::start());
        }
        Self { chat, removals: Removals::default(), authors: authors.to_vec() }
    }

    fn remove(&mut self, guest: PeerId) -> Removed {
        let now = testkit::start();
        let by = "alice".parse().expect("this is a name");
        let mut outbox = VecDeque::<Output>::new();
        let mut lookups = 0;
        self.removals.begin(1, Person::of(guest), by, &mut self.chat, &mut outbox, now);
        loop {
            match outbox.pop_front() {
                Some(Output::App(ChatAction::FindAuthor(request, MessageId { number, .. }))) => {
                    lookups += 1;
                    let author = self.authors[number as usize];
                    self.removals.handle_author(request, author, &mut self.chat, &mut outbox, now);
                }
                Some(Output::Answer(_, ChatAnswer::GuestRemoved { files, .. })) => return Removed { lookups, files },
                other => panic!("unexpected output: {other:?}"),
            }
        }
    }
}
