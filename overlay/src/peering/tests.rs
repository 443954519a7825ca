//! Rules that more than one part has a share in.

use uuid::Uuid;

use super::dialling::MAX_SOCKET_ADDRESSES;
use super::*;
use crate::{DialError, DialFailure};

const TIMEOUT: Duration = Duration::from_secs(1);

fn id(number: u128) -> PeerId {
    PeerId::new(Uuid::from_u128(number))
}

fn address(port: u16) -> Address {
    format!("h:{port}").parse().unwrap()
}

/// Returns a peer in its third run, as one with a stored identity.
fn info(number: u128) -> PeerInfo {
    let port = u16::try_from(number).unwrap();
    PeerInfo { id: id(number), incarnation: Incarnation(3), name: "al".into(), address: address(port), priority: 0 }
}

/// One peer's dials, on a clock that jumps to whatever is due next.
struct Dialler {
    peering: Peering,
    now: Instant,
    start: Instant,
    reachable: Vec<PeerId>,
}

impl Dialler {
    fn new(number: u128) -> Self {
        let start = testkit::start();
        Self { peering: Peering::new(&info(number), TIMEOUT, 1), now: start, start, reachable: Vec::new() }
    }

    /// Lets time pass until the next action.
    fn action(&mut self) -> Option<Action> {
        loop {
            if let Some(action) = self.peering.poll_action() {
                return Some(action);
            }
            self.now = self.peering.poll_timeout()?.max(self.now);
            self.peering.handle_timeout(self.now);
        }
    }

    /// Lets time pass until the next connection. Every name has one address.
    fn connection(&mut self) -> Option<Connection> {
        loop {
            match self.action()? {
                Action::Resolve(address) => {
                    let (_, port) = address.host_and_port();
                    self.peering.handle_resolved(&address, Ok(vec![([10, 0, 0, 1], port).into()]), self.now);
                }
                Action::Connect(connection) => return Some(connection),
            }
        }
    }

    /// Lets time pass until the next connection, and gives it an outcome. Returns the time since the start.
    fn dial(&mut self, reached: Result<PeerId, DialFailure>) -> Option<Duration> {
        let connection = self.connection()?;
        let at = self.now - self.start;
        self.note(connection.dial, reached);
        Some(at)
    }

    fn note(&mut self, dial: DialId, reached: Result<PeerId, DialFailure>) {
        let reachable = &self.reachable;
        self.peering.handle_dialled(dial, reached, |peer| reachable.contains(&peer), self.now);
    }

    /// Dials a member, and links it.
    fn link(&mut self, number: u128) {
        self.peering.add_member(id(number), info(number).address, true, self.now);
        let connection = self.connection().unwrap();
        assert!(self.peering.handle_consent(&info(number), self.now));
        self.note(connection.dial, Ok(id(number)));
    }

    fn events(&mut self) -> Vec<Event> {
        std::iter::from_fn(|| self.peering.poll_event()).collect()
    }
}

fn nobody() -> Result<PeerId, DialFailure> {
    Err((DialError::NobodyThere, None))
}

fn gone(number: u128) -> Event {
    Event::Unreachable { peer: id(number), reason: Unreachable::Gone }
}

fn failed(port: u16, error: DialError) -> Event {
    Event::SeedFailed { address: address(port), error }
}

#[test]
fn the_higher_id_leaves_the_lower_one_the_first_dial_unless_it_is_eager() {
    for (me, other, eager, delay) in
        [(1, 2, false, Duration::ZERO), (2, 1, false, COURTESY), (2, 1, true, Duration::ZERO)]
    {
        let mut dialler = Dialler::new(me);
        dialler.peering.add_member(id(other), address(9), eager, dialler.now);
        assert_eq!(dialler.connection().unwrap().expected, Some(id(other)));
        assert_eq!(dialler.now - dialler.start, delay);
    }
}

