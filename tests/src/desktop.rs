//! A display without a screen, and its keyboard.
//!
//! A browser's driver waits while a page loads, so its keys never fall between two pages. Those of this keyboard do.

use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use crate::bell::Bell;
use crate::launch::Outcome;
use crate::process::Process;

/// The programs of Debian's packages `xvfb` and `xdotool`.
const DISPLAY_SERVER: &str = "Xvfb";
const KEYBOARD: &str = "xdotool";

/// The longest start of a display.
const START: Duration = Duration::from_secs(30);

/// A display. It ends when this is dropped.
#[derive(Debug)]
pub struct Desktop {
    name: String,
    _server: Process,
}

impl Desktop {
    /// Starts a display. Returns `None` where its programs are not installed, and says so.
    ///
    /// # Panics
    ///
    /// It does not start, or it is missing and `MESH_REQUIRE_TOOLS=1` asks that nothing be skipped.
    pub fn start() -> Option<Self> {
        if !is_installed(DISPLAY_SERVER, "xvfb") || !is_installed(KEYBOARD, "xdotool") {
            return None;
        }
        let bell = Arc::<Bell>::default();
        let mut command = Command::new(DISPLAY_SERVER);
        // It prints a free number. With only an abstract socket, it leaves no file behind when it is killed.
        command.args(["-displayfd", "1", "-nolisten", "tcp", "-nolisten", "unix", "-screen", "0", "2000x1400x24"]);
        let server = Process::start(DISPLAY_SERVER, &mut command, bell.clone(), |_| ());
        let number = bell.wait(START, || server.stdout().pop());
        let number = number.unwrap_or_else(|| panic!("{DISPLAY_SERVER} does not start within {START:?}"));
        Some(Self { name: format!(":{number}"), _server: server })
    }

    /// Makes a program open its windows here.
    pub fn host(&self, command: &mut Command) {
        command.env("DISPLAY", &self.name).env("GDK_BACKEND", "x11");
    }

    /// Gives the keyboard to the window under a point, by a click there.
    pub fn click(&self, x: u32, y: u32) {
        self.run(&["mousemove", &x.to_string(), &y.to_string(), "click", "1"]);
    }

    /// Types a text, with a pause after each key. A line break is the key Enter.
    pub fn types(&self, text: &str, pause: Duration) {
        self.run(&["type", "--delay", &pause.as_millis().to_string(), &text.replace('\n', "\r")]);
    }

    fn run(&self, arguments: &[&str]) {
        let mut command = Command::new(KEYBOARD);
        self.host(command.args(arguments));
        Outcome::of(KEYBOARD, &mut command).expect_success("the keyboard");
    }
}

/// Returns true if a program is installed. Otherwise it says that the test is skipped.
pub(crate) fn is_installed(program: &str, packages: &str) -> bool {
    let is_there = Command::new(program).arg("--help").output().is_ok();
    if !is_there {
        testkit::skip(format!("{program} is missing (apt-get install {packages})"));
    }
    is_there
}
