//! Records what a program shows of itself in a scenario, as facts that later versions must keep.

use std::collections::BTreeSet;
use std::path::Path;

use mesh_tests::{Outcome, Peer, program};
use serde_json::{Value, json};

use crate::release::Release;

/// The fields whose text is the same in every run. Of other text, only the format counts.
const LITERAL: [&str; 9] = ["code", "event", "from", "name", "ref", "state", "text", "to", "via"];

/// The fields that are null until something has been measured.
const MEASURED: [&str; 1] = ["rtt_us"];

#[derive(Default)]
pub(crate) struct Recording(BTreeSet<String>);

/// Plays a scenario with the current program, and with the release. The current one may add
/// facts, but must not lose or change any.
pub(crate) fn assert_compatible(scenario: fn(&Path, &mut Recording)) {
    let record = |version: &Path| {
        let mut recording = Recording::default();
        scenario(version, &mut recording);
        recording.0
    };
    let current = record(program::node());
    let release = Release::latest();
    let released = record(&release.node());
    assert!(released.len() > 10, "too little was recorded: {released:#?}");
    let lost: Vec<_> = released.difference(&current).filter(|fact| !is_broken_on_purpose(fact)).cloned().collect();
    let added: Vec<_> = current.difference(&released).collect();
    assert!(lost.is_empty(), "only in {release:?}:\n{}\nonly in this version: {added:#?}", lost.join("\n"));
}

/// Returns true if `tests/breaks.txt` lists a fact. `scripts/api/breaks.py` compares that list with the changelog.
fn is_broken_on_purpose(fact: &str) -> bool {
    include_str!("../breaks.txt").lines().any(|line| line.starts_with(' ') && line.trim() == fact)
}

impl Recording {
    pub(crate) fn note(&mut self, fact: String) {
        self.0.insert(fact);
    }

    /// Gives a command to a member, and notes the shape of its answer.
    pub(crate) fn ask(&mut self, peer: &Peer, label: &str, command: Value) -> Value {
        let mut answer = peer.ask(command).fields().clone();
        // The harness has matched the reference, whose value depends on how often it polled.
        answer["ref"].take();
        self.shape(label, &answer);
        answer
    }

    /// Gives a member each command of a text in turn. The answers go by their positions, so commands may hold ids.
    pub(crate) fn ask_each(&mut self, peer: &Peer, label: &str, commands: &str) {
        let commands = serde_json::Deserializer::from_str(commands).into_iter::<Value>().map(Result::unwrap);
        for (position, command) in commands.enumerate() {
            let label = format!("{label} {position} {}", command["do"]);
            self.ask(peer, &label, command);
        }
    }

    /// Notes the exit code of a subcommand, whether it printed anything, and the shape of any JSON object.
    pub(crate) fn outcome(&mut self, label: &str, outcome: &Outcome) {
        self.note(format!("{label}: exit {}, silent: {}", outcome.code, outcome.stdout.is_empty()));
        if let Ok(object @ Value::Object(_)) = serde_json::from_str::<Value>(&outcome.stdout.concat()) {
            self.shape(label, &object);
        }
    }

    /// Notes the path and type of everything in a JSON value.
    pub(crate) fn shape(&mut self, path: &str, value: &Value) {
        let field = path.rsplit('.').next().unwrap_or_default();
        let kind = match value {
            Value::Object(fields) => {
                fields.iter().for_each(|(name, value)| self.shape(&format!("{path}.{name}"), value));
                "object".into()
            }
            Value::Array(items) => {
                items.iter().for_each(|item| self.shape(&format!("{path}[]"), item));
                "array".into()
            }
            Value::Number(number) if number.is_f64() => "float".into(),
            Value::Number(_) => "integer".into(),
            Value::Null if MEASURED.contains(&field) => "integer".into(),
            Value::String(text) if !LITERAL.contains(&field) => format_of(text).into(),
            literal => literal.to_string(),
        };
        self.note(format!("{path}: {kind}"));
    }
}

fn format_of(text: &str) -> &'static str {
    const UUID: &str = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    match &*text.replace(|c| matches!(c, '0'..='9' | 'a'..='f'), "x") {
        UUID => "UUID",
        "xxxx-xx-xxTxx:xx:xx.xxxZ" => "timestamp",
        pattern if pattern.trim_end_matches('x').strip_suffix(':') == Some(UUID) => "message id",
        pattern if pattern == "x".repeat(96) => "fencing token",
        _ => "text",
    }
}

#[test]
fn only_additions_keep_all_facts() {
    let facts = |value| {
        let mut recording = Recording::default();
        recording.shape("", &value);
        recording.0
    };
    let released = facts(json!({"code": "busy", "list": [{"n": 1}]}));
    assert!(released.is_subset(&facts(json!({"code": "busy", "list": [{"n": 2, "more": true}]}))));
    for broken in [
        json!({"code": "full", "list": [{"n": 1}]}),
        json!({"code": "busy", "list": [{"m": 1}]}),
        json!({"code": "busy", "list": [{"n": "1"}]}),
    ] {
        assert!(!released.is_subset(&facts(broken)));
    }
}