#[test]
fn a_peer_finds_itself_behind_a_name_that_also_leads_to_others() {
    let oneself = Err((DialError::Refused(Refusal::Oneself), Some(id(1))));
    for (second, is_own) in [(oneself, true), (nobody(), false)] {
        let mut dialler = Dialler::new(1);
        dialler.peering.add_seed(address(9), dialler.now);
        assert!(matches!(dialler.action(), Some(Action::Resolve(_))));
        let machines = vec![([10, 0, 0, 1], 9).into(), ([10, 0, 0, 2], 9).into()];
        dialler.peering.handle_resolved(&address(9), Ok(machines), dialler.now);
        dialler.dial(Ok(id(2)));
        dialler.dial(second);
        assert_eq!(dialler.peering.is_own_seed(&address(9)), is_own);
    }
}

#[test]
fn a_member_that_dials_first_is_not_dialled() {
    let mut dialler = Dialler::new(2);
    dialler.peering.add_member(id(1), address(1), false, dialler.now);
    dialler.peering.handle_hello(&info(1), Some(id(2)), 7, dialler.now).unwrap();
    assert!(dialler.peering.handle_up(&info(1), 7, dialler.now));
    assert!(dialler.connection().is_none());
}

#[test]
fn a_recent_member_and_a_seed_are_dialled_every_few_seconds_whatever_the_error() {
    let hours = |dialler: &mut Dialler, error: DialError| {
        let within = |at: &Duration| *at < Duration::from_secs(4 * 3600);
        std::iter::from_fn(|| dialler.dial(Err((error.clone(), None)))).take_while(within).count()
    };
    for error in [DialError::NobodyThere, DialError::TimedOut] {
        let mut dialler = Dialler::new(1);
        dialler.peering.add_member(id(2), address(2), true, dialler.now);
        let dials = hours(&mut dialler, error.clone());
        assert!((2880..5800).contains(&dials), "{error}: {dials} dials of a member");
        let mut dialler = Dialler::new(1);
        dialler.peering.add_seed(address(2), dialler.now);
        let dials = hours(&mut dialler, error.clone());
        assert!((2880..5800).contains(&dials), "{error}: {dials} dials of a seed");
    }
}

#[test]
fn a_lost_member_is_dialled_at_once_and_later_if_its_link_was_young() {
    for (age, spread) in [(TIMEOUT * 2, REDIAL_JITTER), (TIMEOUT / 2, TIMEOUT)] {
        let mut dialler = Dialler::new(1);
        dialler.link(2);
        dialler.now += age;
        let lost = dialler.now;
        dialler.peering.handle_link_down(id(2), Unreachable::Silent, lost);
        assert_eq!(dialler.connection().unwrap().expected, Some(id(2)));
        assert!(dialler.now - lost <= spread);
    }
}

#[test]
fn a_member_that_came_back_by_itself_and_is_lost_again_is_dialled_as_if_it_had_never_been_missing() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_member(id(2), address(2), true, dialler.now);
    let last = std::iter::from_fn(|| dialler.dial(nobody())).nth(20).unwrap();
    assert!(dialler.peering.poll_timeout().unwrap() - (dialler.start + last) > Duration::from_secs(2));
    dialler.peering.handle_hello(&info(2), Some(id(1)), 7, dialler.now).unwrap();
    assert!(dialler.peering.handle_up(&info(2), 7, dialler.now));
    dialler.now += TIMEOUT * 2;
    let lost = dialler.now - dialler.start;
    dialler.peering.handle_link_down(id(2), Unreachable::Silent, dialler.now);
    let dials = [0, 1, 2].map(|_| dialler.dial(nobody()).unwrap() - lost);
    assert!(dials[0] <= REDIAL_JITTER && dials[2] < Duration::from_millis(200), "{dials:?}");
}

#[test]
fn a_member_that_left_is_not_dialled_again() {
    let mut dialler = Dialler::new(1);
    dialler.link(2);
    dialler.peering.handle_link_down(id(2), Unreachable::Left, dialler.now);
    assert!(dialler.connection().is_none());
}

