//! The Unix calls for stdin, stdout and the terminal that the standard library and the line editor do not offer.
//!
//! They serve three purposes. The terminal must be left as it was found, even if the program ends while the editor
//! waits for a line ([`Settings`]). A pasted secret must not be shown, and the rest of a paste must not be taken for
//! typed commands ([`Hidden`], [`discard_rest_of_paste()`]). And stdout must work whatever it is: writes go on if
//! another process has made it non-blocking, and a closed pipe is noticed without a write.

use std::io;
use std::os::fd::AsFd;

use nix::sys::signal::{SIGINT, SIGWINCH, SigSet};
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::fs::{FileType, fstat};
use rustix::io::Errno;
use rustix::stdio::{stdin, stdout};
use rustix::termios::{
    LocalModes, OptionalActions, QueueSelector, Termios, tcflush, tcgetattr, tcgetwinsize, tcsetattr,
};

/// The sequence that ends bracketed paste, which the editor turns on.
const BRACKETED_PASTE_OFF: &[u8] = b"\x1b[?2004l\n";

/// The silence after which a paste counts as over.
const PASTE_PAUSE: Timespec = Timespec { tv_sec: 0, tv_nsec: 500_000_000 };

/// The settings of the terminal at some moment.
pub(crate) struct Settings(Termios);

impl Settings {
    /// Returns the present settings, or `None` without a terminal.
    pub(crate) fn save() -> Option<Self> {
        tcgetattr(stdin()).ok().map(Self)
    }

    /// Undoes what a line editor or a [`Hidden`] has changed since.
    pub(crate) fn restore(&self) {
        let Some(now) = tcgetattr(stdin()).ok().filter(|now| now.local_modes != self.0.local_modes) else { return };
        // The terminal may be gone, which is no reason to fail.
        let _ = tcsetattr(stdin(), OptionalActions::Now, &self.0);
        if !now.local_modes.contains(LocalModes::ICANON) {
            end_bracketed_paste();
        }
    }
}

/// A terminal that does not show typed text, until this value is dropped.
pub(crate) struct Hidden(Termios);

impl Hidden {
    /// Hides what a person types. Returns `None` without a terminal.
    pub(crate) fn start() -> Option<Self> {
        let before = tcgetattr(stdin()).ok()?;
        let mut settings = before.clone();
        settings.local_modes.remove(LocalModes::ECHO);
        // The cursor still moves to the next line at the end.
        settings.local_modes.insert(LocalModes::ECHONL);
        tcsetattr(stdin(), OptionalActions::Now, &settings).ok()?;
        Some(Self(before))
    }
}

impl Drop for Hidden {
    /// Restores the terminal. The rest of a paste is lost: a shell would take it for commands, and remember them.
    fn drop(&mut self) {
        let _ = tcsetattr(stdin(), OptionalActions::Flush, &self.0);
    }
}

/// Writes to stdout, without a buffer.
pub(crate) fn write(bytes: &[u8]) -> io::Result<()> {
    write_all(stdout(), bytes)
}

/// Waits until the reader of stdout has gone. Returns false if the system cannot report that.
pub(crate) fn wait_until_output_closes() -> bool {
    wait_until_closed(stdout())
}

pub(crate) fn columns() -> Option<u16> {
    tcgetwinsize(stdout()).ok().map(|size| size.ws_col)
}

pub(crate) fn rows() -> Option<u16> {
    tcgetwinsize(stdout()).ok().map(|size| size.ws_row)
}

/// Reads one byte of stdin, and leaves all others to later readers. Returns `None` at the end.
pub(crate) fn read_byte() -> io::Result<Option<u8>> {
    let mut byte = [0];
    loop {
        match rustix::io::read(stdin(), &mut byte) {
            Ok(read) => return Ok((read > 0).then_some(byte[0])),
            Err(Errno::INTR) => {}
            Err(Errno::AGAIN) => _ = poll(&mut [PollFd::new(&stdin(), PollFlags::IN)], None)?,
            Err(error) => return Err(error.into()),
        }
    }
}

/// Blocks SIGINT and SIGWINCH in this thread and in all that it starts, so it must run before the first of them.
///
/// The line editor installs its own handlers for both, but reacts only when they interrupt its own thread.
pub(crate) fn prepare_for_editor() -> io::Result<()> {
    Ok((SIGINT | SIGWINCH).thread_block()?)
}

/// Makes the calling thread the one that a resized terminal interrupts.
pub(crate) fn receive_resizes() {
    // Without the signal, the editor learns the width at its next prompt.
    let _ = SigSet::from(SIGWINCH).thread_unblock();
}

/// Returns true if more input follows at once, as it does within a paste.
pub(crate) fn has_more_input() -> bool {
    // Otherwise a terminal holds back a line that has not ended yet.
    let before = tcgetattr(stdin());
    if let Ok(mut settings) = before.clone() {
        settings.local_modes.remove(LocalModes::ICANON);
        let _ = tcsetattr(stdin(), OptionalActions::Now, &settings);
    }
    let has_more = poll(&mut [PollFd::new(&stdin(), PollFlags::IN)], Some(&PASTE_PAUSE)) != Ok(0);
    let _ = before.and_then(|before| tcsetattr(stdin(), OptionalActions::Now, &before));
    has_more
}

/// Drops input until it pauses. After an error within a paste, the editor would take the remaining lines for typed ones.
pub(crate) fn discard_rest_of_paste() {
    loop {
        let goes_on = poll(&mut [PollFd::new(&stdin(), PollFlags::IN)], Some(&PASTE_PAUSE)) != Ok(0);
        if tcflush(stdin(), QueueSelector::IFlush).is_err() || !goes_on {
            return;
        }
    }
}

/// Ends bracketed paste. A terminal that takes nothing must not keep this process alive.
fn end_bracketed_paste() {
    if poll(&mut [PollFd::new(&stdout(), PollFlags::OUT)], Some(&Timespec::default())) == Ok(1) {
        let _ = write_all(stdout(), BRACKETED_PASTE_OFF);
    }
}

/// Writes everything, even to a file that somebody made non-blocking.
fn write_all(file: impl AsFd, mut bytes: &[u8]) -> io::Result<()> {
    while !bytes.is_empty() {
        match rustix::io::write(&file, bytes) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => bytes = &bytes[written..],
            Err(Errno::INTR) => {}
            Err(Errno::AGAIN) => {
                poll(&mut [PollFd::new(&file, PollFlags::OUT)], None)?;
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// Waits until somebody closes the other end of a pipe or socket. Returns false if the system cannot report that.
fn wait_until_closed(file: impl AsFd) -> bool {
    // Linux reports the end without being asked, but macOS watches nothing unless it is asked for an event. There, `HUP`
    // on a socket would also mean that the other end has merely stopped writing, so only pipes ask for it.
    let is_pipe = fstat(&file).is_ok_and(|found| FileType::from_raw_mode(found.st_mode) == FileType::Fifo);
    let wanted = if is_pipe { PollFlags::HUP } else { PollFlags::empty() };
    loop {
        let mut watched = [PollFd::new(&file, wanted)];
        match poll(&mut watched, None) {
            Ok(_) => return watched[0].revents().intersects(PollFlags::ERR | PollFlags::HUP),
            Err(Errno::INTR) => {}
            Err(_) => return false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closed_pipe_is_noticed_without_a_write() {
        let (reader, writer) = io::pipe().unwrap();
        drop(reader);
        assert!(wait_until_closed(&writer));
    }
}
