//! What the console does with a line that was entered: it answers a question, is refused, or runs as a command.
//!
//! `Console::submit` tries the meanings in order. If the console has just asked whether to do something that cannot
//! be undone, the line is the answer. Next come the commands that only a terminal has, such as `/show` and `/clear`.
//! Anything else is parsed as a chat message or a command, and held back if it would publish a secret.
//!
//! Lines may also come from a script, through a pipe. Then the console has no `attendant`, the part that looks after a
//! person, and so leaves out most questions and prints the answers in their full form. On a terminal, a refused line
//! often stays in the editor, so that it need not be typed again.

use std::time::Instant;

use folkmoot::{Name, RoomError, text};

use super::answers::{self, Next};
use super::attendant::{Meaning, Refusal};
use super::habits::{self, Habit, Local};
use super::question::{Question, deletes_files, yes_or_no};
use super::{Console, help, lost, shorthand, takeover};
use crate::command::plain::{invitation, known_names};
use crate::command::text::format::{self, Ids};
use crate::command::text::phrases::list;
use crate::command::text::shown::Shown;
use crate::command::typed::{Typed, parse_among, parse_piped, private_start};
use crate::command::wording::Wording;
use crate::command::{Command, Invocation, Outcome, RoomCommand, TakeoverRoute, reply};
use crate::display::clock::now;
use crate::process::exit::ExitReason;
use crate::session::tasks::Tasks;

impl Console {
    pub(super) async fn submit(&mut self, draft: String, tasks: &mut Tasks) -> Option<ExitReason> {
        // An empty line counts too: it declines a takeover that the console asked about.
        let asked = self.asked.take();
        if let Some(answer) = self.question.take().and_then(|question| question.answer(&draft, Instant::now())) {
            match answer {
                Ok(command) => _ = self.carry_out(command.into(), tasks).await,
                Err(why_not) => self.printer.complain(why_not),
            }
            return None;
        }
        // In a pipe the line may be a script's message, but a person who types it means the question.
        if asked.is_some() && self.is_typed && yes_or_no(&draft).is_some() {
            let answer = Command::Takeover { lost: vec![draft], route: TakeoverRoute::AtLeader };
            self.obey(Typed::Command(answer).into(), asked, tasks).await;
            return None;
        }
        let names = known_names(&draft, &self.node).await;
        if let Some(attendant) = &mut self.attendant
            && let Some(given) = shorthand::arguments(&draft, &["show"], &names)
        {
            attendant.forget_warning();
            let answer = answers::show(given, self.transcript.last_folded(), &self.node).await;
            self.printer.show(&answer.unwrap_or_else(Shown::Complaint));
            return None;
        }
        let refuse = |reason| Refusal { reason, keeps_draft: false };
        let read = match (self.habit(&draft, &names), &mut self.attendant) {
            (Some(Habit::Run(command)), _) => Ok(Typed::Command(command).into()),
            (Some(Habit::Misused(reason)), _) => Err(Refusal { reason, keeps_draft: draft.trim_end().contains('\n') }),
            (Some(Habit::Local(request)), _) => {
                self.serve(request).await;
                return None;
            }
            (None, Some(attendant)) => attendant.read(&draft, &names).await,
            (None, None) if self.is_typed => parse_among(&draft, false, &names).map(Meaning::from).map_err(refuse),
            (None, None) => parse_piped(&draft, &names).map(Meaning::from).map_err(refuse),
        };
        let is_private = matches!(read, Ok(Meaning { typed: Typed::Command(Command::Msg { .. }), .. }));
        // A private draft that is held back keeps its own warning.
        let is_held = read.is_err() && private_start(&draft).is_some();
        if self.is_typed
            && let Some(objection) = self.secrets.objection(&draft)
            && !is_private
            && !is_held
        {
            return self.complain(&objection);
        }
        match read {
            Ok(meaning) => match self.obey(meaning, asked, tasks).await {
                Next::Leave(reason) => Some(reason),
                Next::KeepDraft if self.can_keep_draft() => {
                    self.kept = draft;
                    None
                }
                Next::KeepDraft | Next::Prompt => None,
            },
            Err(Refusal { reason, keeps_draft }) => {
                if keeps_draft {
                    self.kept = draft;
                }
                self.complain(&reason)
            }
        }
    }

    fn habit(&mut self, draft: &str, names: &[Name]) -> Option<Habit> {
        let attendant = self.attendant.as_mut()?;
        let habit = habits::parse(draft, attendant.terminal.began_command(), self.conversation.name(), names)?;
        // A second `/quit` overrules the warning that the first got.
        if habit != Habit::Run(Command::Leave) {
            attendant.forget_warning();
        }
        Some(habit)
    }

    async fn serve(&mut self, request: Local) {
        match request {
            Local::Clear => self.printer.clear(),
            Local::Unread(extent) => {
                if let Some(attendant) = &mut self.attendant {
                    attendant.show_unread(extent, &self.printer).await;
                }
            }
            Local::Help(name) => self.printer.show(&help::explain(&name).map_or_else(Shown::Complaint, Shown::Answer)),
            Local::Names => {
                let present = self.node.present().await.unwrap_or_default();
                let mut names: Vec<_> = present.into_iter().map(|member| member.name).collect();
                names.sort_by_cached_key(Name::key);
                self.printer.answer(format!("{} here: {}", names.len(), list(&names)));
            }
        }
    }

