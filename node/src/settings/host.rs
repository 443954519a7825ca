//! The name of this machine, after which members are often called.
//!
//! A service on `db1.example.org` is called `db1` unless its settings name it. A generated host name can be longer than
//! a member's name may be, so this machine's own is shortened rather than refused. A command that looks for the member
//! by the long name shortens it in the same way.

use std::fs;
use std::process::Command;

use folkmoot::Name;

/// Returns the name of a member whose settings file gives none: the host name's first label, as in the units. Like any
/// other host name that is too long, it is then [`shortened`].
pub(crate) fn default_name() -> Option<String> {
    Some(first_label(&host_name()?).to_owned())
}

/// Returns the name to use in place of a given one that is too long, if that is this machine's host name.
pub(crate) fn shortened(given: &str) -> Option<Name> {
    if given.chars().count() <= Name::MAX_CHARS || !is_same_host(given, &host_name()?) {
        return None;
    }
    Name::from_host_name(given).ok()
}

/// Returns the key by which a name that a person has given to find a member is compared with the members' names.
pub(crate) fn key_of(given: &str) -> String {
    shortened(given).map_or_else(|| Name::key_of(given), |name| name.key())
}

fn host_name() -> Option<String> {
    let from_command = || String::from_utf8(Command::new("hostname").output().ok()?.stdout).ok();
    let whole = fs::read_to_string("/proc/sys/kernel/hostname").ok().or_else(from_command)?;
    Some(whole.trim().to_owned())
}

/// Returns true if two host names are equal, or differ only in that one of them has no domain. The commands
/// `hostname -s` and `hostname -f` print such a pair.
fn is_same_host(a: &str, b: &str) -> bool {
    a.eq_ignore_ascii_case(b) || a.eq_ignore_ascii_case(first_label(b)) || b.eq_ignore_ascii_case(first_label(a))
}

fn first_label(host: &str) -> &str {
    host.split_once('.').map_or(host, |(label, _)| label)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_name_counts_with_and_without_its_domain() {
        assert!(is_same_host("web-1", "WEB-1") && is_same_host("web-1", "web-1.example.org"));
        assert!(is_same_host("web-1.example.org", "web-1"));
        assert!(!is_same_host("web-1.example.org", "web-1.example.com") && !is_same_host("web-10", "web-1"));
    }
}
