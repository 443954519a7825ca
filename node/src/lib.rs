//! The program `folkmoot`, also built as `node`: one member of a group chat that has no server.
//!
//! The program shows events and takes input. It holds no state of the group and decides nothing for it: everything that
//! it prints comes from an event or an answer of a [`folkmoot::Node`].
//!
//! To run a member inside your own program, depend on the crate [`folkmoot`].
//!
//! # Where to read
//!
//! - **The start:** `cli` is the entry point. `options` parses the command line into `settings`, and `start` starts a
//!   member with them. `admission` has secret files and invitations, and `discovery` finds members on a local network.
//! - **The front ends of a member:** `console` is for a person, `json` for a program, and `headless` for a service.
//!   `session` is what they share. Beside them, `web` serves browsers, and `control` serves a Unix socket.
//! - **Commands:** `command` parses them, carries them out and words their answers, for all front ends. `shell` has
//!   the subcommands that start no member, such as `folkmoot status`. Most of them ask a running one through `control`.
//! - **Other programs:** `job` runs a command while this member leads or holds a lock. `webhook` turns the alerts of
//!   monitoring systems into messages, and `notify` runs the commands that page people.
//! - **Output:** `display` has text that several front ends share, `stdio` the standard streams, and `logs` the logs.
//! - **The machine:** `process` has signals and exit codes, and `platform` what differs between operating systems.
//!
//! ## What runs in other crates
//!
//! These paths begin at the root of the repository.
//!
//! - **A member's state machine** is `Member`, in `member/src/member/mod.rs`. It does no I/O. The loop in
//!   `folkmoot/src/driver/mod.rs` gives it its inputs and the time, and carries out its outputs.
//! - **The election** is part of that state machine. The bully rule is in `election/src/bully.rs`. `Member` contains a
//!   `Group` (`group/src/group.rs`), which keeps its part in the election in `group/src/group/members/mod.rs`.
//! - **The links**, which are the encrypted connections between members, belong to `Mesh`, in `transport/src/mesh.rs`.
//!   `transport/src/supervisor.rs` pings them, and takes down those that stay silent for the timeout that
//!   `transport/src/heartbeat.rs` works out.
//!
//! ## From a typed line to the socket
//!
//! Ana types "hi" at her console, and Ben is to read it.
//!
//! 1. `console/input.rs` has `command/typed.rs` parse the line into a `Command`, and `session/tasks.rs` runs that.
//! 2. `command/author.rs` calls `Speaker::say` (`folkmoot/src/node/speaker.rs`), which puts the text into a channel.
//! 3. The loop in `folkmoot/src/driver/mod.rs` passes it to `Member::say`, and gets back a message for Ben's member.
//! 4. `folkmoot/src/driver/outputs.rs` encodes that message and hands it to the `Mesh`, which queues it on a link.
//! 5. The writer in `transport/src/link.rs` passes it to `transport/src/record_writer.rs`, which encrypts it and
//!    writes it to the socket.

// Public only so that both binaries can call it. It is not part of the API.
#[doc(hidden)]
pub mod cli;

mod admission;
mod command;
mod console;
mod control;
mod discovery;
mod display;
mod headless;
mod job;
mod json;
mod logs;
mod notify;
mod options;
mod platform;
mod process;
mod session;
mod settings;
mod shell;
mod start;
mod stdio;
mod web;
mod webhook;

/// The targets of a fuzzer.
#[cfg(any(test, fuzzing))]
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
