//! The program's name: it answers to the name by which it was called.
//!
//! The same program is built as both `folkmoot` and `node`. A line such as `folkmoot: an internal fault ...` begins
//! with the name that the person has typed.

use std::env;
use std::ffi::OsStr;
use std::path::Path;

/// The name where the system gives none.
const USUAL_NAME: &str = "folkmoot";

/// Returns the name by which this process was called, without its directory.
pub(crate) fn name() -> String {
    env::args_os().next().map_or_else(|| USUAL_NAME.into(), |path| name_in(&path))
}

/// Returns the last part of a program's path.
pub(crate) fn name_in(path: &OsStr) -> String {
    let name = Path::new(path).file_name().map(|name| name.to_string_lossy().into_owned());
    name.unwrap_or_else(|| USUAL_NAME.into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_program_is_called_by_the_last_part_of_its_path() {
        for (path, name) in [("node", "node"), ("/usr/bin/folkmoot", "folkmoot"), ("./a b", "a b"), ("", "folkmoot")] {
            assert_eq!(name_in(path.as_ref()), name);
        }
    }
}
