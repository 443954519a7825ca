//! Tests of real processes, in one binary so that they link once and wait side by side.

mod admission;
mod chat;
#[path = "../documents/mod.rs"]
mod documents;
mod faults;
mod fronts;
#[path = "../gateway/mod.rs"]
mod gateway;
mod healing;
mod members;
mod networks;
mod operating;
mod released;
mod requirements;
mod starting;
mod together;
