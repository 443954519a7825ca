//! Lets a program control who may join through its running member.
//!
//! Whoever has the group's secret can join, and an invitation is that secret together with a member's addresses. Ana
//! gets one for Ben from [`Access::invitation`]. To change the secret without a restart, her program passes the new
//! ones to [`Access::set_secrets`].
//!
//! The transport checks all this when a link is made, so these methods go straight to it, and concern this member only.

use std::collections::BTreeSet;
use std::time::Duration;

use overlay::PeerId;
use secure::{Invitation, Secret, Secrets};
use transport::Mesh;

use crate::admission::tickets::{self, InviteOnceError};

/// The control of who may join a group through one member: see [`Node::access`](crate::Node::access).
#[derive(Clone, Copy, Debug)]
pub struct Access<'a> {
    mesh: &'a Mesh,
    group: &'a str,
}

impl<'a> Access<'a> {
    pub(crate) fn new(mesh: &'a Mesh, group: &'a str) -> Self {
        Self { mesh, group }
    }

    /// Returns an invitation to the group through this member. A group without a secret needs none.
    pub fn invitation(self) -> Option<Invitation> {
        let secret = self.mesh.secret_for_invitations();
        let me = self.mesh.me();
        let is_open = secret.id() == Secret::open().id();
        let invitation = Invitation::new(self.group, secret, me.id, self.mesh.addresses());
        if is_open { None } else { invitation.ok() }
    }

    /// Returns an invitation for one newcomer, who must use it within `lifetime` while this member runs.
    ///
    /// # Errors
    ///
    /// The group has no secret, or too many such invitations are open.
    pub fn invite_once(self, lifetime: Duration) -> Result<Invitation, InviteOnceError> {
        tickets::invite(self.mesh, self.group, lifetime)
    }

    /// Returns the secrets that this member accepts.
    pub fn secrets(self) -> Secrets {
        self.mesh.secrets()
    }

    /// Returns the secrets by which members and newcomers find this member on the local network.
    #[doc(hidden)]
    pub fn secrets_for_discovery(self) -> Secrets {
        let mut secrets = self.secrets();
        // Until somebody is removed, invitations have the first of them.
        let _ = secrets.add(self.mesh.secret_for_invitations());
        secrets
    }

    /// Replaces the group's secrets at this member. It keeps all links that they allow, and makes the others anew.
    /// [`SecretFile::changed`](crate::SecretFile::changed) says when.
    pub fn set_secrets(self, secrets: Secrets) {
        self.mesh.set_secrets(secrets);
    }

    /// Replaces the list of the only peers that this member links. Links to others end at once.
    pub fn set_allowed(self, ids: BTreeSet<PeerId>) {
        self.mesh.set_allowed(Some(ids));
    }
}
