//! The limits and queues for any front end that serves clients over a socket.
//!
//! A member serves browsers and simple chat clients beside its work for the group, and none of them may starve it.
//! `budget` limits how fast one client may send, `queue` bounds what waits for a client that reads slowly, and
//! `descriptors` divides the process's file descriptors among the kinds of clients.

pub(crate) mod budget;
pub mod descriptors;
pub(crate) mod queue;
