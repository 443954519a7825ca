//! Schedules as plain data: acts, network fault rules, and random plans made of them.

mod act;
mod load;
mod random;
mod rules;
mod stories;

pub use self::act::{Act, Chat, Identity, Start, Whom};
pub use self::load::Load;
pub use self::random::Plan;
pub use self::rules::{Rule, Verdict, Who};
