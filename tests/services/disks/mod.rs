//! Voters whose data directories are damaged, outdated or restored.

mod forgetting;
mod given_up;
mod random;
mod rotting;
mod site;
mod tokens;
