//! Events and replies as text for people, on any front end.

pub(crate) mod alerts;
mod emphasis;
pub(crate) mod files;
pub(crate) mod format;
pub(crate) mod guest_url;
pub(crate) mod history;
pub(crate) mod hooks;
mod ids;
pub(crate) mod inquired;
pub(crate) mod layout;
pub(crate) mod level;
pub(crate) mod locks;
pub(crate) mod message;
pub(crate) mod notices;
pub(crate) mod paint;
pub(crate) mod people;
pub(crate) mod phrases;
pub(crate) mod proposals;
pub(crate) mod rooms;
pub(crate) mod runs;
pub(crate) mod shown;
pub(crate) mod styled;
pub(crate) mod takeover;
pub(crate) mod wrap;
