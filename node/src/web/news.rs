//! Events as lines for the page, and the lines with which a new stream begins (pure).
//!
//! Browsers follow the chat as a stream of JSON events. One that connects late has missed the events that said who
//! leads, whether there is a quorum, and which other members serve the page. So [`News`] keeps the latest lines of
//! those kinds, and a new stream gets them first, in the same form as live ones.
//!
//! It also decides who may read each event. Guests share the stream with the owner, who runs this member, but must not
//! get the owner's private messages or the troubles of the member's disk.

use std::collections::VecDeque;

use folkmoot::mention::Audience;
use folkmoot::{Event, Guests, Leader, Name, Node, PeerId, Person, Report, Update};
use serde_json::{Value, json};

use super::journal::Reader;
use crate::command::json::{EventLines, Object, line};

/// The most changes of the leader that a newly opened page shows.
const MAX_LEADERS: usize = 50;

/// The present state of the group, in the form of events.
#[derive(Debug, Default)]
pub(super) struct News {
    form: EventLines,
    leader: Option<Leader>,
    /// The last changes of the leader.
    leaders: VecDeque<String>,
    /// The last event about the quorum.
    quorum: Option<String>,
    /// The members that serve a page, and the event that lists them.
    pages: (Vec<PeerId>, Option<String>),
}

impl News {
    pub(super) fn new(node: &Node) -> Self {
        Self { form: EventLines::new(0, None, node), ..Self::default() }
    }

    /// Sets the people who can be mentioned. Events keep them up to date from here on.
    pub(super) fn set_audience(&mut self, audience: Audience) {
        self.form.audience = Some(audience);
    }

    /// Returns the lines about an update, and their only reader if they are not for all. `me` is this member.
    pub(super) fn handle_update(&mut self, update: &Update, me: PeerId) -> (Option<Reader>, Vec<String>) {
        let only = match update {
            Update::Event(event) => return self.handle_event(event),
            Update::Kept(kept) if kept.author != Person::of(me) => Some(Reader::Guest(kept.author)),
            Update::Kept(_) | Update::Transfer(_) | Update::Report(Report::Merged(_)) => Some(Reader::Owner),
            _ => None,
        };
        (only, self.form.of_update(update).collect())
    }

    /// Notes the members that serve a page, and those that keep records. Returns the line about them if it has changed.
    pub(super) fn handle_pages(&mut self, pages: &[(PeerId, String)], keepers: &[PeerId]) -> Option<String> {
        let describe =
            |(id, url): &(PeerId, String)| json!({ "id": id.to_string(), "url": url, "records": keepers.contains(id) });
        let listed: Vec<_> = pages.iter().map(describe).collect();
        let listed = line("pages", Object([("pages", json!(listed))]));
        self.pages.0 = pages.iter().map(|(id, _)| *id).collect();
        (self.pages.1.replace(listed.clone()).as_ref() != Some(&listed)).then_some(listed)
    }

    pub(super) fn serves_page(&self, member: PeerId) -> bool {
        self.pages.0.contains(&member)
    }

    /// Returns the lines about an event, and their only reader if they are not for all.
    pub(super) fn handle_event(&mut self, event: &Event) -> (Option<Reader>, Vec<String>) {
        if let Event::Leader(leader) = event {
            // The first such event may repeat what this value began with.
            if leader.is_some() && *leader == self.leader {
                return (None, Vec::new());
            }
            self.leader.clone_from(leader);
        }
        let lines: Vec<_> = self.form.of(event).collect();
        match event {
            Event::Leader(_) => {
                self.leaders.extend(lines.iter().cloned());
                if self.leaders.len() > MAX_LEADERS {
                    self.leaders.pop_front();
                }
            }
            Event::Quorum { .. } => self.quorum = lines.first().cloned(),
            _ => {}
        }
        let is_private = matches!(event, Event::Private(_) | Event::Disk { .. } | Event::Alarm(_) | Event::Entry(_));
        (is_private.then_some(Reader::Owner), lines)
    }

    /// Returns the lines about the present state.
    pub(super) fn lines(&self) -> impl Iterator<Item = &str> {
        self.leaders.iter().chain(&self.quorum).chain(&self.pages.1).map(String::as_str)
    }
}

/// Returns the line that names the people who are away, and those whose accounts were renewed.
pub(super) fn away(names: &[Name], guests: &Guests) -> String {
    line("away", Object([("away", json!(names)), ("successors", successors(guests))]))
}

pub(super) fn successors(guests: &Guests) -> Value {
    guests.successors().map(|(old, new)| (old.to_string(), new.to_string())).collect()
}

#[cfg(test)]
mod tests {
    use folkmoot::Timestamp;

    use super::*;

    fn leader(epoch: u64) -> Event {
        let (id, since) = (PeerId::random(), Timestamp::from_millis(0));
        Event::Leader(Some(Leader { id, name: "al".parse().unwrap(), epoch, me: false, reason: "x".into(), since }))
    }

    #[test]
    fn a_new_stream_begins_with_the_last_leaders_and_the_quorum() {
        let mut news = News::default();
        let first = leader(1);
        assert_eq!(news.handle_event(&first).1.len(), 1);
        assert_eq!(news.handle_event(&first).1.len(), 0, "it is known already");
        (2..100).for_each(|epoch| _ = news.handle_event(&leader(epoch)));
        news.handle_event(&Event::Quorum { held: true, missing: Vec::new() });
        news.handle_event(&Event::Quorum { held: false, missing: Vec::new() });
        let lines: Vec<_> = news.lines().collect();
        assert_eq!(lines.len(), MAX_LEADERS + 1);
        assert!(lines[MAX_LEADERS - 1].contains("\"epoch\":99") && lines[MAX_LEADERS].contains("\"held\":false"));
    }

    #[test]
    fn troubles_of_the_member_are_for_its_owner() {
        let mut news = News::default();
        let (only, lines) = news.handle_event(&Event::Disk { trouble: Some("full".into()) });
        assert_eq!((only, lines.len()), (Some(Reader::Owner), 2));
        assert_eq!(news.handle_event(&Event::Lagged { events: 7 }).0, None);
    }
}
