//! The commands with which a browser gets a token of its own, shows a link for another device, and signs out.
//!
//! A person comes to the chat by a link with a token. If all their browsers kept using that one, signing out on a
//! borrowed computer would sign out their phone too. So the page exchanges the link for a token of this browser alone,
//! with `{"do":"sign_in"}`, and `sign_out` revokes that one. `docs/decisions/047-a-token-for-each-browser.md` has the
//! design.
//!
//! The member makes the decisions. This file parses the commands, and reduces the `User-Agent` to one byte, by which
//! the member can roughly tell a person's browsers apart.

use chat::BrowserKind;
use folkmoot::{Node, Token};
use serde::Deserialize;
use serde_json::{Value, json};

use super::callers::{Caller, Pass};
use super::own::{self, NO_DEVICES};
use crate::command::CommandError;
use crate::display::links::links;
use crate::display::qr;

/// The words by which a `User-Agent` names a browser. Most also name those that they imitate, so the first match counts.
const BROWSERS: [&str; 8] = ["Firefox", "FxiOS", "Edg", "OPR", "SamsungBrowser", "CriOS", "Chrome", "Safari"];

/// The same for its operating system.
const SYSTEMS: [&str; 7] = ["iPhone", "iPad", "Android", "CrOS", "Windows", "Macintosh", "Linux"];

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Signing {
    /// Exchanges a link for a token that only this browser has.
    SignIn {},
    /// Returns a link that signs the caller in on another device.
    Device {},
    SignOut {
        #[serde(default)]
        own_computer: bool,
    },
}

impl Signing {
    /// Returns the fields of the reply, if a line is one of these commands.
    pub(super) async fn answer(line: &str, pass: &Pass, node: &Node) -> Option<Result<Value, CommandError>> {
        Some(match own::parse_checked::<Self>(line, &["sign_in", "device", "sign_out"])? {
            Ok(command) => command.run(pass, node).await,
            Err(why) => Err(CommandError::Invalid(why)),
        })
    }

    async fn run(self, pass: &Pass, node: &Node) -> Result<Value, CommandError> {
        let token = match pass.token {
            Some(token) if matches!(pass.caller, Caller::Guest(_)) => token,
            _ => return Err(CommandError::Invalid(NO_DEVICES.into())),
        };
        let mut reply = match self {
            Self::Device {} => {
                let link = node.sign_ins().device_link(token).await?;
                let url = links().ok_or(CommandError::NoPage)?.for_guests(link);
                return Ok(json!({ "qr": qr::rows(&url), "url": url }));
            }
            Self::SignIn {} => json!({ "token": own_token(token, pass.browser, node).await?.to_string() }),
            Self::SignOut { own_computer } => {
                pass.is_leaving.set(true);
                let borrowed = if own_computer { None } else { Some(pass.browser) };
                json!({ "unreached": node.sign_ins().sign_out(token, borrowed).await? })
            }
        };
        reply["link_needed"] = json!(node.level_obstacles().await?.is_some());
        Ok(reply)
    }
}

async fn own_token(shown: Token, browser: BrowserKind, node: &Node) -> Result<Token, CommandError> {
    if node.lobby().guests().is_browser_token(shown) {
        return Ok(shown);
    }
    Ok(node.sign_ins().sign_in(shown, browser).await?)
}

/// Returns the kind of a browser. Its version is left out, because it changes while the browser stays signed in.
pub(super) fn browser_kind(user_agent: &str) -> BrowserKind {
    let number = |words: &[&str]| words.iter().position(|word| user_agent.contains(word)).unwrap_or(15) as u8;
    BrowserKind(16 * number(&BROWSERS) + number(&SYSTEMS))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn a_kind_of_browser_outlasts_an_update_and_differs_between_devices() {
        let chrome = "AppleWebKit/537.36 (KHTML, like Gecko) Chrome/120.0.0.0";
        let safari = "AppleWebKit/605.1.15 (KHTML, like Gecko) Version/17.1";
        let agents = [
            format!("Mozilla/5.0 (Windows NT 10.0; Win64; x64) {chrome} Safari/537.36"),
            format!("Mozilla/5.0 (Windows NT 10.0; Win64; x64) {chrome} Safari/537.36 Edg/120.0.0.0"),
            format!("Mozilla/5.0 (X11; Linux x86_64) {chrome} Safari/537.36"),
            format!("Mozilla/5.0 (Linux; Android 10; K) {chrome} Mobile Safari/537.36"),
            format!("Mozilla/5.0 (Macintosh; Intel Mac OS X 10_15_7) {safari} Safari/605.1.15"),
            format!("Mozilla/5.0 (iPhone; CPU iPhone OS 17_1 like Mac OS X) {safari} Mobile/15E148 Safari/604.1"),
            "Mozilla/5.0 (X11; Linux x86_64; rv:120.0) Gecko/20100101 Firefox/120.0".to_owned(),
            "curl/8.5.0".to_owned(),
        ];
        assert_eq!(agents.iter().map(|agent| browser_kind(agent)).collect::<BTreeSet<_>>().len(), agents.len());
        for agent in agents {
            assert_eq!(browser_kind(&agent), browser_kind(&agent.replace("120", "121").replace("17", "18")));
        }
    }
}
