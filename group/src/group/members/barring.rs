//! Tells the mesh, the layer that keeps connections, which peers it must refuse because the group has removed them.
//!
//! A removed peer is barred. A register holds the latest decision about each such peer: to bar it, or to let it back
//! in. A member may see several registers that differ. Suppose that host a was off while Ana's laptop was removed, and
//! then becomes the leader. Host b knows of the removal, but the register in a's roster of members lacks it.
//!
//! The leader's register is the one *in force*, so b does not bar the laptop until it has reminded a. If each member
//! enforced its own list, they would disagree about who is reachable, and elections depend on that. See
//! `docs/decisions/018-removals-that-members-missed.md`.

use overlay::PeerId;

use crate::group::outbox::Outbox;
use crate::group::output::Output;
use crate::register::Register;

/// The registers that this peer has beside the leader's, and what it has told the mesh.
#[derive(Clone, Debug)]
pub(super) struct Barring {
    me: PeerId,
    /// All decisions that this peer has learnt, from its disk, from rosters and from other members.
    pub(super) known: Register,
    /// The register of the group that this peer heard of while it was joining.
    pub(super) heard: Option<Register>,
    /// The peers that the mesh was last told to refuse, each with the number of its ban.
    reported: Vec<(PeerId, u64)>,
}

impl Barring {
    /// Begins with the register that was stored during the last run.
    pub(super) fn new(me: PeerId, mut known: Register) -> Self {
        // This peer may have been let back in while it was off. If it is still barred, the others will say so.
        if known.is_barred(me) {
            known.forget(me);
        }
        Self { me, known, heard: None, reported: Vec::new() }
    }

    /// Returns the register that is in force. That is the leader's, which a member passes in. A newcomer goes by that
    /// of the group that it is joining, or by its own until it has heard of one.
    pub(super) fn in_force<'a>(&'a self, leaders: Option<&'a Register>) -> &'a Register {
        leaders.or(self.heard.as_ref()).unwrap_or(&self.known)
    }

    /// Tells the mesh which peers to refuse, if that has changed. `leaders` is the leader's register, if there is one.
    pub(super) fn report(&mut self, leaders: Option<&Register>, outbox: &mut Outbox) {
        let in_force = self.in_force(leaders);
        // A leader that has missed a readmission will soon be reminded of it. Nobody should be cut off meanwhile, so a
        // ban counts only if the known register has it too. Usually the two are equal, which saves the search.
        let is_up_to_date = in_force.has_decisions_of(&self.known);
        let latest_ban =
            |(peer, ban)| if is_up_to_date { Some((peer, ban)) } else { Some((peer, self.known.ban_of(peer)?)) };
        let barred = || in_force.bans().filter(|(peer, _)| *peer != self.me).filter_map(latest_ban);
        // This runs whenever the queue of outputs is empty, so the list is compared before it is allocated.
        if !barred().eq(self.reported.iter().copied()) {
            let barred: Vec<_> = barred().collect();
            self.reported.clone_from(&barred);
            outbox.push(Output::Bar(barred));
        }
    }
}
