//! Random sign-ins, sign-outs and removals at members that meet only in pairs, so that each misses much of the rest.
//!
//! A model follows who has heard of what. A member must refuse what it has heard to be ended, and must admit every
//! other token that it has heard of.

use std::collections::BTreeSet;

use chat::{Bearer, BrowserKind, Token};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};

use super::Stored;
use super::signing_in::{URL, admits, at_level_4, now, token};

const MEMBERS: usize = 4;
const NAMES: [&str; 3] = ["ana", "ben", "cy"];
const STEPS: usize = 100;

/// What a token is for. A browser has a kind, and a link has none.
type Browser = Option<BrowserKind>;

#[derive(Clone, Copy, Debug)]
enum Deed {
    Issued { token: Token, person: usize, browser: Browser },
    SignedOut(Token),
    Swept { person: usize, browser: BrowserKind },
    Removed { person: usize },
    IssuedUrl(Token),
}

struct World {
    members: Vec<Stored>,
    /// Each deed, with the numbers of those that its member had heard of.
    deeds: Vec<(Deed, BTreeSet<usize>)>,
    /// The numbers of the deeds that each member has heard of.
    heard: Vec<BTreeSet<usize>>,
    dice: SmallRng,
}

#[test]
fn a_member_refuses_what_it_has_heard_to_be_ended_and_locks_nobody_else_out() {
    let mut refusals = 0;
    for seed in testkit::seeds("ACCESS", 2000, 500) {
        let mut world = World::new(seed);
        for step in 0..STEPS {
            let member = world.step();
            refusals += world.check(member).unwrap_or_else(|why| panic!("ACCESS_SEED={seed}, step {step}: {why}"));
        }
    }
    assert!(refusals > 0, "nothing was ended, so the runs show nothing");
}

impl World {
    fn new(seed: u64) -> Self {
        let members = (0..MEMBERS).map(|number| at_level_4(Stored::start(number, Vec::new()))).collect();
        let dice = SmallRng::seed_from_u64(seed);
        let mut world = Self { members, deeds: Vec::new(), heard: vec![BTreeSet::new(); MEMBERS], dice };
        world.members[0].chat.issue_link(URL, false, now().instant);
        world.note(0, Deed::IssuedUrl(URL));
        for (person, name) in NAMES.into_iter().enumerate() {
            let token = world.fresh_token();
            let name = name.parse().expect("it is a name");
            world.members[0].chat.add_account(token, URL, name, false, now()).expect("the name is free");
            world.note(0, Deed::Issued { token, person, browser: None });
        }
        (1..MEMBERS).for_each(|other| world.meet(0, other));
        world
    }

    /// Does something at a random member, and returns that.
    fn step(&mut self) -> usize {
        let member = self.dice.random_range(0..MEMBERS);
        match self.dice.random_range(0..10) {
            0 | 1 => {
                let other = (member + self.dice.random_range(1..MEMBERS)) % MEMBERS;
                self.meet(member, other);
            }
            2 => {
                let stopped = std::mem::replace(&mut self.members[member], Stored::start(member, Vec::new()));
                self.members[member] = at_level_4(stopped.restart());
            }
            _ => self.use_a_token(member),
        }
        member
    }

