//! The conversations of `docs/reference/vectors.txt`, which other people's clients can run as well.

use std::fs;

use mesh_tests::{program, vectors};

use super::mesh;

#[test]
fn every_conversation_of_the_document_is_as_it_stands_there() {
    let path = program::root().join("docs/reference/vectors.txt");
    let text = fs::read_to_string(&path).expect("the vectors can be read");
    vectors::replay(&text, &mesh(&["alice"]));
}
