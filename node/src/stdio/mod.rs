//! Standard input, output and error, none of which may block the member.
//!
//! If the output goes to a pipe that nobody reads, the member must still answer its peers. So `stdout` and `stderr` put
//! their lines into a `queue` that is written apart from the member, and `stdin` reads on a thread of its own.
//! `journal` marks lines with their priority for systemd.

pub(crate) mod journal;
pub(crate) mod queue;
pub(crate) mod stderr;
pub(crate) mod stdin;
pub(crate) mod stdout;
