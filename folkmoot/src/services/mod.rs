//! What programs run on a member: guards of the lease, request handlers and replicated state.

pub(crate) mod checks;
pub(crate) mod handlers;
pub(crate) mod leading;
pub(crate) mod lock;
pub(crate) mod machine;
pub(crate) mod term;
