//! The phones of a class: old, locked down, and all sending at once.

use std::fs;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;

use mesh_tests::PATIENCE;
use mesh_tests::browser::Browser;
use mesh_tests::http::Visitor;
use serde_json::json;

use crate::browsing::{PHONE, PRIVATE_LINES, converse, join};
use crate::mesh;
use crate::working::{click, drop_file};

/// Many iPhones cannot be updated beyond iOS 15, and no such browser runs here.
#[test]
fn the_page_avoids_what_safari_15_lacks() {
    for file in fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../node/page")).unwrap() {
        let path = file.unwrap().path();
        let source = fs::read_to_string(&path).unwrap();
        for newer in ["(?<=", "(?<!", ".toReversed(", ".toSorted(", ".toSpliced(", "AbortSignal.", ".requestSubmit("] {
            assert!(!source.contains(newer), "{} has {newer}", path.display());
        }
        for query in source.lines().filter(|line| line.starts_with("@media")) {
            assert!(!query.contains(['<', '>']), "{} has the range {query}", path.display());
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

#[test]
fn a_fifth_upload_waits_for_its_turn() {
    let mesh = mesh(&["alice"]);
    let owner = Visitor::owner(mesh.peer("alice"));
    let (port, token) = (owner.port(), owner.token());
    let begin = || {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(PATIENCE)).unwrap();
        let head = format!("PUT /files?name=a HTTP/1.1\r\nHost: localhost:{port}\r\nAuthorization: Bearer {token}\r\n");
        stream.write_all((head + "Expect: 100-continue\r\nContent-Length: 1\r\n\r\n").as_bytes()).unwrap();
        BufReader::new(stream)
    };
    let expect = |upload: &mut BufReader<TcpStream>, status: &str| {
        let line = upload.lines().map(Result::unwrap).find(|line| !line.is_empty()).unwrap();
        assert!(line.contains(status), "{line}");
    };
    let mut slow = [begin(), begin(), begin(), begin()];
    for upload in &mut slow {
        expect(upload, " 100 ");
    }
    let mut fifth = begin();
    // The member reads that request before it answers a later one.
    owner.act(r#"{"do":"status"}"#);
    slow[2].get_mut().write_all(b"a").unwrap();
    expect(&mut fifth, " 100 ");
    fifth.get_mut().write_all(b"b").unwrap();
    expect(&mut fifth, " 200 ");
}

/// A photo that fills a weak link delays the stream just as this pause does.
#[test]
fn an_upload_outlasts_a_silent_stream() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    browser.run(
        "const { send } = XMLHttpRequest.prototype; window.uploads = 0;
         XMLHttpRequest.prototype.send = function (body) { window.uploads += 1; send.call(this, body); }",
    );
    drop_file(&browser, "essay.txt", "My holidays");
    alice.stop();
    click(&browser, "#ask [value=yes]");
    browser.until("!document.querySelector('#trouble').hidden");
    alice.resume();
    browser.until("document.querySelector('.file') && !document.querySelector('#pending li, .answer.wrong')");
    assert_eq!(browser.run("return window.uploads"), 1);
}

#[test]
fn a_file_that_is_sent_before_the_network_is_back_arrives() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    browser.run(
        "const { send } = XMLHttpRequest.prototype;
         XMLHttpRequest.prototype.send = function () {
           XMLHttpRequest.prototype.send = send;
           this.dispatchEvent(new ProgressEvent('loadend'));
         }",
    );
    drop_file(&browser, "essay.txt", "My holidays");
    click(&browser, "#ask [value=yes]");
    assert_eq!(alice.wait("the file", |event| event.is("message"))["file"]["name"], "essay.txt");
}

