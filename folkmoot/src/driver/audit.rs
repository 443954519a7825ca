//! The check of the state's snapshot, which the member asks for now and then, and `doctor` each time.

use std::io;

use group::service::Position;
use member::Member;
use member::state::Snapshot;
use tracing::warn;
use transport::runtime::spawn_blocking;

use super::outputs::Outputs;
use crate::status::finding::{Finding, FindingKind};

const LOG_TARGET: &str = "node::node::inspect";

/// The result of such a check.
pub(crate) struct StateAudit {
    expected: Snapshot,
    found: io::Result<Option<Position>>,
}

impl StateAudit {
    /// Begins a check, if the member has a state machine.
    pub(crate) fn begin(member: &Member, outputs: &Outputs) -> Option<impl Future<Output = Self> + Send + use<>> {
        let expected = member.saved_state()?;
        let states = outputs.layers.machine.as_ref()?.states.clone();
        let read = move || states.latest().map(|state| state.map(|state| state.position()));
        Some(async move { Self { expected, found: spawn_blocking(read).await.flatten() } })
    }

    /// Has a damaged snapshot written again, and reports it.
    pub(crate) fn finish(self, member: &mut Member) -> Option<Finding> {
        let why = self.found.as_ref().map_or_else(ToString::to_string, |_| "its snapshot is missing".into());
        member.handle_audit(self.expected, self.found.unwrap_or(None)).then(|| {
            let name = member.group().name();
            let problem = format!("{name} is saving its state again: {why}");
            warn!(target: LOG_TARGET, "{problem}");
            Finding::new(FindingKind::DamagedSnapshot, vec![name.clone()], problem)
        })
    }
}
