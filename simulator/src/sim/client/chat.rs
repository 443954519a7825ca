//! The commands of the chat's features: keyed messages, retractions, waiting messages and guests.

use chat::{Annotation, Bearer, MessageKey, Person, Token};
use group::Name;

use super::{Client, pick};
use crate::invariants::authors::Said;
use crate::invariants::mailbox::Recipient;
use crate::sim::plan::Chat;

/// The number of keys that messages have, and of the latest messages that may be retracted.
const FEW: usize = 3;

impl Client<'_, '_> {
    /// Uses a feature, unless what `number` would pick does not exist.
    pub(crate) fn chat(&mut self, what: Chat, number: usize) -> Option<()> {
        let run = self.active_run()?;
        self.driver.log(format_args!("at {}: {what:?} {number}", self.driver.host()));
        match what {
            Chat::SayWithKey => self.say_with_key(number),
            Chat::Keep => self.keep(run, number),
            Chat::Enrol => self.enrol(run),
            Chat::Return => self.pick_guest(number).map(|(token, name)| self.seat(token.person(), name)),
            Chat::Retract => {
                let id = *self.serials.sent.iter().nth_back(number % FEW)?;
                self.driver.invariants().retractions.note_made(run, id);
                self.driver.call_member(|it, now| it.chat_mut().retract(id, &Annotation::default(), now.instant)).ok();
                Some(())
            }
            Chat::Revoke => {
                let (token, _) = self.pick_guest(number)?;
                self.driver.invariants().revocations.note_revoked(run, token);
                self.driver.invariants().coverage.revoked += 1;
                self.driver.call_member(|it, now| it.chat_mut().revoke(token.person(), now.instant));
                Some(())
            }
            Chat::ReplaceLink => {
                let token = Token(self.driver.scheduler.random());
                self.driver.invariants().revocations.note_replaced(run, token);
                self.driver.call_member(|it, now| it.chat_mut().issue_link(token, true, now.instant));
                Some(())
            }
        };
        self.driver.flush();
        Some(())
    }

    /// Sends a message as a page does that may already have sent it through another member.
    fn say_with_key(&mut self, number: usize) -> Option<()> {
        let ((author, name), text, mut annotation) =
            (self.me(), format!("keyed {}", number % FEW), Annotation::default());
        annotation.key = Some((Person([0; 6]), MessageKey([(number % FEW) as u8; 16])));
        let id = self.driver.call_member(|it, now| it.say(author, text.clone(), Some(&annotation), now)).ok()?;
        if self.driver.invariants().authors.said(id).is_none() {
            self.driver.invariants().retractions.note_sent(id, &annotation);
            self.note_said(id, Said { author, name, text, to: None, by_user: false, to_user: false });
        }
        Some(())
    }

    /// Writes to somebody whom this member knows, preferably one who is away.
    fn keep(&mut self, run: u32, number: usize) -> Option<()> {
        let (member, (me, _)) = (self.driver.process.member(), self.me());
        let away = member.chat().away();
        let present = member.group().members().into_iter().map(|member| member.name);
        let name = pick(&away.iter().chain(&away).cloned().chain(present).collect::<Vec<_>>(), number)?.clone();
        let (id, role) = member.chat().find(name.as_str())?;
        self.serials.messages += 1;
        let text = format!("letter {}", self.serials.messages);
        let kept = self.driver.call_member(|member, now| member.keep(me, name.as_str(), text.clone(), now)).ok()?;
        self.driver.invariants().coverage.waited += u64::from(away.contains(&name));
        self.driver.invariants().mailbox.note_kept(run, kept.id, Recipient { id, name, role }, text);
        Some(())
    }

    /// Gives a new guest a token, after issuing the guest URL if this member knows of none.
    fn enrol(&mut self, run: u32) -> Option<()> {
        let [new_link, token] = [(); 2].map(|()| Token(self.driver.scheduler.random()));
        let link = self.driver.process.application.guests.link().unwrap_or_else(|| {
            self.driver.invariants().revocations.note_issued(run, new_link);
            self.driver.call_member(|it, now| it.chat_mut().issue_link(new_link, false, now.instant));
            new_link
        });
        let name: Name = format!("visitor{}", token.0[0] % 4).parse().expect("a valid name");
        self.driver.call_member(|it, now| it.chat_mut().enrol(token, link, name.clone(), now.instant)).ok()?;
        self.driver.invariants().revocations.note_issued(run, token);
        self.seat(token.person(), name);
        Some(())
    }

    /// Picks one of the guests whose tokens this member admits.
    fn pick_guest(&mut self, number: usize) -> Option<(Token, Name)> {
        let (tokens, guests) = (self.driver.invariants().revocations.tokens(), &self.driver.process.application.guests);
        let guest = |token| match guests.admit(token)? {
            Bearer::Guest(guest) => Some((token, guest.name)),
            Bearer::Newcomer => None,
        };
        pick(&tokens.into_iter().filter_map(guest).collect::<Vec<_>>(), number).cloned()
    }

    /// Brings a guest into the chat as a user of this member, unless it serves them already.
    fn seat(&mut self, person: Person, name: Name) {
        let (home, seated) = (self.driver.process.info.clone(), &mut self.driver.process.application.seated);
        if seated.iter().any(|user| Person::of(*user) == person) {
            return;
        }
        self.serials.requests += 1;
        let id = person.user_id(home.id, self.serials.requests as u16);
        seated.insert(id);
        self.driver.invariants().note_user(id, home.id, home.incarnation);
        self.driver.invariants().coverage.seated += 1;
        self.driver.call_member(|member, now| {
            member.chat_mut().host(person, name.clone(), now.instant);
            member.group_mut().admit_user(id, name, now);
        });
    }
}
