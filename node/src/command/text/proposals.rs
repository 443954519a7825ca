//! The text that a person reads about proposals.
//!
//! Somebody puts a question to the group with `@propose tea at five`, and the others answer with `@consent` or
//! `@reject`. Each change of its state is an event that carries the whole proposal.
//!
//! To print all of it after every vote would be noise. So [`Read`] remembers which proposals the person has seen. The
//! first line has the text and says how to vote, and later ones only count, as in "proposal #3: 2 of 3 consent, cy to
//! go".

use std::collections::VecDeque;

use folkmoot::text::escape;
use folkmoot::{MessageId, Name, Proposal, ProposalState};

use super::phrases::list;

/// The most proposals that the console remembers as read: four times as many as may be open.
const MAX_READ: usize = 64;

/// The proposals that a person has read while they were open.
#[derive(Debug, Default)]
pub(crate) struct Read(VecDeque<MessageId>);

impl Read {
    /// Formats a proposal whose state has changed.
    pub(crate) fn event(&mut self, proposal: &Proposal) -> String {
        let Proposal { id, number, from, state, consents, waiting, was, .. } = proposal;
        let text = escape(&proposal.text);
        // The proposal now goes to other voters, so the person reads it as a new one.
        let taken_back = was.map(|was| {
            self.0.retain(|read| read != id);
            format!(
                "**no longer {}: {text} (another history took the place of the one it was decided in)**\n",
                was.as_str()
            )
        });
        // Somebody who was away hears only the outcome, and has to be told what it was about.
        let about = if self.0.contains(id) { String::new() } else { format!(" ({text})") };
        let line = match state {
            ProposalState::Open => {
                let how = if consents.len() == 1 { String::new() } else { format!("{}; ", so_far(consents, waiting)) };
                if self.is_new(*id) {
                    format!("**{from} proposes #{number}: {text}** ({how}type @consent {number} or @reject {number})")
                } else {
                    format!("**proposal #{number}: {}**", so_far(consents, waiting))
                }
            }
            ProposalState::Accepted => format!("**proposal #{number} is accepted: {text}**"),
            ProposalState::Rejected => format!("**proposal #{number}{about} is rejected: {}**", reason(proposal)),
            ProposalState::Failed => format!("**proposal #{number}{about} has failed: {}**", reason(proposal)),
        };
        taken_back.unwrap_or_default() + &line
    }

    fn is_new(&mut self, id: MessageId) -> bool {
        let is_new = !self.0.contains(&id);
        if is_new {
            self.0.push_back(id);
            if self.0.len() > MAX_READ {
                self.0.pop_front();
            }
        }
        is_new
    }
}

fn so_far(consents: &[Name], waiting: &[Name]) -> String {
    format!("{} of {} consent, {} to go", consents.len(), consents.len() + waiting.len(), list(waiting))
}

/// Formats the answer to `@proposals`.
pub(crate) fn all(proposals: &[Proposal]) -> String {
    if proposals.is_empty() {
        return "nothing was proposed yet: @propose TEXT puts something to all".into();
    }
    let line = |proposal: &Proposal| {
        let Proposal { number, from, state, .. } = proposal;
        let more = match state {
            ProposalState::Open => {
                format!(" (consent: {}; to go: {})", who(&proposal.consents), who(&proposal.waiting))
            }
            ProposalState::Accepted => format!(" (by {})", who(&proposal.consents)),
            ProposalState::Rejected | ProposalState::Failed => format!(" ({})", reason(proposal)),
        };
        format!("#{number} {}: {} [{from}]{more}", state.as_str(), escape(&proposal.text))
    };
    proposals.iter().map(line).collect::<Vec<_>>().join("\n")
}

fn reason(proposal: &Proposal) -> String {
    escape(proposal.reason.as_deref().unwrap_or("nobody said why")).into_owned()
}

