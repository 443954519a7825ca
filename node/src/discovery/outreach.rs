//! Decides when a running member announces itself on the local network, and when it asks for others.
//!
//! Ana and Ben each found a group while their network is down, and the two should merge once it is back. The queries of
//! a search back off to one an hour, so somebody has to speak up sooner. Regular announcements would do, but RFC 6762
//! forbids them (section 8.3). So a member announces only what has changed, and each group keeps asking.

use std::time::{Duration, Instant};

/// The time after which a search begins anew. It asks after 0, 1, 3 and 7 s, so an outage is noticed to be over within
/// about 8 s.
const SEARCH_AGAIN: Duration = Duration::from_secs(15);

/// Something to do on the network.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Step {
    Announce,
    SearchAgain,
}

/// What a member has told the network, and when it has asked.
pub(super) struct Outreach {
    /// The tags in its announcement, once there is one.
    announced: Option<Vec<String>>,
    search_began: Instant,
}

impl Outreach {
    pub(super) fn new(now: Instant) -> Self {
        Self { announced: None, search_began: now }
    }

    /// Returns the step that is due for a member with these tags. An announcement stays due until it is
    /// [noted](Self::note_announced).
    pub(super) fn next_step(&mut self, tags: &[String], follows_another: bool, now: Instant) -> Option<Step> {
        if self.announced.as_deref() != Some(tags) {
            return Some(Step::Announce);
        }
        // One member of each group is enough: its leader, or anybody while there is none.
        if follows_another || now < self.search_began + SEARCH_AGAIN {
            return None;
        }
        self.search_began = now;
        Some(Step::SearchAgain)
    }

    pub(super) fn note_announced(&mut self, tags: Vec<String>) {
        self.announced = Some(tags);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the steps of a minute, in which the member looks every five seconds.
    fn steps_of_a_minute(follows_another: bool) -> Vec<Step> {
        let start = Instant::now();
        let tags = vec!["tag".to_owned()];
        let mut outreach = Outreach::new(start);
        let mut steps = Vec::new();
        for second in (0..60).step_by(5) {
            let step = outreach.next_step(&tags, follows_another, start + Duration::from_secs(second));
            if step == Some(Step::Announce) {
                outreach.note_announced(tags.clone());
            }
            steps.extend(step);
        }
        steps
    }

    #[test]
    fn a_leader_announces_itself_once_and_keeps_asking() {
        assert_eq!(steps_of_a_minute(false), [Step::Announce, Step::SearchAgain, Step::SearchAgain, Step::SearchAgain]);
    }

    #[test]
    fn a_follower_leaves_the_asking_to_its_leader() {
        assert_eq!(steps_of_a_minute(true), [Step::Announce]);
    }

    #[test]
    fn the_tag_of_a_new_secret_is_announced() {
        let now = Instant::now();
        let mut outreach = Outreach::new(now);
        outreach.note_announced(vec!["old".to_owned()]);
        assert_eq!(outreach.next_step(&["old".to_owned(), "new".to_owned()], true, now), Some(Step::Announce));
    }
}
