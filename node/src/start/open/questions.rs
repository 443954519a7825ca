//! The questions of a first `folkmoot open`.

use folkmoot::Name;
use folkmoot::text::escape;

use crate::admission::invitation::{self, Answer};
use crate::admission::pasted;
use crate::logs::diagnostics;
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
