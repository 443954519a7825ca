//! What an operator meets: `init`, `check`, completions, and a member under a service manager.

mod backing_up;
mod completing;
mod configuring;
mod conventions;
mod reporting;
mod restoring;
mod setting_up;
