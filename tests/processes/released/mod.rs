//! What the releases have stored, as recorded in `tests/stores`, opens whole in this version.

mod erasure;
mod features;
mod keyspace;
mod on_call;
mod people;
mod recording;
mod rooms;
mod saved_group;
mod stores;
