//! The answers to requests that end later than the call that began them.
//!
//! The member cannot wait, so the driver gives each request a number, and the answer comes back with it. When Ana asks
//! for an upgrade, for example, her driver calls `Member::upgrade_to` with the number 7, and some time later gets
//! `Output::Answer(7, Answer::Upgraded(verdict))`. It passes that on to whoever waits under 7, without looking into it.

use std::collections::BTreeMap;

use bytes::Bytes;
use chat::output::ChatAnswer;
use group::service::{Level, StepDownError, UpgradeError, VotersError};
use group::{
    AllowError, CalcError, Leader, LeaderError, Members, Name, ProposalState, ProposeError, RemoveError, RequestError,
    UserRefusal, VoteError,
};
use history::MessageId;
use overlay::PeerId;
use services::output::ServiceAnswer;

use crate::lost::{GiveUpError, TakenOver};
use crate::reports::{ClockOffsets, HostAnswer, PassedOver};

/// The end of a request. Each method that takes a request's number says which variant follows.
#[derive(Clone, Debug)]
pub enum Answer {
    /// The end of a request to the chat.
    Chat(ChatAnswer),
    /// The end of a request to the services.
    Service(ServiceAnswer),
    /// The leader's [list of members](group::Group::request_members).
    Members(Result<Members, LeaderError>),
    /// The outcome of a request for [another name](crate::Member::rename).
    Renamed(Result<(), UserRefusal>),
    /// The id of a [removed](group::Group::remove) member.
    Removed(Result<PeerId, RemoveError>),
    /// The outcome of a request to [let a removed peer back in](group::Group::allow).
    Allowed(Result<(), AllowError>),
    /// The [value of an expression](group::Group::calc).
    Calculated(Result<f64, CalcError>),
    /// The answer to a program's [own request](group::Group::request).
    Requested(Result<Bytes, RequestError>),
    /// The id of a [proposal](group::Group::propose), once it is confirmed.
    Proposed(Result<MessageId, ProposeError>),
    /// The state of a proposal, once a [vote](group::Group::vote) on it is confirmed.
    Voted(Result<ProposalState, VoteError>),
    /// The verdict on a [change of the voters](crate::Member::set_voters).
    VotersChanged(Result<(), VotersError>),
    /// The verdict on an [upgrade](crate::Member::upgrade_to).
    Upgraded(Result<Level, UpgradeError>),
    /// The verdict on a [handover](crate::Member::hand_over), with the successor.
    HandedOver(Result<Leader, StepDownError>),
    /// The verdict on giving up voters, which is `Ok` once messages are confirmed again.
    GivenUp(Result<(), GiveUpError>),
    /// The verdict on a request for a takeover (`LostVoters::request_takeover`), which is `Ok` if one has begun.
    TakenOver(Result<TakenOver, GiveUpError>),
    /// The index that a quorum has vouched for, if any (`Reports::catch_up`).
    CaughtUp(Option<u64>),
    /// The answer to `Reports::compare_clocks`.
    ClocksCompared(ClockOffsets),
    /// The answers of the other hosts (`Reports::ask_hosts`).
    HostsAnswered(BTreeMap<Name, HostAnswer>),
    /// The answer to `Reports::explain_lead`.
    LeadExplained(Option<PassedOver>),
}