fn who(names: &[Name]) -> String {
    if names.is_empty() { "nobody".into() } else { list(names) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proposal(state: ProposalState, consents: &[&str], waiting: &[&str], reason: Option<&str>) -> Proposal {
        let names = |names: &[&str]| names.iter().map(|name| name.parse().unwrap()).collect();
        Proposal {
            id: "00000000-0000-0000-0000-0000000000ab:7".parse().unwrap(),
            number: 2,
            from: "Ann".parse().unwrap(),
            text: "tea\x1b?".into(),
            state,
            consents: names(consents),
            waiting: names(waiting),
            consent_ids: Vec::new(),
            waiting_ids: Vec::new(),
            reason: reason.map(ToOwned::to_owned),
            was: None,
        }
    }

    #[test]
    fn each_state_is_told_in_one_line() {
        let mut read = Read::default();
        let changed = Some("the number of members has changed: Dave left");
        for (proposal, line) in [
            (
                proposal(ProposalState::Open, &["Ann"], &["Bob", "Carol"], None),
                "**Ann proposes #2: tea\\u{1b}?** (type @consent 2 or @reject 2)",
            ),
            (
                proposal(ProposalState::Open, &["Ann", "Bob"], &["Carol"], None),
                "**proposal #2: 2 of 3 consent, Carol to go**",
            ),
            (proposal(ProposalState::Accepted, &["Ann", "Bob"], &[], None), "**proposal #2 is accepted: tea\\u{1b}?**"),
            (
                proposal(ProposalState::Rejected, &["Ann"], &["Bob"], Some("Bob rejected it")),
                "**proposal #2 is rejected: Bob rejected it**",
            ),
            (
                proposal(ProposalState::Failed, &["Ann"], &["Bob"], changed),
                "**proposal #2 has failed: the number of members has changed: Dave left**",
            ),
        ] {
            assert_eq!(read.event(&proposal), line);
        }
    }

    #[test]
    fn an_outcome_has_the_text_if_the_person_has_not_read_it() {
        let rejected = proposal(ProposalState::Rejected, &["Ann"], &["Bob"], Some("Bob rejected it"));
        assert_eq!(Read::default().event(&rejected), "**proposal #2 (tea\\u{1b}?) is rejected: Bob rejected it**");
    }

    #[test]
    fn what_others_consented_to_already_is_told_with_its_text_the_first_time() {
        let mut read = Read::default();
        let open = proposal(ProposalState::Open, &["Ann", "Bob"], &["Carol"], None);
        let first = "**Ann proposes #2: tea\\u{1b}?** (2 of 3 consent, Carol to go; type @consent 2 or @reject 2)";
        assert_eq!(read.event(&open), first);
        assert_eq!(read.event(&open), "**proposal #2: 2 of 3 consent, Carol to go**");
    }

    #[test]
    fn a_decision_that_is_taken_back_is_said_to_be_and_is_read_anew() {
        let mut read = Read::default();
        read.event(&proposal(ProposalState::Open, &["Ann"], &["Bob"], None));
        read.event(&proposal(ProposalState::Accepted, &["Ann", "Bob"], &[], None));
        let mut again = proposal(ProposalState::Open, &["Ann", "Bob"], &["Carol"], None);
        again.was = Some(ProposalState::Accepted);
        assert_eq!(
            read.event(&again),
            "**no longer accepted: tea\\u{1b}? (another history took the place of the one it was decided in)**\n\
             **Ann proposes #2: tea\\u{1b}?** (2 of 3 consent, Carol to go; type @consent 2 or @reject 2)"
        );
    }

    #[test]
    fn the_list_says_how_each_stands() {
        let open = proposal(ProposalState::Open, &["Ann"], &["Bob"], None);
        let rejected = proposal(ProposalState::Rejected, &["Ann"], &["Bob"], Some("Bob rejected it"));
        assert_eq!(
            all(&[open, rejected]),
            "#2 open: tea\\u{1b}? [Ann] (consent: Ann; to go: Bob)\n#2 rejected: tea\\u{1b}? [Ann] (Bob rejected it)"
        );
        assert!(all(&[]).contains("nothing was proposed"));
    }
}
