//! The names of settings in error messages.
//!
//! An error tells its reader which setting to change. To an operator that is an option such as `--voters`, and to a
//! programmer who embeds the library it is a method such as `Builder::voters`. A message names the setting by one of the
//! constants here, which prints the programmer's word unless the program `folkmoot` has [asked](use_options) for its own.

#![allow(missing_docs, reason = "each constant spells out both of its meanings")]

use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

static USES_OPTIONS: AtomicBool = AtomicBool::new(false);

pub const ALLOW_FILE: Wording = Wording::new("--allow-file", "Config::allowed");
pub const ANNOUNCE: Wording = Wording::new("--announce", "Builder::announce");
pub const BIND: Wording = Wording::new("--bind", "Config::bind");
pub const CHECK_INTERVAL: Wording = Wording::new("--check-interval", "Builder::check_interval");
pub const DATA_DIR: Wording = Wording::new("--data-dir", "Config::data_dir");
pub const FILE_EXPIRY: Wording = Wording::new("--file-expiry", "Builder::file_expiry");
pub const FILE_QUOTA: Wording = Wording::new("--file-quota", "Builder::file_quota");
pub const GATEWAY: Wording = Wording::new("--gateway", "Config::gateway");
pub const GATEWAY_BIND: Wording = Wording::new("--gateway-bind", "Config::gateway_bind");
pub const GROUP: Wording = Wording::new("--group", "Config::group");
pub const INSECURE: Wording = Wording::new("--insecure", "Config::insecure");
pub const JOIN_ONLY: Wording = Wording::new("--join-only", "Builder::join_only");
pub const JOIN_TIMEOUT: Wording = Wording::new("--join-timeout", "Config::join_timeout");
pub const KEEP: Wording = Wording::new("--keep", "Builder::keep");
pub const LEADER: Wording = Wording::new("--leader", "Config::leaders");
pub const LOCKS: Wording = Wording::new("--locks", "Builder::locks");
pub const OBSERVER: Wording = Wording::new("--observer", "Builder::observer");
pub const PORT: Wording = Wording::new("--port", "Config::port");
pub const SECRET_FILE: Wording = Wording::new("--secret-file", "Config::secrets");
pub const STOP_AFTER: Wording = Wording::new("--stop-after", "Builder::stop_after");
pub const VOTERS: Wording = Wording::new("--voters", "Builder::voters");
pub const SET_VOTERS: Wording = Wording::new("`folkmoot voters`", "Node::set_voters");
pub const UPGRADE: Wording = Wording::new("`folkmoot upgrade`", "Node::upgrade");

/// A part of a message that differs between the program and the library.
#[derive(Clone, Copy, Debug)]
pub struct Wording {
    in_program: &'static str,
    in_library: &'static str,
}

/// Makes all messages of this process name the options of the command line.
pub fn use_options() {
    USES_OPTIONS.store(true, Ordering::Relaxed);
}

impl Wording {
    pub const fn new(in_program: &'static str, in_library: &'static str) -> Self {
        Self { in_program, in_library }
    }

    pub fn as_str(self) -> &'static str {
        if USES_OPTIONS.load(Ordering::Relaxed) { self.in_program } else { self.in_library }
    }

    /// Names a setting with its value: `--voters 3`, or `Builder::voters(3)`.
    pub fn with(self, value: impl fmt::Display) -> String {
        if USES_OPTIONS.load(Ordering::Relaxed) { format!("{self} {value}") } else { format!("{self}({value})") }
    }
}

impl fmt::Display for Wording {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
