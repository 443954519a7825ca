//! Common work of members: the leader answers for all, and all decide on what one proposes.

mod consenting;
mod deciding;
mod fences;
mod jobs;
mod lasting;
mod requests;
mod taking_over;
