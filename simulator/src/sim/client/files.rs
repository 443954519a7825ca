//! The commands that store a file, announce it and retract it.

use chat::file::{Attachment, Manifest};
use chat::{Annotation, FileId};
use history::MessageId;

use super::Client;
use crate::invariants::authors::Said;

impl Client<'_, '_> {
    pub(crate) fn send_file(&mut self, size: u64) -> Option<FileId> {
        self.active_run()?;
        let file = FileId(self.driver.scheduler.random());
        let upload = self.next_request();
        self.driver.invariants().copies.note_upload(upload, file);
        self.driver.store_file(file, size);
        self.driver.step_member(|member, now| member.file_copies().replicate(upload, file, size, now));
        Some(file)
    }

    pub(crate) fn discard_file(&mut self, file: FileId) {
        self.driver.delete_file(file);
        self.driver.step_member(|member, now| member.file_copies().handle_discarded(file, 1, now));
    }

    pub(crate) fn announce_file(&mut self, id: FileId) -> Option<MessageId> {
        let mut file = Attachment::new(&Manifest::default(), "photo".to_owned().into(), &[]);
        file.id = id;
        file.size = *self.driver.process.application.files.get(&id)?;
        let text = file.text();
        let mut annotation = Annotation::default();
        annotation.file = Some(file);
        let (author, name) = self.me();
        let message = self.driver.call_member(|it, now| it.say(author, text.clone(), Some(&annotation), now)).ok()?;
        self.driver.note_said(message, Said { author, name, text, to: None, by_user: false, to_user: false });
        self.driver.flush();
        Some(message)
    }

    pub(crate) fn retract_file(&mut self, file: FileId) -> Option<()> {
        let run = self.active_run()?;
        for message in self.driver.process.member().chat().bringers(file) {
            self.retract(run, message);
        }
        self.driver.flush();
        Some(())
    }
}
