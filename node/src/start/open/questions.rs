//! The questions of `folkmoot open`.
//!
//! Somebody who types just `folkmoot open team` for the first time is asked for a name, and for an invitation unless
//! they want to create the group. An invitation can hold the group's secret, so it stays hidden while it is pasted. A
//! bad name or invitation repeats the question, and Ctrl-C gives up.

use folkmoot::Name;
use folkmoot::text::escape;
use group::kinship::Kinship;
use secure::Invitation;

use crate::admission::invitation::{self, Answer, InvitationAt};
use crate::admission::pasted;
use crate::logs::diagnostics;
use crate::options::Mode;
use crate::platform::terminal;
use crate::process::exit::Failure;
use crate::process::signals::Signals;
use crate::settings::saved;

/// Asks until the answer is a name. Returns `None` if the user gives up.
pub(super) async fn name(signals: &mut Signals) -> Result<Option<String>, Failure> {
    loop {
        let _ = terminal::write(b"Your name: ");
        let Some(Some(answer)) = pasted::unless_signalled(signals, pasted::line).await? else { return Ok(None) };
        match answer.parse::<Name>() {
            Ok(_) => return Ok(Some(answer)),
            // The answer is not quoted, because it may be an invitation that was pasted too early.
            Err(reason) => diagnostics::tell(&format!("that is not a name: {reason}")),
        }
    }
}

/// Asks until the answer is an invitation, or the wish to create the group.
pub(super) async fn invitation(group: &str, signals: &mut Signals) -> Result<Answer, Failure> {
    // A mistyped name leads here too.
    if let Some(names) = saved::names() {
        diagnostics::tell(&escape(&format!("{group} is not among your saved groups ({names})")));
    }
    let question = format!("Paste an invitation (it stays hidden), or just press Enter to create {}:", escape(group));
    loop {
        match invitation::ask(&question, signals).await {
            Err(failure @ Failure::Invitation(_)) => diagnostics::tell(&failure.line()),
            answer => return answer,
        }
    }
}

/// Reads the invitation for `--rejoin` from stdin. Returns `None` if the user gives up.
pub(super) async fn new_invitation(
    mode: Mode,
    can_ask: bool,
    signals: &mut Signals,
) -> Result<Option<Invitation>, Failure> {
    const REMEDY: &str = "--rejoin needs the new invitation: give --invite-file PATH, or paste it in a terminal";
    if mode != Mode::Console {
        return Err(Failure::Arguments(REMEDY.into()));
    }
    if !can_ask {
        let piped = InvitationAt::Stdin.read(signals).await;
        return piped.map_err(|failure| Failure::Arguments(format!("{failure}; {REMEDY}")));
    }
    loop {
        match invitation::ask("Paste an invitation (it stays hidden):", signals).await {
            Ok(Answer::Invitation(invitation)) => return Ok(Some(invitation)),
            Ok(Answer::Cancelled) => return Ok(None),
            Ok(Answer::Nothing) => diagnostics::tell("Ctrl-C gives up, and changes nothing"),
            Err(failure @ Failure::Invitation(_)) => diagnostics::tell(&failure.line()),
            Err(failure) => return Err(failure),
        }
    }
}

/// Asks whether to leave the saved group for another of the same name. Only a yes counts.
pub(super) async fn agrees_to_set_aside(group: &str, kinship: Kinship, signals: &mut Signals) -> Result<bool, Failure> {
    // What was typed during the search is no answer.
    terminal::discard_rest_of_paste();
    let which = if kinship == Kinship::Restored { "was restored from a backup of" } else { "is also named" };
    diagnostics::tell(&escape(&format!("This invitation is to another group that {which} {group}.")));
    diagnostics::tell("Set your history aside, and join that group? Nothing is deleted or shared. [y/N]");
    let answer = pasted::unless_signalled(signals, pasted::line).await?.flatten().unwrap_or_default();
    Ok(matches!(answer.to_lowercase().as_str(), "y" | "yes"))
}