#[test]
fn a_member_is_gone_when_its_address_refuses_after_it_ended_its_connection() {
    for (reason, events) in [(Unreachable::Ended, vec![gone(2)]), (Unreachable::Silent, vec![])] {
        let mut dialler = Dialler::new(1);
        dialler.link(2);
        dialler.peering.handle_link_down(id(2), reason, dialler.now);
        dialler.reachable.push(id(2));
        dialler.dial(nobody()).unwrap();
        assert_eq!(dialler.events(), [], "others still reach it");
        dialler.reachable.clear();
        dialler.dial(nobody()).unwrap();
        dialler.dial(nobody()).unwrap();
        assert_eq!(dialler.events(), events);
    }
}

#[test]
fn a_member_is_gone_when_another_answers_at_its_address_as_soon_as_nobody_reaches_it() {
    let refused = || Err((DialError::Refused(Refusal::Unexpected), Some(id(3))));
    let mut dialler = Dialler::new(1);
    dialler.peering.add_member(id(2), address(2), true, dialler.now);
    dialler.dial(refused()).unwrap();
    assert_eq!((dialler.events(), dialler.connection().is_none()), (vec![gone(2)], true));
    dialler.peering.add_member(id(2), address(2), true, dialler.now);
    dialler.reachable.push(id(2));
    dialler.dial(refused()).unwrap();
    assert_eq!(dialler.events(), []);
    dialler.peering.handle_unreachable(id(2));
    dialler.peering.handle_unreachable(id(2));
    assert_eq!(dialler.events(), [gone(2)]);
}

#[test]
fn a_seed_is_dialled_until_it_leads_to_a_peer_and_each_failure_is_reported() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_seed(address(2), dialler.now);
    dialler.dial(nobody()).unwrap();
    let connection = dialler.connection().unwrap();
    assert!(connection.expected.is_none() && dialler.peering.handle_consent(&info(2), dialler.now));
    dialler.note(connection.dial, Ok(id(2)));
    assert_eq!(dialler.events(), [failed(2, DialError::NobodyThere)]);
    assert!(dialler.connection().is_none() && dialler.peering.missing().next().is_none());
    dialler.peering.handle_link_down(id(2), Unreachable::Ended, dialler.now);
    assert!(dialler.connection().is_some());
}

#[test]
fn a_name_that_led_to_a_peer_is_dialled_every_few_seconds_while_another_of_its_addresses_is_silent() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_seed(address(2), dialler.now);
    let found = [1, 2].map(|host| ([10, 0, 0, host], 2).into());
    let mut dials = 0;
    while dialler.now - dialler.start < Duration::from_secs(3600) {
        assert_eq!(dialler.action(), Some(Action::Resolve(address(2))));
        dialler.peering.handle_resolved(&address(2), Ok(found.to_vec()), dialler.now);
        let [one, other] = [0, 1].map(|_| dialler.connection().unwrap());
        assert_eq!(dialler.peering.handle_consent(&info(2), dialler.now), dials == 0);
        dialler.note(one.dial, Ok(id(2)));
        dialler.note(other.dial, Err((DialError::TimedOut, None)));
        dials += 1;
    }
    assert!((720..1450).contains(&dials), "{dials} dials in an hour");
}

#[test]
fn ones_own_address_is_dialled_once_only() {
    let mut dialler = Dialler::new(1);
    let own: Address = "127.0.0.1:1".parse().unwrap();
    dialler.peering.add_seed(own.clone(), dialler.now);
    dialler.peering.add_member(id(1), own.clone(), true, dialler.now);
    let oneself = DialError::Refused(Refusal::Oneself);
    dialler.dial(Err((oneself.clone(), Some(id(1))))).unwrap();
    assert_eq!(dialler.events(), [Event::SeedFailed { address: own, error: oneself }]);
    assert!(dialler.connection().is_none());
}

