//! Where a member's control socket lies, through which commands such as `folkmoot status` ask it.
//!
//! The member and the command must agree on the path, usually without being told. So the usual [`Place`] is a file in
//! the user's runtime directory, named after a hash of the names of the group and the member. `--control PATH` chooses
//! another, and `--control none` does without a socket. A [`Target`] is what a command was told about the member that
//! it should ask.

use std::path::PathBuf;
use std::str::FromStr;

use history::sha256;
use secure::hex;

/// The number of bytes of the hash in a file's name. No user runs so many members that two would share it.
const HASH_BYTES: usize = 8;

/// The directory in which each systemd unit has one for its socket.
pub(crate) const SERVICES: &str = "/run/folkmoot";

/// The place of a control socket.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) enum Place {
    /// A file in the directory for such files of this user, if the system has one.
    #[default]
    Usual,
    /// No place: there is no socket.
    Nowhere,
    /// The path of a file.
    At(PathBuf),
}

/// The member to ask.
#[derive(Clone, Debug, Default)]
pub(crate) struct Target {
    /// The place of its socket.
    pub(crate) control: Place,
    /// Its name, if several run here.
    pub(crate) member: Option<String>,
    /// The name of its group.
    pub(crate) group: Option<String>,
}

impl FromStr for Place {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text {
            "" => Err("an empty text is not a path".into()),
            "none" => Ok(Self::Nowhere),
            path => Ok(Self::At(path.into())),
        }
    }
}

/// Returns the directory with the sockets at their usual places, if the system has one for such files.
pub(crate) fn directory() -> Option<PathBuf> {
    Some(crate::platform::socket::directory()?.join("folkmoot"))
}

/// Returns the usual path for a member of a group.
pub(crate) fn usual(group: &str, name: &str) -> Option<PathBuf> {
    Some(directory()?.join(file_name(group, name)))
}

/// Returns the file's name. It is short, since the path of a socket has 107 bytes at most.
pub(crate) fn file_name(group: &str, name: &str) -> String {
    let hash = sha256(&[group.as_bytes(), &[0], name.as_bytes()]);
    hex::encode(&hash[..HASH_BYTES]) + ".sock"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_member_of_each_group_has_a_file_of_its_own() {
        // printf 'ops\0alice' | sha256sum
        assert_eq!(file_name("ops", "alice"), "40b2acca839ab163.sock");
        assert_ne!(file_name("ops", "alice"), file_name("op", "salice"));
    }

    #[test]
    fn a_place_is_a_path_or_none() {
        assert_eq!("none".parse(), Ok(Place::Nowhere));
        assert_eq!("./none".parse(), Ok(Place::At("./none".into())));
        assert!("".parse::<Place>().is_err());
    }
}
