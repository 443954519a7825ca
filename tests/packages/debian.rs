//! The Debian package, and the guide that begins with it.

use std::collections::BTreeMap;
use std::fs;

use mesh_tests::places::eventually;
use mesh_tests::{Network, program};

use crate::host::Host;
use crate::{dist, package, shell};

const HOSTS: [&str; 3] = ["alpha", "beta", "gamma"];
const ASK: &str = "folkmoot --control /run/folkmoot/oncall/control";

fn has_confirmed(host: &Host, text: &str) -> bool {
    host.succeeds(&format!("{ASK} export --format jsonl | grep -F '{text}' | grep '\"index\":[0-9]'"))
}

#[test]
fn lintian_has_no_complaint() {
    // The package is not in Debian's archive, so it has no bug to close.
    let excused = "initial-upload-closes-no-bugs";
    shell(&format!("lintian --allow-root --fail-on error,warning --suppress-tags {excused} *.deb"), dist());
}

#[test]
fn the_history_survives_an_upgrade_and_a_purge_leaves_nothing_else() {
    let (Some(network), homes) = (Network::of(["alpha"]), tempfile::tempdir().unwrap()) else { return };
    let host = Host::boot("alpha", &network, &["alpha"], homes.path());
    host.run(&format!("dpkg --install {}/*.deb", dist().display()));
    assert!(host.run(r"printf 'hello\n@history\n' | folkmoot --name alice").contains("hello"));
    assert_eq!(host.run("systemd-analyze verify folkmoot@oncall.service 2>&1"), "");
    host.run("systemd-analyze security --offline=true --threshold=20 folkmoot@oncall.service");

    host.run(&format!(
        "cp /etc/folkmoot/example.env /etc/folkmoot/oncall.env; systemctl start folkmoot@oncall; {ASK} say kept"
    ));
    eventually("it is confirmed", || has_confirmed(&host, "kept"));
    let id = host.run(&format!("{ASK} status | grep ^id"));
    host.run(&format!(
        "dpkg --install {}/*.deb; systemctl stop folkmoot@oncall; systemctl start folkmoot@oncall",
        package(2).display()
    ));
    assert!(host.run("dpkg-query --show folkmoot").ends_with("-2\n") && has_confirmed(&host, "kept"));
    assert_eq!(host.run(&format!("{ASK} status | grep ^id")), id);

    host.run("systemctl stop folkmoot@oncall; dpkg --purge folkmoot");
    assert_eq!(host.run("find /usr /etc -xdev -ipath '*folkmoot*'"), "/etc/folkmoot\n/etc/folkmoot/oncall.env\n");
    host.run("test -s /var/lib/folkmoot/oncall/history.db");
}

#[test]
fn the_guide_leads_to_a_chat_that_survives_a_host() {
    let (Some(network), homes) = (Network::of(HOSTS), tempfile::tempdir().unwrap()) else { return };
    let mut hosts: BTreeMap<_, _> = HOSTS.map(|name| (name, Host::boot(name, &network, &HOSTS, homes.path()))).into();
    hosts.values().for_each(|host| drop(host.run(&format!("cp {}/*.deb .", dist().display()))));
    let guide = fs::read_to_string(program::root().join("docs/guide/on-call.md")).unwrap();
    let mut said = Vec::new();
    for block in guide.split("```sh\n# on ").skip(1) {
        let (place, script) = block.split("```").next().unwrap().split_once('\n').unwrap();
        if script.contains("poweroff") {
            // The guide supposes that this host leads.
            eventually("it leads", || {
                hosts.values().for_each(|host| _ = host.succeeds(&format!("{ASK} step-down {place}")));
                hosts[place].succeeds(&format!("{ASK} leader --check"))
            });
            network.unplug(place);
            hosts.remove(place);
            continue;
        }
        for (name, host) in hosts.iter().filter(|(name, _)| [**name, "every host"].contains(&place)) {
            let output = host.run(script);
            assert!(!script.contains("history") || said.iter().all(|text| output.contains(text)), "{output}");
            if script.contains("systemctl enable") && *name == HOSTS[0] {
                let is_waiting =
                    |log: String| log.contains("STATUS=waiting for") && log.matches("WATCHDOG=1").count() > 1;
                eventually("it waits, and says that it is alive", || {
                    is_waiting(host.run("systemctl status folkmoot@oncall"))
                });
            }
        }
        if script.contains("systemctl enable") {
            let is_member =
                |log: String| log.split_once("STATUS=a member").is_some_and(|(_, rest)| rest.contains("WATCHDOG=1"));
            eventually("the group is founded", || {
                hosts.values().all(|host| is_member(host.run("systemctl status folkmoot@oncall")))
            });
        }
        said.extend(script.split_once(" say ").map(|(_, text)| text.trim().trim_matches('"')));
        eventually("all have confirmed it", || {
            hosts.values().all(|host| said.iter().all(|text| has_confirmed(host, text)))
        });
    }
    assert_eq!((said.len(), hosts.len()), (2, 2));
}
