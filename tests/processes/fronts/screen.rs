//! A terminal of 80 by 24 that knows what it shows, for tests of what a person would see.

use std::thread;
use std::time::{Duration, Instant};

use mesh_tests::{Launch, PATIENCE, program};
use rexpect::process::signal::Signal;
use rexpect::session::PtySession;

use super::terminal::session;

/// How long a screen must stay the same to count as still. The console's own pauses before a notice are shorter.
const STILL: Duration = Duration::from_millis(2500);

const LOOK_INTERVAL: Duration = Duration::from_millis(20);

pub(crate) struct Screen {
    session: PtySession,
    emulator: vt100::Parser,
}

impl Screen {
    /// Starts a member, and waits for its prompt. Its output must be ASCII, because the session reads single bytes.
    pub(crate) fn open(launch: &Launch) -> Self {
        let member = launch.command();
        let mut command = program::clean("sh");
        command.args(["-c", "stty columns 80 rows 24; exec \"$@\"", "sh"]).arg(member.get_program());
        command.args(member.get_args()).envs(member.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let mut screen = Self { session: session(command), emulator: vt100::Parser::new(24, 80, 0) };
        screen.until_shows(&format!("{}>", launch.name()));
        screen
    }

    /// Returns the rows that are visible now.
    pub(crate) fn text(&mut self) -> String {
        while let Some(character) = self.session.try_read() {
            self.emulator.process(character.to_string().as_bytes());
        }
        self.emulator.screen().contents()
    }

    /// Waits until the screen is as wanted, and returns its text.
    #[track_caller]
    pub(crate) fn until(&mut self, what: &str, mut is_so: impl FnMut(&str) -> bool) -> String {
        let deadline = Instant::now() + PATIENCE;
        loop {
            let text = self.text();
            if is_so(&text) {
                return text;
            }
            assert!(Instant::now() < deadline, "waited in vain until {what}:\n{text}");
            thread::sleep(LOOK_INTERVAL);
        }
    }

    #[track_caller]
    pub(crate) fn until_shows(&mut self, text: &str) -> String {
        self.until(&format!("the screen shows {text:?}"), |screen| screen.contains(text))
    }

    /// Waits until the screen has not changed for a while, as a person does before they read it. Returns its text.
    pub(crate) fn until_still(&mut self) -> String {
        let mut last = String::new();
        let mut changed_at = Instant::now();
        self.until("the screen is still", |text| {
            if text != last {
                last = text.into();
                changed_at = Instant::now();
            }
            changed_at.elapsed() > STILL
        })
    }

    pub(crate) fn press(&mut self, keys: &str) {
        self.session.send(keys).expect("the terminal is open");
        self.session.flush().expect("the terminal is open");
    }

    pub(crate) fn enter(&mut self, line: &str) {
        self.press(&format!("{line}\r"));
    }

    pub(crate) fn signal(&mut self, signal: Signal) {
        self.session.process.signal(signal).expect("the member runs");
    }

    /// Ends the member without a key, as when its window is closed or its battery dies.
    pub(crate) fn end(mut self, signal: Signal) {
        self.session.process.kill(signal).expect("the member runs");
    }

    pub(crate) fn leave(mut self) {
        self.enter("/exit");
        self.session.exp_eof().expect("the program ends");
    }
}
