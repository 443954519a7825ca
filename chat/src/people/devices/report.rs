//! Applies what a guest's device reports to their record, so that their other devices learn of it.
//!
//! A device reports what it has received, what its person has read, and what they have muted. Most of that becomes
//! [`Marks`], which members merge in any order by keeping the greater value. So a report must be turned into a value
//! that wins. For example, Ana mutes a room at a member whose clock is fast and says 10:05. At 10:01 she unmutes it at
//! another member. That change is stamped one millisecond after 10:05, or the earlier mute would undo it.

use group::Timestamp;

use super::record::{ChangeLog, PersonalRecord};
use crate::personal::{EntryState, Marks, Report};

pub(super) fn apply(report: Report, record: &mut PersonalRecord, log: &mut ChangeLog, now: Timestamp) {
    let mut marks = Marks::default();
    match report {
        Report::Received(id) => record.acknowledge(id, log),
        Report::Read(ids) => {
            for id in ids {
                // A private message is erased a week after its first reading. Reading it again must not extend that.
                let was_read = record.received(id).is_some_and(|entry| entry.state >= EntryState::Read);
                if !was_read {
                    marks.read.insert(id, now);
                }
            }
        }
        Report::Position(index, time) => {
            marks.index = index;
            // A time in the future would win against all later reports.
            marks.time = time.min(now);
        }
        Report::RoomPosition(room, index, time) => {
            // Positions are compared by index first. The time must advance even if a merge has made the history
            // shorter, so the index is never reported as lower than it was.
            let (known_index, known_time) = record.marks().rooms.get(&room).copied().unwrap_or_default();
            let index = index.max(known_index);
            let time = time.min(now).max(known_time);
            marks.rooms.insert(room, (index, time));
        }
        Report::Mute(conversation, is_muted) => {
            // It must win against the last change, even if that was stamped by a clock that runs ahead.
            let time = match record.marks().mutes.get(&conversation) {
                Some((changed_at, _)) => now.max(Timestamp::from_millis(changed_at.as_millis().saturating_add(1))),
                None => now,
            };
            marks.mutes.insert(conversation, (time, is_muted));
        }
    }
    record.merge_marks(marks, log);
}
