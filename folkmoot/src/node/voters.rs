//! A change of the number of voters, from the request to its confirmation.

use std::time::{Duration, Instant};

use group::service::{VoterCount, VotersError};
use group::{Group, Now};
use member::confirm_timeout;
use transport::runtime;

use crate::driver::Handle;

/// The pause between two attempts at a step.
const RETRY_INTERVAL: Duration = Duration::from_millis(20);

/// How long members that have just started get to report, before a change is refused because of them.
const REPORT_TIMEOUT: Duration = Duration::from_secs(3);

/// The longest wait for a change that has begun.
const CHANGE_TIMEOUT: Duration = Duration::from_secs(60);

/// See [`Node::set_voters`](crate::Node::set_voters).
pub(super) async fn change(driver: &Handle, count: VoterCount) -> Result<(), VotersError> {
    catch_up(driver).await?;
    let request = retry(driver, REPORT_TIMEOUT, move |group, now| group.set_voters(count, now)).await?;
    let outcome = move |group: &mut Group, _| match group.voter_goal() {
        _ if request.is_some_and(|id| !group.has_confirmed(id)) => Err(VotersError::Unfinished),
        Some((goal, _)) if goal != count => Err(VotersError::Busy(goal)),
        Some((_, true)) => Ok(()),
        _ => Err(VotersError::Unfinished),
    };
    retry(driver, CHANGE_TIMEOUT, outcome).await
}

/// Waits until this member's log has every change that was confirmed before the call.
async fn catch_up(driver: &Handle) -> Result<(), VotersError> {
    let ask = |group: &mut Group, now| {
        group.charter().ok_or(VotersError::NeedsVoters)?;
        Ok((group.request_barrier(now), confirm_timeout(group)))
    };
    let (asked, timeout) = retry(driver, Duration::ZERO, ask).await?;
    let has_passed = move |group: &mut Group, _| match group.barrier() {
        Some((number, index)) if asked <= number && index <= group.confirmed() => Ok(()),
        _ => Err(VotersError::NoQuorum),
    };
    retry(driver, timeout, has_passed).await
}

/// Repeats a step until it succeeds, fails for good, or the time is up.
async fn retry<T: Send + 'static>(
    driver: &Handle,
    timeout: Duration,
    step: impl Fn(&mut Group, Now) -> Result<T, VotersError> + Copy + Send + 'static,
) -> Result<T, VotersError> {
    use VotersError::{FounderAbsent, NoQuorum, TooFewSpares, Unfinished, WouldFoundAgain};
    let deadline = Instant::now() + timeout;
    loop {
        match driver.call(move |cx| step(cx.member.group_mut(), cx.now)).await? {
            Err(NoQuorum | TooFewSpares { .. } | WouldFoundAgain(_) | FounderAbsent(_) | Unfinished)
                if Instant::now() < deadline =>
            {
                runtime::sleep(RETRY_INTERVAL).await;
            }
            outcome => return outcome,
        }
    }
}
