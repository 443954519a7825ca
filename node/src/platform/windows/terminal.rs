//! Stdin and stdout, and the console behind them.
//!
//! The chat needs the window's size to wrap its lines, and must hide an invitation while it is pasted. This file does
//! that with the Windows console. It mirrors `unix/terminal.rs`, so the functions that only a Unix terminal needs are
//! here too, and do nothing.

use std::io::{self, Read as _, Write as _};

use winapi_util::{HandleRef, console};

const ENABLE_ECHO_INPUT: u32 = 0x0004;

/// The input mode of the console at some moment.
pub(crate) struct Settings(u32);

impl Settings {
    /// Returns the present mode, or `None` without a console.
    pub(crate) fn save() -> Option<Self> {
        console::mode(HandleRef::stdin()).ok().map(Self)
    }

    pub(crate) fn restore(&self) {
        // The console may be gone, which is no reason to fail.
        let _ = console::set_mode(HandleRef::stdin(), self.0);
    }
}

/// A console that does not show typed text, until this value is dropped.
pub(crate) struct Hidden(Settings);

impl Hidden {
    /// Hides what a person types. Returns `None` without a console.
    pub(crate) fn start() -> Option<Self> {
        let before = Settings::save()?;
        Settings(before.0 & !ENABLE_ECHO_INPUT).restore();
        Some(Self(before))
    }
}

impl Drop for Hidden {
    fn drop(&mut self) {
        self.0.restore();
    }
}

/// Writes to stdout at once. The standard library converts the text for a console.
pub(crate) fn write(bytes: &[u8]) -> io::Result<()> {
    let mut stdout = io::stdout().lock();
    stdout.write_all(bytes).and_then(|()| stdout.flush())
}

/// Only the next write shows that the reader has gone.
pub(crate) fn wait_until_output_closes() -> bool {
    false
}

pub(crate) fn columns() -> Option<u16> {
    console::screen_buffer_info(HandleRef::stdout()).ok()?.size().0.try_into().ok()
}

/// The buffer includes the scrollback, so this measures its window.
pub(crate) fn rows() -> Option<u16> {
    let window = console::screen_buffer_info(HandleRef::stdout()).ok()?.window_rect();
    (window.bottom - window.top + 1).try_into().ok()
}

/// Reads one byte of stdin, whose buffer later readers share. Returns `None` at the end.
pub(crate) fn read_byte() -> io::Result<Option<u8>> {
    io::stdin().lock().bytes().next().transpose()
}

/// The editor gets keys and resizes as events, so it needs no signals.
pub(crate) fn prepare_for_editor() -> io::Result<()> {
    Ok(())
}

pub(crate) fn receive_resizes() {}

/// The console delivers UTF-16, so no paste breaks off at a byte that is not UTF-8.
pub(crate) fn discard_rest_of_paste() {}

pub(crate) fn has_more_input() -> bool {
    false
}
