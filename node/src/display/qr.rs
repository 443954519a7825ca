//! Texts as QR codes. This is the only file that names qrcode.
//!
//! An invitation or a sign-in link is too long to type into a phone, so a terminal or the web page shows it to the
//! camera.

use qrcode::render::unicode::Dense1x2;
use qrcode::{Color, EcLevel, QrCode};

/// Draws a text in half blocks, for a camera before a terminal. Returns `None` if the text is too long.
pub(crate) fn draw(text: &str) -> Option<String> {
    // Most terminals show light text on a dark ground.
    Some(code(text)?.render::<Dense1x2>().dark_color(Dense1x2::Light).light_color(Dense1x2::Dark).build())
}

/// Returns the rows of the same code, for a program that draws it: `1` for a dark module, `0` for a light one.
pub(crate) fn rows(text: &str) -> Option<Vec<String>> {
    let code = code(text)?;
    let digit = |color: &Color| if *color == Color::Dark { '1' } else { '0' };
    Some(code.to_colors().chunks(code.width()).map(|row| row.iter().map(digit).collect()).collect())
}

fn code(text: &str) -> Option<QrCode> {
    // A screen is neither torn nor stained, so the smallest picture is the best.
    QrCode::with_error_correction_level(text, EcLevel::L).ok()
}