#[test]
fn a_chosen_file_survives_an_outage_of_the_phone_and_is_reported_after_a_move() {
    let mesh = mesh(&["alice", "bob"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    alice.say("Send your essays");
    browser.shows("Send your essays");
    drop_file(&browser, "essay.txt", "My holidays");
    browser.shows("Send to everyone?");
    // The network returns just as the page looks for another member.
    browser.run(
        "const ask = fetch, { postMessage } = Worker.prototype;
         window.fetch = () => Promise.reject(new TypeError('offline'));
         Worker.prototype.postMessage = function (data, ports) {
           if (data.length) Object.assign(window, { fetch: ask, isBack: true });
           postMessage.call(this, data, ports);
         };
         dispatchEvent(new Event('online'))",
    );
    browser.until_anywhere(
        "window.isBack && document.querySelector('#trouble').hidden && document.querySelector('#ask').open",
    );
    alice.kill();
    browser.until_anywhere("document.body.innerText.includes('The upload of essay.txt was interrupted')");
}

#[test]
fn a_private_message_keeps_its_place_on_a_phone_whose_clock_is_wrong() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    browser.run(
        "const Right = Date;
         window.Date = class extends Right {
           constructor(at = Date.now()) { super(at); }
           static now() { return Right.now() - 86400000; }
         }",
    );
    alice.ask(json!({"do": "msg", "to": "dora", "text": "question"}));
    converse(&browser, "alice");
    browser.types("#text", "answer\n");
    browser.shows("delivered");
    assert_eq!(browser.run(&format!("return {PRIVATE_LINES}")), json!(["question", "answer"]));
}

/// Whether accents stack depends on the fonts that are installed, so a tall box stands in for them.
#[test]
fn accents_in_a_name_do_not_cover_other_lines() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    drop_file(&browser, "essay.txt", "My holidays");
    click(&browser, "#ask [value=yes]");
    browser.until("document.querySelector('.file')");
    alice.ask(json!({"do": "nick", "name": "zoe"}));
    browser.shows("is now called");
    let covering = browser.run(
        "return ['.bubble > b bdi', '.file bdi', '.news b'].filter(selector => {
           const accent = document.querySelector(selector).appendChild(document.createElement('span'));
           accent.textContent = '^';
           accent.style.cssText = 'position: relative; top: 60px';
           const { x, y, width, height } = accent.getBoundingClientRect();
           return document.elementsFromPoint(x + width / 2, y + height / 2).includes(accent);
         })",
    );
    assert_eq!(covering, json!([]));
}

#[test]
fn a_page_that_lacks_a_file_says_so_and_reloads_by_itself() {
    let mesh = mesh(&["alice"]);
    let link = mesh.peer("alice").ask(json!({"do": "web"})).text("link");
    for lost in [&["*/outbox.js"][..], &["*/signin.js"], &["*.js"]] {
        let Some(browser) = Browser::open("about:blank", PHONE) else { return };
        browser.develop("Network.enable", &json!({}));
        browser.develop("Network.setBlockedURLs", &json!({"urls": lost}));
        // The member is down until this flag is cleared.
        let down = "const real = fetch; window.isDown = true;
            fetch = (url, options) => isDown && options.method === 'HEAD' ? Promise.reject() : real(url, options)";
        let script = browser.develop("Page.addScriptToEvaluateOnNewDocument", &json!({"source": down}));
        browser.develop("Page.navigate", &json!({"url": link}));
        browser.until_anywhere("document.title.startsWith('Offline') && document.body.innerText.includes('reload it')");

        browser.develop("Page.removeScriptToEvaluateOnNewDocument", &script);
        browser.develop("Network.setBlockedURLs", &json!({"urls": []}));
        browser.run("isDown = false");
        browser.until_anywhere("document.querySelector('#join')?.open && !document.querySelector('#loading')");
    }
}

#[test]
fn a_line_shows_its_day_after_midnight() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(browser) = join(alice, "dora", PHONE) else { return };
    alice.say("good night");
    browser.shows("good night");
    browser.run("window.Date = class extends Date { constructor(at = Date.now() + 2 * 86400000) { super(at); } }");
    browser.until("document.querySelector('#log time').textContent.includes(', ')");
}
