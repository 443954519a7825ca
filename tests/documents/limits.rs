//! The values that people read in the two pages of limits are those of the constants in the code.

use std::fs;

use mesh_tests::program;

use super::{Document, assert_none};

/// The files with constants that limits in other files are derived from.
const SHARED: [&str; 6] = [
    "overlay/src/codec.rs",
    "overlay/src/overlay/message.rs",
    "secure/src/crypto/cipher.rs",
    "secure/src/record.rs",
    "transport/src/chunks.rs",
    "transport/src/frame.rs",
];

#[test]
fn every_limit_has_the_value_of_its_constant() {
    assert_rows_match("docs/limits.md", 30);
    assert_rows_match("docs/internals/limits.md", 300);
}

#[test]
fn a_wrong_number_or_unit_is_noticed() {
    let row = |limit| compare(&format!("| text | {limit} | rejected | `group/src/text.rs: MAX_TEXT_BYTES` |"));
    assert_eq!(row("65,535 B, in UTF-8"), Ok(()));
    for wrong in ["65,536 B", "64 KiB", "65,535 KiB", "large"] {
        assert!(row(wrong).is_err(), "{wrong}");
    }
}

fn assert_rows_match(page: &str, min_rows: usize) {
    let limits = Document::read(program::root().join(page));
    let is_row = |text: &str| text.starts_with('|') && !text.starts_with("| what |") && !text.starts_with("| ---");
    let rows: Vec<_> = limits.lines().filter(|line| is_row(line.text)).collect();
    let faults = rows.iter().filter_map(|row| Some(format!("{}: {}", limits.place(row), compare(row.text).err()?)));
    assert_none(&faults.collect::<Vec<_>>());
    assert!(rows.len() >= min_rows, "only {} limits were found in {page}", rows.len());
}

fn compare(row: &str) -> Result<(), String> {
    let cells: Vec<_> = row.trim_matches('|').split('|').map(str::trim).collect();
    let [_, limit, _, constant] = cells[..] else { return Err("a row has four cells".into()) };
    let (file, name) = constant.trim_matches('`').split_once(": ").ok_or("write the constant as `FILE: NAME`")?;
    let read = |file| fs::read_to_string(program::root().join(file)).map_err(|error| format!("{file}: {error}"));
    let source = read(file)?;
    let expression = definition(&source, name).ok_or_else(|| format!("{file} has no {name}"))?;
    let scope: String = [file].into_iter().chain(SHARED).map(read).collect::<Result<_, _>>()?;
    let actual = evaluate(expression, &scope).ok_or_else(|| format!("cannot evaluate `{expression}`"))?;
    let stated = quantity(limit).ok_or_else(|| format!("`{limit}` does not begin with a number"))?;
    if (stated - actual).abs() < 1e-9 { Ok(()) } else { Err(format!("{name} is `{expression}`, not {limit}")) }
}

/// Reads a number and its optional unit, as bytes, seconds or a count.
fn quantity(text: &str) -> Option<f64> {
    let mut words = text.split(' ').map(|word| word.replace([',', ';'], ""));
    Some(words.next()?.parse::<f64>().ok()? * unit(&words.next().unwrap_or_default()))
}

fn unit(name: &str) -> f64 {
    match name {
        "KiB" => 1024.0,
        "MiB" => 1024.0 * unit("KiB"),
        "GiB" => 1024.0 * unit("MiB"),
        "micros" => 1e-6,
        "ms" | "millis" => 1e-3,
        "min" => 60.0,
        "h" => 3600.0,
        "days" => 24.0 * unit("h"),
        _ => 1.0,
    }
}

/// Returns the expression of a constant, or of one of its fields. A name in lower case is a setting with a default.
fn definition<'a>(source: &'a str, name: &str) -> Option<&'a str> {
    if let Some((constant, field)) = name.split_once('.') {
        return definition(source, constant)?
            .split_once(&format!(" {field}: "))?
            .1
            .split([',', '}'])
            .next()
            .map(str::trim);
    }
    if name.contains(char::is_lowercase) {
        let defaults = source.find("fn default()").or_else(|| source.find("fn new("))?;
        return source[defaults..].split_once(&format!(" {name}: "))?.1.split([',', '}']).next().map(str::trim);
    }
    source.split_once(&format!("const {name}: "))?.1.split_once(" = ")?.1.split(';').next()
}

/// Evaluates a duration, or arithmetic without parentheses on numbers and the constants in `scope`.
fn evaluate(expression: &str, scope: &str) -> Option<f64> {
    if let Some(call) = expression.strip_prefix("Duration::from_") {
        let (name, amount) = call.strip_suffix(')')?.split_once('(')?;
        return Some(evaluate(amount, scope)? * unit(name));
    }
    for operator in [" << ", " + ", " * ", " / "] {
        let Some((left, right)) = expression.rsplit_once(operator) else { continue };
        let (left, right) = (evaluate(left, scope)?, evaluate(right, scope)?);
        return Some(match operator {
            " << " => left * right.exp2(),
            " + " => left + right,
            " * " => left * right,
            _ => left / right,
        });
    }
    expression.replace('_', "").parse().ok().or_else(|| evaluate(definition(scope, expression)?, scope))
}
