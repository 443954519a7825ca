//! An operator meets an outage, and does what `doctor` or the guide says.

mod advice;
mod guide;
mod remedies;
mod servers;
