//! The Debian package. `tests/release` installs it on hosts with systemd.

use crate::{dist, shell};

#[test]
fn lintian_has_no_complaint() {
    // The package is not in Debian's archive, so it has no bug to close.
    let excused = "initial-upload-closes-no-bugs";
    shell(&format!("lintian --allow-root --fail-on error,warning --suppress-tags {excused} *.deb"), dist());
}
