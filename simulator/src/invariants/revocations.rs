//! A revocation is final: a process that has revoked a token, or has stopped admitting it, never admits it again. At rest
//! all members judge each token alike, and admit those that nobody has revoked. A replacement of the URL voids every token
//! that was issued without knowing of it.

use std::collections::{BTreeMap, BTreeSet};

use chat::{Person, Token};

use super::Verdict;

/// The tokens of guest URLs and of guests.
#[derive(Debug, Default)]
pub struct Revocations {
    /// Every token, with the process that issued it.
    issued: BTreeMap<Token, u32>,
    /// The tokens that anybody has revoked by name.
    revoked: BTreeSet<Token>,
    /// The URLs that have replaced all others, each with the tokens that were certainly issued without knowing of it.
    replacements: Vec<(Token, BTreeSet<Token>)>,
    /// For each process and token that it has known: true while it admits it.
    judged: BTreeMap<(u32, Token), bool>,
}

impl Revocations {
    /// Notes a new token.
    pub fn note_issued(&mut self, run: u32, token: Token) {
        // A process that still admits a void token does not know of the replacement that has voided it.
        for (_, void) in &mut self.replacements {
            if void.iter().any(|other| self.judged.get(&(run, *other)) == Some(&true)) {
                void.insert(token);
            }
        }
        self.issued.insert(token, run);
    }

    /// Notes that a process revokes one token.
    pub fn note_revoked(&mut self, run: u32, token: Token) {
        self.revoked.insert(token);
        self.judged.insert((run, token), false);
    }

    /// Notes that a process replaces the URL, which revokes every token that it admits.
    pub fn note_replaced(&mut self, run: u32, token: Token) {
        let earlier = self.issued.keys().copied().collect();
        self.note_issued(run, token);
        self.judged.iter_mut().filter(|((by, _), _)| *by == run).for_each(|(_, admits)| *admits = false);
        self.replacements.push((token, earlier));
    }

    /// Notes that a process starts from a disk that has all the writes of an earlier one.
    pub fn inherit(&mut self, run: u32, earlier: u32) {
        let refused = self.judged.iter().filter(|((by, _), admits)| *by == earlier && !**admits);
        self.judged.extend(refused.map(|((_, token), _)| ((run, *token), false)).collect::<Vec<_>>());
    }

    /// Notes which tokens a process admits after a step.
    ///
    /// # Errors
    ///
    /// It admits one that it knows to be revoked.
    pub fn note_judged(&mut self, run: u32, admits: impl Fn(Token) -> bool) -> Verdict {
        for token in self.issued.keys() {
            match (self.judged.get(&(run, *token)), admits(*token)) {
                (Some(false), true) => return Err(format!("final revocation: the revoked token {token} is admitted")),
                (None, false) => {}
                (_, admits) => _ = self.judged.insert((run, *token), admits),
            }
        }
        Ok(())
    }

    /// Notes that a process takes somebody to be gone for good, so that it must never admit them again.
    ///
    /// # Errors
    ///
    /// That is no guest, or nobody can have revoked them.
    pub fn note_given_up(&mut self, run: u32, person: Person) -> Verdict {
        let may_be_void = |token: &&Token| self.revoked.contains(token) || !self.replacements.is_empty();
        let token = self.issued.keys().find(|token| token.person() == person).filter(may_be_void);
        let token = token.ok_or_else(|| format!("waiting message: process {run} has given up on {person}"))?;
        self.judged.insert((run, *token), false);
        Ok(())
    }

    /// Returns true once any process has revoked a guest by name.
    pub fn has_revoked_anybody(&self) -> bool {
        !self.revoked.is_empty()
    }

    /// Returns all tokens so far.
    pub fn tokens(&self) -> Vec<Token> {
        self.issued.keys().copied().collect()
    }

    /// Checks linked processes at rest.
    ///
    /// # Errors
    ///
    /// They disagree about a token, refuse one that one of them has issued and nobody can have revoked, or admit one
    /// that a replacement by one of them has voided.
    pub fn check_at_rest(&self, runs: &[u32]) -> Verdict {
        let is_admitted = |token: &&Token| runs.iter().any(|run| self.judged.get(&(*run, **token)) == Some(&true));
        let in_force = self.replacements.iter().filter(|(new, _)| runs.contains(&self.issued[new]));
        if let Some(token) = in_force.flat_map(|(_, void)| void).find(is_admitted) {
            return Err(format!("revocation wins: the token {token} has outlived a replacement of the URL"));
        }
        for (token, issuer) in &self.issued {
            let admitting = runs.iter().filter(|run| self.judged.get(&(**run, *token)) == Some(&true)).count();
            let is_valid = !self.revoked.contains(token) && self.replacements.iter().all(|(latest, _)| latest == token);
            if admitting < runs.len() && (admitting > 0 || is_valid && runs.contains(issuer)) {
                return Err(format!("shared guests: {admitting} of {} members admit the token {token}", runs.len()));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: Token = Token([1; 16]);

    #[test]
    fn a_token_that_is_admitted_again_is_noticed() {
        let revokers: [fn(&mut Revocations); 3] = [
            |revocations| revocations.note_revoked(1, TOKEN),
            |revocations| revocations.note_replaced(1, Token([2; 16])),
            |revocations| revocations.note_judged(1, |_| false).unwrap(),
        ];
        for revoke in revokers {
            let mut revocations = Revocations::default();
            revocations.note_issued(1, TOKEN);
            revocations.note_judged(1, |_| true).unwrap();
            revoke(&mut revocations);
            revocations.inherit(3, 1);
            assert_eq!([1, 2, 3].map(|run| revocations.note_judged(run, |_| true).is_ok()), [false, true, false]);
        }
    }

    #[test]
    fn a_valid_token_that_is_refused_at_rest_is_noticed() {
        let mut revocations = Revocations::default();
        revocations.note_issued(1, TOKEN);
        assert!(revocations.check_at_rest(&[1, 2]).is_err() && revocations.check_at_rest(&[2]).is_ok());
        revocations.note_judged(1, |_| true).unwrap();
        assert!(revocations.check_at_rest(&[1, 2]).is_err());
        revocations.note_judged(2, |_| true).unwrap();
        assert!(revocations.check_at_rest(&[1, 2]).is_ok());
    }
}
