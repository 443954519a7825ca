//! A member may find files that nobody has synced: a killed run has left them, or a person has put them there.

use std::fs;

use mesh_tests::places::eventually_within;
use serde_json::json;

use super::acknowledged::{keeps_a_confirmed_line, outgrow_the_log};
use super::rack::Rack;
use crate::faults::RECOVERY;

/// Returns a sole voter that was killed before the sync with this number, or `None` if it has started with fewer.
fn interrupted_start(sync: usize) -> Option<Rack> {
    let mut rack = Rack::of(1);
    rack.disk("a").kill_at(sync, "*");
    rack.start(Rack::chat);
    let is_killed = || !rack.member("a").is_running();
    let has_started = || rack.try_ask("a", &json!({ "do": "status" }))["quorum"] == true;
    eventually_within(RECOVERY, "the start is over", || is_killed() || has_started());
    is_killed().then_some(rack)
}

/// It tries every sixth sync, or all of them if `POWER_LOSSES` is set.
#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_first_start_may_be_killed_or_lose_power_at_any_sync() {
    let step = if std::env::var_os("POWER_LOSSES").is_some() { 1 } else { 6 };
    for loses_power in [false, true] {
        for sync in (1..).step_by(step) {
            let Some(mut rack) = interrupted_start(sync) else {
                assert!(sync > 7, "a start has fewer than {sync} syncs");
                break;
            };
            rack.kill(&["a"]);
            if loses_power {
                // Names without their content are harder to recover from than no names.
                rack.cut_power(&["a"], |path| path.is_dir());
            }
            assert!(keeps_a_confirmed_line(&mut rack), "sync {sync}, loses power: {loses_power}");
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_data_directory_that_was_just_moved_from_another_disk_survives() {
    let mut rack = Rack::of(1);
    rack.start(Rack::chat);
    rack.confirm("a", "at the old place");
    rack.kill(&["a"]);
    fs::rename(rack.path("a/data"), rack.path("old")).unwrap();
    fs::create_dir(rack.path("a/data")).unwrap();
    for file in fs::read_dir(rack.path("old")).unwrap().map(Result::unwrap) {
        fs::copy(file.path(), rack.path("a/data").join(file.file_name())).unwrap();
    }
    assert!(keeps_a_confirmed_line(&mut rack));
}

fn until_killed(rack: &mut Rack) {
    rack.member("a").exit_code_within(RECOVERY);
    rack.kill(&["a"]);
}

/// A member may trim its log up to the snapshot that it has loaded.
#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_snapshot_whose_writer_was_killed_survives_once_it_is_loaded() {
    let saving_nothing = |rack: &Rack, host: &str| {
        let mut command = rack.kv(host);
        command.env_remove("KV_KEEP_MIB");
        command
    };
    let mut rack = Rack::of(1);
    rack.start(saving_nothing);
    outgrow_the_log(&rack);
    rack.kill(&["a"]);
    rack.disk("a").kill_at(1, "*/data/state");
    rack.start(Rack::kv);
    until_killed(&mut rack);
    rack.start(saving_nothing);
    rack.until("the state is back", || rack.ask_kv("a", "peek first") == "value kept");
    rack.black_out();
    assert_eq!(rack.snapshots("a"), 1);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_file_whose_writer_was_killed_survives_once_it_is_listed() {
    let mut rack = Rack::of(1);
    rack.disk("a").kill_at(1, "*/data/files");
    rack.start(Rack::chat);
    fs::write(rack.path("report"), "all is well").unwrap();
    rack.ask("a", &json!({ "do": "send", "path": rack.path("report") }));
    until_killed(&mut rack);
    for _ in 0..2 {
        rack.start(Rack::chat);
        assert_eq!(rack.ask("a", &json!({ "do": "files" }))["files"][0]["size"], 11);
        rack.black_out();
    }
}
