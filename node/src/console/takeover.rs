//! Asks a person to confirm that the group is to go on without its missing voters (pure).
//!
//! If two of three voters are gone for good, the survivor has no quorum, and `@takeover` gives them up. That can lose
//! messages that only they had, and no program can tell a dead voter from one that is cut off. So the first command
//! only makes [`ask()`] name the missing voters and the risks. [`answer()`] then accepts a yes, or their names, for a
//! limited time.
//!
//! The confirmed command carries the names that the person has read, so that the answer applies only to those.

use std::time::Instant;

use folkmoot::{Name, Status};

use super::question::{VALID, yes_or_no};
use crate::command::text::phrases::{count, list};
use crate::command::{Command, TakeoverRoute};

/// The first command: the missing voters, and the deadline for the second command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Asked {
    missing: Vec<Name>,
    /// What a yes carries out.
    command: Command,
    until: Instant,
}

/// Handles the first command. Returns the question for the person.
///
/// # Errors
///
/// The group has a quorum, no voter is missing, or this member would have to lead.
pub(super) fn ask(status: &Status, route: TakeoverRoute, now: Instant) -> Result<(Asked, String), String> {
    if status.quorum {
        return Err("there is nothing to take over: messages can be confirmed".into());
    }
    if let TakeoverRoute::AtLeader = route {
        match &status.leader {
            Some(leader) if leader.me => {}
            Some(leader) => return Err(format!("only the leader can take over: ask {}", leader.name)),
            None => return Err("only a leader can take over, and nobody leads at the moment: try again".into()),
        }
    }
    let awaited = match &route {
        TakeoverRoute::GiveUp(voters) => Some(voters.as_slice()),
        TakeoverRoute::AtLeader | TakeoverRoute::Forward => None,
    };
    if status.missing.is_empty() || awaited.is_some_and(<[_]>::is_empty) {
        return Err("nobody is missing: a quorum is being found, wait a little".into());
    }
    let missing = awaited.map_or_else(|| list(&status.missing), list);
    let may_confuse = awaited.is_none_or(|voters| voters.iter().any(|voter| voter.is_reachable));
    let namesakes = if may_confuse && status.mesh.iter().any(|row| status.missing.contains(&row.name)) {
        " (a member here that has such a name has a new data directory or none, a failed disk or another history, and cannot vote)"
    } else {
        ""
    };
    let waiting = match status.unconfirmed {
        0 => String::new(),
        1 => ", and the message that waits here is confirmed".into(),
        lines => format!(", and the {} that wait here are confirmed", count(lines as u64)),
    };
    let yes = if let TakeoverRoute::AtLeader = route { "@takeover yes" } else { "yes" };
    let question = format!(
        "{missing} cannot be reached{namesakes}. Take over only if you know that they are dead:\n\
         - if they are, the group goes on without them{waiting}; what only they had is lost, even messages that they saw confirmed\n\
         - removals and revocations that only they knew are undone, so repeat those afterwards\n\
         - if they live, one of the two histories gives way when they are back: its messages are kept, and get other numbers\n\
         Type `{yes}` within {} s to go on without them; anything else leaves it.",
        VALID.as_secs()
    );
    let lost = names(&status.missing).map(str::to_owned).collect();
    let command = Command::Takeover { lost, route };
    Ok((Asked { missing: status.missing.clone(), command, until: now + VALID }, question))
}

/// Handles the second command. Returns the takeover to carry out.
///
/// # Errors
///
/// The answer is neither yes nor the names, comes too late, or follows no question.
pub(super) fn answer(asked: Option<Asked>, typed: &str, now: Instant) -> Result<Command, String> {
    let Some(Asked { missing, command, until }) = asked else {
        return Err("nothing was taken over: type @takeover alone first, and read what may be lost".into());
    };
    if yes_or_no(typed) == Some(false) {
        return Err("nothing was taken over".into());
    }
    if now >= until {
        let seconds = VALID.as_secs();
        return Err(format!("nothing was taken over: more than {seconds} s have passed, type @takeover again"));
    }
    if yes_or_no(typed) == Some(true) || folded(typed.split([' ', '\t', ','])) == folded(names(&missing)) {
        return Ok(command);
    }
    Err("nothing was taken over: type `@takeover`, then `@takeover yes`".into())
}