#[test]
fn a_name_is_looked_up_once_for_all_that_wait_and_a_late_answer_is_reported() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_seed(address(2), dialler.now);
    dialler.peering.add_member(id(2), address(2), true, dialler.now);
    assert_eq!(dialler.action(), Some(Action::Resolve(address(2))));
    assert_eq!((dialler.action(), dialler.now - dialler.start), (None, TIMEOUT));
    assert_eq!(dialler.events(), [failed(2, DialError::Unresolved)]);
    let found: Vec<SocketAddr> = (0..9).map(|host| ([10, 0, 0, host], 2).into()).collect();
    dialler.peering.handle_resolved(&address(2), Ok(found.clone()), dialler.now);
    let connections: Vec<_> = std::iter::from_fn(|| dialler.connection()).collect();
    for expected in [None, Some(id(2))] {
        let dialled = connections.iter().filter(|connection| connection.expected == expected);
        assert!(dialled.map(|connection| connection.to).eq(found[..MAX_SOCKET_ADDRESSES].iter().copied()));
    }
}

#[test]
fn a_name_without_an_address_is_looked_up_again() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_seed(address(2), dialler.now);
    for _ in 0..3 {
        assert_eq!(dialler.action(), Some(Action::Resolve(address(2))));
        dialler.peering.handle_resolved(&address(2), Ok(Vec::new()), dialler.now);
        assert_eq!(dialler.events(), [failed(2, DialError::Resolve("no address".into()))]);
    }
}

#[test]
fn a_dial_waits_for_all_addresses_of_its_name() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_seed(address(2), dialler.now);
    assert_eq!(dialler.action(), Some(Action::Resolve(address(2))));
    let found = vec![([10, 0, 0, 1], 2).into(), ([10, 0, 0, 2], 2).into()];
    dialler.peering.handle_resolved(&address(2), Ok(found), dialler.now);
    let [one, other] = [0, 1].map(|_| dialler.connection().unwrap());
    dialler.note(one.dial, nobody());
    assert!(dialler.events().is_empty() && dialler.peering.poll_timeout().is_none());
    dialler.note(other.dial, nobody());
    assert_eq!(dialler.events(), [failed(2, DialError::NobodyThere)]);
}

#[test]
fn whoever_expected_another_is_linked_only_if_it_is_known_or_this_peer_seeks_a_group() {
    let judged = |dialler: &mut Dialler| dialler.peering.handle_hello(&info(2), Some(id(9)), 7, dialler.now);
    let mut founder = Dialler::new(1);
    assert_eq!(judged(&mut founder), Err(Refusal::Unexpected));
    founder.peering.add_member(id(2), address(2), true, founder.now);
    assert_eq!(judged(&mut founder), Ok(()));
    let mut joiner = Dialler::new(1);
    joiner.peering.add_seed(address(5), joiner.now);
    assert_eq!(judged(&mut joiner), Ok(()));
    joiner.link(3);
    assert_eq!(judged(&mut joiner), Err(Refusal::Unexpected));
}

#[test]
fn a_later_process_with_ones_identity_is_reported_only_if_the_identity_is_stored() {
    let outdated = || Err((DialError::Refused(Refusal::Outdated), Some(id(2))));
    for (incarnation, events) in [(Incarnation(3), vec![Event::IdInUse]), (Incarnation::only(id(1)), vec![])] {
        let mut dialler = Dialler::new(1);
        dialler.peering = Peering::new(&PeerInfo { incarnation, ..info(1) }, TIMEOUT, 1);
        dialler.peering.add_member(id(2), address(2), true, dialler.now);
        dialler.dial(outdated()).unwrap();
        assert_eq!(dialler.events(), events);
    }
}

#[test]
fn whoever_leaves_dials_and_links_nobody() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_seed(address(2), dialler.now);
    dialler.peering.handle_hello(&info(3), None, 7, dialler.now).unwrap();
    dialler.peering.leave();
    dialler.peering.add_member(id(4), address(4), true, dialler.now);
    assert!(dialler.connection().is_none());
    assert_eq!(dialler.peering.handle_hello(&info(2), None, 8, dialler.now), Err(Refusal::Leaving));
    assert!(!dialler.peering.handle_up(&info(3), 7, dialler.now));
    assert!(!dialler.peering.handle_consent(&info(4), dialler.now));
}

