//! Tests that have several cases.

use std::thread;

/// Runs a test for all its cases at once, so that it waits for a lease or a timeout only once.
///
/// # Panics
///
/// If a case fails. The other cases come to their end first.
pub fn side_by_side<T: Send>(cases: impl IntoIterator<Item = T>, test: impl Fn(T) + Sync) {
    let test = &test;
    thread::scope(|scope| {
        for case in cases {
            scope.spawn(move || test(case));
        }
    });
}
