//! Tells whether a large group is still *forming*: its members are still making their links to each other.
//!
//! Suppose that sixty members start together on one machine. Each makes a link to every other, and the handshakes keep
//! the machine busy. The leader's heartbeats are then late, and a successor's would be too, so an election would only
//! add to the load. While the group is forming, the caller therefore lets the election tolerate a much longer silence.

use std::time::{Duration, Instant};

use overlay::FANOUT;

/// How long the load may last after this member's last new link, because other members finish later. It is stretched in
/// proportion to the size of the group.
const AFTERMATH: Duration = Duration::from_secs(2);

/// How the number of this member's links has developed.
#[derive(Clone, Debug, Default)]
pub(crate) struct Forming {
    /// The number of links at the last review.
    links: usize,
    /// The time at which the group counts as formed, unless another link comes.
    until: Option<Instant>,
}

impl Forming {
    /// Takes the number of this member's links and the size of the group. Returns true from when a link is added while
    /// many are missing, until none has been added for a while.
    pub(crate) fn review(&mut self, links: usize, members: usize, now: Instant) -> bool {
        // A newcomer makes its first link before it knows any members. This way, that link counts as new once it does.
        let links = links.min(members);
        let was_forming = self.until.is_some_and(|until| now < until);
        // A full mesh has `members - 1` links here. Up to `FANOUT` missing ones, the number of peers in the largest
        // group that counts as small, are no load worth waiting for.
        let many_were_missing = self.links + FANOUT + 1 < members;
        // Missing links alone are not enough. A partition also takes many away, and must not slow down the election.
        let has_new_link = self.links < links;
        // Once the group is forming, even its last few links prolong that, because the load lasts until they are made.
        if has_new_link && (was_forming || many_were_missing) {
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
