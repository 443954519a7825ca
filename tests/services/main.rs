//! Groups with fixed voters, as real processes: their founding, jobs, and replicated state.

#![cfg(test)]

mod disks;
mod faults;
mod fencing;
mod founding;
mod jobs;
mod library;
mod linearizable;
mod load;
mod locks;
mod one_at_a_time;
mod power;
mod preload;
mod restores;
mod state;
mod trio;
mod voters;
mod work;
