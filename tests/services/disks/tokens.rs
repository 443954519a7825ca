//! Fencing tokens through restores.

use std::fs;

use mesh_tests::Outcome;

use super::site::{ALL, Site};

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn tokens_grow_through_takeovers_restores_and_a_new_foundation() {
    let site = Site::found();
    assert_eq!(site.trio.ask(0, &["backup", "backup.db"]).code, 0);
    let mut seen = vec![tokens(&site)];
    for lost in [&ALL[1..], &ALL[1..], &ALL] {
        site.wipe(lost);
        if lost == ALL {
            fs::create_dir(site.file(0, "")).unwrap();
            fs::copy(site.trio.path("backup.db"), site.file(0, "history.db")).unwrap();
        }
        site.start(lost);
        let words: Vec<_> = ["takeover"].into_iter().chain(lost.iter().map(|at| crate::trio::NAMES[*at])).collect();
        site.until("the takeover succeeds", || ALL.iter().any(|at| site.trio.ask(*at, &words).code == 0));
        seen.push(tokens(&site));
    }
    site.wipe(&ALL);
    site.start(&ALL);
    seen.push(tokens(&site));
    for kind in 0..2 {
        assert!(seen.is_sorted_by(|earlier, later| earlier[kind] < later[kind]), "{seen:#?}");
    }
}

/// Returns the tokens of a lock and of the leader's lease.
fn tokens(site: &Site) -> [String; 2] {
    site.until_ready(&ALL);
    site.trio.until_leads(0);
    site.put(0, "x", "1");
    let locked =
        Outcome::of("lock", site.trio.shell(0, &["lock", "a"]).args(["--", "sh", "-c", "echo $FOLKMOOT_FENCE"]));
    [locked.stdout.concat(), site.trio.status(0)["fence"].as_str().unwrap().into()]
}
