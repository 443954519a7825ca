//! The refusal of a name that could mean several people.

use group::{Name, Timestamp};
use overlay::PeerId;
use thiserror::Error;

/// The most people that the refusal lists.
const MAX_LISTED: usize = 5;

/// Several absent people have used a name, and the history cannot show who has it now.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
#[error("several people have been called {name}, so give an id: {}", last_seen(.people))]
pub struct AmbiguousName {
    /// The name.
    pub name: Name,
    /// Each person's id, and when they last came, went or wrote. The likeliest is first.
    pub people: Vec<(PeerId, Timestamp)>,
}

fn last_seen(people: &[(PeerId, Timestamp)]) -> String {
    let mut items: Vec<_> = people.iter().take(MAX_LISTED).map(|(id, at)| format!("{id} (last seen {at})")).collect();
    if people.len() > MAX_LISTED {
        items.push(format!("and {} more", people.len() - MAX_LISTED));
    }
    items.join(", ")
}
