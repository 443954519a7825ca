//! The timing that all simulated processes share.

use std::ops::Range;
use std::time::Duration;

/// The heartbeat interval of links and leaders.
pub const HEARTBEAT: Duration = Duration::from_millis(250);

/// The time for which a link or a leader may be silent.
pub const TIMEOUT: Duration = Duration::from_secs(1);

/// How late a timer fires.
pub(super) const LATE: Range<Duration> = Duration::ZERO..Duration::from_millis(3);
