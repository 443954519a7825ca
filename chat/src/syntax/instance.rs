//! Finds the words that tell a script's alert apart from others with the same headline.
//!
//! One script often runs on many hosts, and posts `[FIRING] Disk` from each, with the host's name somewhere in the
//! lines below. Its resolution must end only that host's alert, so those lines are part of the alert's identity. But
//! they also have parts that change while the alert lasts: measurements, times and mentions. This file drops those:
//!
//! ```text
//! zeus is 98% full @all      zeus is full
//! zeus is 40.5 % full        zeus is full      the same alert
//! hera is 40% full           hera is full      another alert
//! ```
//!
//! A number is dropped only if it is plainly a measurement. Taking the 2 of `shard 2` for one would end the alert of
//! another shard, which is worse than leaving an alert open.

/// The units that make a number a measurement, in lower case. `b` and `d` are missing because they also number racks
/// and zones.
const UNITS: [&str; 31] = [
    "%", "percent", "°", "°c", "°f", "ns", "us", "µs", "ms", "s", "sec", "seconds", "min", "minutes", "h", "hours",
    "days", "bytes", "k", "kb", "kib", "m", "mb", "mib", "g", "gb", "gib", "t", "tb", "tib", "/s",
];

/// The first character of the Chinese and Japanese blocks in Unicode. These languages put no space between words.
const FIRST_UNSPACED: char = '\u{2e80}';

/// Returns the words of a line that stay the same while an alert lasts: all but mentions, measurements and times.
pub(super) fn identifying_words(line: &str) -> Vec<&str> {
    // Splitting at `=` and `(` uncovers the numbers in `load=1.5` and `(98%)`.
    let is_separator = |c: char| c.is_whitespace() || c == '=' || c == '(';
    let without_mentions = line.split(is_separator).filter(|word| !word.starts_with('@'));
    let mut words = without_mentions.flat_map(split_by_writing_system).peekable();

    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        let Some((number, suffix)) = split_number(word) else {
            kept.push(word);
            continue;
        };
        // In `900 MB`, the unit is a word of its own, and is dropped with its number.
        if suffix.is_empty() && words.peek().is_some_and(|next| is_unit(next)) {
            words.next();
            continue;
        }
        let is_measurement = if suffix.is_empty() { is_decimal(number) } else { is_unit(suffix) || is_time(word) };
        if !is_measurement {
            kept.push(word);
        }
    }
    kept
}

/// Splits a word wherever a language without spaces begins or ends: `使用率98%` becomes `使用率` and `98%`.
///
/// An empty word gives no parts.
fn split_by_writing_system(word: &str) -> impl Iterator<Item = &str> {
    let is_unspaced = |c: char| c >= FIRST_UNSPACED;
    let mut rest = word;
    std::iter::from_fn(move || {
        let first = rest.chars().next()?;
        let end = rest.find(|c| is_unspaced(c) != is_unspaced(first)).unwrap_or(rest.len());
        let part = &rest[..end];
        rest = &rest[end..];
        Some(part)
    })
}

/// If a word begins with a number, returns that without its sign, and what follows it: `2.5` and `GB` for `-2.5GB,`.
fn split_number(word: &str) -> Option<(&str, &str)> {
    let unsigned = without_punctuation(word).trim_start_matches(['-', '+', '~']);
    if !unsigned.starts_with(|c: char| c.is_ascii_digit()) {
        return None;
    }
    let is_part_of_number = |c: char| c.is_ascii_digit() || c == '.' || c == ',';
    let end = unsigned.find(|c| !is_part_of_number(c)).unwrap_or(unsigned.len());
    Some(unsigned.split_at(end))
}

fn is_unit(word: &str) -> bool {
    let word = without_punctuation(word);
    UNITS.iter().any(|unit| unit.eq_ignore_ascii_case(word))
}

/// Returns true for `12.5`. A number with more dots is an address or a version.
fn is_decimal(number: &str) -> bool {
    number.matches('.').count() == 1
}

/// Returns true for a time of day or an ISO 8601 date.
fn is_time(word: &str) -> bool {
    // With a zero for each digit, all times of one format look the same.
    let shape = without_punctuation(word).replace(|c: char| c.is_ascii_digit(), "0");
    shape.starts_with("0000-00-00") || matches!(shape.as_str(), "0:00" | "00:00" | "00:00:00")
}

/// Removes the punctuation at the end of a word.
fn without_punctuation(word: &str) -> &str {
    word.trim_end_matches(['.', ',', ';', ':', '!', ')'])
}
