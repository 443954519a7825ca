//! What comes before the conversation: the question for a name, and the greeting.
//!
//! A person who starts the chat on a terminal should not have to start again because their name is invalid or in use.
//! So [`admit()`] says why, and asks for another. Once they are in, [`greet()`] tells them what they need next: the
//! link to their web page and, if they are alone, how others can join.

use std::pin::pin;

use folkmoot::{Name, StartError, text};
use futures::channel::mpsc;
use futures::future::{Either, select};

use super::printer::Printer;
use super::terminal::Terminal;
use crate::command::plain::invitation;
use crate::command::reply::is_local;
use crate::command::text::format;
use crate::command::text::shown::Shown;
use crate::display::links::links;
use crate::options::Options;
use crate::process::exit::Failure;
use crate::process::signals::Signals;
use crate::session::{self, Member, Opened, Start};
use crate::stdio::stdin::Input;
use crate::stdio::stdout::Output;

/// Joins the group, and asks the person for names until the group accepts one. Returns `None` if the person leaves.
pub(super) async fn admit(
    start: Start,
    options: &Options,
    terminal: &Terminal,
    typed: &mut mpsc::Receiver<Input>,
    output: &Output,
    printer: &Printer,
    signals: &mut Signals,
) -> Result<Option<Member>, Failure> {
    let mut given = options.name.clone();
    loop {
        let answered = match given.take() {
            Some(given) => Some(given),
            None => match select(pin!(terminal.answer("Your name: ", typed)), signals.next()).await {
                Either::Left((answered, _)) => answered,
                Either::Right(_) => None,
            },
        };
        let Some(answered) = answered else { return Ok(None) };
        let name: Name = match answered.trim().parse() {
            Ok(name) => name,
            Err(reason) => {
                printer.complain(format!("`{}` is not a name: {reason}", text::escape(&answered)));
                continue;
            }
        };
        match session::admit(start, options.wanted_as(name).at_terminal(), signals, output).await {
            Err(Failure::Start(refused @ StartError::NameRefused { .. })) => {
                printer.complain(text::escape(&refused.to_string()));
            }
            outcome => return outcome,
        }
    }
}

/// Prints the gateway's address, since the system may have chosen the port. On a terminal, tells a person who is
/// alone how others join.
pub(super) fn greet(member: &Member, printer: &Printer, is_on_terminal: bool) {
    let node = &member.node;
    if let Some(address) = node.gateway() {
        printer.show(&Shown::News(format!("**clients may connect to {address}**")));
    }
    if !is_on_terminal {
        return;
    }
    if member.opened == Some(Opened::Created) {
        let command = format!("folkmoot open {} --rejoin", text::escape(node.group()));
        printer.show(&Shown::News(format!("**if you meant to join a group instead, type @exit and run `{command}`**")));
    }
    if let Some(links) = links() {
        let reach = if is_local(&links.bookmark) { "only on this machine" } else { "@web lets others in" };
        printer.show(&Shown::Command(format!("**your page: {}** ({reach})", links.owner)));
    }
    if node.admitted_with().len() == 1 && !member.has_new_secret() {
        let has_secret = node.access().invitation().is_some();
        let by_invitation = || Shown::News("**@invite prints a line with which others join**".into());
        let way_in = || format::way_in(node.address(), node.group());
        printer.show(&if has_secret { by_invitation() } else { way_in() });
    }
}

/// Returns what the person must do after a start that has made a new secret. After any other start, it is empty.
pub(super) fn instruction(member: &Member) -> Vec<Shown> {
    if !member.has_new_secret() {
        return Vec::new();
    }
    let option = if member.opened == Some(Opened::WithNewSecret) { " --rejoin" } else { "" };
    let command = format!("folkmoot open {}{option}", text::escape(member.node.group()));
    let mut lines = vec![Shown::News(format!("**others run `{command}`, and paste the invitation below**"))];
    lines.extend(invitation(&member.node));
    lines
}
