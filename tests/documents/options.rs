//! The options reference lists exactly the options that `--help` does.

use std::collections::BTreeSet;

use mesh_tests::{help, program};

use super::Document;

#[test]
fn the_reference_has_every_option_and_no_other() {
    let reference = Document::read(program::root().join("docs/reference/options.md"));
    let documented: BTreeSet<_> = long_options(&reference.text).collect();
    let usages = help::usages(program::node());
    let offered: BTreeSet<_> = usages.iter().flat_map(|usage| long_options(usage)).collect();
    assert_eq!(documented.symmetric_difference(&offered).collect::<Vec<_>>(), [&""; 0]);
}

fn long_options(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_ascii_lowercase() && c != '-');
    words.filter(|word| word.starts_with("--") && !word.ends_with('-'))
}
