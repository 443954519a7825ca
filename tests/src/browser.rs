//! A real browser without a window, driven over WebDriver: <https://www.w3.org/TR/webdriver2/>.

use std::process::Command;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::bell::{Bell, PATIENCE};
use crate::http::{attempt, exchange};
use crate::ports;
use crate::process::Process;

/// The programs of Debian's packages `chromium` and `chromium-driver`.
const DRIVER: &str = "chromedriver";

/// The longest start of a driver.
const START: Duration = Duration::from_secs(30);

/// Held while a browser starts.
static STARTING: Mutex<()> = Mutex::new(());

/// The time between looks at a page, which reports nothing by itself.
const POLL: Duration = Duration::from_millis(20);

/// Chromium would otherwise spend most of its start on rendering its own toolbar and popups, which no test sees.
const NO_PRELOADING: &str = "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,\
                             InitialWebUI,WebUIReloadButton,PreloadTopChromeWebUI,SpareRendererForSitePerProcess";

/// A browser with one page. It ends when this is dropped.
#[derive(Debug)]
pub struct Browser {
    port: u16,
    session: String,
    _driver: Process,
}

impl Browser {
    /// Opens a page in a window of this size. Returns `None` where no browser is installed, and says so.
    ///
    /// # Panics
    ///
    /// The browser does not start, or it is missing and `MESH_REQUIRE_TOOLS=1` asks that nothing be skipped.
    pub fn open(url: &str, (width, height): (u32, u32)) -> Option<Self> {
        if Command::new(DRIVER).arg("--version").output().is_err() {
            testkit::skip(format!("{DRIVER} is missing (apt-get install chromium chromium-driver)"));
            return None;
        }
        // Several that start at once, and read hundreds of megabytes for the first time, would each take very long.
        let _alone = STARTING.lock().unwrap_or_else(PoisonError::into_inner);
        let bell = Arc::<Bell>::default();
        // With port 0, the driver takes a free port of IPv6, and exits if a connection has that number in IPv4.
        let port = ports::free();
        let driver = Process::start(DRIVER, Command::new(DRIVER).arg(format!("--port={port}")), bell.clone(), |_| ());
        let look = || driver.stdout().into_iter().find(|line| line.contains("started successfully on port"));
        bell.wait(START, look).unwrap_or_else(|| panic!("{DRIVER} does not start within {START:?}"));
        let size = format!("--window-size={width},{height}");
        // Tests often run as root, where the browser has no sandbox.
        let arguments =
            ["--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", NO_PRELOADING, &size];
        let options = json!({"args": arguments});
        let wanted =
            json!({"capabilities": {"alwaysMatch": {"acceptInsecureCerts": true, "goog:chromeOptions": options}}});
        let mut browser = Self { port, session: String::new(), _driver: driver };
        let session = browser.command("POST", "/session", &wanted);
        session["sessionId"].as_str().expect("a session has an id").clone_into(&mut browser.session);
        browser.resize((width, height));
        browser.act("/url", &json!({"url": url}));
        Some(browser)
    }

    /// Gives the page another size.
    pub fn resize(&self, (width, height): (u32, u32)) {
        // The window of a browser is never as narrow as a phone, but its page may be.
        let screen = json!({"width": width, "height": height, "deviceScaleFactor": 1, "mobile": width < 600});
        self.develop("Emulation.setDeviceMetricsOverride", &screen);
    }

    /// Runs a script in the page, and returns what it returns.
    pub fn run(&self, script: &str) -> Value {
        self.act("/execute/sync", &json!({"script": script, "args": []}))
    }

    /// Waits until an expression is true in the page.
    ///
    /// # Panics
    ///
    /// It is not within [`PATIENCE`].
    pub fn until(&self, expression: &str) {
        let began = Instant::now();
        while self.run(&format!("return Boolean({expression})")) != true {
            if began.elapsed() > PATIENCE {
                panic!("not so in the page: {expression}\n{}", self.run("return document.body.innerText"));
            }
            thread::sleep(POLL);
        }
    }

    /// Waits until an expression is true, while the page may be replaced by another.
    pub fn until_anywhere(&self, expression: &str) {
        let script = json!({"script": format!("return Boolean({expression})"), "args": []});
        let path = format!("/session/{}/execute/sync", self.session);
        let began = Instant::now();
        // A script fails if its page goes away meanwhile.
        while self.request("POST", &path, &script).1 != true && began.elapsed() < PATIENCE {
            thread::sleep(POLL);
        }
        self.until(expression);
    }

    /// Opens a page in another tab, and switches to it.
    pub fn new_tab(&self, url: &str) {
        self.switch_to(&self.act("/window/new", &json!({"type": "tab"}))["handle"]);
        self.act("/url", &json!({"url": url}));
    }

    /// Returns the handle of the tab in use.
    pub fn tab(&self) -> Value {
        self.command("GET", &format!("/session/{}/window", self.session), &json!({}))
    }

    /// Switches to the tab with a handle.
    pub fn switch_to(&self, tab: &Value) {
        self.act("/window", &json!({"handle": tab}));
    }

    /// Waits until the page shows a text.
    pub fn shows(&self, text: &str) {
        self.until(&format!("document.body.innerText.includes({})", json!(text)));
    }

    /// Types into the element that a selector finds, key by key.
    ///
    /// # Panics
    ///
    /// There is no such element, or it cannot be typed into.
    pub fn types(&self, selector: &str, text: &str) {
        let found = self.act("/element", &json!({"using": "css selector", "value": selector}));
        let element = found.as_object().and_then(|found| found.values().next()?.as_str());
        let element = element.unwrap_or_else(|| panic!("there is no {selector}: {found}"));
        self.act(&format!("/element/{element}/value"), &json!({"text": text}));
    }

    /// Presses a key of the keyboard, wherever the focus is. See the table of keys in the standard.
    pub fn press(&self, key: char) {
        let keys = json!([{"type": "keyDown", "value": key}, {"type": "keyUp", "value": key}]);
        self.act("/actions", &json!({"actions": [{"type": "key", "id": "keyboard", "actions": keys}]}));
    }

    /// Gives a command of the browser's own protocol for developers.
    pub fn develop(&self, command: &str, parameters: &Value) -> Value {
        self.act("/goog/cdp/execute", &json!({"cmd": command, "params": parameters}))
    }

    fn act(&self, path: &str, body: &Value) -> Value {
        self.command("POST", &format!("/session/{}{path}", self.session), body)
    }

    fn command(&self, method: &str, path: &str, body: &Value) -> Value {
        let (status, value) = self.request(method, path, body);
        assert_eq!(status, 200, "{path}: {}", value["message"]);
        value
    }

    fn request(&self, method: &str, path: &str, body: &Value) -> (u16, Value) {
        let body = body.to_string();
        let head = format!("{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n");
        let request = format!("{head}Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}", body.len());
        let answer = exchange(self.port, request.as_bytes());
        let reply: Value = serde_json::from_str(&answer.body).unwrap_or_default();
        (answer.status, reply["value"].clone())
    }
}

impl Drop for Browser {
    /// The driver ends the browser with its session, and not when it is killed.
    fn drop(&mut self) {
        let request =
            format!("DELETE /session/{} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n", self.session);
        // A test that fails already must not fail here.
        let _ = attempt(self.port, request.as_bytes());
    }
}
