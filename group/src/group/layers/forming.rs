//! Whether the mesh of a large group is still forming.
//!
//! Members that start together on a shared machine keep it busy with handshakes. The leader's heartbeats are then late,
//! and a successor's would be too, so an election would only add to the load.

use std::time::{Duration, Instant};

use overlay::FANOUT;

/// How long the load may last after this member's last new link. Others finish later.
const AFTERMATH: Duration = Duration::from_secs(2);

#[derive(Clone, Debug, Default)]
pub(crate) struct Forming {
    links: usize,
    until: Option<Instant>,
}

impl Forming {
    /// Takes the numbers of own links and of members. Returns true from when many links are missing or have come at once,
    /// until none has come for a while.
    pub(crate) fn review(&mut self, links: usize, members: usize, now: Instant) -> bool {
        // A newcomer's first link dates from before it knew the members.
        let links = links.min(members);
        let is_forming = Some(now) < self.until || self.links + FANOUT + 1 < members;
        if is_forming && self.links < links {
            self.until = Some(now + overlay::stretch(AFTERMATH, members));
        }
        self.links = links;
        self.until.is_some_and(|until| now < until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_mesh_forms_until_its_links_have_stopped_coming() {
        let mut forming = Forming::default();
        let start = testkit::start();
        let mut review = |links, members, seconds| forming.review(links, members, start + Duration::from_secs(seconds));
        assert!(!review(1, 0, 0));
        assert!(review(1, 60, 0));
        assert!(review(30, 60, 9));
        assert!(review(59, 60, 18));
        assert!(!review(59, 60, 28));
        assert!(!review(60, 61, 29), "one newcomer is no load");
        assert!(!review(20, 61, 30), "a partition must not slow down the election");
    }
}
