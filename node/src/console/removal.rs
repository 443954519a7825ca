//! What a terminal says after `/remove`: that it is done, and then one thing to do at a time.
//!
//! A removed member may still have the group's secret, with which it could join again. So after `/remove Ben` the
//! console gives the one next step that fits this group, such as `folkmoot open NAME --new-secret`. If the secret has
//! already changed and Ben has not been here since, that advice is needless, which is what `Met` keeps track of.

use std::collections::BTreeSet;

use folkmoot::text::escape;
use folkmoot::{Event, Name, Node, PeerId, Via};

use crate::command::text::notices::invitations_ended;
use crate::command::text::phrases::list;
use crate::command::text::shown::Shown;
use crate::session::{Member, Opened};

/// The members that have been here since this run changed the group's secret. It is `None` if this run has not.
#[derive(Clone)]
pub(super) struct Met(Option<BTreeSet<PeerId>>);

impl Met {
    pub(super) fn new(member: &Member) -> Self {
        let has_changed_secret = member.opened == Some(Opened::WithNewSecret);
        let present = member.node.admitted_with().iter().map(|member| member.id).collect();
        Self(has_changed_secret.then_some(present))
    }

    pub(super) fn handle(&mut self, event: &Event) {
        if let (Some(met), Event::Joined { id, via: Via::Peer, .. }) = (&mut self.0, event) {
            met.insert(*id);
        }
    }

    /// Returns true if the secret has changed since a member was last here.
    pub(super) fn lacks_secret(&self, member: PeerId) -> bool {
        self.0.as_ref().is_some_and(|met| !met.contains(&member))
    }
}

/// Returns the notices about a member who has been removed.
pub(super) async fn notices(
    name: &str,
    lacks_secret: bool,
    unreached: Option<&[Name]>,
    hooks: &[Name],
    warnings: &[String],
    node: &Node,
) -> Vec<Shown> {
    let name = escape(name);
    let mut notices = Vec::new();
    if lacks_secret {
        notices.push(format!("{name} is removed, and has not been here since the secret changed"));
    } else if let Some(unreached) = unreached {
        notices.push(format!("{name} is removed: {}", invitations_ended(unreached)));
    } else if node.status().await.is_ok_and(|status| status.secrets.is_empty()) {
        notices.push(format!(
            "{name} is removed, but anybody can join a group without a secret: see `folkmoot secret --help`"
        ));
    } else if node.voters().is_among_laptops().await.unwrap_or_default() {
        // The new secret ends the guest URL too.
        let command = format!("folkmoot open {} --new-secret", escape(node.group()));
        notices
            .push(format!("{name} is removed, but may still have the secret: to change it, leave and run `{command}`"));
    } else {
        notices.push(format!(
            "{name} is removed, but may still have the secret: `folkmoot secret --help` says how to change it"
        ));
    }
    if !hooks.is_empty() {
        notices.push(format!("{name} may know the URLs of the hooks {}: /hook revoke NAME ends one", list(hooks)));
    }
    notices.extend_from_slice(warnings);
    notices.into_iter().map(Shown::Answer).collect()
}
