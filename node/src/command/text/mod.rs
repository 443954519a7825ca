//! Events and replies as text for people, on any front end.

pub(crate) mod files;
pub(crate) mod format;
pub(crate) mod history;
pub(crate) mod layout;
pub(crate) mod locks;
pub(crate) mod notices;
pub(crate) mod paint;
pub(crate) mod phrases;
pub(crate) mod proposals;
pub(crate) mod shown;
mod wrap;
