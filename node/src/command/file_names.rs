//! The names under which somebody else's file may be saved (pure).
//!
//! If Ana fetches Ben's file into a folder, Ben has chosen its name. That name must not overwrite a file of hers, pass
//! for an option (`-rf`), or mean a device or a drive on Windows (`nul`, `c:x`). So it is made harmless, and numbered
//! variants follow for the case that it is taken.

use std::iter::once;

use chat::file::FileName;

/// The most files of one name in a folder. After that, the person must choose a path.
const MAX_NAMESAKES: usize = 1000;

/// The longest name without its number, in bytes. File systems allow 255.
const MAX_NAME_BYTES: usize = 240;

/// The longest ending that counts as an extension, in bytes. It has room for a double one such as `.tar.gz`.
const MAX_EXTENSION_BYTES: usize = 16;

/// What Windows forbids in a name. A colon would choose a drive there.
const FORBIDDEN: [char; 7] = [':', '<', '>', '"', '|', '?', '*'];

/// The devices that Windows has in every folder, without their numbers.
const DEVICES: [&str; 8] = ["con", "conin$", "conout$", "prn", "aux", "nul", "com", "lpt"];

/// Returns the names to try in turn: `log.txt`, `log-2.txt` and so on. A [`FileName`] has no folder or leading dot.
pub(super) fn candidates(name: &FileName) -> Vec<String> {
    let mut name = name.as_str().replace(FORBIDDEN, "_");
    let base = name.split('.').next().unwrap_or_default().trim_end().trim_end_matches(char::is_numeric).to_lowercase();
    // After `rm *`, a leading dash would make the name an option.
    if name.starts_with('-') || DEVICES.contains(&base.as_str()) {
        name.insert(0, '_');
    }
    let dot = name.match_indices('.').map(|(at, _)| at).find(|at| name.len() - at <= MAX_EXTENSION_BYTES);
    let extension = name.split_off(dot.unwrap_or(name.len()));
    while name.len() + extension.len() > MAX_NAME_BYTES {
        name.pop();
    }
    let numbered = (2..=MAX_NAMESAKES).map(|number| format!("{name}-{number}{extension}"));
    once(format!("{name}{extension}")).chain(numbered).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(sent: &str) -> Vec<String> {
        candidates(&sent.to_owned().into())
    }

    #[test]
    fn a_sender_chooses_no_folder_dotfile_or_option() {
        for (sent, saved) in [
            ("../../.ssh/config", "config"),
            (r"..\x", "x"),
            (" .\u{200b}.bashrc", "bashrc"),
            ("..", "file"),
            ("C:x", "C_x"),
            ("-rf", "_-rf"),
        ] {
            assert_eq!(names(sent)[0], saved);
        }
    }

    #[test]
    fn numbered_and_shortened_names_keep_their_extension() {
        assert_eq!(names("logs.tar.gz")[1], "logs-2.tar.gz");
        let long = names(&format!("{}.txt", "漢".repeat(110)));
        assert!(long.iter().all(|name| name.len() <= 255 && name.ends_with(".txt")));
    }
}
