//! Typed lines of another front end, which mean the same as on the console.
//!
//! When somebody types `/topic Lunch` in the web page, the browser sends the line as it is, and the console's parser
//! reads it here. A typed takeover is refused, because the page has a button for that. The answer to a request for an
//! invitation is put together here too.

use folkmoot::{Name, Node};

use super::text::shown::Shown;
use super::text::{format, phrases};
use super::typed::{self, Typed};
use crate::command::Command;

/// Reads a draft: see [`typed::parse_draft`]. If the client does not say whether the person `began_command`, only the
/// commands that take a text may span several lines.
///
/// # Errors
///
/// The line is no valid command. The error names the most similar one.
pub(crate) fn read(line: &str, began_command: Option<bool>, names: &[Name]) -> Result<Typed, String> {
    let takes_text = || {
        matches!(
            typed::parse(line),
            Ok(Typed::Command(
                Command::Propose { .. }
                    | Command::Search { .. }
                    | Command::Calc { .. }
                    | Command::Topic(_)
                    | Command::Edit { .. }
            ))
        )
    };
    match typed::parse_among(line, began_command.unwrap_or_else(takes_text), names)? {
        Typed::Command(Command::Takeover { .. }) => {
            Err("nothing was taken over: the page shows a button when somebody can take over".into())
        }
        typed => Ok(typed),
    }
}

/// Returns the names that a draft could begin by mentioning: those of everybody who is or was here.
pub(crate) async fn known_names(draft: &str, node: &Node) -> Vec<Name> {
    if !draft.starts_with(['@', '/', '＠']) {
        return Vec::new();
    }
    let present = node.present().await.unwrap_or_default().into_iter().map(|member| member.name);
    present.chain(node.away().await.unwrap_or_default()).collect()
}

/// Returns the answer to a request for an invitation. It has the group's secret, so it is for the member's owner alone.
pub(crate) fn invite(node: &Node) -> String {
    let lines: Vec<_> = invitation(node).iter().map(ToString::to_string).collect();
    lines.join("\n")
}

/// Returns an invitation with what a person must know about it. A newcomer needs none if the group has no secret.
pub(crate) fn invitation(node: &Node) -> Vec<Shown> {
    let Some(invitation) = node.access().invitation() else {
        return vec![format::way_in(&node.current_address(), node.group())];
    };
    let notices = phrases::notices(&invitation, None).into_iter().map(|notice| Shown::News(format!("**{notice}**")));
    notices.chain([Shown::Command(invitation.to_text().to_string())]).collect()
}
