//! The diagnostics on stderr, through `tracing`. `RUST_LOG` sets their level, or else `-v`.
//!
//! This file sets up the subscriber, and adapts each line to its reader. On a terminal, a write to stderr would tear
//! the line that the person is typing, so it goes above the prompt instead, and without `-v` looks like a notice of the
//! chat. systemd's journal adds the time itself, and gets a prefix with the priority.
//!
//! [`tell()`] sends a plain sentence the same way, whatever the level.

use std::borrow::Cow;
use std::io::{self, IsTerminal as _, Write};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};

use chat::markup::without_colours;
use tracing::{Level, Metadata};
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _};

use crate::logs;
use crate::stdio::journal::{self, Priority};
use crate::stdio::stderr;
use crate::stdio::stdout::Output;

/// The target of the few lines that tell what a member without a console is doing: that it has joined, who leads, and
/// that its job starts. They show by default, because such a member has no other way to say so.
pub(crate) const PROGRESS: &str = "node::progress";

/// The output for diagnostics while a person types on the terminal that stderr is.
static ABOVE_THE_PROMPT: OnceLock<Output> = OnceLock::new();

/// True if somebody has asked for diagnostics, by `-v` or `RUST_LOG`.
static IS_VERBOSE: AtomicBool = AtomicBool::new(false);

/// Starts tracing. The program calls this once, before the first diagnostic.
pub(crate) fn start(verbosity: u8, colours: bool) {
    stderr::start();
    IS_VERBOSE.store(verbosity > 0 || std::env::var_os(EnvFilter::DEFAULT_ENV).is_some(), Ordering::Relaxed);
    let mut filter = EnvFilter::try_from_default_env().unwrap_or_else(|_| EnvFilter::new(directives(verbosity)));
    // The line editor would report every key.
    if let Ok(directive) = "rustyline=off".parse() {
        filter = filter.add_directive(directive);
    }
    let lines = tracing_subscriber::fmt::layer()
        .with_writer(Lines)
        .with_target(!*journal::IS_STDERR)
        .with_ansi(colours && io::stderr().is_terminal())
        // The alternative is `eprintln!`, which panics when stderr is closed.
        .log_internal_errors(false)
        .with_filter(filter);
    tracing_subscriber::registry().with(lines).with(logs::layer()).init();
}

/// Returns what is visible with so many `-v`, in the syntax of `RUST_LOG`.
fn directives(verbosity: u8) -> String {
    match verbosity {
        0 => format!("warn,{PROGRESS}=info"),
        1 => "info".into(),
        _ => "debug".into(),
    }
}

/// Shows diagnostics above the line being typed from now on. On a terminal, stderr would tear that line.
pub(crate) fn show_through(output: &Output) {
    if io::stderr().is_terminal() {
        let _ = ABOVE_THE_PROMPT.set(output.clone());
    }
}

/// Shows one line to the person who started the program: above the line being typed, or on stderr.
pub(crate) fn tell(line: &str) {
    if !ABOVE_THE_PROMPT.get().is_some_and(|output| output.line(line)) {
        stderr::write(line);
    }
}

/// Makes a [`Line`] for each diagnostic.
struct Lines;

impl MakeWriter<'_> for Lines {
    type Writer = Line;

    fn make_writer(&self) -> Line {
        Line(Priority::Info)
    }

    fn make_writer_for(&self, diagnostic: &Metadata<'_>) -> Line {
        Line(match *diagnostic.level() {
            Level::ERROR => Priority::Error,
            Level::WARN => Priority::Warning,
            Level::INFO => Priority::Info,
            _ => Priority::Debug,
        })
    }
}

/// A writer that takes one formatted diagnostic: its time, its level and the rest.
struct Line(Priority);

impl Write for Line {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let text = String::from_utf8_lossy(bytes);
        let is_warning = matches!(self.0, Priority::Error | Priority::Warning);
        if let Some(text) = if is_warning { stderr::once(&text).map(Cow::Owned) } else { Some(text) } {
            let text = text.trim_end_matches('\n');
            if ABOVE_THE_PROMPT.get().is_some() && !IS_VERBOSE.load(Ordering::Relaxed) {
                // Somebody who chats gets a warning as a notice, without its time in UTC, its level and its module.
                tell(&format!("**{}**", skip_words(&without_colours(text), 3)));
            } else if *journal::IS_STDERR {
                tell(&self.0.mark(skip_words(text, 2)));
            } else {
                tell(&self.0.mark(text));
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

fn skip_words(mut text: &str, count: usize) -> &str {
    for _ in 0..count {
        text = text.trim_start().split_once(' ').map_or("", |(_, rest)| rest);
    }
    text
}