    fn use_a_token(&mut self, member: usize) {
        let mut usable = Vec::new();
        for (deed, _) in &self.deeds {
            if let Deed::Issued { token, person, browser } = *deed
                && admits(&self.members[member], token)
            {
                usable.push((token, person, browser));
            }
        }
        if usable.is_empty() {
            return;
        }
        let (shown, person, browser) = usable[self.dice.random_range(0..usable.len())];
        let fresh = self.fresh_token();
        let kind = BrowserKind(self.dice.random_range(0..3));
        let chat = &mut self.members[member].chat;
        match (browser, self.dice.random_range(0..30)) {
            (_, 0) => {
                chat.remove_person(NAMES[person], now().instant).expect("they have an account");
                chat.issue_link(fresh, false, now().instant);
                self.note(member, Deed::Removed { person });
                self.note(member, Deed::IssuedUrl(fresh));
            }
            (None, _) => {
                chat.sign_in(shown, fresh, kind, now()).expect("the link is admitted");
                self.note(member, Deed::Issued { token: fresh, person, browser: Some(kind) });
            }
            (Some(_), 1..15) => {
                let (link, receipts) = chat.device_link(shown, now()).expect("the token is admitted");
                if !receipts.is_empty() {
                    self.note(member, Deed::Issued { token: link, person, browser: None });
                }
            }
            (Some(browser), roll) => {
                let borrowed = if roll >= 22 { Some(browser) } else { None };
                chat.sign_out(shown, borrowed, now()).expect("the token is admitted");
                self.note(member, Deed::SignedOut(shown));
                if borrowed.is_some() {
                    self.note(member, Deed::Swept { person, browser });
                }
            }
        }
    }

    /// Compares a member with the model, and returns the number of tokens that it rightly refuses.
    fn check(&self, member: usize) -> Result<usize, String> {
        let mut refusals = 0;
        for &number in &self.heard[member] {
            let (deed, known_to_issuer) = &self.deeds[number];
            let guests = self.members[member].chat.guests();
            let (is_admitted, verdict) = match *deed {
                Deed::Issued { token, .. } => (guests.admit(token).is_some(), self.judge(member, number)),
                Deed::IssuedUrl(url) => {
                    let is_current = self.removed(known_to_issuer) == self.removed(&self.heard[member]);
                    (guests.admit(url) == Some(Bearer::Newcomer), Some(is_current))
                }
                _ => continue,
            };
            if verdict.is_some_and(|must_admit| must_admit != is_admitted) {
                return Err(format!("member {member} admits deed {number}, {deed:?}: {is_admitted}"));
            }
            refusals += usize::from(verdict == Some(false));
        }
        Ok(refusals)
    }

    /// Returns whether a member must admit the token of a deed. Either is right for some that raced with a sweep.
    fn judge(&self, member: usize, issue: usize) -> Option<bool> {
        let (Deed::Issued { token, person, browser }, known_to_issuer) = &self.deeds[issue] else { return None };
        let is_sweep =
            |number: &usize| matches!(self.deeds[*number].0, Deed::Swept { person: whose, .. } if whose == *person);
        let mut verdict = Some(true);
        for number in &self.heard[member] {
            let (deed, known_to_doer) = &self.deeds[*number];
            match *deed {
                Deed::SignedOut(ended) if ended == *token => return Some(false),
                Deed::Removed { person: removed } if removed == *person => return Some(false),
                Deed::Swept { browser: swept, .. } if is_sweep(number) && browser.is_none_or(|kind| kind == swept) => {
                    if known_to_doer.contains(&issue) || !known_to_issuer.iter().any(is_sweep) {
                        return Some(false);
                    }
                    if !known_to_issuer.contains(number) {
                        verdict = None;
                    }
                }
                _ => {}
            }
        }
        verdict
    }

    fn removed(&self, deeds: &BTreeSet<usize>) -> BTreeSet<usize> {
        let person =
            |number: &usize| if let Deed::Removed { person } = self.deeds[*number].0 { Some(person) } else { None };
        deeds.iter().filter_map(person).collect()
    }

    fn meet(&mut self, one: usize, other: usize) {
        let [first, second] = self.members.get_disjoint_mut([one, other]).expect("they differ");
        first.meet(second);
        let both: BTreeSet<usize> = self.heard[one].union(&self.heard[other]).copied().collect();
        self.heard[one].clone_from(&both);
        self.heard[other] = both;
    }

    fn note(&mut self, member: usize, deed: Deed) {
        self.deeds.push((deed, self.heard[member].clone()));
        self.heard[member].insert(self.deeds.len() - 1);
    }

    fn fresh_token(&mut self) -> Token {
        token(self.dice.random())
    }
}