fn names(names: &[Name]) -> impl Iterator<Item = &str> {
    names.iter().map(Name::as_str)
}

/// Folds words as names, and sorts them.
fn folded<'a>(words: impl Iterator<Item = &'a str>) -> Vec<String> {
    let mut words: Vec<_> = words.filter(|word| !word.is_empty()).map(Name::key_of).collect();
    words.sort_unstable();
    words
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use folkmoot::{Leader, PeerId, Timestamp};

    use super::*;

    fn name(name: &str) -> Name {
        name.parse().unwrap()
    }

    fn status(quorum: bool, leader: Option<(&str, bool)>) -> Status {
        let leader = leader.map(|(who, me)| {
            let (id, since) = (PeerId::random(), Timestamp::from_millis(0));
            Leader { id, name: name(who), epoch: 3, me, reason: "x".into(), since }
        });
        let mut status = Status::alone(PeerId::random(), name("Al"), "127.0.0.1:8000".parse().unwrap());
        status.leader = leader;
        status.epoch = 3;
        status.members = 1;
        status.confirmed = 9;
        status.unconfirmed = 2;
        status.voters = 3;
        status.quorum = quorum;
        status.missing = vec![name("Bob"), name("Carol")];
        status
    }

    fn asked(now: Instant) -> Option<Asked> {
        Some(ask(&status(false, Some(("Al", true))), TakeoverRoute::AtLeader, now).unwrap().0)
    }

    #[test]
    fn who_asks_reads_who_is_missing_and_what_may_be_lost() {
        let (_, question) = ask(&status(false, Some(("Al", true))), TakeoverRoute::AtLeader, Instant::now()).unwrap();
        for part in ["Bob, Carol", "the 2 messages that wait here", "lost", "removals", "`@takeover yes`", "60 s"] {
            assert!(question.contains(part), "{part}: {question}");
        }
    }

    #[test]
    fn there_is_nothing_to_ask_with_a_quorum_or_away_from_the_leader() {
        let now = Instant::now();
        assert!(
            ask(&status(true, Some(("Al", true))), TakeoverRoute::AtLeader, now)
                .unwrap_err()
                .contains("nothing to take over")
        );
        assert!(
            ask(&status(false, Some(("Dan", false))), TakeoverRoute::AtLeader, now).unwrap_err().contains("ask Dan")
        );
        assert!(ask(&status(false, None), TakeoverRoute::AtLeader, now).unwrap_err().contains("nobody leads"));
        let mut nobody = status(false, Some(("Al", true)));
        nobody.missing.clear();
        assert!(ask(&nobody, TakeoverRoute::AtLeader, now).unwrap_err().contains("nobody is missing"));
    }

    #[test]
    fn yes_or_the_names_are_an_answer_for_a_minute() {
        let now = Instant::now();
        let takeover = Command::Takeover { lost: vec!["Bob".into(), "Carol".into()], route: TakeoverRoute::AtLeader };
        for typed in ["yes", "YES ", "y", "bob carol", "Carol, BOB"] {
            assert_eq!(answer(asked(now), typed, now + Duration::from_secs(59)).unwrap(), takeover, "{typed}");
        }
        for typed in ["no", "n", "bob", "bob carol dan", "bob bob carol", "yes bob"] {
            assert!(answer(asked(now), typed, now).unwrap_err().contains("nothing was taken over"), "{typed}");
        }
        assert!(answer(asked(now), "yes", now + VALID).unwrap_err().contains("60 s"));
        assert!(answer(None, "yes", now).unwrap_err().contains("first"));
    }
}
