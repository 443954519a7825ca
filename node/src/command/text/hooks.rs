//! The replies about hooks, for programs and for people.

use folkmoot::text::escape;
use folkmoot::{Hook, Name};
use serde::Serialize;

use super::notices;
use super::shown::Shown;
use crate::command::fields;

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
        #[serde(skip)]
        name: String,
    },
}

impl HookReply {
    pub(crate) fn shown(&self, is_local: fn(&str) -> bool) -> Shown {
        let changed = |name, how, unreached| {
            Shown::Answer(format!("the hook {} is {how}{}", escape(name), notices::unreached(unreached)))
        };
        match self {
            Self::Listed { hooks } => Shown::Answer(notices::hooks(hooks)),
            Self::Created { urls, unreached, .. } => {
                notices::hook_created(urls, urls.iter().any(|url| is_local(url)), unreached)
            }
            Self::Confirmed { name, unreached } => changed(name, "confirmed", unreached),
            Self::Revoked { name, unreached } => changed(name, "revoked", unreached),
        }
    }
}
