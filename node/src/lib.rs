//! The program `folkmoot`, also built as `node`: one member of a group chat that has no server.
//!
//! The program shows events and takes input. It holds no state of the group and decides nothing for it: everything that
//! it prints comes from an event or an answer of a [`folkmoot::Node`].
//!
//! To run a member inside your own program, depend on the crate [`folkmoot`]. This crate re-exports all of it for
//! programs that were written against `node`, and contains nothing else without its default feature `cli`.

// Public only so that both binaries can call it. It is not part of the API.
#[cfg(feature = "cli")]
#[doc(hidden)]
pub mod cli;
mod deprecated;

#[cfg(feature = "cli")]
mod admission;
#[cfg(feature = "cli")]
mod command;
#[cfg(feature = "cli")]
mod console;
#[cfg(feature = "cli")]
mod control;
#[cfg(feature = "cli")]
mod discovery;
#[cfg(feature = "cli")]
mod display;
#[cfg(feature = "cli")]
mod headless;
#[cfg(feature = "cli")]
mod job;
#[cfg(feature = "cli")]
mod json;
#[cfg(feature = "cli")]
mod logs;
#[cfg(feature = "cli")]
mod notify;
#[cfg(feature = "cli")]
mod options;
#[cfg(feature = "cli")]
mod platform;
#[cfg(feature = "cli")]
mod process;
#[cfg(feature = "cli")]
mod session;
#[cfg(feature = "cli")]
mod settings;
#[cfg(feature = "cli")]
mod shell;
#[cfg(feature = "cli")]
mod start;
#[cfg(feature = "cli")]
mod stdio;
#[cfg(feature = "cli")]
mod web;
#[cfg(feature = "cli")]
mod webhook;

pub use folkmoot::*;

pub use crate::deprecated::*;

/// The targets of a fuzzer.
#[cfg(all(feature = "cli", any(test, fuzzing)))]
pub mod fuzz {
    #[cfg(fuzzing)]
    pub use folkmoot::fuzz::*;

    pub use crate::command::text::styled::fuzz as terminal;
    pub use crate::console::secrets::fuzz as pasted;
    pub use crate::settings::env_file::fuzz as settings;
    pub use crate::web::consul::fuzz as consul;
    pub use crate::web::fuzz_pem as pem;
    pub use crate::webhook::fuzz as webhook;
}
