//! Losses of power. Unlike a kill, they take away what a member has written but not synced.

mod acknowledged;
mod disk;
mod inherited;
mod rack;
mod resizing;
mod unread;
