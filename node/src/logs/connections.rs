//! The lines of `connections.log`: `TIME IP PORT KIND NAME OUTCOME` and, after a colon, the reason.
//!
//! They come through `tracing`, from the crates that own the sockets: see [`transport::CONNECTIONS`].

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use folkmoot::text;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::Layer;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::Context;
use tracing_subscriber::registry::LookupSpan;

use super::LOGS;

/// Returns the layer that writes the outcome of each connection, if there is a log.
pub(crate) fn layer<S: Subscriber + for<'a> LookupSpan<'a>>() -> impl Layer<S> {
    Connections { began: Instant::now(), strangers: Mutex::default() }
        .with_filter(Targets::new().with_target(transport::CONNECTIONS, Level::INFO))
}

/// The most connections of strangers in the log per second: rejected ones, and those that ended without a name. It only
/// counts the others, so strangers cannot fill the disk.
const STRANGERS_A_SECOND: u32 = 10;

struct Connections {
    began: Instant,
    strangers: Mutex<Strangers>,
}

/// The connections of strangers in the current second.
#[derive(Default)]
struct Strangers {
    second: u64,
    written: u32,
    left_out: u64,
}

impl Strangers {
    /// Decides if the log takes a line in this second. Also returns the number of lines left out in the seconds before.
    fn pass(&mut self, is_stranger: bool, second: u64) -> (bool, u64) {
        let mut left_out = 0;
        if self.second != second {
            left_out = self.left_out;
            *self = Self { second, written: 0, left_out: 0 };
        }
        if is_stranger && self.written == STRANGERS_A_SECOND {
            self.left_out += 1;
            return (false, left_out);
        }
        self.written += u32::from(is_stranger);
        (true, left_out)
    }
}

impl<S: Subscriber> Layer<S> for Connections {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        if let Some(logs) = LOGS.get() {
            let mut told = Told::default();
            event.record(&mut told);
            let mut strangers = self.strangers.lock().unwrap_or_else(PoisonError::into_inner);
            let (is_written, left_out) = strangers.pass(told.is_of_stranger(), self.began.elapsed().as_secs());
            drop(strangers);
            if left_out > 0 {
                logs.connections
                    .write(|now| Some(format!("{now} - - - - rejected: {left_out} more strangers within a second")));
            }
            if is_written {
                logs.connections.write(|now| Some(format!("{now} {told}")));
            }
        }
    }
}

/// The fields of an event about a connection, by their names.
#[derive(Default)]
struct Told(BTreeMap<&'static str, String>);

impl Told {
    fn get(&self, field: &str) -> &str {
        self.0.get(field).map_or("", String::as_str)
    }

    /// Returns true if the other end was rejected, or left a gateway without a name.
    fn is_of_stranger(&self) -> bool {
        self.get("outcome") == "rejected" || self.get("kind") == "gateway" && self.get("name").is_empty()
    }
}

impl Visit for Told {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.0.insert(field.name(), value.to_owned());
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.0.insert(field.name(), format!("{value:?}"));
    }
}

impl fmt::Display for Told {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [ip, port, kind, name, outcome, reason] =
            ["ip", "port", "kind", "name", "outcome", "reason"].map(|field| self.get(field));
        // A stranger may call itself anything. In the log, its name must stay one word.
        let name = text::escape(name).replace(char::is_whitespace, "_");
        let name = if name.is_empty() { "-" } else { &*name };
        write!(f, "{ip} {port} {kind} {name} {outcome}")?;
        if reason.is_empty() { Ok(()) } else { write!(f, ": {}", text::escape(reason)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn told(kind: &str, name: &str, outcome: &str, reason: &str) -> Told {
        let fields = [("ip", "::1"), ("port", "40312"), ("kind", kind), ("name", name), ("outcome", outcome)];
        let fields = fields.into_iter().chain([("reason", reason)]);
        Told(fields.map(|(field, value)| (field, value.to_owned())).collect())
    }

    #[test]
    fn a_connection_is_one_line_whatever_the_other_end_calls_itself() {
        for (told, line, is_of_stranger) in [
            (told("peer", "Bob", "accepted", ""), "::1 40312 peer Bob accepted", false),
            (told("peer", "Bob", "closed", "it left"), "::1 40312 peer Bob closed: it left", false),
            (told("gateway", "", "closed", "it hung up"), "::1 40312 gateway - closed: it hung up", true),
            (told("peer", "", "closed", "it got the secret"), "::1 40312 peer - closed: it got the secret", false),
            (told("peer", "", "rejected", "no hello"), "::1 40312 peer - rejected: no hello", true),
            (told("peer", "a b\nc", "rejected", "x\ny"), "::1 40312 peer a_b\\nc rejected: x\\ny", true),
        ] {
            assert_eq!((&*told.to_string(), told.is_of_stranger()), (line, is_of_stranger));
        }
    }

    #[test]
    fn of_a_flood_of_strangers_ten_a_second_are_written_and_the_rest_counted() {
        let mut strangers = Strangers::default();
        let written = (0..1_000).filter(|_| strangers.pass(true, 7).0).count();
        assert_eq!(written, 10);
        assert_eq!(strangers.pass(false, 7), (true, 0), "a member's is written all the same");
        assert_eq!(strangers.pass(true, 8), (true, 990));
        assert_eq!(strangers.pass(true, 9), (true, 0));
    }
}
