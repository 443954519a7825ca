//! What the end of a job means, and what follows it (pure).
//!
//! `folkmoot run --on-leader` runs a command on whichever member leads. When that command ends by itself,
//! [`Ending::of()`] decides whether the group hears of a failure, which can move the job to another host, and whether
//! the rule of `--restart` starts it again.
//!
//! The exit code is not enough. `nginx` exits with 0 at once, after putting itself in the background, where its
//! processes are then stopped. That would look like a success although nothing runs, so it counts as a failure, and the
//! operator is told to keep the command in the foreground.

use std::time::Duration;

use services::work::Failure;

use crate::options::Restart;
use crate::platform::orders::Cause;

/// A command that leaves processes behind within this time has only started those, and has done no work of its own.
const START_UP: Duration = Duration::from_secs(10);

/// The exit code of a command that used the terminal, as a shell reports SIGTTIN.
const USED_TERMINAL: u8 = 128 + 21;

/// The end of a run that nobody stopped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Ending {
    /// What the group is told, unless the run succeeded.
    pub(super) failure: Option<Failure>,
    /// What the operator is told beyond the exit code, with the remedy.
    pub(super) advice: Option<&'static str>,
    pub(super) next: Next,
}

/// What the member does after a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    /// It starts the command again, unless the lead moves first.
    Restart,
    /// It stays without work, because its vote would go with it. Only a group's sole member exits, with 0.
    Finish,
    /// It exits with this code.
    Exit(u8),
}

impl Ending {
    pub(super) fn of(code: u8, cause: Cause, ran: Duration, rule: Restart) -> Self {
        let reason = match cause {
            Cause::UsedTerminal => Some("its job waited for the terminal".into()),
            _ if code != 0 => Some(format!("its job ended with {code}")),
            Cause::LeftProcesses if ran < START_UP => Some("its job put itself in the background".into()),
            _ => None,
        };
        let advice = match cause {
            Cause::UsedTerminal => Some(
                "the command was stopped, because it used the terminal from the background, probably to ask a \
                 question: give it what it needs in a file or a variable",
            ),
            Cause::LeftProcesses if code == 0 => Some(
                "the command ended and left processes behind, which were stopped: keep it in the foreground, as with \
                 nginx -g 'daemon off;'",
            ),
            Cause::LeftProcesses => {
                Some("the failed command's remaining processes were stopped, so its output may be incomplete")
            }
            _ => None,
        };
        let code = if cause == Cause::UsedTerminal { USED_TERMINAL } else { code };
        Self { advice, ..Self::new(reason, code, rule) }
    }

    /// Takes the reason for a failure, if any.
    pub(super) fn new(reason: Option<String>, code: u8, rule: Restart) -> Self {
        let next = match rule {
            Restart::Never => Next::Exit(code),
            Restart::OnFailure if reason.is_none() => Next::Finish,
            Restart::OnFailure | Restart::Always => Next::Restart,
        };
        // A member that exits cannot count further failures, and its service manager will start it again.
        let failure = reason.map(if rule == Restart::Never { Failure::Fatal } else { Failure::Transient });
        Self { failure, advice: None, next }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_rule_never_lets_a_job_take_the_member_along() {
        let after = |code, cause, rule| {
            let Ending { failure, next, .. } = Ending::of(code, cause, Duration::ZERO, rule);
            (failure.map(|failure| matches!(failure, Failure::Fatal(_))), next)
        };
        assert_eq!(after(3, Cause::Exited, Restart::Never), (Some(true), Next::Exit(3)));
        assert_eq!(after(0, Cause::Exited, Restart::Never), (None, Next::Exit(0)));
        assert_eq!(after(0, Cause::UsedTerminal, Restart::Never), (Some(true), Next::Exit(USED_TERMINAL)));
        assert_eq!(after(3, Cause::Exited, Restart::default()), (Some(false), Next::Restart));
        assert_eq!(after(0, Cause::Exited, Restart::default()), (None, Next::Finish));
        assert_eq!(after(0, Cause::LeftProcesses, Restart::OnFailure), (Some(false), Next::Restart));
        assert_eq!(after(0, Cause::Exited, Restart::Always), (None, Next::Restart));
    }

    #[test]
    fn stopped_processes_are_reported_whatever_the_exit_code() {
        for code in [0, 3] {
            let Ending { advice, next, .. } = Ending::of(code, Cause::LeftProcesses, Duration::ZERO, Restart::Never);
            assert!(advice.is_some_and(|advice| advice.contains("were stopped")), "{code}");
            assert_eq!(next, Next::Exit(code));
        }
    }
}
