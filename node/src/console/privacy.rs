//! Keeps a private answer from reaching the wrong readers: decides whom `/r` answers, and when to warn first (pure).
//!
//! `/r TEXT` answers the last private message. Suppose that Ben begins to type an answer to Ana, and that a message
//! from Cy arrives before he presses Enter. The answer must still go to Ana. So [`Privacy`] remembers who wrote when,
//! and chooses the sender who was the last when he began. It addresses her by id, because a name can pass to somebody
//! else.
//!
//! Where the intent is unclear, it returns a [`Doubt`], and the console asks before it sends. For example, `@ana yes`
//! is a public mention, but after her private message it was probably meant for her alone.

use std::collections::VecDeque;
use std::time::Instant;

use folkmoot::{Event, Member, Name, PeerId, Person, Private, text};

use super::holders::Holders;
use crate::command::text::shown::Shown;
use crate::command::{Command, Target, typed};

/// The most changes of sender remembered.
const MAX_TURNS: usize = 1024;

#[derive(Debug)]
pub(super) struct Privacy {
    holders: Holders,
    /// Who has written privately, the latest last.
    turns: VecDeque<Turn>,
    /// The person to whom the user last wrote, unless somebody else has written since.
    partner: Option<Person>,
}

/// One or more private messages in a row from one sender.
#[derive(Debug)]
struct Turn {
    since: Instant,
    id: PeerId,
    name: Name,
    /// True if `/r` can hardly mean anybody else.
    is_obvious: bool,
    is_answered: bool,
}

/// A reason to hold a draft back. The user overrules it by entering the draft again while the reason is the same.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Doubt {
    pub(super) warning: String,
    /// Who would get the text, or `None` for everyone.
    reader: Option<Person>,
}

/// The recipient of `/r`.
pub(super) struct Recipient {
    pub(super) id: PeerId,
    pub(super) name: Name,
    pub(super) doubt: Option<Doubt>,
}

impl Privacy {
    pub(super) fn new(members: &[Member]) -> Self {
        Self { holders: Holders::new(members), turns: VecDeque::new(), partner: None }
    }

    /// Follows an event, and returns a hint to show below it. `began` is when the user began to type `/r`, if they have.
    pub(super) fn handle(&mut self, event: &Event, began: Option<Instant>, now: Instant) -> Option<Shown> {
        self.holders.handle(event);
        match event {
            Event::Private(private) => return self.receive(private, began, now),
            Event::Renamed { id, to, .. } => {
                for turn in self.turns.iter_mut().filter(|turn| Person::of(turn.id) == Person::of(*id)) {
                    turn.name.clone_from(to);
                }
            }
            _ => {}
        }
        None
    }

    /// Notes a command that the console carries out.
    pub(super) fn handle_sent(&mut self, command: &Command, draft: &str) {
        if let Command::Msg { to, .. } = command {
            self.holders.accept(to);
            self.partner = Name::id_in(to).map(Person::of).or(self.holders.of(to).map(|holder| holder.person));
            for turn in &mut self.turns {
                turn.is_obvious = self.partner == Some(Person::of(turn.id));
                turn.is_answered |= turn.is_obvious;
            }
        } else if self.doubt(command, draft).is_some() {
            // The user has chosen to go on in public.
            self.turns.iter_mut().for_each(|turn| turn.is_answered = true);
        }
    }

    /// Returns who had last written when the user `began` an answer.
    pub(super) fn recipient(&self, began: Option<Instant>) -> Option<Recipient> {
        let then = self.turns.iter().rfind(|turn| began.is_none_or(|began| turn.since <= began));
        let Turn { id, name, .. } = then.or(self.turns.front())?;
        let reader = Some(Person::of(*id));
        let which = match self.holders.of(name.as_str()) {
            Some(holder) if Some(holder.person) != reader => " (who had that name earlier)",
            Some(holder) if holder.is_new => " (who has taken that name from somebody else)",
            _ => "",
        };
        let warning = format!("this answers {name}{which}; for somebody else, use @msg NAME");
        let doubt = then.is_none_or(|turn| !turn.is_obvious).then_some(Doubt { warning, reader });
        Some(Recipient { id: *id, name: name.clone(), doubt })
    }

    /// Returns the reason why the user may not mean what a draft does.
    pub(super) fn doubt(&self, command: &Command, draft: &str) -> Option<Doubt> {
        let mut words = draft.split_whitespace();
        let mut unanswered = self.turns.iter().rev().filter(|turn| !turn.is_answered);
        let warning = match command {
            Command::Msg { to, .. } => {
                let holder = self.holders.of(to).filter(|holder| holder.is_new)?;
                let warning = format!("the name {} has changed hands, so this may be somebody else", text::escape(to));
                return Some(Doubt { warning, reader: Some(holder.person) });
            }
            Command::Say { reply_to: Some(Target::Index(index)), .. } => {
                // A bare number may well be the first word of the answer.
                let is_bare = !words.nth(1)?.starts_with('#');
                let is_likely = unanswered.next().is_some() || is_bare && !self.turns.is_empty();
                is_likely.then(|| format!("everyone would read this reply to #{index}; /r TEXT answers privately"))?
            }
            Command::Say { reply_to: Some(Target::Handle(handle)), .. } if unanswered.next().is_some() => {
                format!("everyone would read this reply to {handle}; /r TEXT answers privately")
            }
            Command::Say { reply_to: None, .. } if typed::answer(draft, &[]).is_some() && !self.turns.is_empty() => {
                "everyone would read this, because somebody is named r; /r TEXT answers privately".into()
            }
            Command::Say { reply_to: None, .. } => {
                let called = Name::key_of(words.next()?.strip_prefix(['@', '＠'])?.trim_end_matches([',', ':']));
                let name = &unanswered.find(|turn| turn.name.key() == called)?.name;
                format!("everyone would read this; @msg {name} TEXT answers privately")
            }
            _ => return None,
        };
        Some(Doubt { warning, reader: None })
    }

    fn receive(&mut self, private: &Private, began: Option<Instant>, now: Instant) -> Option<Shown> {
        let sender = Person::of(private.from_id);
        if let Some(turn) = self.turns.back_mut().filter(|turn| Person::of(turn.id) == sender) {
            turn.is_answered = false;
            return None;
        }
        let pinned = began.and_then(|_| self.recipient(began)).filter(|to| Person::of(to.id) != sender);
        let is_obvious = self.partner.map_or(self.turns.is_empty(), |partner| partner == sender);
        self.partner.take_if(|partner| *partner != sender);
        let name = private.from.clone();
        self.turns.push_back(Turn { since: now, id: private.from_id, name, is_obvious, is_answered: false });
        if self.turns.len() > MAX_TURNS {
            self.turns.pop_front();
        }
        Some(Shown::News(match pinned {
            Some(to) => format!("**in the message that you are typing, /r still answers {}**", to.name),
            None => format!("**/r TEXT answers {} privately**", private.from),
        }))
    }
}
