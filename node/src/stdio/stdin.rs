//! The lines of stdin. A thread of its own reads them, since reading blocks.
//!
//! The member's event loop must go on while it waits for input, so it gets each line as an [`Input`] from a bounded
//! channel. If a script writes faster than the member acts, the thread waits, and with it the script.
//!
//! A line that is too long or is not UTF-8 is reported as such and skipped, and the following lines still count. Input
//! in UTF-16 is recognised by its start, and converted.

use std::io::{self, BufRead, BufReader, Read};
use std::thread;
use std::time::Duration;

use folkmoot::internal::charset::{Decoder, DecoderResult, utf16_of};
use folkmoot::internal::input::BOM;
use futures::SinkExt as _;
use futures::channel::mpsc;
use transport::runtime::spawn_thread;

const LOG_TARGET: &str = "node::cli::stdio::stdin";

/// The longest line that the reader keeps, in bytes: 16 times the longest text, since JSON may escape every character.
pub(crate) const MAX_LINE_BYTES: usize = 1 << 20;

/// The most lines that may wait for the session. Then the reader waits. Each has at most [`MAX_LINE_BYTES`].
pub(crate) const MAX_LINES_WAITING: usize = 32;

/// The pause before another read of a stdin that somebody made non-blocking.
const RETRY: Duration = Duration::from_millis(10);

/// A piece of input.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Input {
    /// A line, without its end.
    Line(String),
    /// A line longer than [`MAX_LINE_BYTES`], without its text.
    TooLong,
    /// A line that is not UTF-8, without its text.
    NotUtf8,
    /// The end of the input.
    End,
    /// Ctrl-C, typed at a prompt.
    Interrupted,
}

/// Starts to read stdin until its end.
pub(crate) fn lines() -> io::Result<mpsc::Receiver<Input>> {
    let (lines, received) = mpsc::channel(MAX_LINES_WAITING);
    spawn_thread("stdin", move || forward(in_utf8(io::stdin().lock()), lines))?;
    Ok(received)
}

fn in_utf8(mut reader: impl BufRead + 'static) -> Box<dyn BufRead> {
    let start = reader.fill_buf();
    // A terminal reports the end of input only once.
    if matches!(start, Ok([])) {
        return Box::new(io::empty());
    }
    match start.ok().and_then(utf16_of) {
        Some(encoding) => Box::new(BufReader::new(Transcoder { reader, decoder: encoding.new_decoder() })),
        None => Box::new(reader),
    }
}

/// Reads UTF-16 as UTF-8. It passes on what has arrived, so that no line waits for the next.
struct Transcoder<R> {
    reader: R,
    decoder: Decoder,
}

impl<R: BufRead> Read for Transcoder<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        loop {
            let chunk = self.reader.fill_buf()?;
            if chunk.is_empty() {
                return Ok(0);
            }
            let (result, read, written) = self.decoder.decode_to_utf8_without_replacement(chunk, into, false);
            self.reader.consume(read);
            if let DecoderResult::Malformed(..) = result {
                return Err(io::Error::other("it is not valid UTF-16"));
            }
            // A chunk may end within a character.
            if written > 0 {
                return Ok(written);
            }
        }
    }
}

/// Forwards line by line until the end, or until the receiver is gone.
fn forward(mut reader: impl BufRead, mut lines: mpsc::Sender<Input>) {
    let mut is_first = true;
    loop {
        let input = next(&mut reader);
        let input = if std::mem::take(&mut is_first) { without_mark(input) } else { input };
        let last = input == Input::End;
        if transport::runtime::block_on(lines.send(input)).is_err() || last {
            return;
        }
    }
}

/// Removes the byte order mark that some editors put before the first line of a file.
fn without_mark(input: Input) -> Input {
    match input {
        Input::Line(line) => Input::Line(line.strip_prefix(BOM).map(ToOwned::to_owned).unwrap_or(line)),
        input => input,
    }
}

/// Reads the next line. An error of the operating system counts as the end of the input.
fn next(reader: &mut impl BufRead) -> Input {
    let mut line = Partial::default();
    loop {
        let chunk = match reader.fill_buf() {
            Ok(chunk) => chunk,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                thread::sleep(RETRY);
                continue;
            }
            Err(error) => {
                tracing::warn!(target: LOG_TARGET, %error, "cannot read stdin: the input ends here");
                return Input::End;
            }
        };
        let (taken, input) = line.take(chunk);
        reader.consume(taken);
        if let Some(input) = input {
            return input;
        }
    }
}

