//! The phones of a class: old, locked down, and all sending at once.

use std::fs;

use mesh_tests::browser::Browser;
use serde_json::json;

use crate::browsing::PHONE;
use crate::mesh;

/// Many iPhones cannot be updated beyond iOS 15, and no such browser runs here.
#[test]
fn the_page_avoids_what_safari_15_lacks() {
    for file in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../node/src/cli/web/page")).unwrap() {
        let path = file.unwrap().path();
        let source = fs::read_to_string(&path).unwrap();
        for newer in ["(?<=", "(?<!", ".toReversed(", ".toSorted(", ".toSpliced(", "AbortSignal.", ".requestSubmit("] {
            assert!(!source.contains(newer), "{} has {newer}", path.display());
        }
    }
}

#[test]
fn a_guest_whose_browser_blocks_storage_can_chat() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = Browser::open("about:blank", PHONE) else { return };
    let source = "for (const name of ['localStorage', 'sessionStorage'])
        Object.defineProperty(window, name, { get() { throw new DOMException('denied', 'SecurityError'); } });";
    browser.develop("Page.addScriptToEvaluateOnNewDocument", &json!({"source": source}));
    browser.develop("Page.navigate", &json!({"url": alice.ask(json!({"do": "web"})).text("link")}));
    browser.until_anywhere("document.querySelector('#join')?.open");
    browser.types("#join input", "dora\n");
    browser.until("!document.querySelector('#join').open && document.querySelector('#people li')");
    browser.types("#text", "hello\n");
    assert_eq!(alice.hears("hello")["from"], "dora");
}
