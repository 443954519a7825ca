//! The words that tell a script's alert apart from others with the same headline.
//!
//! A number is ignored only if it is plainly a measurement. Taking the 2 of `shard 2` for one would end the alert of
//! another shard, which is worse than leaving an alert open.

/// In lower case. `b` and `d` are missing because they also number racks and zones.
const UNITS: [&str; 31] = [
    "%", "percent", "°", "°c", "°f", "ns", "us", "µs", "ms", "s", "sec", "seconds", "min", "minutes", "h", "hours",
    "days", "bytes", "k", "kb", "kib", "m", "mb", "mib", "g", "gb", "gib", "t", "tb", "tib", "/s",
];

/// Returns the words of a line that stay the same while an alert lasts: all but mentions and measurements.
pub(super) fn identifying_words(line: &str) -> Vec<&str> {
    let is_separator = |c: char| c.is_whitespace() || c == '=' || c == '(';
    let mut words = line.split(is_separator).filter(|word| !word.starts_with('@')).flat_map(runs).peekable();
    let mut kept = Vec::new();
    while let Some(word) = words.next() {
        let is_measurement = match split_number(word) {
            Some((number, "")) => words.next_if(|next| is_unit(next)).is_some() || is_decimal(number),
            Some((_, suffix)) => is_unit(suffix) || is_time(word),
            None => false,
        };
        if !is_measurement {
            kept.push(word);
        }
    }
    kept
}

/// Separates numbers from the scripts that put no space around them, such as Chinese.
fn runs(word: &str) -> impl Iterator<Item = &str> {
    let is_unspaced = |c: char| c >= '\u{2e80}';
    let mut rest = word;
    std::iter::from_fn(move || {
        let first = rest.chars().next()?;
        let end = rest.find(|c| is_unspaced(c) != is_unspaced(first)).unwrap_or(rest.len());
        let run = &rest[..end];
        rest = &rest[end..];
        Some(run)
    })
}

/// Returns the number with which a word begins, without its sign, and what follows it.
fn split_number(word: &str) -> Option<(&str, &str)> {
    let word = without_punctuation(word).trim_start_matches(['-', '+', '~']);
    let end = word.find(|c: char| !c.is_ascii_digit() && c != '.' && c != ',').unwrap_or(word.len());
    word.starts_with(|c: char| c.is_ascii_digit()).then(|| word.split_at(end))
}

fn is_unit(word: &str) -> bool {
    UNITS.iter().any(|unit| unit.eq_ignore_ascii_case(without_punctuation(word)))
}

fn is_decimal(number: &str) -> bool {
    number.matches('.').count() == 1
}

/// Recognises a time of day or an ISO 8601 date.
fn is_time(word: &str) -> bool {
    let shape = without_punctuation(word).replace(|c: char| c.is_ascii_digit(), "0");
    shape.starts_with("0000-00-00") || matches!(shape.as_str(), "0:00" | "00:00" | "00:00:00")
}

fn without_punctuation(word: &str) -> &str {
    word.trim_end_matches(['.', ',', ';', ':', '!', ')'])
}
