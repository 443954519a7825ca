//! Links that open one message in the web chat, such as `https://chat.example/?message=ID`.
//!
//! When Ana is notified of an alert on her phone, the notification carries such a link, so that a tap takes her to the
//! alert. The links hold no credential, so the browser must be signed in.

use std::sync::OnceLock;

use chat::alerting::AlertId;
use folkmoot::MessageId;

/// The address of the web page as other machines reach it, with its final slash. One process has one member.
static PUBLIC_PAGE: OnceLock<String> = OnceLock::new();

pub(crate) fn set_public_page(url: String) {
    PUBLIC_PAGE.get_or_init(|| url);
}

/// Returns the link to a public message, or else to the chat. There is none unless the member knows a public address.
pub(crate) fn to(message: Option<MessageId>) -> Option<String> {
    let page = PUBLIC_PAGE.get()?;
    Some(message.map_or_else(|| page.clone(), |id| format!("{page}?message={id}")))
}

/// Returns the link to one alert of a message.
pub(crate) fn to_alert(message: MessageId, alert: AlertId) -> Option<String> {
    Some(format!("{}&alert={alert}", to(Some(message))?))
}
