//! Checks that the snapshot of the replicated state is still intact on the disk.
//!
//! A snapshot replaces the log's entries up to its index. If its file rots on host a, nothing notices while the member
//! runs, because the state is in memory. At the next start it would be too late. So the member asks for this *audit*
//! now and then, as does each `folkmoot doctor`, and a damaged snapshot is saved again from memory.

use std::io;

use group::service::Position;
use member::Member;
use services::state::Snapshot;
use tracing::warn;
use transport::runtime::spawn_blocking;

use super::outputs::Outputs;
use crate::status::finding::{Finding, FindingKind};

const LOG_TARGET: &str = "node::node::inspect";

/// The result of reading the snapshot from the disk.
pub(crate) struct StateAudit {
    /// The snapshot that the member believed to have when the audit began.
    expected: Snapshot,
    /// The position of the snapshot on the disk, if there is one, or the reason why it cannot be read.
    found: io::Result<Option<Position>>,
}

impl StateAudit {
    /// Begins an audit, if the member has a state machine. The disk is read on another thread, so the driver goes on.
    pub(crate) fn begin(member: &Member, outputs: &Outputs) -> Option<impl Future<Output = Self> + Send + use<>> {
        let expected = member.saved_state()?;
        let states = outputs.layers.machine.as_ref()?.states.clone();
        let read = move || states.latest().map(|state| state.map(|state| state.position()));
        Some(async move {
            let found = spawn_blocking(read).await.flatten();
            Self { expected, found }
        })
    }

    /// Gives the result to the member, which has a damaged snapshot saved again. Returns a finding in that case.
    pub(crate) fn finish(self, member: &mut Member) -> Option<Finding> {
        let why = match &self.found {
            Ok(_) => "its snapshot is missing".to_owned(),
            Err(error) => error.to_string(),
        };
        // The member judges, because it may have saved a newer snapshot while the disk was being read.
        let is_damaged = member.handle_audit(self.expected, self.found.unwrap_or(None));
        if !is_damaged {
            return None;
        }
        let name = member.group().name();
        let problem = format!("{name} is saving its state again: {why}");
        warn!(target: LOG_TARGET, "{problem}");
        Some(Finding::new(FindingKind::DamagedSnapshot, vec![name.clone()], problem))
    }
}
