//! The signs of life for a service manager, which restarts a member that hangs.
//!
//! With `WatchdogSec=`, systemd expects a notification at regular intervals. A mere timer would go on sending them
//! while the member is stuck. So each one waits for the member to answer a cheap question, whatever the answer is.

use folkmoot::Node;
use transport::runtime::sleep;

use crate::platform::process::{report_alive, watchdog};

/// The number of signs within the watchdog's time, so that one may be late.
const SIGNS: u32 = 3;

/// Gives signs of life until this is dropped, as long as the member answers. One that is still starting cannot be asked.
pub(crate) async fn feed(member: Option<Node>) {
    let Some(limit) = watchdog() else { return };
    loop {
        if let Some(member) = &member
            && member.leader().await.is_err()
        {
            return;
        }
        report_alive();
        sleep(limit / SIGNS).await;
    }
}
