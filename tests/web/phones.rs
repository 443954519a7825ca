//! The phones of a class: old, locked down, and all sending at once.

use std::fs;

/// Many iPhones cannot be updated beyond iOS 15, and no such browser runs here.
#[test]
fn the_page_avoids_what_safari_15_lacks() {
    for file in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../node/src/cli/web/page")).unwrap() {
        let path = file.unwrap().path();
        let source = fs::read_to_string(&path).unwrap();
        for newer in ["(?<=", "(?<!", ".toReversed(", ".toSorted(", ".toSpliced(", "AbortSignal.", ".requestSubmit("] {
            assert!(!source.contains(newer), "{} has {newer}", path.display());
        }
    }
}
