//! Whole groups through faults, simulated: see [`simulator::sim`].

mod accounts;
mod alerts;
mod basics;
mod catching_up;
mod costs;
mod deploys;
mod disks;
mod extra_copies;
mod files;
mod histories;
mod hostile;
mod laptops;
mod large;
mod locks;
mod mutations;
mod observers;
mod paging;
mod people;
mod random;
mod reports;
mod rooms;
mod schedules;
mod services;
mod state;
mod voters;
mod work;
