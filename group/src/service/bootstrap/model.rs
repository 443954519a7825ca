//! The founding of three voters, checked exhaustively: at most one history is founded, whatever a member has heard
//! and however stale that is.
//!
//! A step gives the production [`Bootstrap`] any view that the past allows: for each listed address any id that has ever
//! been there, and any stance that such an id has ever had. That covers lost, late and repeated messages, and restarts.

use std::collections::BTreeSet;

use overlay::{Address, PeerId};
use stateright::{Checker as _, HasDiscoveries, Model, Property};
use uuid::Uuid;

use super::{Bootstrap, Obstacle, Stance};

const SINGLE_FOUNDATION: &str = "at most one history is founded";
const FOUNDED: &str = "all three have the sealed charter";
const REJOINED: &str = "a wiped member adopts the charter without being a founder";

struct Founding {
    /// How often the disk of each address may be wiped.
    wipes: [usize; 3],
    /// True for a faulty disk, which may lose a pledge that the others have heard of.
    forgets: bool,
}

/// The members that an address has had, the present one last.
type Machine = Vec<Member>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Member {
    id: PeerId,
    disk: Stance,
    /// Each stance that it has had.
    told: Vec<Stance>,
}

#[derive(Clone, PartialEq, Debug)]
enum Step {
    Store(usize, Stance),
    Wipe(usize),
}

fn blank() -> Stance {
    Stance::Blank(3.try_into().unwrap())
}

fn member(address: usize, generation: usize) -> Member {
    Member {
        id: PeerId::new(Uuid::from_u128((10 * generation + address + 1) as u128)),
        disk: blank(),
        told: vec![blank()],
    }
}

/// What a member believes of another address: the id there, and a report that came from there.
type Belief<'a> = (Option<PeerId>, Option<(PeerId, &'a Stance)>);

fn beliefs(machine: &Machine) -> Vec<Belief<'_>> {
    let reports =
        || machine.iter().flat_map(|member| member.told.iter().map(|stance| Some((member.id, stance)))).chain([None]);
    let ids = machine.iter().map(|member| Some(member.id)).chain([None]);
    ids.flat_map(|id| reports().map(move |report| (id, report))).collect()
}

impl Model for Founding {
    type State = [Machine; 3];
    type Action = Step;

    fn init_states(&self) -> Vec<Self::State> {
        vec![[0, 1, 2].map(|address| vec![member(address, 0)])]
    }

    fn actions(&self, machines: &Self::State, steps: &mut Vec<Step>) {
        let address: Address = "host:1".parse().unwrap();
        for (at, machine) in machines.iter().enumerate() {
            let me = machine.last().unwrap();
            steps.extend((machine.len() <= self.wipes[at]).then_some(Step::Wipe(at)));
            steps.extend((self.forgets && me.disk.sealed().is_none()).then(|| Step::Store(at, blank())));
            let [left, right] = [1, 2].map(|offset| beliefs(&machines[(at + offset) % 3]));
            for (left, right) in left.iter().flat_map(|left| right.iter().map(move |right| (left, right))) {
                let mut bootstrap = Bootstrap::new(me.id, me.disk.clone());
                bootstrap.stop_waiting();
                bootstrap.handle_listed([Some(me.id), left.0, right.0].map(|id| (address.clone(), id)).into());
                [left.1, right.1]
                    .into_iter()
                    .flatten()
                    .for_each(|(id, stance)| bootstrap.handle_report(id, stance.clone()));
                if let Some(charter) = bootstrap.poll_store() {
                    let warns = matches!(bootstrap.obstacle(), Some((Obstacle::Interrupted(_), _)));
                    assert!(!(charter.is_sealed && warns), "a complete founding is called interrupted");
                    assert_eq!(bootstrap.stance(), &me.disk, "a stance is told before it is on disk");
                    bootstrap.handle_stored();
                    let step = Step::Store(at, bootstrap.stance().clone());
                    steps.extend((!steps.contains(&step)).then_some(step));
                }
            }
        }
    }

    fn next_state(&self, machines: &Self::State, step: Step) -> Option<Self::State> {
        let mut machines = machines.clone();
        match step {
            Step::Wipe(at) => machines[at].push(member(at, machines[at].len())),
            Step::Store(at, stance) => {
                let me = machines[at].last_mut()?;
                me.told.extend((!me.told.contains(&stance)).then(|| stance.clone()));
                me.disk = stance;
            }
        }
        Some(machines)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::<Self>::always(SINGLE_FOUNDATION, |_, machines| {
                let sealed = machines.iter().flatten().filter_map(|member| member.disk.sealed());
                sealed.map(|charter| charter.founders()).collect::<BTreeSet<_>>().len() <= 1
            }),
            Property::<Self>::sometimes(FOUNDED, |_, machines| {
                machines.iter().all(|machine| machine[0].disk.sealed().is_some())
            }),
            Property::<Self>::sometimes(REJOINED, |_, machines| {
                machines
                    .iter()
                    .flatten()
                    .any(|member| member.disk.sealed().is_some_and(|charter| !charter.founders().contains(&member.id)))
            }),
        ]
    }
}

fn founds_twice(model: Founding) -> bool {
    model
        .checker()
        .finish_when(HasDiscoveries::AnyOf([SINGLE_FOUNDATION].into()))
        .spawn_bfs()
        .join()
        .discovery(SINGLE_FOUNDATION)
        .is_some()
}

#[test]
fn one_kept_disk_prevents_a_second_history() {
    Founding { wipes: [0, 1, 1], forgets: false }.checker().spawn_bfs().join().assert_properties();
}

#[test]
#[ignore = "it is slow; `scripts/check campaigns` runs it"]
fn one_kept_disk_is_enough_when_another_is_wiped_twice() {
    Founding { wipes: [0, 1, 2], forgets: false }.checker().spawn_bfs().join().assert_properties();
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn the_checker_finds_the_second_history_once_all_disks_are_wiped_or_one_forgets_its_pledge() {
    assert!(founds_twice(Founding { wipes: [1, 1, 1], forgets: false }));
    assert!(founds_twice(Founding { wipes: [0, 1, 1], forgets: true }));
}
