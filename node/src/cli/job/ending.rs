//! What follows the end of a job (pure).

use std::time::Duration;

use crate::cli::options::Restart;

/// The pause before a job starts again.
pub(super) const RESTART_PAUSE: Duration = Duration::from_secs(1);

/// The number of failures in a row after which another member gets a turn.
const MAX_FAILURES: u32 = 3;

/// A failure after a run of this length begins a new row.
const STEADY: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    Exit,
    Restart,
    StepDown,
}

#[derive(Debug)]
pub(super) struct Restarts {
    rule: Restart,
    failures: u32,
}

impl Restarts {
    pub(super) fn new(rule: Restart) -> Self {
        Self { rule, failures: 0 }
    }

    /// Takes the exit code of a job that ended by itself, and the length of its run.
    pub(super) fn handle_end(&mut self, code: u8, ran: Duration) -> Next {
        let before = if ran < STEADY { self.failures % MAX_FAILURES } else { 0 };
        self.failures = if code == 0 { 0 } else { before + 1 };
        match (self.rule, self.failures) {
            (Restart::Never, _) | (Restart::OnFailure, 0) => Next::Exit,
            (_, MAX_FAILURES) => Next::StepDown,
            _ => Next::Restart,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Next::{Exit, Restart as Again, StepDown};
    use super::*;

    fn after(rule: Restart, ends: &[(u8, u64)]) -> Vec<Next> {
        let mut restarts = Restarts::new(rule);
        ends.iter().map(|(code, ran)| restarts.handle_end(*code, Duration::from_secs(*ran))).collect()
    }

    #[test]
    fn only_quick_failures_in_a_row_give_up_the_lead() {
        assert_eq!(after(Restart::Never, &[(1, 0)]), [Exit]);
        assert_eq!(
            after(Restart::OnFailure, &[(1, 0), (1, 0), (1, 0), (1, 0), (0, 0)]),
            [Again, Again, StepDown, Again, Exit]
        );
        assert_eq!(after(Restart::Always, &[(1, 0), (1, 0), (0, 0), (1, 0), (1, 0), (1, 60)]), [Again; 6]);
    }
}
