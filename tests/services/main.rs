//! Groups with fixed voters, as real processes: their founding, jobs, and replicated state.

#![cfg(test)]

mod decision_log;
mod deploys;
mod disks;
mod doctor;
mod examples;
mod faults;
mod fencing;
mod founding;
mod hosts;
mod jobs;
mod library;
mod linearizable;
mod load;
mod locks;
mod observers;
mod one_at_a_time;
mod other_systems;
mod outages;
mod power;
mod preload;
mod removals;
mod restores;
mod retiring;
mod seats;
mod stale_copies;
mod starting;
mod state;
mod trio;
mod voters;
mod work;
