//! The commands of the chat's features: keyed messages, retractions, waiting messages, guests and their files.

use chat::file::{Attachment, Manifest};
use chat::{Annotation, Bearer, MessageKey, Person, Role, Token};
use group::Name;
use history::{MessageId, Session};
use overlay::PeerId;

use super::{Client, pick};
use crate::invariants::authors::Said;
use crate::invariants::mailbox::Recipient;
use crate::invariants::space::Space;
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
            Chat::Keep => self.keep(run, None, number),
            Chat::KeepAsGuest => self.own_guest(number).and_then(|(guest, _)| self.keep(run, Some(guest), number)),
            Chat::Upload | Chat::UploadUnowned => self.upload(run, what, number),
            Chat::Enrol => self.enrol(run, None),
            Chat::Squat => {
                let away: Vec<_> = self.driver.invariants().names.away(run).map(|(_, name)| name.parse()).collect();
                self.enrol(run, pick(&away, number)?.clone().ok())
            }
            Chat::Return => self.pick_guest(number).map(|(token, name)| self.seat(token.person(), name)),
            Chat::Retract => {
                self.retract(run, *self.serials.sent.iter().nth_back(number % FEW)?);
                Some(())
            }
            Chat::RetractOld => {
                let session = Session::new(uuid::Uuid::from_u128(self.driver.scheduler.random()));
                (0..number as u64).for_each(|number| self.retract(run, MessageId { session, number }));
                Some(())
            }
            Chat::RemoveGuest => {
                let (token, _) = self.pick_guest(number)?;
                self.driver.invariants().revocations.note_revoked(run, token);
                self.driver.invariants().space.note_removed(run, token.person());
                // The lookups are answered within this step, so no two removals overlap and one number serves all.
                self.driver.call_member(|it, now| it.remove_guest(0, token.person(), false, now));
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

    pub(super) fn retract(&mut self, run: u32, id: MessageId) {
        self.driver.invariants().retractions.note_made(run, id);
        let done = self.driver.call_member(|it, now| it.chat_mut().retract(id, &Annotation::default(), now.instant));
        self.driver.check(done.map(drop).map_err(|full| format!("freed space: {full}")));
    }

    /// Sends a file of a guest's.
    fn upload(&mut self, run: u32, what: Chat, number: usize) -> Option<()> {
        let ((author, name), mut manifest, mut annotation) =
            (self.own_guest(number)?, Manifest::default(), Annotation::default());
        manifest.push(&self.driver.scheduler.random::<[u8; 16]>());
        let file = Attachment::new(&manifest, "photo".to_owned().into(), &[]);
        annotation.file = Some(file.clone());
        let id = self.driver.call_member(|member, now| {
            if matches!(what, Chat::Upload) {
                return member.say(author, file.text(), Some(&annotation), now).ok();
            }
            let id = member.group_mut().say(author, annotation.draft(file.text()), now).ok()?;
            member.chat_mut().attach(file.id, id, &annotation, now.instant);
            Some(id)
        })?;
        self.driver.invariants().space.note_sent(run, Person::of(author), file.id);
        self.driver.invariants().retractions.allow(id);
        self.driver.note_said(id, Said { author, name, text: file.text(), to: None, by_user: true, to_user: false });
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
            self.driver.note_said(id, Said { author, name, text, to: None, by_user: false, to_user: false });
        }
        Some(())
    }

    /// Writes to somebody whom this member knows, preferably one who is away.
    fn keep(&mut self, run: u32, guest: Option<PeerId>, number: usize) -> Option<()> {
        let (member, author) = (self.driver.process.member(), guest.unwrap_or(self.me().0));
        let away = member.chat().away();
        let present = member.group().members().into_iter().map(|member| member.name);
        let name = pick(&away.iter().chain(&away).cloned().chain(present).collect::<Vec<_>>(), number)?.clone();
        let id = member.chat().directory().recipient_id(name.as_str())?;
        let (_, role) = member.chat().person(id)?;
        self.serials.messages += 1;
        let text = format!("letter {:<1$}", self.serials.messages, guest.map_or(0, |_| 64 * number));
        let kept = self
            .driver
            .call_member(|member, now| member.private_messages(now).keep(author, name.as_str(), text.clone()));
        if let (Err(refusal), None) = (&kept, guest) {
            self.driver.check(Space::check_refusal(refusal));
        }
        let (kept, holder) = (kept.ok()?, guest.is_none().then_some(run));
        self.driver.invariants().coverage.waited += u64::from(away.contains(&name));
        self.driver.invariants().mailbox.note_kept(holder, kept.id, Recipient { id, role }, text);
        Some(())
    }

    /// Writes privately to a member with a disk, and returns the text.
    pub(crate) fn write_to_member(&mut self, id: PeerId) -> Option<String> {
        let run = self.active_run()?;
        let author = self.me().0;
        self.serials.messages += 1;
        let text = format!("letter {}.", self.serials.messages);
        let kept = self
            .driver
            .call_member(|member, now| member.private_messages(now).keep(author, &id.to_string(), text.clone()))
            .ok()?;
        let recipient = Recipient { id, role: Role::Member };
        self.driver.invariants().mailbox.note_kept(Some(run), kept.id, recipient, text.clone());
        self.driver.flush();
        Some(text)
    }

    /// Gives a new guest a token, after issuing the guest URL if this member knows of none.
    fn enrol(&mut self, run: u32, name: Option<Name>) -> Option<()> {
        let [new_link, token] = [(); 2].map(|()| Token(self.driver.scheduler.random()));
        let link = self.driver.process.application.guests.link().unwrap_or_else(|| {
            self.driver.invariants().revocations.note_issued(run, new_link);
            self.driver.call_member(|it, now| it.chat_mut().issue_link(new_link, false, now.instant));
            new_link
        });
        let name = name.or_else(|| format!("visitor{}", token.0[0] % 4).parse().ok())?;
        self.driver.call_member(|it, now| it.chat_mut().enrol(token, link, name.clone(), now.instant)).ok()?;
        self.driver.invariants().revocations.note_issued(run, token);
        self.seat(token.person(), name);
        Some(())
    }

    /// Revokes a guest, and asks for the verdict. Returns the number of that request.
    pub(crate) fn revoke_durably(&mut self) -> Option<u64> {
        let run = self.active_run()?;
        let (token, _) = self.pick_guest(0)?;
        let request = self.next_request();
        self.driver.invariants().revocations.note_revoked(run, token);
        self.driver.invariants().verdicts.note_revoking(request, token.person());
        self.driver.step_member(|member, now| {
            let receipt = member.chat_mut().revoke(token.person(), now.instant);
            member.durability().settle(request, vec![receipt], now.instant);
        });
        Some(request)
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

    /// Picks one of the guests who are users of this member.
    fn own_guest(&self, number: usize) -> Option<(PeerId, Name)> {
        let named = |user: &PeerId| Some((*user, self.driver.group().user_name(*user)?.clone()));
        pick(&self.driver.process.application.seated.iter().filter_map(named).collect::<Vec<_>>(), number).cloned()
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
        let barred: Vec<_> = self.driver.group().register().barred().map(|barred| barred.id).collect();
        let (run, names) = (self.driver.process.pid.run, &mut self.driver.invariants().names);
        if names.away(run).any(|(owner, key)| key == name.key() && !barred.contains(&owner)) {
            names.note_squatter(id);
        }
        self.driver.call_member(|member, now| {
            member.chat_mut().host(person, name.clone(), now.instant);
            member.admit_user(id, name, now);
        });
    }
}
