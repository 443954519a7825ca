//! Who may use the chat beside its members: accounts with their sign-ins, and hooks.

pub(crate) mod accounts;
pub(crate) mod hooks;
pub(crate) mod retirements;
pub(crate) mod sign_ins;
