//! The replies about hooks, for programs and for people.
//!
//! A hook is a secret URL with which another program, such as a monitoring system, posts to the chat. After
//! `hook revoke`, for example, a program gets a `HookReply` as JSON, and a person gets a sentence. Both learn which
//! members the change has not reached yet (`unreached`), and which of the hook's alerts are still open.

use chat::alerts::board::OpenAlert;
use folkmoot::text::escape;
use folkmoot::{Hook, Name, Timestamp};
use serde::Serialize;

use super::alerts::{list, of_alerts};
use super::notices;
use super::shown::Shown;
use crate::command::fields;

/// The notice above a revoked hook's alerts. A key or a group identifies an alert only within one hook.
const STILL_OPEN: &str = "its alerts stay open and may go on paging, even if a new hook resolves them: \
                          `alerts close ID` ends each";

#[derive(Debug, Serialize)]
#[serde(untagged)]
pub(crate) enum HookReply {
    Listed {
        #[serde(serialize_with = "fields::of_hooks")]
        hooks: Vec<Hook>,
    },
    Created {
        token: String,
        /// At this member if it has a page, and otherwise at another.
        url: String,
        /// At each reachable member with a page.
        urls: Vec<String>,
        unreached: Vec<Name>,
    },
    Confirmed {
        unreached: Vec<Name>,
        #[serde(skip)]
        name: String,
    },
    Revoked {
        unreached: Vec<Name>,
        #[serde(serialize_with = "of_alerts", skip_serializing_if = "Vec::is_empty")]
        alerts: Vec<OpenAlert>,
        #[serde(skip)]
        name: String,
    },
}

impl HookReply {
    pub(crate) fn shown(&self, is_local: fn(&str) -> bool, now: Timestamp) -> Shown {
        let changed =
            |name, how, unreached| format!("the hook {} is {how}{}", escape(name), notices::unreached(unreached));
        match self {
            Self::Listed { hooks } => Shown::Answer(notices::hooks(hooks)),
            Self::Created { urls, unreached, .. } => {
                notices::hook_created(urls, urls.iter().any(|url| is_local(url)), unreached)
            }
            Self::Confirmed { name, unreached } => Shown::Answer(changed(name, "confirmed", unreached)),
            Self::Revoked { name, unreached, alerts } => {
                let open =
                    if alerts.is_empty() { String::new() } else { format!("\n{STILL_OPEN}\n{}", list(alerts, now)) };
                Shown::Answer(changed(name, "revoked", unreached) + &open)
            }
        }
    }
}
