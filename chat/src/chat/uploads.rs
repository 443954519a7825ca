//! Files between their arrival and their message, and the limits on what each guest adds.
//!
//! A file is stored before the message that announces it is sent, so it must be tracked in between: it already counts
//! against its guest's quota, and the next run must find it if this one ends first. Each file and each retraction is
//! also a fact that every member keeps for good, so a guest may add only so many at once.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use group::{Now, Record};

use crate::fact::Sent;
use crate::file::charge;
use crate::id::{FileId, MessageKey, Person};
use crate::limits::{Full, Shares};

/// The files and retractions that a guest may add at once. Each is a fact that every member keeps for good.
const GUEST_FACTS: u32 = 1000;

/// The time after which a guest who has used those up may add another.
const GUEST_FACT_INTERVAL: Duration = Duration::from_secs(30);

/// The limits on files that this member's operator has set.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct FileLimits {
    /// The most bytes of files that one guest may have in the group.
    pub guest_quota: Option<u64>,
    /// The age at which this member deletes a file. It then no longer counts against its guest.
    pub expiry: Option<Duration>,
}

#[derive(Clone, Copy, Debug)]
struct Upload {
    author: Person,
    size: u64,
    /// Its id, once this member has stored it.
    file: Option<FileId>,
}

#[derive(Clone, Debug)]
pub(crate) struct Uploads {
    pub(crate) limits: FileLimits,
    /// The uploads under way, by their random numbers.
    open: BTreeMap<u64, Upload>,
    shares: Shares<Person>,
}

impl Default for Uploads {
    fn default() -> Self {
        let shares = Shares::new((GUEST_FACTS, GUEST_FACT_INTERVAL));
        Self { limits: FileLimits::default(), open: BTreeMap::new(), shares }
    }
}

impl Uploads {
    /// Takes one fact out of a guest's share.
    pub(crate) fn charge(&mut self, guest: Person, now: Instant) -> Result<(), Full> {
        self.shares.take(guest, now).then_some(()).ok_or(Full::Share)
    }

    /// Checks that a guest's quota has room for a file, beside their earlier files and those under way. One that has
    /// its size and `key` is probably the same file, sent again.
    pub(crate) fn check_quota<'a>(
        &self,
        guest: Person,
        (size, key): (u64, Option<MessageKey>),
        earlier: impl Iterator<Item = &'a Sent>,
        has_expired: impl Fn(FileId) -> bool,
        now: Now,
    ) -> Result<(), Full> {
        let is_same = |sent: &Sent| sent.size == size && key.is_some_and(|key| sent.key == Some((guest, key)));
        let coming = self.open.values().filter(|upload| upload.author == guest).map(|upload| upload.size);
        let others = earlier.filter(|sent| !is_same(sent) && !has_expired(sent.file));
        self.check_fit(size, others, coming, now)
    }

    /// Checks the quota again for a stored upload, since its guest may have sent files through other members meanwhile.
    pub(crate) fn check_stored<'a>(
        &self,
        number: u64,
        file: FileId,
        earlier: impl Iterator<Item = &'a Sent>,
        has_expired: impl Fn(FileId) -> bool,
        now: Now,
    ) -> Result<(), Full> {
        let Some(upload) = self.open.get(&number) else { return Ok(()) };
        let others = earlier.filter(|sent| sent.file != file && !has_expired(sent.file));
        self.check_fit(upload.size, others, std::iter::empty(), now)
    }

    pub(crate) fn begin(&mut self, number: u64, author: Person, size: u64) {
        self.open.insert(number, Upload { author, size, file: None });
    }

    /// Notes that an upload is stored. Returns the record by which the next run finds it if this one ends first.
    pub(crate) fn handle_stored(&mut self, number: u64, file: FileId) -> Option<Record> {
        self.open.get_mut(&number)?.file = Some(file);
        Some(Record::put(Record::UPLOAD, &number, &file))
    }

    /// Ends an upload. Returns its file, if that was stored.
    pub(crate) fn end(&mut self, number: u64) -> Option<FileId> {
        self.open.remove(&number)?.file
    }

    /// Returns the author of an upload.
    pub(crate) fn author(&self, number: u64) -> Option<Person> {
        self.open.get(&number).map(|upload| upload.author)
    }

    /// Returns true if a file is about to be announced.
    pub(crate) fn holds(&self, file: FileId) -> bool {
        self.open.values().any(|upload| upload.file == Some(file))
    }

    fn check_fit<'a>(
        &self,
        size: u64,
        sent: impl Iterator<Item = &'a Sent>,
        coming: impl Iterator<Item = u64>,
        now: Now,
    ) -> Result<(), Full> {
        let Some(quota) = self.limits.guest_quota else { return Ok(()) };
        let age = |sent: &Sent| Duration::from_millis(now.wall.as_millis().saturating_sub(sent.sent_at.as_millis()));
        let kept = sent.filter(|sent| self.limits.expiry.is_none_or(|most| age(sent) < most));
        let kept: BTreeMap<_, _> = kept.map(|sent| (sent.file, sent.size)).collect();
        let free = kept.into_values().chain(coming).map(charge).fold(quota, u64::saturating_sub);
        if charge(size) <= free { Ok(()) } else { Err(Full::GuestQuota { free, quota }) }
    }
}