    /// Carries out a typed line. Replies from other members appear when they arrive.
    async fn obey(&mut self, meaning: Meaning, asked: Option<takeover::Asked>, tasks: &mut Tasks) -> Next {
        match meaning.typed {
            Typed::Nothing => {}
            Typed::Help if self.attendant.is_some() => self.printer.answer(help::overview()),
            Typed::Help => self.printer.answer(format::help()),
            Typed::Invite => invitation(&self.node).iter().for_each(|shown| self.printer.show(shown)),
            Typed::Command(Command::Takeover { lost, .. }) if lost.is_empty() => self.ask_for_takeover().await,
            Typed::Command(Command::Takeover { lost, route }) => {
                // Nothing can be lost any more, so this needs no question.
                if self.node.voters().has_healed_without(lost.clone()).await.unwrap_or(false) {
                    return self.carry_out(Command::Takeover { lost, route }.into(), tasks).await;
                }
                match takeover::answer(asked, &lost.join(" "), Instant::now()) {
                    Ok(command) => return self.carry_out(command.into(), tasks).await,
                    Err(why_not) => self.printer.complain(why_not),
                }
            }
            Typed::Command(Command::Remove { name, with_files })
                if self.attendant.is_some() && deletes_files(&name, with_files, &self.node).await =>
            {
                self.question = Some(Question::about_files(&name, with_files, &self.printer));
            }
            Typed::Command(Command::Remove { name, with_files: false }) if self.awaited.is_some() => {
                let Some(attendant) = &self.attendant else { return Next::Prompt };
                self.question =
                    tasks.run_until(lost::remove_and_ask(name, &attendant.answers(self.printer.clone()))).await;
            }
            Typed::Command(Command::RemoveLost { name }) if self.attendant.is_some() => {
                self.question = lost::ask(&name, &self.node, &self.printer).await;
            }
            Typed::Command(Command::Room(RoomCommand::Show(name))) => return self.choose_room(name).await,
            Typed::Command(command) => return self.carry_out(self.rooms.direct(command, meaning.room), tasks).await,
        }
        Next::Prompt
    }

    async fn carry_out(&self, invocation: Invocation, tasks: &mut Tasks) -> Next {
        let node = self.node.clone();
        let printer = self.printer.clone();
        if let Some(attendant) = &self.attendant {
            if invocation.command == Command::Room(RoomCommand::List) {
                match tasks.run_until(attendant.reading.list_rooms()).await {
                    Ok(rooms) => printer.answer(rooms),
                    Err(error) => printer.complain(text::escape(&error.to_string())),
                }
                return Next::Prompt;
            }
            return attendant.answers(printer).carry_out(invocation, tasks).await;
        }
        let answer = move |outcome: &Outcome| {
            reply::shown(outcome, &node, Ids::Whole, Wording::ForScripts, now())
                .iter()
                .for_each(|shown| printer.show(shown));
        };
        tasks.carry_out(invocation, &self.node, self.printer.waiting(), answer).await.map_or(Next::Prompt, Next::Leave)
    }

    /// The next line is read only after this, so it goes to the chosen room however soon it was typed.
    async fn choose_room(&mut self, name: String) -> Next {
        match self.rooms.choose(&name, &self.node).await {
            Ok(answer) => {
                self.printer.answer(answer);
                self.show_latest().await;
            }
            Err(error) => {
                self.printer.complain(text::escape(&error.to_string()));
                if self.attendant.is_some() && matches!(error, RoomError::Unknown(_)) {
                    self.printer.complain("/room new NAME creates a room for everyone");
                }
                if self.can_keep_draft() {
                    return Next::KeepDraft;
                }
                self.rooms.insist(name);
            }
        }
        Next::Prompt
    }

    async fn show_latest(&mut self) {
        let Some(attendant) = &mut self.attendant else { return };
        match attendant.reading.enter(self.rooms.current()).await {
            Ok(lines) => self.print(None, lines, Instant::now()),
            Err(error) => self.printer.complain(text::escape(&error.to_string())),
        }
    }

    fn can_keep_draft(&self) -> bool {
        self.attendant.as_ref().is_some_and(|attendant| attendant.terminal.moves_cursor)
    }

    async fn ask_for_takeover(&mut self) {
        let awaited = self.node.voters().awaited().await.ok().flatten();
        let route = match awaited {
            // A script has written the command to a pipe.
            _ if self.attendant.is_none() => TakeoverRoute::AtLeader,
            Some(awaited) => TakeoverRoute::GiveUp(awaited.voters),
            // The group has fixed voters, so the command does what the shell's `takeover` does.
            None => TakeoverRoute::Forward,
        };
        match self.node.status().await {
            Ok(status) => match takeover::ask(&status, route, Instant::now()) {
                Ok((asked, question)) => {
                    self.asked = Some(asked);
                    self.printer.answer(question);
                }
                Err(why_not) => self.printer.complain(why_not),
            },
            Err(ended) => self.printer.complain(ended),
        }
    }
}
