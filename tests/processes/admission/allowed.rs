//! Lists of allowed members, for groups in which a secret alone is not enough.

use std::fs;

use mesh_tests::{Cluster, Home, Launch, unique_group};

use super::{secret_file, text};

#[test]
fn only_members_on_the_list_are_linked_and_a_changed_list_counts_at_once() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let (secret, list) = (secret_file(&home, "secret"), home.path("allowed"));
    let launch = |mesh: &Cluster, name: &str| {
        let launch = mesh.through_first(name).with("--secret-file", secret.path().display());
        launch.with("--data-dir", home.path(name).display())
    };
    fs::write(&list, "# nobody yet\n01890a5d-ac96-874b-bcce-b302099a8057\n").unwrap();
    let alice = launch(&mesh, "alice").with("--allow-file", list.display()).switch("-v");
    mesh.start(alice).ready();
    let refused = launch(&mesh, "bob").run();
    let why = refused.stderr.join("\n");
    assert!(refused.code == 4 && why.contains("a list of allowed ids, which lacks "), "{refused:?}");

    let id = why.split("which lacks ").nth(1).and_then(|rest| rest.split(':').next()).unwrap().to_owned();
    fs::write(&list, format!("{id} # Bob\n")).unwrap();
    mesh.peer("alice").process().complaint("about another list", |line| line.contains("other allowed ids"));
    let bob = launch(&mesh, "bob");
    assert_eq!(mesh.start(bob).id(), id);
    mesh.agree();

    fs::remove_file(&list).unwrap();
    mesh.peer("alice").process().complaint("about no list", |line| line.contains("the allowed ids stay as they were"));
    mesh.say_to_all("bob", "I am still here");
    fs::write(&list, "01890a5d-ac96-874b-bcce-b302099a8057\n").unwrap();
    let left = mesh.peer("alice").wait("left", |event| event.is("left") && event["name"] == "bob");
    assert!(left.text("detail").contains("not on the list"), "{left:?}");
}

#[test]
fn a_list_that_is_not_usable_ends_the_program_with_2() {
    let home = Home::new();
    fs::write(home.path("names"), "# ours\nbob\n").unwrap();
    fs::write(home.path("empty"), "").unwrap();
    for (name, says) in [("missing", "No such file"), ("names", "line 2: this is not the id"), ("empty", "has no id")] {
        let path = home.path(name);
        let outcome = Launch::new("alice", &unique_group()).with("--allow-file", path.display()).run();
        assert_eq!((outcome.code, outcome.stdout.len(), outcome.stderr.len()), (2, 0, 1), "{outcome:?}");
        let why = &outcome.stderr[0];
        assert!(why.contains(says) && why.contains(text(&path)), "{why}");
    }
}