#[test]
fn a_link_to_renew_is_dialled_once_within_two_seconds() {
    let mut dialler = Dialler::new(1);
    let now = dialler.now;
    dialler.peering.renew(&info(2), now);
    assert_eq!(dialler.connection(), None, "there is no link");
    assert!(dialler.peering.handle_consent(&info(2), now));
    dialler.peering.renew(&info(2), now);
    let connection = dialler.connection().unwrap();
    assert!(connection.expected == Some(id(2)) && dialler.now - now <= RENEWAL_SPREAD);
    assert!(dialler.peering.handle_consent(&info(2), dialler.now), "the new connection is the link");
    dialler.peering.handle_dialled(connection.dial, Ok(id(2)), |_| true, dialler.now);
    assert_eq!(dialler.connection(), None);
}

#[test]
fn a_barred_peer_is_neither_dialled_nor_linked_until_it_is_allowed_again() {
    let mut dialler = Dialler::new(1);
    dialler.link(2);
    dialler.peering.handle_hello(&info(3), None, 7, dialler.now).unwrap();
    dialler.peering.set_barred([(id(2), 1), (id(3), 2)].into(), dialler.now);
    assert_eq!(dialler.peering.end_of(id(2)), Some(Unreachable::Barred));
    dialler.peering.handle_link_down(id(2), Unreachable::Barred, dialler.now);
    dialler.peering.add_member(id(3), address(3), true, dialler.now);
    assert_eq!(dialler.connection(), None);
    assert!(!dialler.peering.handle_up(&info(3), 7, dialler.now), "it was welcome when it said hello");
    assert!(!dialler.peering.handle_consent(&info(2), dialler.now));
    assert_eq!(dialler.peering.handle_hello(&info(2), None, 8, dialler.now), Err(Refusal::Barred));

    dialler.peering.set_barred([].into(), dialler.now);
    assert_eq!(dialler.peering.handle_hello(&info(2), None, 8, dialler.now), Ok(()));
    assert_eq!(dialler.connection().unwrap().expected, Some(id(2)), "it is still a member");
}

#[test]
fn a_refused_dialler_leaves_no_consent_that_would_stop_later_dials() {
    let mut dialler = Dialler::new(5);
    dialler.peering.handle_hello(&info(3), None, 7, dialler.now).unwrap();
    dialler.peering.set_allowed(Some(BTreeSet::new()), dialler.now);
    assert!(!dialler.peering.handle_up(&info(3), 7, dialler.now));
    dialler.peering.set_allowed(None, dialler.now);
    assert!(dialler.peering.handle_consent(&info(3), dialler.now));
}

#[test]
fn whoever_is_barred_hears_of_it_from_the_peer_that_refuses_it() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_member(id(2), address(2), true, dialler.now);
    dialler.dial(Err((DialError::Barred { ban: Some(7) }, Some(id(2))))).unwrap();
    assert_eq!(dialler.events(), [Event::Barred { by: Some(id(2)), ban: Some(7) }]);
}

#[test]
fn a_member_connects_to_eight_others_at_once_and_to_a_seed_besides() {
    let mut dialler = Dialler::new(1);
    for other in 2..=12 {
        dialler.peering.add_member(id(other), info(other).address, true, dialler.now);
    }
    let first: Vec<_> = std::iter::from_fn(|| dialler.connection()).collect();
    assert_eq!(first.len(), 8);
    dialler.peering.add_seed(address(99), dialler.now);
    assert_eq!(dialler.connection().unwrap().expected, None);
    // Two of the three that wait for their turn dial this peer meanwhile.
    for other in [10, 11] {
        assert_eq!(dialler.peering.handle_hello(&info(other), Some(id(1)), 7, dialler.now), Ok(()));
        assert!(dialler.peering.handle_up(&info(other), 7, dialler.now));
    }
    dialler.note(first[0].dial, nobody());
    assert_eq!(dialler.connection().unwrap().expected, Some(id(12)));
}

