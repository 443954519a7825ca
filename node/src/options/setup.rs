//! The command lines of `folkmoot init` and `folkmoot check`.
//!
//! Both prepare a group that runs as systemd services. `folkmoot init oncall alpha beta gamma` writes the secret and
//! the settings for three hosts, and `folkmoot check` finds the mistakes in such settings. Neither starts a member. The
//! doc comments of the fields are the help, and `shell/init.rs` and `shell/check/` do the work.

use std::net::Ipv4Addr;
use std::path::PathBuf;

use structopt::StructOpt;

use super::values::{address, port};
use super::{HELP_WIDTH, SETTINGS, path};
use crate::settings::USUAL_PORT;

const INIT: &str = "Writes the secret and the settings for a group of services, and prints what to copy and run on each \
                    host. On a terminal it asks for what is missing. It overwrites nothing.";

const CHECK: &str = "Reads a service's settings as systemd would, and names each mistake. Run by root, it opens the files \
                     that they name as the user folkmoot.";

const CHECK_MORE: &str = "\
EXAMPLES:
    folkmoot check /etc/folkmoot/oncall.env  check a service's settings
    folkmoot check --config ops.env          check a file for --config

EXIT CODES:
    0  no mistake
    1  only warnings
    2  the member would not start, or not with these settings";

#[derive(StructOpt, Debug)]
#[structopt(
    name = "init",
    about = INIT,
    after_help = "EXAMPLES:\n    folkmoot init oncall alpha beta gamma",
    global_settings = &SETTINGS,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
pub(crate) struct InitOptions {
    /// The name of the group, and of its unit folkmoot@GROUP
    #[structopt(value_name = "GROUP")]
    pub(crate) group: Option<String>,

    /// The names or IP addresses by which the hosts reach each other: 1, 3, 5 or 7 of them
    #[structopt(value_name = "HOST")]
    pub(crate) hosts: Vec<String>,

    /// The directory for the two files [default: the current one]
    #[structopt(long, value_name = "DIR", parse(try_from_str = path))]
    pub(crate) dir: Option<PathBuf>,

    /// The port on which the members listen. Each group on a host needs its own [default: 8000]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    pub(crate) port: Option<u16>,

    /// Serve /ready, /health, /metrics and the page on this port of each host's loopback address [default: off]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    pub(crate) web: Option<u16>,

    /// Give the group named locks, for `folkmoot lock`
    #[structopt(long)]
    pub(crate) locks: bool,
}

#[derive(StructOpt, Debug)]
#[structopt(
    name = "check",
    about = CHECK,
    after_help = CHECK_MORE,
    global_settings = &SETTINGS,
    help_message = "Print this help",
    set_term_width = HELP_WIDTH,
)]
pub(crate) struct CheckOptions {
    /// The settings, such as /etc/folkmoot/oncall.env
    #[structopt(value_name = "FILE", parse(try_from_str = path), required_unless = "config")]
    pub(crate) file: Option<PathBuf>,

    /// Check this file instead, as a member with --config reads it. One in /etc/folkmoot is still checked for systemd
    #[structopt(long, value_name = "FILE", parse(try_from_str = path), conflicts_with = "file")]
    pub(crate) config: Option<PathBuf>,

    /// Check only how systemd reads the lines, and neither the values nor the files that they name
    #[structopt(long)]
    pub(crate) syntax: bool,

    /// Check also each value by itself, but not the files that they name, nor whether the settings are complete
    #[structopt(long, conflicts_with = "syntax")]
    pub(crate) values: bool,
}

/// Parses a host without a port. It goes into shell commands, so it may have only the characters of names and addresses.
pub(crate) fn host(text: &str) -> Result<String, String> {
    let parsed = address(text, USUAL_PORT)?;
    let host = parsed.as_str().rsplit_once(':').map_or("", |(host, _)| host);
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-._:[]".contains(c);
    let is_numeric = host.chars().all(|c| c.is_ascii_digit() || c == '.');
    if host.trim_matches(['[', ']']) != text.trim_matches(['[', ']']) {
        Err(format!("`{text}` has a port: all hosts share one, which --port sets"))
    } else if !host.chars().all(is_plain) || host.starts_with('-') || is_numeric && host.parse::<Ipv4Addr>().is_err() {
        Err(format!("`{text}` is neither a host's name nor an IP address"))
    } else {
        Ok(host.into())
    }
}
