//! The settings that came after [`Config`] was frozen.

use std::sync::Arc;

use super::{About, Node};
use crate::config::Config;
use crate::error::StartError;
use crate::events::Events;
use crate::start::{Extras, Started, start};

/// A member that is about to start: see [`Node::builder`].
#[derive(Clone, Debug)]
#[must_use]
pub struct Builder {
    config: Config,
    extras: Extras,
}

impl Builder {
    pub(super) fn new(config: Config) -> Self {
        Self { config, extras: Extras::default() }
    }

    /// Limits the bytes of files that the member holds. The default is 2 GiB in a data directory, and otherwise 32 MiB in
    /// memory.
    pub fn file_quota(mut self, bytes: impl Into<Option<u64>>) -> Self {
        self.extras.file_quota = bytes.into();
        self
    }

    /// Says that nobody reads private messages on the first stream of events. They then count as delivered only while
    /// somebody has [subscribed](Node::subscribe).
    pub fn unattended(mut self, is_unattended: bool) -> Self {
        self.extras.is_unattended = is_unattended;
        self
    }

    /// Starts the member, as [`Node::start`] does.
    ///
    /// # Errors
    ///
    /// Those of [`Node::start`].
    pub async fn start(self) -> Result<(Node, Events), StartError> {
        let (name, group) = (self.config.name.clone(), self.config.group.clone());
        let Started { me, gateway, admitted_with, calls, lines, users, casts, mesh, shared, events } =
            start(self.config, self.extras).await?;
        // The name may differ from the requested one, if two groups met meanwhile.
        let admitted_as = admitted_with.iter().find(|member| member.id == me.id).map(|member| member.name.clone());
        let name = admitted_as.unwrap_or(name);
        let about = Arc::new(About { id: me.id, name, address: me.address, gateway, group, admitted_with });
        Ok((Node { about, calls, lines, users, casts, mesh, shared }, events))
    }
}
