//! `folkmoot open` on a local network, with nothing but its defaults.

use mesh_tests::places::{eventually, history, say_confirmed, until_voters};
use mesh_tests::{Cluster, Launch, Network, Peer};
use serde_json::json;

use super::User;

const NAMES: [&str; 3] = ["ana", "ben", "cy"];

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn three_laptops_that_come_and_go_and_change_address_keep_one_history() {
    let Some(mut crew) = Crew::of(&NAMES) else { return };
    say_confirmed(&crew.mesh, "ana", "together");
    crew.mesh.peer("ana").leave();
    say_confirmed(&crew.mesh, "cy", "without the creator");
    crew.mesh.peer("cy").stop();
    crew.mesh.peer("ben").say("while cy sleeps");
    crew.mesh.peer("cy").resume();
    crew.until_history_is(&["together", "without the creator", "while cy sleeps"]);
    crew.mesh.peer("cy").leave();
    crew.mesh.peer("ben").leave();

    let ana = crew.open("ana");
    ana.say("alone");
    let news = ana.wait("whom she awaits", |event| event.is("quorum") && event["held"] == false);
    assert_eq!(news["missing"], json!(["ben", "cy"]), "{news:?}");
    assert_eq!(texts(ana), ["together"]);
    ana.leave();

    for (name, address) in NAMES.into_iter().zip(["10.77.0.11", "10.77.0.12", "10.77.0.13"]) {
        crew.network.renumber(name, address);
    }
    NAMES.iter().for_each(|name| _ = crew.open(name));
    crew.until_history_is(&["together", "without the creator", "while cy sleeps", "alone"]);
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_laptop_behind_a_firewall_follows_the_other_through_each_change_of_address() {
    let Some(crew) = Crew::of(&NAMES[..2]) else { return };
    crew.network.filter("ben", &["iif eth0 tcp flags == syn drop"]);
    let mut said = Vec::new();
    for address in ["10.77.0.11", "10.77.0.21"] {
        crew.network.renumber("ana", address);
        crew.mesh.peer("ben").say(address);
        said.push(address);
        crew.until_history_is(&said);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn laptops_that_swap_addresses_meet_again_without_multicast() {
    let Some(mut crew) = Crew::of(&NAMES[..2]) else { return };
    crew.network.block_multicast();
    crew.mesh.live().iter().for_each(|peer| peer.leave());
    crew.network.renumber("ana", "10.77.0.2");
    crew.network.renumber("ben", "10.77.0.1");
    crew.open("ana").say("swapped");
    crew.open("ben");
    crew.until_history_is(&["swapped"]);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn after_a_removal_a_newcomer_and_a_laptop_that_was_closed_find_each_other() {
    let Some(mut crew) = Crew::of(&NAMES) else { return };
    crew.mesh.peer("ben").leave();
    crew.mesh.peer("cy").leave();
    assert!(crew.mesh.peer("ana").ask(json!({"do": "remove", "name": "cy"})).is("reply"));
    crew.mesh.peer("ana").say("after");
    let invitation = crew.mesh.peer("ana").ask(json!({"do": "invite"})).text("invitation");

    // Dan uses the host that Cy had. He joins with the new secret, and Ben has only the old one.
    let dan = User::new();
    let launch = crew.mesh.launch("dan").opening_in(dan.home()).inside(crew.network.namespace("cy"));
    crew.mesh.start(launch.clone().with("--invite-file", dan.receive(&invitation))).hears("after");
    crew.mesh.peer("ana").leave();
    crew.mesh.peer("dan").leave();
    crew.network.renumber("ben", "10.77.0.12");
    crew.network.renumber("cy", "10.77.0.13");
    crew.mesh.start(launch).ready();
    crew.open("ben").wait("what he has missed", |event| event["text"] == "after");
}

struct Crew {
    mesh: Cluster,
    network: Network,
    users: Vec<(&'static str, User)>,
}

impl Crew {
    /// The first creates the group, and the others join by the invitation that it prints.
    fn of(names: &[&'static str]) -> Option<Self> {
        let network = Network::of(names.iter().copied())?;
        let users = names.iter().map(|name| (*name, User::new())).collect();
        let mut crew = Self { mesh: Cluster::empty(), network, users };
        let invitation = crew.mesh.start(crew.launch(names[0]).switch("--new")).ready().text("invitation");
        for (name, user) in &crew.users[1..] {
            let launch = crew.launch(name).with("--invite-file", user.receive(&invitation));
            crew.mesh.start(launch).ready();
        }
        until_voters(&crew.mesh, names.len() as u64);
        Some(crew)
    }

    fn launch(&self, name: &str) -> Launch {
        let (_, user) = self.users.iter().find(|(owner, _)| *owner == name).expect("one of the crew");
        self.mesh.launch(name).opening_in(user.home()).inside(self.network.namespace(name))
    }

    fn open(&mut self, name: &str) -> &Peer {
        self.mesh.start(self.launch(name))
    }

    fn until_history_is(&self, expected: &[&str]) {
        self.mesh.peers().iter().for_each(|peer| drop(peer.ready()));
        // Members notice new addresses, and announce themselves, only every 5 s.
        eventually(&format!("all have confirmed {expected:?}"), || {
            self.mesh.live().into_iter().all(|peer| texts(peer) == expected)
        });
    }
}

fn texts(peer: &Peer) -> Vec<String> {
    history(peer).iter().filter_map(|entry| Some(entry["text"].as_str()?.to_owned())).collect()
}