#[test]
fn a_thousand_dead_members_cost_under_five_dials_a_second_and_hide_no_voter() {
    let mut dialler = Dialler::new(1);
    dialler.peering.set_voters((2..8).map(id).collect());
    (2..1002).for_each(|number| dialler.peering.add_member(id(number), info(number).address, true, dialler.now));
    let mut dialled = Vec::new();
    while dialler.now < dialler.start + TIMEOUT * 2_000 {
        let connection = dialler.connection().unwrap();
        dialler.note(connection.dial, Err((DialError::TimedOut, None)));
        dialled.extend(connection.expected.filter(|_| dialler.start + TIMEOUT * 1_000 < dialler.now));
    }
    assert!(dialled.len() < 5_000, "{}", dialled.len());
    let is_missed = |number| dialled.iter().filter(|peer| **peer == id(number)).count() >= 1_000 / 8;
    assert_eq!([2, 8, 985, 986].map(is_missed), [true, false, false, true]);
}

#[test]
fn only_a_member_or_its_namesake_may_answer_at_its_address() {
    let (mut dialler, stranger) = (Dialler::new(1), PeerInfo { name: "eve".into(), ..info(9) });
    dialler.link(2);
    dialler.peering.note_last_link(&info(2), TIMEOUT);
    dialler.peering.remember(id(3), address(3), dialler.now);
    let refuses = |answering, expected| dialler.peering.is_stranger(&answering, Some(id(expected)));
    assert!(refuses(stranger, 2) && refuses(info(9), 3));
    assert!(!refuses(info(9), 2) && !refuses(info(3), 3));
}

#[test]
fn a_linked_member_is_undialable_once_all_its_addresses_have_failed_twice() {
    let mut dialler = Dialler::new(1);
    dialler.peering = dialler.peering.with_probes();
    dialler.link(2);
    dialler.reachable.push(id(2));
    dialler.peering.set_alternates(id(2), &[address(7)], dialler.now);
    for port in [2, 7, 2, 7] {
        assert_eq!(dialler.peering.undialable(), []);
        let probe = dialler.connection().unwrap();
        assert_eq!(probe.to.port(), port);
        dialler.note(probe.dial, nobody());
    }
    assert_eq!(dialler.peering.undialable(), [id(2)]);
    dialler.dial(Ok(id(2)));
    assert_eq!(dialler.peering.undialable(), []);
}

#[test]
fn a_dialler_that_is_out_of_descriptors_calls_nobody_undialable() {
    let mut dialler = Dialler::new(1);
    dialler.peering = dialler.peering.with_probes();
    dialler.link(2);
    dialler.reachable.push(id(2));
    // Too many open files, and then no route to the host.
    for (code, undialable) in [(24, vec![]), (113, vec![id(2)])] {
        let error = DialError::Connect(std::io::Error::from_raw_os_error(code).to_string());
        for _ in 0..2 {
            dialler.dial(Err((error.clone(), None))).unwrap();
        }
        assert_eq!(dialler.peering.undialable(), undialable);
    }
}

#[test]
fn a_member_is_forgotten_only_when_others_answer_at_all_its_addresses() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_member(id(2), address(2), true, dialler.now);
    dialler.peering.set_alternates(id(2), &[address(7)], dialler.now);
    dialler.dial(Ok(id(8)));
    assert!(dialler.peering.missing().eq([address(7)]));
    dialler.dial(Ok(id(9)));
    assert_eq!((dialler.peering.missing().count(), dialler.events()), (0, vec![gone(2)]));
}

#[test]
fn an_outdated_roster_does_not_end_the_dials_of_an_announced_address() {
    let mut dialler = Dialler::new(1);
    dialler.peering.add_member(id(2), address(7), true, dialler.now);
    dialler.peering.set_alternates(id(2), &[address(7)], dialler.now);
    dialler.peering.add_member(id(2), address(2), true, dialler.now);
    assert_eq!(std::iter::from_fn(|| dialler.connection()).map(|dial| dial.to.port()).collect::<Vec<_>>(), [2, 7]);
}
