//! One hash of the time and bytes of every frame and disk job of a run, to show that a change alters no behaviour.
//!
//! With `SIM_DIGESTS=FILE`, each run appends a line with its seed, its counts and that hash. Two commits behave alike if
//! the same tests leave the same lines, in any order. The hash covers no name of a type or field, so renames keep it.

use std::fs::OpenOptions;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write as _;
use std::path::PathBuf;
use std::time::Instant;

use overlay::{PeerId, encode};

use crate::sim::disks::Job;

pub(crate) struct Digest {
    file: PathBuf,
    seed: u64,
    start: Instant,
    frames: u64,
    jobs: u64,
    hasher: DefaultHasher,
}

impl Digest {
    /// Returns `None` unless the environment asks for digests.
    pub(super) fn from_env(seed: u64, start: Instant) -> Option<Self> {
        let file = std::env::var_os("SIM_DIGESTS")?.into();
        Some(Self { file, seed, start, frames: 0, jobs: 0, hasher: DefaultHasher::new() })
    }

    pub(crate) fn add_frame(&mut self, from: PeerId, to: &[PeerId], bytes: &[u8], now: Instant) {
        self.frames += 1;
        (now - self.start, from, to, bytes).hash(&mut self.hasher);
    }

    pub(crate) fn add_job(&mut self, owner: PeerId, job: &Job, now: Instant) {
        self.jobs += 1;
        let hasher = &mut self.hasher;
        (now - self.start, owner, std::mem::discriminant(job)).hash(hasher);
        match job {
            Job::Write(write) => write.hash(hasher),
            Job::Keep(batch) => batch.hash(hasher),
            Job::Forget(session, numbers) => (session, numbers).hash(hasher),
            Job::Records(records) => {
                for record in records {
                    (&record.kind, &record.key, &record.value).hash(hasher);
                }
            }
            Job::StoreArchive(page) => encode(page).ok().hash(hasher),
            Job::InitialConfig(config) => encode(config).ok().hash(hasher),
            Job::Origin(origin) => origin.hash(hasher),
            Job::Witness(record) => encode(record).ok().hash(hasher),
            Job::Upgrade(record) => encode(record).ok().hash(hasher),
            // These write no bytes of their own.
            Job::Read(_)
            | Job::ReadDisplaced(_)
            | Job::ReadLog(_)
            | Job::ReadArchive(..)
            | Job::Sync(_)
            | Job::Delete(_)
            | Job::Erase(_)
            | Job::Flush(_)
            | Job::Probe => {}
        }
    }
}

impl Drop for Digest {
    fn drop(&mut self) {
        let Self { file, seed, frames, jobs, hasher, .. } = self;
        let line = format!("seed {seed}: {frames} frames, {jobs} disk jobs, {:016x}\n", hasher.finish());
        // One write for the whole line, because runs on other threads append to the same file.
        let appended = OpenOptions::new()
            .create(true)
            .append(true)
            .open(file)
            .and_then(|mut file| file.write_all(line.as_bytes()));
        appended.expect("SIM_DIGESTS names a file that can be written");
    }
}
