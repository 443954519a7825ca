//! A model checker for the founding of a group with three fixed voters, which shows that at most one group is founded.
//!
//! Hosts a, b and c start blank, and each lists the addresses of all three. Each stores a bootstrap vote for an initial
//! configuration with the ids of the three, and seals that once it has heard the same vote from the other two. So a
//! member's bootstrap state goes from blank to voted to sealed. The danger is that a's disk is wiped, so that it comes
//! back blank under a new id, and seals a second initial configuration with the help of outdated messages.
//!
//! The state is only what each disk holds and has ever held. The model has no network. Instead, a step gives the
//! production [`Bootstrap`] any view that the past allows: for each address any id that has ever been there, and any
//! bootstrap state that such an id has ever had. That covers lost, late and repeated messages and restarts, with far
//! fewer states.
//!
//! The protocol assumes that one host keeps its disk, and that no disk forgets a bootstrap vote. The last test breaks
//! each assumption in turn, to show that it is needed and that the checker can find a second group at all.

use std::collections::BTreeSet;

use overlay::{Address, PeerId};
use stateright::{Checker as _, HasDiscoveries, Model, Property};
use uuid::Uuid;

use super::{Bootstrap, BootstrapState};
use crate::service::Obstacle;

/// This must hold in every state.
const SINGLE_FOUNDATION: &str = "at most one history is founded";

// Each of these must hold in some state. Otherwise a protocol that never founds anything would pass the check.
const FOUNDED: &str = "all three have the sealed charter";
const REJOINED: &str = "a wiped member adopts the charter without being a founder";

/// The faults that one check allows.
struct Founding {
    /// How often the disk of each address may be wiped.
    wipes: [usize; 3],
    /// True for a faulty disk, which may lose a bootstrap vote that the others have heard of.
    forgets: bool,
}

/// The members that an address has had, the present one last. Each wipe of its disk adds one.
type Machine = Vec<Member>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Member {
    id: PeerId,
    disk: BootstrapState,
    /// Each bootstrap state that it has had. The report of any of them may still be on its way.
    told: Vec<BootstrapState>,
}

#[derive(Clone, PartialEq, Debug)]
enum Step {
    /// The member at this address stores a bootstrap state.
    Store(usize, BootstrapState),
    /// The disk at this address is wiped, and a blank member with a new id starts there.
    Wipe(usize),
}

fn blank() -> BootstrapState {
    BootstrapState::Blank(3.try_into().unwrap())
}

/// Returns the blank member that starts at an address after `generation` wipes.
fn member(address: usize, generation: usize) -> Member {
    Member {
        id: PeerId::new(Uuid::from_u128((10 * generation + address + 1) as u128)),
        disk: blank(),
        told: vec![blank()],
    }
}

/// What a member believes about another address. The two parts may date from different times, or be missing.
struct Belief<'a> {
    /// The id to which the address has led.
    id: Option<PeerId>,
    /// A bootstrap state that was reported from there, with the id of its sender.
    report: Option<(PeerId, &'a BootstrapState)>,
}

/// Returns everything that a member could believe about a machine.
fn beliefs(machine: &Machine) -> Vec<Belief<'_>> {
    let mut beliefs = Vec::new();
    for id in machine.iter().map(|member| Some(member.id)).chain([None]) {
        for sender in machine {
            beliefs.extend(
                sender.told.iter().map(|bootstrap_state| Belief { id, report: Some((sender.id, bootstrap_state)) }),
            );
        }
        beliefs.push(Belief { id, report: None });
    }
    beliefs
}

/// Returns the bootstrap state that the production code stores when it believes this about the two other addresses, if
/// any.
fn next_bootstrap_state(
    me: &Member,
    left: &Belief<'_>,
    right: &Belief<'_>,
    address: &Address,
) -> Option<BootstrapState> {
    let mut bootstrap = Bootstrap::new(me.id, me.disk.clone());
    // Safety must not depend on a timer, so the member adopts an initial configuration without waiting for further
    // answers.
    bootstrap.stop_waiting();
    bootstrap.handle_listed([Some(me.id), left.id, right.id].map(|id| (address.clone(), id)).into());
    for (id, bootstrap_state) in [left.report, right.report].into_iter().flatten() {
        bootstrap.handle_report(id, bootstrap_state.clone());
    }
    let bootstrap_state = bootstrap.poll_store()?;
    // The write is under way here, which the model's states do not show, so two rules about that time are asserted.
    let warns = bootstrap.obstacle().is_some_and(|diagnosis| matches!(diagnosis.obstacle, Obstacle::Interrupted(_)));
    assert!(!(bootstrap_state.sealed().is_some() && warns), "a complete founding is called interrupted");
    assert_eq!(bootstrap.bootstrap_state(), &me.disk, "a stance is told before it is on disk");
    bootstrap.handle_stored();
    Some(bootstrap.bootstrap_state().clone())
}

impl Model for Founding {
    type State = [Machine; 3];
    type Action = Step;

    fn init_states(&self) -> Vec<Self::State> {
        vec![[0, 1, 2].map(|address| vec![member(address, 0)])]
    }

    fn actions(&self, machines: &Self::State, steps: &mut Vec<Step>) {
        // Only the ids matter, so one text serves for all addresses.
        let address: Address = "host:1".parse().unwrap();
        for (at, machine) in machines.iter().enumerate() {
            let me = machine.last().unwrap();
            if machine.len() <= self.wipes[at] {
                steps.push(Step::Wipe(at));
            }
            if self.forgets && me.disk.sealed().is_none() {
                steps.push(Step::Store(at, blank()));
            }
            let rights = beliefs(&machines[(at + 2) % 3]);
            for left in beliefs(&machines[(at + 1) % 3]) {
                for bootstrap_state in
                    rights.iter().filter_map(|right| next_bootstrap_state(me, &left, right, &address))
                {
                    // Many beliefs lead to the same step.
                    let step = Step::Store(at, bootstrap_state);
                    if !steps.contains(&step) {
                        steps.push(step);
                    }
                }
            }
        }
    }

    fn next_state(&self, machines: &Self::State, step: Step) -> Option<Self::State> {
        let mut machines = machines.clone();
        match step {
            Step::Wipe(at) => machines[at].push(member(at, machines[at].len())),
            Step::Store(at, bootstrap_state) => {
                let me = machines[at].last_mut()?;
                if !me.told.contains(&bootstrap_state) {
                    me.told.push(bootstrap_state.clone());
                }
                me.disk = bootstrap_state;
            }
        }
        Some(machines)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::<Self>::always(SINGLE_FOUNDATION, |_, machines| {
                // Members that were wiped since count too, because their group has existed.
                let sealed = machines.iter().flatten().filter_map(|member| member.disk.sealed());
                sealed.map(|initial_config| initial_config.founders()).collect::<BTreeSet<_>>().len() <= 1
            }),
            Property::<Self>::sometimes(FOUNDED, |_, machines| {
                machines.iter().all(|machine| machine[0].disk.sealed().is_some())
            }),
            Property::<Self>::sometimes(REJOINED, |_, machines| {
                machines.iter().flatten().any(|member| {
                    member.disk.sealed().is_some_and(|initial_config| !initial_config.founders().contains(&member.id))
                })
            }),
        ]
    }
}

/// Returns true if some order of steps seals two different initial configurations.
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
fn the_checker_finds_the_second_history_once_all_disks_are_wiped_or_one_forgets_its_vote() {
    assert!(founds_twice(Founding { wipes: [1, 1, 1], forgets: false }));
    assert!(founds_twice(Founding { wipes: [0, 1, 1], forgets: true }));
}
