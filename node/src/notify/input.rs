//! The event that a paging command gets on stdin.
//!
//! When a message mentions Ana, the member runs the operator's `--notify` or `--notify-person` command, which may push
//! it to her phone. The command gets one line of JSON: the message's usual event, and further fields for the
//! notification, such as a `summary` and the `url` that opens the message.

use chat::call::{Call, PageDetails};
use folkmoot::mention::Callee;
use folkmoot::{Node, Update};
use serde_json::json;

use crate::command::json::{EventLines, Object, line};
use crate::display::permalink;

pub(super) fn of(call: &Call, node: &Node) -> String {
    let PageDetails { is_for_owner, private, summary, brief, opens, is_resolved, is_late, repeat, .. } = &call.details;
    let mut event: String = match (call.message(), private) {
        (Some((message, annotation)), _) => {
            let owner = is_for_owner.then(|| Callee::new(node.id(), call.to.clone(), |_| false));
            EventLines::new(0, owner, node).of_update(&Update::Annotated(message, annotation.into())).collect()
        }
        (None, Some(private)) => line("private", private),
        (None, None) => line("private", Object([("from", json!(call.from)), ("to", json!(call.to))])),
    };
    let url = match opens {
        Some((message, alert)) => permalink::to_alert(*message, *alert),
        None => permalink::to(call.message().map(|(message, _)| message.id)),
    };
    let additions = [
        ("summary", json!(summary)),
        ("late", json!(is_late.then_some(true))),
        ("repeat", json!(repeat)),
        ("brief", json!(brief)),
        ("resolved", json!(is_resolved.then_some(true))),
        ("url", json!(url)),
    ];
    // They go before the closing brace, so that the other fields keep their order.
    for (field, value) in additions.into_iter().filter(|(_, value)| !value.is_null()) {
        event.insert_str(event.len() - 1, &format!(",\"{field}\":{value}"));
    }
    event
}
