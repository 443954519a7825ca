//! Each test carries out a remedy that `doctor` prints, and then lets everybody return. Afterwards the group must work,
//! and nothing may have run twice or be lost, unless the remedy said so.

use serde_json::json;

use super::servers::{FOUNDERS, Servers};

const MAJORITY: [&str; 2] = ["alpha", "beta"];

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_cut_off_host_is_told_to_look_at_the_others_and_repairing_the_network_loses_nothing() {
    let Some(servers) = Servers::with_job() else { return };
    let advice = cut_gamma_off(&servers);
    assert!(advice.lines().next().unwrap().contains("this host may be the one that is cut off"), "{advice}");
    assert!(advice.contains("run `folkmoot status` on the missing hosts: if they run, repair the network"), "{advice}");
    assert!(!advice.contains("remove") && !advice.contains('@'), "{advice}");

    servers.must_work(&MAJORITY);
    servers.run_once(&MAJORITY, "second");
    servers.network.mend();
    must_be_whole(&servers, &FOUNDERS, &["first", "second"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_cut_off_host_removes_nobody() {
    let Some(servers) = Servers::with_job() else { return };
    cut_gamma_off(&servers);
    let refused = servers.ask("gamma", "remove alpha");
    assert!(refused.code == 1 && refused.stderr.concat().contains("may be the one that is cut off"), "{refused:?}");

    servers.network.mend();
    must_be_whole(&servers, &FOUNDERS, &["first"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn the_majority_may_remove_a_cut_off_host() {
    let Some(servers) = Servers::with_job() else { return };
    cut_gamma_off(&servers);
    servers.must_work(&MAJORITY);
    servers.until_says("alpha", "doctor", "run `folkmoot remove NAME`");
    assert_eq!(servers.ask("alpha", "remove gamma").code, 0);

    servers.network.mend();
    servers.until("gamma exits", || !servers.member("gamma").is_running());
    must_be_whole(&servers, &MAJORITY, &["first"]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn two_dead_hosts_are_started_and_nothing_is_lost() {
    let Some(mut servers) = Servers::with_job() else { return };
    servers.switch_off(&MAJORITY);
    servers.until_says("gamma", "doctor", "if they are down, start them");
    servers.start(&MAJORITY);
    must_be_whole(&servers, &FOUNDERS, &["first"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn right_after_a_takeover_the_advice_for_the_stalled_job_is_to_wait() {
    let Some(mut servers) = Servers::new() else { return };
    // The job must run on a host that is lost. If it ran on gamma, gamma would have nobody to wait for after the takeover.
    servers.start_with(&["alpha"], "--priority 10");
    servers.start(&["beta", "gamma"]);
    servers.until("alpha runs the job", || FOUNDERS.iter().all(|host| servers.status(host)["work"]["at"] == "alpha"));
    servers.run_once(&FOUNDERS, "first");

    servers.switch_off(&MAJORITY);
    servers.start(&["spare"]);
    servers.until_says("gamma", "doctor", "no job or other work has run for over");
    servers.until_says("gamma", "takeover alpha beta", "has a quorum again");
    let doctor = servers.ask("gamma", "doctor");
    let advice = doctor.stdout.concat();
    assert!(doctor.code == 1 && advice.contains("wait, because the job takes a few seconds"), "{doctor:?}");
    assert!(!advice.contains("repair or restart"), "{advice}");
    servers.must_work(&["gamma", "spare"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn two_dead_hosts_are_given_up_and_removed_and_do_nothing_when_they_return() {
    let Some(mut servers) = Servers::with_job() else { return };
    servers.switch_off(&MAJORITY);
    servers.until_says("gamma", "doctor", "start new members with empty data directories and run `folkmoot takeover`");
    assert_eq!(servers.try_once("gamma", "unsure", "").code, 1);
    servers.start(&["spare"]);
    let report = servers.until_says("spare", "takeover alpha beta", "going on without alpha, beta");
    assert!(report.contains("its last write is no later than 20") && report.contains("has a quorum again"), "{report}");

    let advice = servers.until_says("gamma", "doctor --cluster", "start a member with an empty data directory");
    assert!(advice.contains("a takeover has given it up, run `folkmoot remove NAME`"), "{advice}");
    assert!(!advice.contains("bring back"), "{advice}");
    servers.start(&["extra"]);
    for lost in MAJORITY {
        assert_eq!(servers.ask("gamma", &format!("remove {lost}")).code, 0);
    }
    let site = ["gamma", "spare", "extra"];
    servers.must_work(&site);
    servers.run_once(&site, "second");

    // The lost hosts meet each other first, so neither exits at once.
    servers.network.split(&MAJORITY, &site);
    servers.start(&MAJORITY);
    servers.until("they have met", || MAJORITY.iter().any(|host| servers.status(host)["members"] == 2));
    servers.network.mend();
    servers.until_says("alpha", "status", "gamma has removed alpha");
    assert_eq!(servers.try_once("alpha", "second", "").code, 1);
    servers.until("they exit", || MAJORITY.iter().all(|host| !servers.member(host).is_running()));
    must_have_runs(&servers, &site, &["first", "second"]);

    // The new history cannot know whether the lost hosts ran the key that gamma could not claim.
    let chat = servers.until_says("gamma", "history", "`unsure` was missed");
    assert!(chat.contains("unless a host out of reach has started it") && !chat.contains("was missed:"), "{chat}");
    servers.until_says("gamma", "runs", "unsure");
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_abandoned_takeover_is_named_everywhere_and_stopping_its_host_keeps_production() {
    let Some(mut servers) = abandon_a_takeover() else { return };
    servers.wipe(&["spare"]);
    servers.start(&["spare"]);
    must_be_whole(&servers, &["alpha", "beta", "gamma", "spare"], &["first", "production"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn an_abandoned_takeover_can_be_completed_and_loses_the_writes_that_doctor_named() {
    let Some(mut servers) = abandon_a_takeover() else { return };
    let refused = servers.ask("alpha", "takeover spare");
    assert!(refused.code == 1 && refused.stderr.concat().contains("new history at spare"), "{refused:?}");

    servers.wipe(&FOUNDERS);
    servers.start_with(&FOUNDERS, &format!("--leader {}:8000", servers.network.address("spare")));
    let missing = servers.status("spare")["missing"].as_array().unwrap().clone();
    let names: Vec<_> = missing.iter().map(|name| name.as_str().unwrap()).collect();
    servers.until_says("spare", &format!("takeover {}", names.join(" ")), "going on without");
    must_be_whole(&servers, &["alpha", "beta", "gamma", "spare"], &["first"]);
    assert!(!servers.ask("alpha", "runs").stdout.concat().contains("production"));
}

/// Cuts gamma off, and returns what `doctor` says there.
fn cut_gamma_off(servers: &Servers) -> String {
    servers.network.split(&MAJORITY, &["gamma"]);
    servers
        .until("gamma misses both", || servers.status("gamma")["missing"].as_array().is_some_and(|it| it.len() == 2));
    servers.until("gamma leads itself", || servers.status("gamma")["leader"] == servers.status("gamma")["id"]);
    servers.until_says("gamma", "doctor --cluster", "no quorum")
}

/// Takes over by mistake at gamma, with a helper on the host `spare`, and undoes that. Later the helper starts again.
fn abandon_a_takeover() -> Option<Servers> {
    let mut servers = Servers::with_job()?;
    cut_gamma_off(&servers);
    servers.network.split(&MAJORITY, &["spare"]);
    servers.start(&["spare"]);
    servers.until_says("gamma", "takeover alpha beta", "has a quorum again");
    servers.switch_off(&["spare"]);
    servers.wipe(&["gamma"]);
    servers.network.mend();
    servers.start(&["gamma"]);
    servers.until("gamma has a seat", || servers.status("gamma")["missing"] == json!([]));
    servers.must_work(&FOUNDERS);
    servers.run_once(&FOUNDERS, "production");
    // That both sides of the mistaken takeover may have run the job is no fault of the remedies.
    std::fs::write(servers.path("overlaps"), "").unwrap();

    servers.start(&["spare"]);
    let cost = "keeping the old one loses the writes of spare since the takeover, and keeping the new one loses those of \
                alpha, beta, gamma";
    for host in ["alpha", "beta", "gamma", "spare"] {
        for command in ["doctor", "status"] {
            let said = servers.until_says(host, command, cost);
            assert!(
                said.contains("stop the hosts of the new one") && said.contains("repeat `folkmoot takeover`"),
                "{said}"
            );
            assert!(!said.contains("loading"), "{said}");
        }
    }
    Some(servers)
}

#[track_caller]
fn must_be_whole(servers: &Servers, hosts: &[&str], keys: &[&str]) {
    must_have_runs(servers, hosts, keys);
    assert_eq!(servers.overlaps(), "");
}

/// Checks that the group works, and that it remembers these once-keys, so that asking for them again runs nothing.
#[track_caller]
fn must_have_runs(servers: &Servers, hosts: &[&str], keys: &[&str]) {
    servers.must_work(hosts);
    for key in keys.iter().chain(&["last"]) {
        servers.run_once(hosts, key);
        let runs = servers.runs();
        assert_eq!(runs.iter().filter(|run| run == key).count(), 1, "{runs:?}");
    }
}
