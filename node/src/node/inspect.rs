//! What a member reports about itself and its group.

use group::Ended;

use super::Node;
use crate::diagnosis::Finding;
use crate::handlers::Fence;
use crate::reports::{Details, Reports};
use crate::status::Status;

impl Node {
    /// Returns the status of this peer.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn status(&self) -> Result<Status, Ended> {
        self.call(|cx| cx.status()).await
    }

    /// Returns the members' versions and the state of the data directory.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn details(&self) -> Result<Details, Ended> {
        self.call(|cx| cx.details()).await
    }

    /// Returns the fencing token if this member holds the leader's lease at this moment. No two members of one history
    /// hold it at once, provided that none runs version 0.1.0 and their clocks drift by less than 2 %.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn lease(&self) -> Result<Option<Fence>, Ended> {
        let lease = self.call(|cx| cx.lease()).await?;
        Ok(lease.filter(|lease| transport::clock::now() < lease.until).map(|lease| Fence(lease.ballot)))
    }

    /// Returns the faults and risks in the part of the group that this member reaches, the most serious first.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn diagnose(&self) -> Result<Vec<Finding>, Ended> {
        self.call(|cx| cx.findings()).await
    }

    /// Returns a stream of the news that [`Events`](crate::Events) has no variant for. A program that builds state from
    /// entries should watch it for [`Report::Missed`](crate::Report::Missed).
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn reports(&self) -> Result<Reports, Ended> {
        self.call(|cx| cx.reporter.subscribe()).await
    }
}
