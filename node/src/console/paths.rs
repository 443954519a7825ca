//! The completion of paths with Tab. A path takes the rest of its line, so it needs no escapes.
//!
//! For example, `/send ~/rep` becomes `/send ~/report.pdf`. Only `/send PATH` and `/fetch ID PATH` take a path.

use std::fs;
use std::path::{Path, is_separator};

use folkmoot::text::escape;

use crate::command::typed::expand_home;

/// The most entries of a folder that are read, so that a huge one does not freeze the editor.
const MAX_ENTRIES: usize = 50_000;

/// If `typed` ends in a path, returns where its last part begins, and the completions of that part. `list` returns the
/// [`entries`] of a folder.
pub(super) fn complete(typed: &str, list: impl FnOnce(&Path) -> Vec<String>) -> Option<(usize, Vec<String>)> {
    let (command, rest) = typed.strip_prefix(['/', '@'])?.split_once(' ')?;
    let given = match command.to_lowercase().as_str() {
        "send" => rest.trim_start(),
        "fetch" => rest.trim_start().split_once(' ')?.1.trim_start(),
        _ => return None,
    };
    let (quote, path) = given.split_at(usize::from(given.starts_with(['\'', '"'])));
    let (folder, last) = path.split_at(path.rfind(is_separator).map_or(0, |at| at + 1));
    let begun = last.replace("\\ ", " ");
    let mut found = list(&Path::new(".").join(expand_home(&folder.replace("\\ ", " "))));
    // The editor would print a name's control characters as they are.
    found.retain(|name| name.starts_with(&begun) && escape(name) == name.as_str());
    found.retain(|name| !begun.is_empty() || !name.starts_with('.'));
    found.sort();
    for file in found.iter_mut().filter(|name| !name.ends_with('/')) {
        file.push_str(quote);
    }
    Some((typed.len() - last.len(), found))
}

/// Returns the names in a folder. Those of folders end with a slash.
pub(super) fn entries(folder: &Path) -> Vec<String> {
    let name = |entry: fs::DirEntry| {
        let kind = entry.file_type().ok()?;
        let slash = if kind.is_dir() || kind.is_symlink() && entry.path().is_dir() { "/" } else { "" };
        Some(entry.file_name().into_string().ok()? + slash)
    };
    fs::read_dir(folder).into_iter().flatten().take(MAX_ENTRIES).flatten().filter_map(name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn completed(typed: &str) -> Option<Vec<String>> {
        let names = ["it's here.txt", "logs/", ".env", "l\x1b[2J"];
        let (start, found) = complete(typed, |_| names.map(String::from).to_vec())?;
        Some(found.iter().map(|name| format!("{}{name}", &typed[..start])).collect())
    }

    #[test]
    fn a_path_is_completed_where_a_command_takes_one() {
        assert_eq!(completed("/send ").unwrap(), ["/send it's here.txt", "/send logs/"]);
        assert_eq!(completed("/send \"a b/it's h").unwrap(), ["/send \"a b/it's here.txt\""]);
        assert_eq!(completed("@fetch 3fa9 ~/.").unwrap(), ["@fetch 3fa9 ~/.env"]);
        assert!(completed("/fetch l").is_none() && completed("send l").is_none());
    }
}
