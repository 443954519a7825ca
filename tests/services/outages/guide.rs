//! The commands of `docs/guide/outage.md` and the restore in `docs/guide/backup.md`, typed as they stand.

use std::fs;

use mesh_tests::doctor;
use mesh_tests::program;

use super::servers::{FOUNDERS, Servers};

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_guide_replaces_one_host() {
    let Some(mut servers) = found() else { return };
    servers.wipe(&["alpha"]);
    servers.until_says("beta", "doctor", "did not answer");
    follow("outage.md", "One host is lost", &mut servers);
    must_have_recovered(&servers);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_guide_recovers_from_the_loss_of_most_hosts() {
    let Some(mut servers) = found() else { return };
    servers.wipe(&["alpha", "beta"]);
    servers.until_says("gamma", "doctor", "there is no quorum");
    follow("outage.md", "Most hosts are lost", &mut servers);
    follow("outage.md", "Take over", &mut servers);
    must_have_recovered(&servers);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_guide_recovers_from_the_loss_of_all_hosts() {
    let Some(mut servers) = found() else { return };
    assert_eq!(servers.ask("gamma", "backup backup.db").code, 0);
    servers.wipe(&FOUNDERS);
    follow("backup.md", "Restoring", &mut servers);
    must_have_recovered(&servers);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn doctor_points_to_the_takeover_once_new_hosts_have_the_lost_names() {
    let Some(mut servers) = found() else { return };
    servers.wipe(&["alpha", "beta"]);
    servers.start(&["alpha", "beta"]);
    let advice = servers.until_says("gamma", "doctor", "run `folkmoot takeover` with these names");
    assert!(!advice.contains("cut off"), "{advice}");
}

fn found() -> Option<Servers> {
    let mut servers = Servers::new()?;
    for host in FOUNDERS {
        servers.launch(host, "folkmoot run --on-leader --restart always --config ops.env -- ./job.sh");
    }
    servers.must_work(&FOUNDERS);
    servers.run_once(&FOUNDERS, "before");
    Some(servers)
}

/// Types the `sh` blocks of a section. Each begins with a comment that names its hosts.
fn follow(page: &str, heading: &str, servers: &mut Servers) {
    let guide = fs::read_to_string(program::root().join("docs/guide").join(page)).unwrap();
    let section = guide.split("\n## ").find(|section| section.starts_with(heading)).unwrap();
    for block in section.split("```").filter_map(|block| block.strip_prefix("sh\n# on ")) {
        let (hosts, lines) = block.split_once('\n').unwrap();
        for host in hosts.split(" and ") {
            for line in lines.lines() {
                if line.contains("--on-leader") {
                    servers.launch(host, line);
                } else {
                    // The guide says to repeat a command until the new members have caught up.
                    servers.until(line, || doctor::passes(&servers.type_at(host, line)));
                }
            }
        }
    }
}

fn must_have_recovered(servers: &Servers) {
    servers.must_work(&FOUNDERS);
    assert_eq!(servers.overlaps(), "");
    for key in ["before", "after"] {
        servers.run_once(&FOUNDERS, key);
    }
    assert_eq!(servers.runs(), ["before", "after"]);
    for host in FOUNDERS {
        servers.until("nothing is wrong", || doctor::passes(&servers.ask(host, "doctor --cluster")));
    }
}
