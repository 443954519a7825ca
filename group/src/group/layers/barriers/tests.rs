//! Tests which answers a reader takes. The leader's part needs a whole group, and is in `group/src/group/tests/authority.rs`.

use history::LogConfig;
use uuid::Uuid;

use super::*;

const LEADER: PeerId = PeerId::new(Uuid::from_u128(1));
const READER: PeerId = PeerId::new(Uuid::from_u128(2));

#[test]
fn an_answer_from_before_a_restart_passes_no_barrier() {
    let now = crate::clock::start();
    let log = Log::new(READER, LogConfig::default(), now);
    // The numbers of the earlier run may have begun above or below those of this one.
    for earlier_seed in [3 << 60, 1 << 60] {
        let earlier = asking(earlier_seed, now);
        let mut restarted = asking(2 << 60, now);
        restarted.handle_answer(LEADER, earlier.last_number, 5, &log);
        assert_eq!(restarted.passed, None, "after the seed {earlier_seed:#x}");

        let number = restarted.last_number;
        restarted.handle_answer(LEADER, number, 8, &log);
        assert_eq!(restarted.passed, Some(Passed { number, index: 8 }));
    }
}

/// Returns a member that has started with this seed, and sent the request for its first read.
fn asking(seed: u64, now: Instant) -> Barriers {
    let mut barriers = Barriers::new(seed, Duration::from_secs(1));
    barriers.last_number = barriers.request(now);
    barriers
}
