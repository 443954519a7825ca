//! The program as a person and a shell meet it: arguments, consoles, streams, and the script that starts a mesh.

mod addressing;
mod arguments;
mod attending;
mod console;
mod control;
mod history;
mod logs;
mod platforms;
mod returning;
pub(crate) mod screen;
mod script;
mod streams;
mod terminal;
mod terminal_alerts;
mod terminal_habits;
mod terminal_messages;
mod terminal_rooms;
mod terminal_without_quorum;
mod unread;
