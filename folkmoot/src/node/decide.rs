//! The methods of [`Node`] by which a group settles something: its topic, requests to the leader, and proposals.
//!
//! They differ in who decides. Any member sets the topic by itself. A request is answered by whoever leads: if Ana's
//! program calls `request("next-id", …)`, the handler of that name runs at the leader, and at the next one if that dies
//! first. A proposal needs everybody's consent, and its votes go into the log, so that all members see the same
//! outcome.
//!
//! The protocols are in the crates `group` and `chat`. These methods check the arguments, hand them to the member's
//! event loop, and wait for the answer.

use bytes::Bytes;
use chat::{Topic, TopicError};
use group::{
    CalcError, Ended, LeaderError, Name, Proposal, ProposalState, ProposeError, RequestError, ServeError, VoteError,
    text,
};
use history::MessageId;
use member::Answer;

use super::Node;
use crate::answer::wrong_answer;
use crate::services::handlers::{Handler, Job, RequestId, Requests};

impl Node {
    /// Sets the topic, with or without a quorum; an empty text clears it. A message in the history says who has done
    /// that. Returns the topic, and the members not reached yet.
    ///
    /// # Errors
    ///
    /// The text has more than 300 bytes, or this member has left.
    pub async fn set_topic(&self, text: &str) -> Result<(Topic, Vec<Name>), TopicError> {
        self.set_topic_as(None, text).await
    }

    /// Like [`set_topic`](Self::set_topic), perhaps for a moderator whose role the caller has checked.
    #[doc(hidden)]
    pub async fn set_topic_as(&self, moderator: Option<Name>, text: &str) -> Result<(Topic, Vec<Name>), TopicError> {
        let text = text.to_owned();
        let set = self.call(move |cx| {
            let me = cx.member.group().me().id;
            let behalf = moderator.as_ref().map(|name| format!(" for {name}")).unwrap_or_default();
            let by = moderator.unwrap_or_else(|| cx.member.group().name().clone());
            let (topic, receipt) = cx.member.chat_mut().set_topic(&text, by, cx.now)?;
            // The message stays in the history, so it must not quote a topic that the next one is to erase.
            let verb = if topic.text.is_empty() { "cleared" } else { "changed" };
            let news = format!("{verb} the topic{behalf}");
            // With a full backlog the topic still stands.
            let _ = cx.member.say(me, news, None, cx.now);
            Ok::<_, TopicError>((topic, receipt))
        });
        let (topic, receipt) = set.await??;
        Ok((topic, self.settle(vec![receipt]).await?.stored()?))
    }

    /// Asks the leader for the value of an arithmetic expression.
    ///
    /// # Errors
    ///
    /// The expression is invalid or has no finite value, no leader answered within 5 s, or this member has left.
    pub async fn calc(&self, expression: &str) -> Result<f64, CalcError> {
        let expression = expression.to_owned();
        let asked = self.ask_group(move |group, id, now| group.calc(id, expression, now));
        let Answer::Calculated(value) = asked.await.map_err(LeaderError::from)? else {
            return Err(LeaderError::from(wrong_answer()).into());
        };
        value
    }

    /// Serves programs' own requests of a name while this member leads with a quorum. Every member that may lead should
    /// serve them. `handler` turns a [`Job`] into an answer of at most [`Node::MAX_REQUEST_BYTES`], or into the text of
    /// an error. **The caller waits only 5 s** for that. A job that takes longer runs on, for up to a minute.
    ///
    /// A leader that steps down or leaves starts no further job. It waits a second for those that are running, or for
    /// [`stop_after`](crate::Builder::stop_after) if that is longer. When it has left, unfinished jobs stop.
    ///
    /// If a job has not been answered by then, or its leader dies, the next leader runs it again. A leader that was
    /// paused may even run it at the same time. To recognise the repetition, use
    /// [`handle_requests_with_id`](Self::handle_requests_with_id), and to shut out the former leader, [`Job::fence`].
    /// With fixed voters, a job begins only while this member holds the lease.
    ///
    /// All handlers share one thread, apart from the member's own. One that blocks delays the others, and no heartbeat.
    ///
    /// # Errors
    ///
    /// The name is empty or longer than [`Node::MAX_REQUEST_NAME_BYTES`], the member serves too many, or it has left.
    pub async fn handle_requests<A>(
        &self,
        name: &str,
        handler: impl Fn(Job) -> A + Send + Sync + 'static,
    ) -> Result<(), ServeError>
    where
        A: Future<Output = Result<Bytes, String>> + Send + 'static,
    {
        self.handle_requests_with_id(name, move |_, job| handler(job)).await
    }

