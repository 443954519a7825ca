//! Syncing a file in the background while it is written, so that the final sync has little left to do.
//!
//! `folkmoot fetch` syncs a download before it gives the file its name. With a large file, one sync at the end would
//! keep the person waiting after the last byte has arrived. So a second thread syncs every few megabytes meanwhile.

use std::fs::File;
use std::io::{self, Write as _};
use std::sync::mpsc::{self, SyncSender};
use std::thread::{self, JoinHandle};

use store::platform::sync_content;

/// The bytes between two syncs.
const SYNC_BYTES: usize = 8 << 20;

pub(super) struct Writeback<'a> {
    file: &'a File,
    unsynced: usize,
    requests: SyncSender<()>,
    syncer: JoinHandle<io::Result<()>>,
}

impl<'a> Writeback<'a> {
    pub(super) fn new(file: &'a File) -> io::Result<Self> {
        let (requests, requested) = mpsc::sync_channel(1);
        let same = file.try_clone()?;
        let syncer = thread::Builder::new().spawn(move || requested.iter().try_for_each(|()| sync_content(&same)))?;
        Ok(Self { file, unsynced: 0, requests, syncer })
    }

    pub(super) fn write_all(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all(bytes)?;
        self.unsynced += bytes.len();
        if self.unsynced >= SYNC_BYTES && self.requests.try_send(()).is_ok() {
            self.unsynced = 0;
        }
        Ok(())
    }

    /// Returns the error of any sync so far. The system reports it only once, so a later sync would succeed.
    pub(super) fn finish(self) -> io::Result<()> {
        drop(self.requests);
        self.syncer.join().expect("syncing does not panic")
    }
}
