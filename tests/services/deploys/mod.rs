//! A service is deployed: its replicas are stopped cleanly and replaced, and nothing crashes.

mod embedding;
mod joining;
mod names;
mod platform;
mod rollouts;
