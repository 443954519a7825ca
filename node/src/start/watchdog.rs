//! The signs of life for a service manager, which restarts a member that hangs.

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
