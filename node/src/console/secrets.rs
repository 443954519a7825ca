//! Keeps a pasted invitation or secret out of the history, where guests could read it for good (pure).
//!
//! Suppose that Ben gets an invitation, and pastes it into the chat's prompt instead of into `folkmoot open`. Whoever
//! read it could join that group. So the console shows each entered line to a [`SecretGuard`], which recognises
//! invitations, secrets and identities by their prefixes, and a secret also as its 24 words. The line is then refused,
//! with advice on what to do with it.

use folkmoot::Secret;
use folkmoot::internal::input;
use folkmoot::text::escape;
use secure::{Invitation, Zeroizing};

const INVITATION: &str = "folkinvite1";
const OTHER_PREFIXES: [&str; 2] = ["folksecret1", "folkidentity1"];

/// The fewest characters that count as a code. A person who only talks about a prefix writes shorter words.
const MIN_CODE_CHARS: usize = 16;

/// The longest invitation that is followed over several lines.
const MAX_INVITATION_BYTES: usize = 4096;

/// Looks at each line that a person enters.
pub(super) struct SecretGuard {
    /// The name of the member's group, if `folkmoot open` has saved it.
    saved_group: Option<String>,
    /// The start of an invitation that mail has broken into lines, which some terminals enter one by one.
    unfinished: Option<Zeroizing<String>>,
}

impl SecretGuard {
    pub(super) fn new(saved_group: Option<String>) -> Self {
        Self { saved_group, unfinished: None }
    }

    /// Returns the reason why a draft must not become public, if there is one.
    pub(super) fn objection(&mut self, draft: &str) -> Option<String> {
        let text = input::unquote(draft);
        if text.trim().is_empty() {
            return None;
        }
        let unfinished = self.unfinished.take();
        if let Some(pasted) = find(INVITATION, &text) {
            let invitation = self.follow(pasted);
            return Some(self.advice(invitation.as_ref()));
        }
        if let Some(start) = unfinished {
            let whole = Zeroizing::new([start.as_str(), text.as_str()].concat());
            if begins_with_code(&text) || whole.parse::<Invitation>().is_ok() {
                self.follow(&whole);
                return Some("nothing was sent: this is more of that invitation".into());
            }
        }
        let has_prefix = OTHER_PREFIXES.iter().any(|prefix| find(prefix, &text).is_some());
        let is_secret = has_prefix || Secret::from_words(&text).is_ok();
        is_secret.then(|| "nothing was sent: this is a secret, and everybody here would read it".into())
    }

    /// Returns the invitation if it is whole, and otherwise expects its rest.
    fn follow(&mut self, pasted: &str) -> Option<Invitation> {
        let invitation = pasted.parse::<Invitation>().ok();
        if invitation.is_none() && pasted.len() < MAX_INVITATION_BYTES {
            self.unfinished = Some(Zeroizing::new(pasted.to_owned()));
        }
        invitation
    }

    fn advice(&self, invitation: Option<&Invitation>) -> String {
        let saved = self.saved_group.as_deref();
        let group = invitation.map(Invitation::group).or(saved).unwrap_or("GROUP");
        let option = if Some(group) == saved { " --rejoin" } else { "" };
        format!(
            "nothing was sent: this is an invitation, and everybody here could use it\n\
             @msg NAME TEXT passes it on. To join its group, type @exit, and paste it into\n\
             `folkmoot open {}{option}`",
            escape(group)
        )
    }
}

/// Returns the rest of a text from the first prefix that has a code behind it.
fn find<'a>(prefix: &str, text: &'a str) -> Option<&'a str> {
    text.match_indices(prefix).map(|(at, _)| &text[at..]).find(|rest| begins_with_code(&rest[prefix.len()..]))
}

fn begins_with_code(text: &str) -> bool {
    text.trim_start().bytes().take_while(u8::is_ascii_alphanumeric).count() >= MIN_CODE_CHARS
}

/// Reads any bytes as text that a person has pasted: into the chat, as an invitation, or as a handle.
#[cfg(any(test, fuzzing))]
pub fn fuzz(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let _ = crate::admission::invitation::find_in(&text);
    let mut guard = SecretGuard::new(None);
    for line in text.lines() {
        guard.objection(line);
        if let Some(handle) = folkmoot::internal::MessageHandle::parse(line) {
            assert_eq!(handle.to_string(), line.to_lowercase());
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("pasted", super::fuzz);
    }
}