/// A line that arrives in parts.
#[derive(Debug, Default)]
pub(crate) struct Partial {
    bytes: Vec<u8>,
    /// The length so far, which may exceed [`MAX_LINE_BYTES`]. The bytes do not.
    length: usize,
}

impl Partial {
    /// Takes the next part from a chunk of input. An empty chunk is the end of the input. Returns the number of used
    /// bytes, and the line once it is whole.
    pub(crate) fn take(&mut self, chunk: &[u8]) -> (usize, Option<Input>) {
        if chunk.is_empty() {
            return (0, Some(if self.length == 0 { Input::End } else { self.finish() }));
        }
        let end = chunk.iter().position(|byte| *byte == b'\n');
        let part = &chunk[..end.unwrap_or(chunk.len())];
        self.length += part.len();
        if self.length <= MAX_LINE_BYTES {
            self.bytes.extend_from_slice(part);
        }
        (part.len() + usize::from(end.is_some()), end.map(|_| self.finish()))
    }

    /// Returns the line, and begins the next one. A carriage return before its end belongs to the end.
    fn finish(&mut self) -> Input {
        let Self { mut bytes, length } = std::mem::take(self);
        if length > MAX_LINE_BYTES {
            return Input::TooLong;
        }
        if bytes.last() == Some(&b'\r') {
            bytes.pop();
        }
        String::from_utf8(bytes).map_or(Input::NotUtf8, Input::Line)
    }
}

#[cfg(test)]
mod tests {
    use std::io::BufReader;

    use super::*;

    /// Reads everything from `bytes`, `chunk` bytes at a time.
    fn read(bytes: &[u8], chunk: usize) -> Vec<Input> {
        let mut reader = BufReader::with_capacity(chunk, bytes);
        let mut inputs = Vec::new();
        while inputs.last() != Some(&Input::End) {
            inputs.push(next(&mut reader));
        }
        inputs
    }

    fn line(text: &str) -> Input {
        Input::Line(text.into())
    }

    #[test]
    fn lines_end_with_a_newline_a_carriage_return_before_it_or_the_end_of_input() {
        for chunk in [1, 3, 100] {
            assert_eq!(read(b"a\r\n\nb\rc\nd", chunk), [line("a"), line(""), line("b\rc"), line("d"), Input::End]);
        }
        assert_eq!(read(b"", 8), [Input::End]);
    }

    #[test]
    fn a_byte_order_mark_before_the_first_line_is_not_part_of_it() {
        let (lines, mut received) = mpsc::channel(9);
        forward(&b"\xef\xbb\xbf{}\n\xef\xbb\xbfx"[..], lines);
        let came: Vec<_> = std::iter::from_fn(|| received.try_recv().ok()).collect();
        assert_eq!(came, [line("{}"), line("\u{feff}x"), Input::End]);
    }

    #[test]
    fn utf_16_is_read_wherever_its_chunks_end() {
        let bytes: Vec<u8> = "\u{feff}a 👋\r\nb".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for chunk in [2, 3, 100] {
            let mut reader = in_utf8(BufReader::with_capacity(chunk, io::Cursor::new(bytes.clone())));
            assert_eq!([(); 3].map(|()| next(&mut reader)), [line("a 👋"), line("b"), Input::End]);
        }
    }

    #[test]
    fn a_line_that_is_not_utf_8_is_skipped_alone() {
        assert_eq!(read(b"\xff\xfe\nok\n", 2), [Input::NotUtf8, line("ok"), Input::End]);
    }

    #[test]
    fn a_line_beyond_the_bound_is_skipped_alone_and_not_kept() {
        let long = vec![b'x'; MAX_LINE_BYTES];
        let mut bytes = long.clone();
        bytes.extend_from_slice(b"\n");
        bytes.extend_from_slice(&long);
        bytes.extend_from_slice(b"y\nok\n");
        let inputs = read(&bytes, 8192);
        assert!(matches!(&inputs[0], Input::Line(text) if text.len() == MAX_LINE_BYTES));
        assert_eq!(inputs[1..], [Input::TooLong, line("ok"), Input::End]);
    }
}
