//! Standard input, output and error, none of which may block the member.

pub(crate) mod journal;
pub(crate) mod queue;
pub(crate) mod stderr;
pub(crate) mod stdin;
pub(crate) mod stdout;
