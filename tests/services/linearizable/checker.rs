//! The history of one key, judged by the Wing-Gong-Lowe linearizability checker of `todc-utils`.

use std::cell::Cell;
use std::time::Duration;

use todc_utils::{Action, History, Specification, WGLChecker};

/// The longest search for one key. The problem is NP-complete, and a test must fail rather than hang.
const MAX_STEPS: u32 = 1_000_000;

thread_local!(static STEPS_LEFT: Cell<u32> = const { Cell::new(0) });

/// A request about one key, with its answer if that is known.
#[derive(Clone, Debug)]
pub(super) struct Exchange {
    pub(super) words: Vec<String>,
    pub(super) answer: Option<String>,
    pub(super) called: Duration,
    pub(super) returned: Duration,
}

impl Exchange {
    /// Returns the value that the answer shows the key to have had.
    fn found(&self) -> Option<&str> {
        match (&self.words[2..], self.answer.as_deref()?) {
            ([old, _], "ok") => Some(old),
            (_, answer) => answer.split(' ').nth(1),
        }
    }
}

struct Register;

impl Specification for Register {
    type State = String;
    type Operation = Exchange;

    fn init() -> String {
        "-".into()
    }

    fn apply(Exchange { words, answer, .. }: &Exchange, value: &String) -> (bool, String) {
        let left = STEPS_LEFT.get().checked_sub(1).expect("the checker's search is too long");
        STEPS_LEFT.set(left);
        let (expected, next) = match &words[2..] {
            [] => (format!("value {value}"), value),
            [old, _] if old != value => (format!("mismatch {value}"), value),
            [.., new] => ("ok".into(), new),
        };
        (answer.as_ref() == Some(&expected), next.clone())
    }
}

/// Checks the exchanges about one key, in which no two writes have the same value.
///
/// A write without an answer may take effect at any later time, or never, and each such write would double the search.
/// But if a client found its value, it succeeded before that client's answer. If none did, it may as well never have
/// happened.
pub(super) fn is_linearizable(exchanges: &[Exchange]) -> bool {
    let settled = exchanges.iter().filter_map(|exchange| {
        if exchange.answer.is_some() {
            return Some(exchange.clone());
        }
        let written = exchange.words[2..].last()?;
        let found =
            exchanges.iter().filter(|other| other.found() == Some(written)).map(|other| other.returned).min()?;
        Some(Exchange { answer: Some("ok".into()), returned: found.max(exchange.called), ..exchange.clone() })
    });
    let mut actions = Vec::new();
    for (client, exchange) in settled.enumerate() {
        actions.push((exchange.called, client, Action::Call(exchange.clone())));
        actions.push((exchange.returned, client, Action::Response(exchange)));
    }
    actions.sort_by_key(|(time, ..)| *time);
    let actions: Vec<_> = actions.into_iter().map(|(_, client, action)| (client, action)).collect();
    STEPS_LEFT.set(MAX_STEPS);
    actions.is_empty() || WGLChecker::<Register>::is_linearizable(History::from_actions(actions))
}

/// Returns exchanges that follow one another, each a request and its answer.
fn in_turn(script: impl IntoIterator<Item = (String, Option<&'static str>)>) -> Vec<Exchange> {
    let exchange = |(turn, (request, answer)): (u64, (String, Option<&str>))| Exchange {
        words: request.split(' ').map(str::to_owned).collect(),
        answer: answer.map(str::to_owned),
        called: Duration::from_secs(2 * turn),
        returned: Duration::from_secs(2 * turn + 1),
    };
    (0..).zip(script).map(exchange).collect()
}

#[test]
fn many_writes_without_an_answer_are_judged_rightly_and_in_time() {
    let judge = |answers: [&'static str; 2]| {
        let unanswered = (1..=100).map(|value| (format!("set k {value}"), None));
        let reads = answers.map(|answer| ("get k".into(), Some(answer)));
        is_linearizable(&in_turn(unanswered.chain(reads).chain([("set k 101".into(), None)])))
    };
    assert!(judge(["value -", "value -"]));
    assert!(judge(["value -", "value 50"]));
    assert!(judge(["value 60", "value 50"]));
    assert!(!judge(["value 50", "value -"]));
    assert!(!judge(["value -", "value 101"]));
    assert!(!judge(["value -", "value 102"]));
}
