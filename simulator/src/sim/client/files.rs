//! The command that sends a file, as far as its copies are concerned.

use chat::FileId;

use super::Client;

impl Client<'_, '_> {
    pub(crate) fn send_file(&mut self, size: u64) -> Option<FileId> {
        self.active_run()?;
        let file = FileId(self.driver.scheduler.random());
        let upload = self.next_request();
        self.driver.invariants().copies.note_upload(upload, file);
        self.driver.store_file(file, size);
        self.driver.step_member(|member, now| member.replicate(upload, file, size, now));
        Some(file)
    }
}
