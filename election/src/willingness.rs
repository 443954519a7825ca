//! How far a peer wants the lead.
//!
//! Rank alone may choose a member that is of no use as the leader. Suppose that host a ranks highest, but the leader's
//! job has just failed there, while host b is ready to run it. The application then tells a's election to pass, so that
//! b leads although the ranks stay the same.

/// What a peer does with the chances that its rank gives it. The application knows things that a rank does not say,
/// such as whether the peer could do a leader's work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Willingness {
    /// It passes its turn down the ranks. The last peer to get the turn still leads, so there is always a leader.
    Passes,
    /// It takes a vacant lead, but asks no leader to yield.
    FillsVacancy,
    /// It also asks a leader of lower rank to yield.
    #[default]
    Preempts,
}