    /// Like [`handle_requests`](Self::handle_requests), but `handler` also gets the request's id, which stays the same
    /// when the next leader runs the job again.
    ///
    /// # Errors
    ///
    /// Those of [`handle_requests`](Self::handle_requests).
    pub async fn handle_requests_with_id<A>(
        &self,
        name: &str,
        handler: impl Fn(RequestId, Job) -> A + Send + Sync + 'static,
    ) -> Result<(), ServeError>
    where
        A: Future<Output = Result<Bytes, String>> + Send + 'static,
    {
        if !is_request_name(name) {
            return Err(ServeError::Name(name.len()));
        }
        let name = name.to_owned();
        let handler = Handler::new(handler);
        self.call(|cx| cx.handlers.serve(name, handler)).await?
    }

    /// Returns the requests of a name as a stream, to serve them on any runtime. They come as they would to a
    /// [handler](Self::handle_requests).
    ///
    /// # Errors
    ///
    /// Those of [`handle_requests`](Self::handle_requests).
    pub async fn requests(&self, name: &str) -> Result<Requests, ServeError> {
        if !is_request_name(name) {
            return Err(ServeError::Name(name.len()));
        }
        let name = name.to_owned();
        let (handler, requests) = Handler::with_stream();
        self.call(|cx| cx.handlers.serve(name, handler)).await?.map(|()| requests)
    }

    /// Asks the leader to carry out a program's own request: see [`handle_requests`](Self::handle_requests). If the
    /// leader dies, the next one takes over, and the caller gets one answer.
    ///
    /// # Errors
    ///
    /// The leader does not know the request, cannot carry it out or fails, or this member has left. It is also an error
    /// if no answer comes within 5 s, whether the leader is missing or its handler is slow. The leader may then have
    /// carried out the request, or may still do so.
    pub async fn request(&self, name: &str, bytes: Bytes) -> Result<Bytes, RequestError> {
        if !is_request_name(name) {
            return Err(RequestError::Name(name.len()));
        }
        if bytes.len() > Self::MAX_REQUEST_BYTES {
            return Err(RequestError::TooLong(bytes.len()));
        }
        let name = name.to_owned();
        let asked = self.ask_group(move |group, id, now| group.request(id, name, bytes, now));
        let Answer::Requested(reply) = asked.await.map_err(LeaderError::from)? else {
            return Err(LeaderError::from(wrong_answer()).into());
        };
        reply
    }

    /// Puts a proposal to all members. Resolves to its id when it is confirmed. Every member gets an
    /// [`Event::Proposal`](crate::Event::Proposal) when its state changes.
    ///
    /// # Errors
    ///
    /// The text is empty or too long, too many proposals are open, the backlog is full, or this member has left. It is
    /// also an error if there is no quorum for 5 s. The proposal then waits, and goes to all members once there is one.
    pub async fn propose(&self, text: &str) -> Result<MessageId, ProposeError> {
        if text.is_empty() {
            return Err(ProposeError::Empty);
        }
        text::check(text)?;
        let text = text.to_owned();
        let asked = self.ask_group(move |group, id, now| group.propose(id, text, now));
        let Answer::Proposed(id) = asked.await? else { return Err(wrong_answer().into()) };
        id
    }

    /// Consents to a proposal, or rejects it. Resolves to the state of the proposal when the vote is confirmed. A vote
    /// on a decided proposal changes nothing.
    ///
    /// # Errors
    ///
    /// There is no such proposal, this member has no vote on it, or it has left. It is also an error if there is no
    /// quorum for 5 s. The vote still counts if there is one while the proposal is open.
    pub async fn vote(&self, proposal: MessageId, consent: bool) -> Result<ProposalState, VoteError> {
        let asked = self.ask_group(move |group, id, now| group.vote(id, proposal, consent, now));
        let Answer::Voted(state) = asked.await? else { return Err(wrong_answer().into()) };
        state
    }

    /// Returns the open proposals, and the last hundred decided ones, in the order of their numbers.
    ///
    /// # Errors
    ///
    /// This member has left.
    pub async fn proposals(&self) -> Result<Vec<Proposal>, Ended> {
        self.call(|cx| cx.member.group().proposals()).await
    }
}

fn is_request_name(name: &str) -> bool {
    (1..=Node::MAX_REQUEST_NAME_BYTES).contains(&name.len())
}
