//! The library, as a program uses it. These tests share one program, because each would link the whole library.

mod chat;
mod data_directory;
mod handover;
mod rooms;
mod tasks;
