//! A group that falls in two, as load balancers see it.

use std::process::Command;
use std::thread;
use std::time::Duration;

use mesh_tests::places::until_voters;
use mesh_tests::watch::{Watch, contradictions};
use mesh_tests::{Cluster, Network, Outcome};
use serde_json::json;

use super::site::NAMES;

/// The port of each page. Each member has a host of its own.
const PAGE: u16 = 8080;

/// Asks the page at an address for events with a token, and prints the status of the answer.
const ASK: &str = r#"exec 3<>"/dev/tcp/$1/8080"
printf 'GET /events HTTP/1.0\r\nHost: %s:8080\r\nAuthorization: Bearer %s\r\n\r\n' "$1" "$2" >&3
read -r _ status _ <&3; echo "$status""#;

/// So long that the smaller side has noticed the split, and the larger one leads itself.
const SPLIT: Duration = Duration::from_secs(3);

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn at_no_moment_of_a_split_do_two_members_answer_that_they_lead() {
    let Some(network) = Network::of(NAMES) else { return };
    let mut mesh = Cluster::empty();
    for name in NAMES {
        let launch = network.place(mesh.through_first(name)).with("--web", PAGE);
        mesh.start(launch).ready();
    }
    mesh.agree();
    until_voters(&mesh, 5);
    let watch = |name| Watch::start(name, &network.within(name), PAGE, "/leader");
    let watches = NAMES.map(watch);
    watches[0].yes_after(0);
    let before = watches[2].count();
    network.split(&["alice", "bob"], &["carol", "dave", "erin"]);
    watches[2].yes_after(before);
    thread::sleep(SPLIT);
    network.mend();
    mesh.agree();
    assert_eq!(contradictions(&watches), Vec::<String>::new());
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn the_owners_link_works_on_the_members_machine_alone() {
    let Some(network) = Network::of(["alice", "bob"]) else { return };
    let mut mesh = Cluster::empty();
    let launch = network.place(mesh.launch("alice")).with("--web", PAGE).with("--web-bind", "0.0.0.0");
    let alice = mesh.start(launch.switch("--insecure-web"));
    let owner = alice.ready().text("web");
    let users = alice.ask(json!({"do": "web"})).text("link");
    let address = alice.address();
    let ask = |host: &str, link: &str| {
        let (machine, token) = (address.split(':').next().unwrap(), link.split('#').nth(1).unwrap());
        let words = network.within(host);
        let mut command = Command::new(&words[0]);
        Outcome::of(host, command.args(&words[1..]).args(["bash", "-c", ASK, "ask", machine, token])).stdout
    };
    assert_eq!((ask("alice", &owner), ask("bob", &owner)), (vec!["200".into()], vec!["401".into()]));
    assert_eq!(ask("bob", &users), ["403"], "whoever has the link for others says a name first");
}
