//! Carries out a person's `step-down`, unless the successor could not do the work.
//!
//! Suppose that host a leads and runs the group's job, and Ana wants to reboot it. She runs `step-down b` at any
//! member, which names b as the *heir*, or plain `step-down` at a, which lets a choose one. If b has no job, or is
//! barred from work because the operator's check of its host fails, then a handover would stop the job only for b to
//! hand the lead back. So the heir's candidacy, its announcement of whether it can work, is consulted first, and Ana
//! gets the reason for a refusal.
//!
//! A member rests after its work has failed. It is never chosen as the heir then, but Ana may name it, which ends the
//! rest. She may also name a member whose job has finished by ending with 0, which then runs it again. An observer does
//! no work, so it is never an heir.
//!
//! The tiers `Idle` and `Checked` both mean that a member has no work: neither a job, nor a program that asks for the
//! lease.

use group::service::StepDownError;
use group::tags::TAG_WORK;
use group::{Group, Name, Now, layer};
use overlay::PeerId;

use super::candidacy::{Candidacy, LACKS_LOCKS, Message, Tier, may_lead};
use super::{Work, succession};
use crate::output::Outbox;

/// The reason that is given when an observer is refused as the heir.
const OBSERVES: &str = "it is only an observer";

impl Work {
    /// Begins to move the lead to the member called `heir`, or from this leader to the best other one.
    pub fn step_down(
        &mut self,
        heir: Option<&str>,
        group: &mut Group,
        outbox: &mut Outbox,
        now: Now,
    ) -> Result<(), StepDownError> {
        let leader = match group.leader() {
            Some(leader) if group.initial_config().is_some() => leader.id,
            // Only a group with fixed voters has an initial configuration. In other groups the lead ignores the work.
            // That leaves the group's plain command, which succeeds only at the leader.
            _ => return group.step_down(heir, now),
        };
        if let Some(name) = self.unstoppable_leader(group) {
            return Err(StepDownError::Unstoppable(name));
        }
        let Some(name) = heir else { return self.step_aside(group, now) };

        let me = group.me().id;
        // The leader's list of members may name some that are out of reach and so cannot take the lead.
        let is_present = |peer| peer == me || self.peers.contacts().contains(&peer);
        let heir = group.roster().find(|it| it.name.key() == Name::key_of(name) && is_present(it.rank.peer));
        let Some(heir) = heir else { return Err(StepDownError::Unknown(name.into())) };
        let heir_id = heir.rank.peer;
        let heir_name = heir.name.clone();
        if let Some(reason) = self.why_not_heir(heir_id, leader, group) {
            return Err(StepDownError::Barred(heir_name, reason));
        }

        // Naming the leader itself makes sense only as a way to end its rest, or to run its finished job again.
        let is_leader = heir_id == leader;
        if is_leader && let Some(candidacy) = self.candidacy_of(leader, group) {
            if !candidacy.tier.is_resting() && !candidacy.has_finished() {
                return Err(StepDownError::Oneself(heir_name));
            }
            if leader == me {
                self.own.handle_named();
                return Ok(());
            }
        }
        if leader == me {
            return group.step_down(Some(name), now);
        }
        // The leader runs this same function when it gets the request.
        layer::send(vec![leader], TAG_WORK, &Message::StepDown(heir_name), outbox);
        Ok(())
    }

    /// Acts on a `step-down` that another member has passed on. Returns true if there was one for this leader.
    pub(super) fn serve_step_down(&mut self, group: &mut Group, outbox: &mut Outbox, now: Now) -> bool {
        // The request is dropped if this member does not lead, so that it cannot take effect much later.
        let Some(heir) = self.requested_heir.take() else { return false };
        let is_leader = group.believes_to_lead();
        if is_leader {
            // The member that asked has made the same checks, and reports it if nothing comes of the request.
            let _ = self.step_down(Some(heir.as_str()), group, outbox, now);
        }
        is_leader
    }

    /// Returns why a member that a person has named must not get the lead. One that has announced nothing is accepted.
    fn why_not_heir(&self, heir: PeerId, leader: PeerId, group: &Group) -> Option<String> {
        if group.is_observer(heir) {
            return Some(OBSERVES.into());
        }
        let candidacy = self.candidacy_of(heir, group)?;
        if !may_lead(candidacy.machine, group) {
            // The leader runs the timers of the group's locks, which a member without `--locks` cannot do.
            return Some(LACKS_LOCKS.into());
        }
        let leader_has_job = self.candidacy_of(leader, group).is_some_and(Candidacy::has_job_to_run);
        match candidacy.tier {
            Tier::Idle if candidacy.has_finished() => None,
            // Where the work is a program, the heir's copy may be about to ask for it. A job is known from a member's
            // start, so the leader's job would only stop and come back.
            Tier::Idle | Tier::Checked if leader_has_job => Some("it has no job".into()),
            Tier::Barred => Some(candidacy.reason.clone().unwrap_or_default()),
            _ => None,
        }
    }

    /// Steps down in favour of the best other member, unless even that one could only hand the lead back.
    fn step_aside(&mut self, group: &mut Group, now: Now) -> Result<(), StepDownError> {
        // The group answers with the error that names the leader.
        if !group.believes_to_lead() {
            return group.step_down(None, now);
        }
        let others = self.others(group, now.instant);
        let Some(heir) = succession::best_heir(&others) else {
            // The group's plain command chooses by rank alone, and so might choose an observer.
            return match self.peers.contacts().iter().find(|peer| group.is_observer(**peer)) {
                Some(observer) => Err(StepDownError::Barred(group.name_of(*observer), OBSERVES.into())),
                None => group.step_down(None, now),
            };
        };

        if let Some(candidacy) = self.peers.get(heir.rank.peer).map(|heard| &heard.candidacy) {
            let refuse = |reason: &str| Err(StepDownError::Barred(candidacy.name.clone(), reason.into()));
            if !may_lead(candidacy.machine, group) {
                return refuse(LACKS_LOCKS);
            }
            if candidacy.tier == Tier::Barred || candidacy.tier.is_resting() {
                return refuse(candidacy.reason.as_deref().unwrap_or_default());
            }
            // If even the best heir has no work, this leader's job would only stop and come back. But a member that is
            // merely unfit, say because it is catching up, may be able to run the job shortly.
            let has_job = self.own_candidacy().is_some_and(Candidacy::has_job_to_run);
            let is_heir_without_work = matches!(candidacy.tier, Tier::Idle | Tier::Checked);
            if has_job && is_heir_without_work && others.iter().all(|other| other.tier != Tier::Unfit) {
                if candidacy.has_finished() {
                    return refuse(candidacy.reason.as_deref().unwrap_or_default());
                }
                return refuse("it has no job, and no other member can run it");
            }
        }
        group.step_aside(heir.rank.peer, now);
        Ok(())
    }
}
