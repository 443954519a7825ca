//! Firefox, driven over Marionette, since Debian has no WebDriver for it:
//! <https://firefox-source-docs.mozilla.org/remote/marionette/Protocol.html>.

use std::fs;
use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::bell::Bell;
use crate::browser::PATIENCE;
use crate::desktop::Desktop;
use crate::process::Process;

/// The program of Debian's package of the same name.
const PROGRAM: &str = "firefox-esr";

/// The longest that the start or a command may take.
const LIMIT: Duration = Duration::from_secs(60);

/// The time between looks at a page, which reports nothing by itself.
const POLL: Duration = Duration::from_millis(20);

/// A browser with one page. It ends when this is dropped.
#[derive(Debug)]
pub struct Firefox {
    connection: BufReader<TcpStream>,
    _process: Process,
}

impl Firefox {
    /// Opens a page, with the profile and the downloads in an empty directory. Returns `None` where Firefox is not
    /// installed, and says so.
    ///
    /// # Panics
    ///
    /// Firefox does not start, or it is missing and `MESH_REQUIRE_TOOLS=1` asks that nothing be skipped.
    pub fn open(url: &str, home: &Path) -> Option<Self> {
        Self::open_on(url, home, None)
    }

    /// Does the same, in a window if there is a desktop.
    ///
    /// # Panics
    ///
    /// See [`Firefox::open`].
    pub fn open_on(url: &str, home: &Path, desktop: Option<&Desktop>) -> Option<Self> {
        if Command::new(PROGRAM).arg("--version").output().is_err() {
            testkit::skip(format!("{PROGRAM} is missing (apt-get install {PROGRAM})"));
            return None;
        }
        fs::write(home.join("user.js"), preferences(home)).expect("the profile can be written");
        let mut command = Command::new(PROGRAM);
        command.env("HOME", home).args(["--marionette", "--no-remote", "--profile"]).arg(home);
        match desktop {
            Some(desktop) => desktop.host(&mut command),
            None => _ = command.arg("--headless"),
        }
        let bell = Arc::<Bell>::default();
        let process = Process::start(PROGRAM, &mut command, bell.clone(), |_| ());
        let port = |line: &String| line.split_once("Listening on port ")?.1.parse::<u16>().ok();
        let port = bell.wait(LIMIT, || process.stdout().iter().find_map(port));
        let port = port.unwrap_or_else(|| panic!("{PROGRAM} does not start within {LIMIT:?}"));
        let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).expect("Marionette listens");
        stream.set_read_timeout(Some(LIMIT)).expect("the limit is not zero");
        let mut firefox = Self { connection: BufReader::new(stream), _process: process };
        assert_eq!(firefox.receive()["marionetteProtocol"], 3);
        firefox.command("NewSession", &json!({}));
        firefox.command("Navigate", &json!({"url": url}));
        Some(firefox)
    }

    /// Runs a script in the page, and returns what it returns.
    pub fn run(&mut self, script: &str) -> Value {
        self.command("ExecuteScript", &json!({"script": script, "args": []}))
    }

    /// Waits until an expression is true, while the page may be replaced by another.
    ///
    /// # Panics
    ///
    /// It is not within 25 s.
    pub fn until(&mut self, expression: &str) {
        let script = json!({"script": format!("return Boolean({expression})"), "args": []});
        let began = Instant::now();
        // A script fails if its page goes away meanwhile.
        while self.request("ExecuteScript", &script) != Ok(Value::Bool(true)) {
            if began.elapsed() > PATIENCE {
                panic!("not so in the page: {expression}\n{}", self.run("return document.body.innerText"));
            }
            thread::sleep(POLL);
        }
    }

    /// Waits until the page shows a text.
    pub fn shows(&mut self, text: &str) {
        self.until(&format!("document.body.innerText.includes({})", json!(text)));
    }

    /// Types into the element that a selector finds, key by key. An input for files takes a path.
    pub fn types(&mut self, selector: &str, text: &str) {
        let id = self.find(selector);
        self.command("ElementSendKeys", &json!({"id": id, "text": text}));
    }

    /// Clicks the element that a selector finds, once it is visible.
    pub fn click(&mut self, selector: &str) {
        self.until(&format!("document.querySelector({})?.checkVisibility()", json!(selector)));
        let id = self.find(selector);
        self.command("ElementClick", &json!({"id": id}));
    }

    fn find(&mut self, selector: &str) -> Value {
        let found = self.command("FindElement", &json!({"using": "css selector", "value": selector}));
        found.as_object().and_then(|found| found.values().next()).expect("an element has an id").clone()
    }

    fn command(&mut self, name: &str, parameters: &Value) -> Value {
        self.request(name, parameters).unwrap_or_else(|error| panic!("{name} {parameters}: {error}"))
    }

    /// Only one command is under way at a time, so all have the same id.
    fn request(&mut self, name: &str, parameters: &Value) -> Result<Value, String> {
        let packet = json!([0, 1, format!("WebDriver:{name}"), parameters]).to_string();
        let packet = format!("{}:{packet}", packet.len());
        self.connection.get_mut().write_all(packet.as_bytes()).expect("Firefox takes a command");
        let response = self.receive();
        let (error, result) = (&response[2], &response[3]);
        if error.is_null() { Ok(result["value"].clone()) } else { Err(error["message"].to_string()) }
    }

    /// A packet is its length in decimal, a colon and JSON.
    fn receive(&mut self) -> Value {
        let mut length = Vec::new();
        self.connection.read_until(b':', &mut length).expect("Firefox answers");
        let length: usize = String::from_utf8_lossy(&length).trim_end_matches(':').parse().expect("Firefox goes on");
        let mut packet = vec![0; length];
        self.connection.read_exact(&mut packet).expect("the packet is whole");
        serde_json::from_slice(&packet).expect("a packet is JSON")
    }
}

/// Returns the `user.js` of a profile that saves files without asking, and makes no requests of its own.
fn preferences(downloads: &Path) -> String {
    let preferences = [
        ("marionette.port", json!(0)),
        ("browser.download.folderList", json!(2)),
        ("browser.download.dir", json!(downloads.to_string_lossy())),
        ("browser.download.alwaysOpenPanel", json!(false)),
        ("app.normandy.enabled", json!(false)),
        ("app.update.disabledForTesting", json!(true)),
        ("browser.safebrowsing.downloads.enabled", json!(false)),
        ("datareporting.healthreport.uploadEnabled", json!(false)),
        ("datareporting.policy.dataSubmissionEnabled", json!(false)),
        ("dom.push.connection.enabled", json!(false)),
        ("extensions.update.enabled", json!(false)),
        ("network.captive-portal-service.enabled", json!(false)),
        ("network.connectivity-service.enabled", json!(false)),
        // These stop whatever has no switch. `localhost` needs no lookup.
        ("network.dns.disabled", json!(true)),
        ("network.proxy.type", json!(0)),
        ("network.trr.mode", json!(5)),
    ];
    preferences.map(|(name, value)| format!("user_pref(\"{name}\", {value});\n")).concat()
}
