//! Turns the bytes of files, pipes and requests into text (pure).
//!
//! A byte order mark decides the encoding, and otherwise the charset that a request declares. Without either, the
//! manual promises UTF-8 and one more encoding that Windows produces unasked:
//!
//! | source | also read without a declaration |
//! | --- | --- |
//! | a file or a pipe | UTF-16, as `cmd /U` writes it |
//! | a request | Windows-1252, as `curl` and PowerShell send it |

use std::borrow::Cow;

pub use encoding_rs::{Decoder, DecoderResult, Encoding, UTF_16LE};
use encoding_rs::{UTF_8, UTF_16BE, WINDOWS_1252};

/// The labels of ASCII. Libraries declare them by default, whatever the bytes are.
const ASCII_LABELS: [&str; 3] = ["us-ascii", "ascii", "ansi_x3.4-1968"];

/// Where bytes come from.
#[derive(Clone, Copy, Debug)]
pub enum Source {
    /// A file or a pipe.
    Local,
    /// A request, with the encoding that it declares.
    Request(Option<&'static Encoding>),
}

/// The result of [`decode`].
#[derive(Debug)]
pub struct Decoded<'a> {
    /// The text, without its byte order mark.
    pub text: Cow<'a, str>,
    /// True if some bytes were not valid, and have become U+FFFD.
    pub is_damaged: bool,
}

/// Turns bytes into text.
pub fn decode(bytes: &[u8], source: Source) -> Decoded<'_> {
    let encoding = match source {
        Source::Local => utf16_of(bytes).unwrap_or(UTF_8),
        Source::Request(Some(declared)) => declared,
        Source::Request(None) if is_utf8(bytes) => UTF_8,
        Source::Request(None) => WINDOWS_1252,
    };
    // This lets a byte order mark overrule the encoding.
    let (text, _, is_damaged) = encoding.decode(bytes);
    Decoded { text, is_damaged }
}

/// Returns the encoding that the name of a charset declares. An unknown name declares none, and neither does ASCII.
pub fn declared(charset: &str) -> Option<&'static Encoding> {
    if ASCII_LABELS.iter().any(|label| label.eq_ignore_ascii_case(charset)) {
        return None;
    }
    Encoding::for_label_no_replacement(charset.as_bytes())
}

/// Returns the byte order of a file or pipe that begins with UTF-16's byte order mark, or with ASCII in UTF-16.
pub fn utf16_of(start: &[u8]) -> Option<&'static Encoding> {
    match start {
        [1..=127, 0, 1..=127, 0, ..] => Some(UTF_16LE),
        [0, 1..=127, 0, 1..=127, ..] => Some(UTF_16BE),
        _ => Encoding::for_bom(start).map(|(encoding, _)| encoding).filter(|encoding| *encoding != UTF_8),
    }
}

fn is_utf8(bytes: &[u8]) -> bool {
    match str::from_utf8(bytes) {
        Ok(_) => true,
        // `head -c` may cut the last character in half. That must not garble the others, such as those of a mention.
        Err(error) => error.error_len().is_none() && !bytes[..error.valid_up_to()].is_ascii(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_declared_charset_decides_unless_a_byte_order_mark_does() {
        assert_eq!(request(b"\xc4\xe8\xf1\xea", "Windows-1251"), "Диск");
        assert_eq!(request(b"\x97\x65\x97\xca", "shift_jis"), "容量");
        assert_eq!(request(b"Ma\xdf\x93", "windows-1252"), "Maß“");
        assert_eq!(request(b"o\0k\0", "utf-16le"), "ok");
        assert_eq!(request("\u{feff}Диск".as_bytes(), "iso-8859-1"), "Диск");
    }

    #[test]
    fn ascii_and_unknown_charsets_count_as_undeclared() {
        for charset in ["US-ASCII", "klingon", "iso-2022-kr", ""] {
            assert_eq!(request("Jörg 😀".as_bytes(), charset), "Jörg 😀", "{charset}");
            assert_eq!(request(b"\x84Anschlu\xdf\x93", charset), "„Anschluß“", "{charset}");
            assert_eq!(request(b"Caf\xe9", charset), "Café", "{charset}");
            assert_eq!(request(b"J\xc3\xb6rg \xe2\x82", charset), "Jörg \u{fffd}", "{charset}");
            assert_eq!(request(b"\xfe\xff\0o\0k", charset), "ok", "{charset}");
        }
    }

    #[test]
    fn a_file_in_a_code_page_is_damaged() {
        assert!(decode(b"zo\xeb\n", Source::Local).is_damaged);
    }

    fn request(bytes: &[u8], charset: &str) -> String {
        decode(bytes, Source::Request(declared(charset))).text.into()
    }
}
