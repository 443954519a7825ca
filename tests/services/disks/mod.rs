//! Voters whose data directories are full, damaged, outdated or restored.

mod failing;
mod forgetting;
mod given_up;
mod random;
mod rotting;
mod site;
mod tokens;
