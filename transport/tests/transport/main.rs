//! Meshes on loopback, with well-behaved, slow and hostile peers.

mod frames;
mod harness;
mod hostile;
mod levels;
mod liveness;
mod mesh;
mod relaying;
mod rotation;
mod strangers;
mod tampering;
