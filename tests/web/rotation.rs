//! A crew in browsers goes through a rotation of the secret, and the replacement of every host.

#![cfg(test)]

use std::fs;
use std::path::Path;

use mesh_tests::browser::Browser;
use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::{eventually, until_voters};
use mesh_tests::{Cluster, Launch, Outcome, program};
use serde_json::json;

use crate::accounts::is_refused;
use crate::browsing::{DESK, PRIVATE_LINES, converse};
use crate::crew::{account, done, durable_mesh_with, holds, open_device, output_at, run_at};
use crate::devices::SHIFT;
use crate::paging::{as_pager, until_paged};
use crate::records::texts;
use crate::signing_in::{IS_CONNECTED, add, page_of, sign_in};

const HOSTS: [&str; 3] = ["alpha", "beta", "gamma"];
const SUCCESSORS: [&str; 3] = ["delta", "epsilon", "zeta"];
const PEOPLE: [&str; 5] = ["ana", "ben", "cy", "dee", "eli"];

#[test]
fn nobody_signs_in_again_and_no_call_or_private_message_is_lost() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("secret");
    let old = secret("new", &file, None);
    let host = |launch: Launch, home: &Path| as_pager(launch, home).with("--secret-file", file.display());
    let mut mesh = durable_mesh_with(&HOSTS, host);
    fs::write(mesh.path("pages"), "").unwrap();
    let [writer, absent, leaver] = ["writer", "absent", "leaver"].map(|name| account(mesh.peer("alpha"), name));
    let hook = Hook::create(mesh.peer("alpha"), "prom");
    let Some(browsers) = open_browsers(&mesh) else { return };
    let mut steps = Vec::new();
    let mut work = |mesh: &Cluster, step: &str| {
        let peer = mesh.live().pop().unwrap();
        steps.push(step.to_owned());
        assert_eq!(hook.post(peer, &format!("@absent {step}")).status, 200);
        for name in PEOPLE.into_iter().chain(["absent"]) {
            done(&writer.at(peer), &json!({"do": "msg", "to": name, "text": format!("{name} {step}"), "keep": true}));
        }
        for (browser, name) in browsers.iter().zip(PEOPLE) {
            let expected = Vec::from_iter(steps.iter().map(|step| format!("{name} {step}")));
            browser.until_anywhere(IS_CONNECTED);
            converse(browser, "writer");
            browser.until(&format!("{PRIVATE_LINES}.join() === '{}'", expected.join(",")));
            browser.press(SHIFT);
        }
    };

    work(&mesh, "before");
    output_at(&mesh, "alpha", "person remove leaver", 0);
    rotate(&mesh, &file, &old);
    work(&mesh, "rotated");
    for (retired, successor) in HOSTS.into_iter().zip(SUCCESSORS) {
        let port = Visitor::owner(mesh.peer(retired)).port();
        mesh.peer(retired).leave();
        fs::remove_dir_all(mesh.path(retired)).unwrap();
        mesh.start(host(mesh.command_line(successor), &mesh.path(""))).ready();
        until_voters(&mesh, 3);
        for browser in &browsers {
            browser.until_anywhere(&format!("location.port !== '{port}' && {IS_CONNECTED}"));
        }
        work(&mesh, successor);
    }

    until_paged(&mesh, &Vec::from_iter(steps.iter().map(|step| format!("@absent {step}"))));
    let last = mesh.peer("zeta");
    eventually("the absent person gets everything", || {
        texts(&open_device(&absent.at(last)).1, "private").len() == steps.len()
    });
    assert!(SUCCESSORS.iter().filter(|name| holds(&mesh.path(name), b"ana before")).count() >= 2);
    assert!(is_refused(&leaver, last));
}

fn open_browsers(mesh: &Cluster) -> Option<Vec<Browser>> {
    let hosts = mesh.peers().iter().cycle();
    PEOPLE.iter().zip(hosts).map(|(name, host)| sign_in(&page_of(host), &add(host, name), DESK)).collect()
}

fn rotate(mesh: &Cluster, file: &Path, old: &str) {
    let new = secret("add", file, None);
    until_accepted(mesh, &[old, &new]);
    secret("promote", file, None);
    until_accepted(mesh, &[&new, old]);
    assert!(output_at(mesh, "beta", "person confirm --all", 1).contains("web close"));
    let advises = || run_at(mesh, "beta", "doctor").stdout.concat().contains("person confirm");
    eventually("doctor names the next step", advises);
    output_at(mesh, "beta", "web close", 0);
    let confirmed = output_at(mesh, "beta", "person confirm --all", 0);
    assert!(confirmed.contains("ana") && confirmed.contains(&new) && !confirmed.contains("leaver"), "{confirmed}");
    eventually("doctor is content", || !advises());
    secret("drop", file, Some(old));
    until_accepted(mesh, &[&new]);
}

fn secret(verb: &str, file: &Path, id: Option<&str>) -> String {
    let outcome = Outcome::of(verb, program::command(["secret", verb]).arg(file).args(id));
    assert_eq!(outcome.code, 0, "{outcome:?}");
    outcome.stdout.concat()
}

fn until_accepted(mesh: &Cluster, ids: &[&str]) {
    for peer in mesh.live() {
        eventually("it has read the secrets", || {
            let status = peer.ask(json!({"do": "status"}));
            status["secrets"].as_array().unwrap().iter().map(|secret| &secret["id"]).eq(ids)
        });
    }
}
