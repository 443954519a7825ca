//! A real browser, out of sight and driven over WebDriver: <https://www.w3.org/TR/webdriver2/>.

use std::net::{Ipv4Addr, TcpStream};
use std::path::Path;
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::desktop::{Desktop, is_installed};
use crate::http::{attempt, exchange};
use crate::ports;
use crate::process::Process;

/// The programs of Debian's packages `chromium-driver` and `webkit2gtk-driver`.
const CHROMIUM_DRIVER: &str = "chromedriver";
const WEBKIT_DRIVER: &str = "WebKitWebDriver";

/// The GTK browser's toolbar keeps its window wider than a phone, so the page is magnified by this factor.
const WEBKIT_SCALE: f64 = 1.5;

/// The longest start of a driver.
const START: Duration = Duration::from_secs(30);

/// Held while a browser starts. Several that start at once, and read hundreds of megabytes for the first time, would
/// each take very long.
static STARTING: Mutex<()> = Mutex::new(());

/// The longest wait for a page. Four browsers and their unoptimised members share two cores, so a step that takes two
/// seconds alone can take over ten. It stays below the half minute after which the page asks again by itself.
pub(crate) const PATIENCE: Duration = Duration::from_secs(25);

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
    /// Opens a page of this size in Chromium. Returns `None` where that is not installed, and says so.
    ///
    /// # Panics
    ///
    /// The browser does not start, or it is missing and `MESH_REQUIRE_TOOLS=1` asks that nothing be skipped.
    pub fn open(url: &str, (width, height): (u32, u32)) -> Option<Self> {
        if !is_installed(CHROMIUM_DRIVER, "chromium chromium-driver") {
            return None;
        }
        let _alone = STARTING.lock().unwrap_or_else(PoisonError::into_inner);
        let size = format!("--window-size={width},{height}");
        // Tests often run as root, where the browser has no sandbox.
        let arguments =
            ["--headless=new", "--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", NO_PRELOADING, &size];
        let capabilities = json!({"acceptInsecureCerts": true, "goog:chromeOptions": {"args": arguments}});
        let browser = Self::start(&mut Command::new(CHROMIUM_DRIVER), &capabilities);
        browser.resize((width, height));
        browser.act("/url", &json!({"url": url}));
        Some(browser)
    }

    /// Opens a page in a window of Chromium, as a person's browser would.
    ///
    /// # Panics
    ///
    /// See [`Browser::open`], which also says when this returns `None`.
    pub fn open_on(url: &str, desktop: &Desktop) -> Option<Self> {
        if !is_installed(CHROMIUM_DRIVER, "chromium chromium-driver") {
            return None;
        }
        let _alone = STARTING.lock().unwrap_or_else(PoisonError::into_inner);
        let arguments = ["--no-sandbox", "--disable-dev-shm-usage", "--disable-gpu", NO_PRELOADING];
        // The driver would otherwise let keys reach a page that is not painted yet.
        let options = json!({"args": arguments, "excludeSwitches": ["allow-pre-commit-input"]});
        let mut driver = Command::new(CHROMIUM_DRIVER);
        desktop.host(&mut driver);
        let browser = Self::start(&mut driver, &json!({"goog:chromeOptions": options}));
        browser.act("/url", &json!({"url": url}));
        Some(browser)
    }

    /// Opens a page in the GTK port of Safari's engine, which needs a window. Its caches go to an empty directory.
    ///
    /// # Panics
    ///
    /// See [`Browser::open`], which also says when this returns `None`.
    pub fn open_webkit(url: &str, (width, height): (u32, u32), home: &Path, desktop: &Desktop) -> Option<Self> {
        if !is_installed(WEBKIT_DRIVER, "webkit2gtk-driver") {
            return None;
        }
        let _alone = STARTING.lock().unwrap_or_else(PoisonError::into_inner);
        let mut driver = Command::new(WEBKIT_DRIVER);
        desktop.host(&mut driver);
        driver.env("HOME", home).env("GDK_DPI_SCALE", WEBKIT_SCALE.to_string());
        let browser = Self::start(&mut driver, &json!({"acceptInsecureCerts": true}));
        let [width, height] = [width, height].map(|length| (f64::from(length) * WEBKIT_SCALE).round());
        browser.act("/window/rect", &json!({"width": width, "height": height}));
        browser.act("/url", &json!({"url": url}));
        Some(browser)
    }

    /// Starts a driver, and through it a browser.
    fn start(command: &mut Command, capabilities: &Value) -> Self {
        let name = command.get_program().to_string_lossy().into_owned();
        // With port 0, Chromium's driver takes a free port of IPv6, and exits if a connection has that number in IPv4.
        let port = ports::free();
        let driver = Process::spawn(&name, command.arg(format!("--port={port}")));
        let began = Instant::now();
        // Not every driver says when it is ready.
        while TcpStream::connect((Ipv4Addr::LOCALHOST, port)).is_err() {
            assert!(began.elapsed() < START, "{name} does not start within {START:?}");
            thread::sleep(POLL);
        }
        let mut browser = Self { port, session: String::new(), _driver: driver };
        let session = browser.command("POST", "/session", &json!({"capabilities": {"alwaysMatch": capabilities}}));
        session["sessionId"].as_str().expect("a session has an id").clone_into(&mut browser.session);
        browser
    }

    /// Gives the page another size, in Chromium.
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
    /// It is not within 25 s.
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

    /// Closes the tab in use, and only then opens a page in a new one.
    pub fn replace_tab(&self, url: &str) {
        let next = self.act("/window/new", &json!({"type": "tab"}));
        self.command("DELETE", &format!("/session/{}/window", self.session), &json!({}));
        self.switch_to(&next["handle"]);
        self.act("/url", &json!({"url": url}));
    }

    /// Loads the page again.
    pub fn reload(&self) {
        self.act("/refresh", &json!({}));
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

    /// Moves the mouse to the middle of the element that a selector finds, and clicks whatever is there. For Chromium.
    pub fn click(&self, selector: &str) {
        let [x, y] = self.middle_of(selector);
        self.develop("Input.dispatchMouseEvent", &json!({"type": "mouseMoved", "x": x, "y": y}));
        for kind in ["mousePressed", "mouseReleased"] {
            let press = json!({"type": kind, "x": x, "y": y, "button": "left", "clickCount": 1});
            self.develop("Input.dispatchMouseEvent", &press);
        }
    }

    /// Does the same with a finger.
    pub fn tap(&self, selector: &str) {
        let [x, y] = self.middle_of(selector);
        self.develop("Emulation.setTouchEmulationEnabled", &json!({"enabled": true}));
        self.develop("Input.dispatchTouchEvent", &json!({"type": "touchStart", "touchPoints": [{"x": x, "y": y}]}));
        self.develop("Input.dispatchTouchEvent", &json!({"type": "touchEnd", "touchPoints": []}));
    }

    /// Returns the middle of an element's first row.
    fn middle_of(&self, selector: &str) -> [f64; 2] {
        let element = format!("document.querySelector({})", json!(selector));
        self.until(&format!("{element}?.checkVisibility({{visibilityProperty: true}})"));
        let middle = self.run(&format!(
            "{element}.scrollIntoView({{block: 'nearest'}});
             const [{{x, y, width, height}}] = {element}.getClientRects();
             return [x + width / 2, y + height / 2]"
        ));
        serde_json::from_value(middle).expect("they are two numbers")
    }

    /// Gives a command of Chromium's own protocol for developers.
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
