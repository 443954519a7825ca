//! The benchmarks come to their end, beside a program that does not know all that they ask for.

use std::process::Command;

use serde_json::Value;

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_program_without_a_leader_leaves_the_rows_of_failover_empty() {
    for row in rows("failover") {
        assert!(is_positive(&row["ours"]) && is_positive(&row["floor"]), "{row}");
        assert_eq!(row["against"]["floor_member"], "no LEADER", "{row}");
        assert!(row["ratio"].as_f64() > Some(0.0), "{row}");
        assert!(row["processor"].is_string() && row["sha_instructions"].is_boolean(), "{row}");
    }
}

#[test]
#[ignore = "it is slow; `scripts/check endurance` runs it"]
fn a_program_that_delivers_has_latencies_beside_ours() {
    let rows = rows("latency");
    assert!(rows.iter().any(|row| row["name"].as_str().is_some_and(|name| name.starts_with("say"))), "{rows:?}");
    for row in rows {
        assert!(is_positive(&row["ours"]) && is_positive(&row["against"]["floor_member"]), "{row}");
    }
}

/// Measures a group of rows once, beside the floor as if it were a program of others.
fn rows(only: &str) -> Vec<Value> {
    let mut bench = Command::new(env!("CARGO_BIN_EXE_bench"));
    bench.args(["--quick", "--runs", "1", "--json", "--only", only, "--against", env!("CARGO_BIN_EXE_floor_member")]);
    let output = bench.output().expect("the benchmarks start");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout).expect("JSON is UTF-8");
    let rows: Vec<_> = text.lines().map(|line| serde_json::from_str(line).expect("each line is an object")).collect();
    assert!(!rows.is_empty(), "a table has rows");
    rows
}

/// Returns true if there are numbers, all of them above 0.
fn is_positive(numbers: &Value) -> bool {
    let numbers = numbers.as_array().filter(|numbers| !numbers.is_empty());
    numbers.is_some_and(|numbers| numbers.iter().all(|number| number.as_f64() > Some(0.0)))
}
