//! Surviving alert: an alert that was answered with `ok` outlives the member that posted it, unless that member is a
//! whole group by itself and has no disk.

use std::collections::BTreeMap;

use chat::{AlertError, MessageKey};
use history::MessageId;

use super::Verdict;

/// The alerts that senders have given to members, by the numbers of their requests.
#[derive(Debug, Default)]
pub struct Alerts(BTreeMap<u64, Sent>);

/// What has become of one alert.
#[derive(Debug)]
pub struct Sent {
    key: MessageKey,
    /// Each attempt that got as far as a message.
    pub posts: Vec<Post>,
    /// The answer that its sender got.
    pub answer: Option<Result<(), AlertError>>,
    /// The processes that ended before that answer.
    deaths: Vec<u32>,
    is_exempt: bool,
}

/// A message that carries an alert, or the alert that it repeats.
#[derive(Clone, Copy, Debug)]
pub struct Post {
    /// The message.
    pub message: MessageId,
    /// The process that answers for it.
    pub poster: u32,
}

impl Alerts {
    /// Notes that a sender gives an alert to a member.
    pub fn note_sent(&mut self, request: u64, key: MessageKey) {
        self.0.insert(request, Sent { key, posts: Vec::new(), answer: None, deaths: Vec::new(), is_exempt: false });
    }

    /// Notes that a member has posted it.
    pub fn note_posted(&mut self, key: MessageKey, post: Post) {
        if let Some(sent) = self.0.values_mut().find(|sent| sent.key == key) {
            sent.posts.push(post);
        }
    }

    /// Notes that an alert is being answered by a group of one without a disk, whose death nothing can survive.
    pub fn exempt(&mut self, request: u64) {
        if let Some(sent) = self.0.get_mut(&request) {
            sent.is_exempt = true;
        }
    }

    /// Notes that a process has ended.
    pub fn ended(&mut self, run: u32) {
        for sent in self.0.values_mut().filter(|sent| sent.answer.is_none()) {
            sent.deaths.push(run);
        }
    }

    /// Checks the answer to a sender. `survives` tells whether a message would still exist if its poster lost power now.
    ///
    /// # Errors
    ///
    /// The sender was answered before, or is told `ok` too early.
    pub fn note_answer(
        &mut self,
        request: u64,
        answer: Result<(), AlertError>,
        survives: impl Fn(Post) -> bool,
    ) -> Verdict {
        let sent = self.0.get_mut(&request).filter(|sent| sent.answer.is_none());
        let sent = sent.ok_or_else(|| format!("surviving alert: nobody waits for the answer to {request}"))?;
        sent.answer = Some(answer);
        // The promise covers one death. A second holder may have died while the answer was on its way.
        let is_kept = |post: &Post| survives(*post) || sent.deaths.iter().any(|run| *run != post.poster);
        if answer.is_ok() && !sent.is_exempt && !sent.posts.iter().any(is_kept) {
            return Err(format!("surviving alert: {request} is answered with ok, but would die with its poster"));
        }
        Ok(())
    }

    /// Returns what has become of an alert.
    pub fn get(&self, request: u64) -> Option<&Sent> {
        self.0.get(&request)
    }

    /// Checks a member at rest. `shows` tells whether its history has a message.
    ///
    /// # Errors
    ///
    /// It lacks an alert that was answered with `ok`.
    pub fn check_at_rest(&self, shows: impl Fn(MessageId) -> bool) -> Verdict {
        let mut accepted = self.0.iter().filter(|(_, sent)| sent.answer == Some(Ok(())) && !sent.is_exempt);
        match accepted.find(|(_, sent)| !sent.posts.iter().any(|post| shows(post.message))) {
            Some((request, _)) => Err(format!("surviving alert: {request} was answered with ok, and is lost")),
            None => Ok(()),
        }
    }
}
