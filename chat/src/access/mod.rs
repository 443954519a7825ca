//! Who may use the chat beside its members: accounts with their sign-ins, and hooks.
//!
//! - `accounts` reserves a name for somebody who chats in a browser.
//! - `hooks` has the tokens with which programs, such as monitoring, post to the chat.
//! - `retirements` keeps a removed person from coming back by the shared guest URL.
//! - `sign_ins` gives each browser a token of its own, so that signing out can revoke it.

pub(crate) mod accounts;
pub(crate) mod hooks;
pub(crate) mod retirements;
pub(crate) mod sign_ins;
