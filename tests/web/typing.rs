//! Somebody types without a pause, at a real keyboard, while their page's member dies or hangs.
//!
//! `MOVES` sets the number of faults. Every fifth is a hang, beginning with the second.

#![cfg(test)]

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{env, thread};

use mesh_tests::browser::Browser;
use mesh_tests::desktop::Desktop;
use mesh_tests::firefox::Firefox;
use mesh_tests::places::{eventually, until_nobody_misses, until_voters};
use mesh_tests::{Cluster, Event, PATIENCE, Peer, SlowLink};
use serde_json::{Value, json};

use crate::signing_in::IS_CONNECTED;

/// Five keys a second.
const KEY_PAUSE: Duration = Duration::from_millis(200);

const SLOW: Duration = Duration::from_secs(2);

const HOSTS: [&str; 3] = ["alice", "bob", "carol"];

const HELD_LINES: &str = "return [...document.querySelectorAll('#unsent [dir]')].map(line => line.innerText)";

#[test]
fn no_line_is_lost_or_goes_astray_in_chromium() {
    for is_slow in [false, true] {
        type_through_faults(is_slow, |url, _, desktop| Browser::open_on(url, desktop).map(Page::Driven));
    }
}

#[test]
fn no_line_is_lost_or_goes_astray_in_firefox() {
    for is_slow in [false, true] {
        type_through_faults(is_slow, |url, home, desktop| {
            Firefox::open_on(url, home, Some(desktop)).map(Page::Firefox)
        });
    }
}

#[test]
fn no_line_is_lost_or_goes_astray_in_webkit() {
    for is_slow in [false, true] {
        type_through_faults(is_slow, |url, home, desktop| {
            Browser::open_webkit(url, (800, 700), home, desktop).map(Page::Driven)
        });
    }
}

enum Page {
    Driven(Browser),
    Firefox(Firefox),
}

impl Page {
    fn until(&mut self, expression: &str) {
        match self {
            Self::Driven(browser) => browser.until_anywhere(expression),
            Self::Firefox(firefox) => firefox.until(expression),
        }
    }

    fn run(&mut self, script: &str) -> Value {
        match self {
            Self::Driven(browser) => browser.run(script),
            Self::Firefox(firefox) => firefox.run(script),
        }
    }
}

fn type_through_faults(is_slow: bool, open: impl Fn(&str, &Path, &Desktop) -> Option<Page>) {
    // The typist keeps a fixed pace, which three browsers on a small machine could not follow.
    static KEYBOARD: Mutex<()> = Mutex::new(());
    let _turn = KEYBOARD.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(desktop) = Desktop::start() else { return };
    // A slow document keeps the former page alive for longer. A slow script leaves the next one without its code.
    let links = if is_slow {
        [SlowLink::open(delay_document), SlowLink::open(delay_script), SlowLink::open(delay_document)]
    } else {
        [(); 3].map(|()| SlowLink::open(|_| Duration::ZERO))
    };
    let mut mesh = Cluster::durable(&[]);
    for (name, link) in HOSTS.into_iter().zip(links) {
        start_host(&mut mesh, name, link);
    }
    mesh.join("ben");
    until_voters(&mesh, 4);
    let home = tempfile::tempdir().unwrap();
    let Some(mut page) = open(&mesh.peer("alice").ask(json!({"do": "web"})).text("link"), home.path(), &desktop) else {
        return;
    };
    page.until("document.querySelector('#join').open");
    page.run("document.querySelector('#join input').value = 'dora'; document.querySelector('#join button').click()");
    page.until(IS_CONNECTED);
    desktop.click(400, 400);

    let is_over = AtomicBool::new(false);
    let typed = thread::scope(|scope| {
        let typist = scope.spawn(|| type_until(&is_over, &desktop));
        // The typist must stop even if a check fails.
        let faults = scope.spawn(|| cause_faults(&mut mesh, &mut page, links)).join();
        is_over.store(true, Ordering::Relaxed);
        faults.unwrap();
        typist.join().unwrap()
    });
    check(&typed, mesh.peer("ben"), &mut page);
}

fn delay_document(bytes: &[u8]) -> Duration {
    if bytes.starts_with(b"GET / ") { SLOW } else { Duration::ZERO }
}

fn delay_script(bytes: &[u8]) -> Duration {
    if bytes.starts_with(b"GET /start.js ") { SLOW } else { Duration::ZERO }
}

fn start_host(mesh: &mut Cluster, name: &str, link: SlowLink) {
    let url = format!("http://localhost:{}/", link.address.port());
    mesh.start(mesh.on_disk(name).with("--web", link.inner_port).with("--web-url", url)).ready();
}

/// Types public and private lines in turn, and returns them. Each repeats its own word, so that any part identifies it.
fn type_until(is_over: &AtomicBool, desktop: &Desktop) -> Vec<String> {
    let mut typed = Vec::new();
    while !is_over.load(Ordering::Relaxed) {
        let words = word_of(typed.len()).repeat(10);
        let line = if typed.len() % 2 == 0 { format!("all {words}") } else { format!("/msg ben {words}") };
        desktop.types(&format!("{line}\n"), KEY_PAUSE);
        typed.push(line);
    }
    typed
}

fn word_of(line: usize) -> String {
    format!("x{line}.")
}

fn cause_faults(mesh: &mut Cluster, page: &mut Page, links: [SlowLink; 3]) {
    for fault in 0..env::var("MOVES").map_or(2, |count| count.parse().unwrap()) {
        let port = page.run("return Number(location.port)");
        let serving = links.iter().position(|link| port == link.address.port()).unwrap();
        let hangs = fault % 5 == 1;
        if hangs {
            mesh.peer(HOSTS[serving]).stop();
        } else {
            mesh.peer(HOSTS[serving]).kill();
        }
        page.until(&format!("location.port !== '{port}' && {IS_CONNECTED}"));
        let events_so_far = mesh.peer("ben").events().len();
        if hangs {
            mesh.peer(HOSTS[serving]).resume();
        } else {
            start_host(mesh, HOSTS[serving], links[serving]);
        }
        mesh.agree();
        until_nobody_misses(mesh);
        let is_line = |event: &Event| event.is("message") || event.is("private");
        mesh.peer("ben").wait_after(events_so_far, PATIENCE, "a line from the next page", is_line);
    }
}

/// Checks that each line has arrived whole and once, or that the page holds what it has of it.
fn check(typed: &[String], ben: &Peer, page: &mut Page) {
    let arrived = || {
        let mut lines = Vec::new();
        for event in ben.events() {
            if event.is("message") {
                lines.push(event.text("text"));
            } else if event.is("private") {
                lines.push(format!("/msg ben {}", event.text("text")));
            }
        }
        lines
    };
    // The last line may still be on its way.
    page.until("document.querySelector('#text').value === '' && !document.querySelector('#pending li')");
    let held: Vec<String> = serde_json::from_value(page.run(HELD_LINES)).unwrap();
    for (number, line) in typed.iter().enumerate() {
        let is_held = held.iter().any(|held| held.contains(&word_of(number)));
        eventually(&format!("`{line}` arrives, or is among {held:?}"), || is_held || arrived().contains(line));
    }
    let arrived = arrived();
    for line in &arrived {
        assert!(typed.contains(line), "nobody typed `{line}`");
        assert_eq!(arrived.iter().filter(|other| *other == line).count(), 1, "{line}");
    }
    let whole = held.iter().filter(|line| typed.contains(line)).count();
    eprintln!(
        "of {} lines, {} arrived; {} are held, of which {whole} are whole",
        typed.len(),
        arrived.len(),
        held.len()
    );
}
