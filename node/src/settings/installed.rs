//! The members and services that are set up on this machine, whether they run or not.
//!
//! A lock that is meant for one of them would exclude nobody if `folkmoot dev` granted it, just because they are down.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::directories::{self, entries};
use super::{configured, place, saved};

/// The directory with a settings file for each systemd unit.
pub(super) const SERVICE_SETTINGS: &str = "/etc/folkmoot";

/// The directory in which each of those units has its data directory.
pub(crate) const SERVICE_DATA: &str = "/var/lib/folkmoot";

/// Returns a file or directory of each. Those of services, saved groups and `GROUP.env` files are named after their group.
pub(crate) fn traces() -> Vec<PathBuf> {
    let has_extension = |path: &Path, wanted: &str| path.extension().is_some_and(|extension| extension == wanted);
    let mut settings = entries(SERVICE_SETTINGS);
    settings.retain(|path| has_extension(path, "env") && !path.ends_with("example.env"));
    let sockets = directories::runtimes().flat_map(entries).filter(|path| has_extension(path, "sock")).collect();
    let linked = configured::all().into_iter().map(|linked| linked.socket).collect();
    // What this user may not read could hold anything.
    let is_closed = |path: &PathBuf| path.read_dir().is_err_and(|error| error.kind() == ErrorKind::PermissionDenied);
    let closed =
        [SERVICE_SETTINGS, place::SERVICES, SERVICE_DATA].map(PathBuf::from).into_iter().filter(is_closed).collect();
    [closed, settings, entries(place::SERVICES), entries(SERVICE_DATA), saved::all(), sockets, linked].concat()
}
