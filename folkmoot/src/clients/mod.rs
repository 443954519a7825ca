//! The limits and queues for any front end that serves clients over a socket.

pub(crate) mod budget;
pub mod descriptors;
pub(crate) mod queue;
