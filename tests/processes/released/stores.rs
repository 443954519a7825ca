//! The data directories in `tests/stores`, which the releases wrote, open whole.

use std::fs::{self, DirBuilder, Permissions};
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::Path;

use mesh_tests::places::{eventually, history, place_of};
use mesh_tests::{Cluster, ports, program};
use serde_json::{Value, json};

#[test]
fn a_store_of_687c3bb_opens_whole() {
    opens_whole("687c3bb").unwrap();
}

#[test]
fn a_store_of_0_1_0_opens_whole_and_keeps_its_identity() {
    let (released_id, id) = opens_whole("0.1.0").unwrap();
    assert_eq!(released_id, id);
}

#[test]
fn a_killed_group_of_687c3bb_names_who_is_missing_and_goes_on_once_all_are_back() {
    let recorded = program::root().join("tests/stores/687c3bb-group");
    let copies = ["alice", "carol", "bob"].map(|name| (name, copy_of(&recorded.join(name)).unwrap()));
    let mut mesh = Cluster::empty();
    for (name, copy) in &copies {
        if *name == "bob" {
            eventually("only bob is missing", || {
                mesh.peer("alice").ask(json!({"do": "status"}))["missing"] == json!(["bob"])
            });
        }
        let launch = mesh.through_first(name).port(ports::free()).with("--join-timeout", 2);
        mesh.start(launch.with("--data-dir", copy.path().display())).ready();
    }
    let id = mesh.peer("bob").say("after the upgrade");
    for peer in mesh.live() {
        place_of(peer, &id);
        let authors: Vec<_> = history(peer).iter().map(|line| line["from"].clone()).collect();
        assert_eq!(authors, ["alice", "bob", "/carol", "bob"]);
    }
}

/// Copies a recorded folder, and makes its files private again: git does not keep their permissions.
pub(super) fn copy_of(recorded: &Path) -> std::io::Result<tempfile::TempDir> {
    let directory = tempfile::tempdir()?;
    copy_into(recorded, directory.path())?;
    Ok(directory)
}

fn copy_into(recorded: &Path, folder: &Path) -> std::io::Result<()> {
    for file in fs::read_dir(recorded)? {
        let (from, to) = file.map(|file| (file.path(), folder.join(file.file_name())))?;
        if from.is_dir() {
            DirBuilder::new().mode(0o700).create(&to)?;
            copy_into(&from, &to)?;
        } else {
            fs::copy(from, &to)?;
            fs::set_permissions(to, Permissions::from_mode(0o600))?;
        }
    }
    Ok(())
}

/// Returns the member's id under the release, and its id now.
fn opens_whole(release: &str) -> std::io::Result<(Value, String)> {
    let recorded = program::root().join("tests/stores").join(release);
    let directory = copy_of(&recorded.join("data"))?;
    let expected: Value = serde_json::from_slice(&fs::read(recorded.join("expected.json"))?)?;
    let mut mesh = Cluster::empty();
    // The second run reads what the first one migrated.
    for run in 1..=2 {
        let alice = mesh.start(mesh.launch("alice").with("--data-dir", directory.path().display()));
        place_of(alice, &alice.say("after the upgrade"));
        let history = history(alice);
        assert_has(&json!(history[..history.len() - run]), &expected["history"]);
        assert_has(&alice.ask(json!({"do": "proposals"}))["proposals"], &expected["proposals"]);
        let found = alice.ask(json!({"do": "search", "words": "grüße"}));
        assert_has(&found["entries"], &json!([expected["history"][2], expected["history"][7]]));
        alice.kill();
    }
    Ok((expected["history"][0]["from_id"].clone(), mesh.peer("alice").id()))
}

/// Checks that two lists have the same objects, apart from fields added since the release.
pub(super) fn assert_has(actual: &Value, expected: &Value) {
    let [actual, expected] = [actual, expected].map(|list| list.as_array().expect("it is a list"));
    assert_eq!(actual.len(), expected.len());
    for (actual, expected) in actual.iter().zip(expected) {
        assert_has_fields(actual, expected);
    }
}

/// Checks that an object has each recorded field with its value. The objects inside it may have gained fields too.
fn assert_has_fields(actual: &Value, expected: &Value) {
    for (field, value) in expected.as_object().expect("it is an object") {
        if value.is_object() {
            assert!(actual[field].is_object(), "{field} is {}", actual[field]);
            assert_has_fields(&actual[field], value);
        } else {
            assert_eq!(actual[field], *value, "{field}");
        }
    }
}
