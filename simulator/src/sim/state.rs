//! The state machine of a member with fixed voters: it applies the log, fetches and saves its state, and cuts the log.

use std::ops::Range;
use std::time::Duration;

use group::service::{Excerpt, Next};

use super::Place;
use super::application::State;
use super::mutation::Mutation;
use super::peer::Peer;
use super::world::World;
use crate::invariants::services::fold;

/// The time that a member takes to fetch the state.
const TRANSFER: Range<Duration> = Duration::ZERO..Duration::from_secs(3);

/// The number of entries that a disk keeps.
const KEEP: u64 = 12;

impl World {
    /// Makes the saved state unreadable on the disk of a member that is not running.
    pub fn damage_state(&mut self, place: Place) {
        let last = self.setup.as_ref().and_then(|setup| setup.last.get(&place));
        if let Some(disk) = last.and_then(|(id, _)| self.disks.get_mut(id)) {
            disk.saved = State::default();
            self.act(format_args!("the saved state of {place} is damaged"));
        }
    }

    /// Feeds the state machine from memory, from the disk, or else with the state that a member in reach has saved.
    pub(super) fn apply(&mut self, place: Place) -> bool {
        let Some(Peer { group, application, disk: Some(disk), .. }) = self.peer(place) else { return false };
        let (mut state, log) = (application.state.clone(), group.history().log());
        let excerpt = match state.0.position().next(log) {
            None => return self.report(place, true),
            Some(Next::Entries(excerpt)) => excerpt,
            Some(Next::Stored(_)) if !disk.jobs.is_empty() => return false,
            Some(Next::Stored(gap)) => match gap.clone().fill(disk.read_after(state.0.position().index())) {
                Some(excerpt) => excerpt,
                None => return self.fetch_state(place, log.first_in_memory() - 1, &gap),
            },
            Some(_) => return self.replace_state(place, State::default()),
        };
        state.0.advance(&excerpt, |entry| state.1 = fold(state.1, entry.index.number(), entry.id));
        self.must(place, self.invariants.services.check_state(log.lineage(), state.0.position().index(), state.1));
        self.peer_mut(place).map(|peer| peer.application.state = state).is_some()
    }

    /// Takes the state of a member in reach that has come as far as an index, once the transfer has had its time.
    fn fetch_state(&mut self, place: Place, index: u64, gap: &Excerpt) -> bool {
        if !self.has_waited_for_transfer(place) {
            return self.report(place, false);
        }
        let Some(peer) = self.peer(place) else { return false };
        let is_offered = |other: &&Peer| {
            let at = other.application.state.0.position();
            !other.paused && peer.overlay.is_reachable(other.info.id) && index <= at.index() && gap.admits(at)
        };
        let Some(other) = self.peers.iter().flatten().map(Box::as_ref).find(is_offered) else {
            return self.report(place, false);
        };
        let mut state = other.application.state.clone();
        if self.is_mutated(&Mutation::SkippedGap) {
            state.1 = peer.application.state.1;
        }
        self.invariants.services.transfers += 1;
        self.replace_state(place, state)
    }

    /// Replaces both the state of a process and the one on its disk.
    fn replace_state(&mut self, place: Place, state: State) -> bool {
        let Some(Peer { application, disk: Some(disk), .. }) = self.peer_mut(place) else { return false };
        (application.state, disk.saved) = (state.clone(), state);
        self.report(place, true);
        true
    }

    /// Returns true once per transfer of the state, when the time that it takes has passed.
    fn has_waited_for_transfer(&mut self, place: Place) -> bool {
        let (now, takes) = (self.now(), self.between(TRANSFER));
        let Some(Peer { application, .. }) = self.peer_mut(place) else { return false };
        application.transfer_ends.get_or_insert(now + takes);
        application.transfer_ends.take_if(|ends| *ends <= now).is_some()
    }

    fn report(&mut self, place: Place, is_complete: bool) -> bool {
        let (now, is_silent) = (self.group_now(place), self.is_mutated(&Mutation::UnsavedState));
        let Some(Peer { group, application, disk: Some(disk), .. }) = self.peer_mut(place) else { return false };
        let news = (if is_silent { u64::MAX } else { disk.saved.0.position().index() }, is_complete);
        (application.reported.replace(news) != Some(news)).then(|| group.handle_state(news.0, news.1, now)).is_some()
    }

    /// Deletes the log up to its stored snapshot once that is far enough in, and saves the state if that is in the way.
    pub(super) fn trim(&mut self, place: Place) -> bool {
        let now = self.group_now(place);
        let Some(Peer { group, application, disk: Some(disk), .. }) = self.peers[place.index()].as_deref_mut() else {
            return false;
        };
        let index = disk.log.snapshot.as_ref().map_or(0, |snapshot| snapshot.index);
        if index < disk.log.base + KEEP || !disk.jobs.is_empty() {
            return false;
        }
        if group.expire(index, now) {
            disk.log.entries = disk.log.entries.iter().skip((index - disk.log.base) as usize).collect();
            (disk.log.base, disk.log.start, disk.log.decided) =
                (index, disk.log.snapshot.clone(), disk.log.decided.max(index));
            let is_covered = self.invariants.services.note_trim(index, disk.saved.0.position().index());
            self.must(place, is_covered);
            return true;
        }
        let may_save = disk.saved.0.position().index() < index
            && (index..=disk.log.decided).contains(&application.state.0.position().index());
        may_save.then(|| disk.saved = application.state.clone()).is_some()
    }
}
