//! What the removal of a person does to the guest URL, for its reply.
//!
//! From level 4 on, the URL that the person knows admits nobody new, and the reply gives the next one. Below that level,
//! the reply warns that they can come back.

use serde::Serialize;

/// The guest URL after a removal.
#[derive(Debug, Default, Serialize)]
pub(crate) struct GuestUrl {
    /// The URL that replaces the retired one, if a member in reach serves the page.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) link: Option<String>,
    /// True if the removed person can still join by the URL that they know.
    #[serde(skip)]
    pub(crate) lets_back_in: bool,
    #[serde(skip)]
    pub(crate) is_closed: bool,
}

impl GuestUrl {
    /// Returns the sentence that gives the new URL.
    pub(crate) fn text(&self) -> Option<String> {
        let link = self.link.as_ref()?;
        Some(if self.is_closed {
            format!("the former guest URL is retired, and this one admits nobody new until `web open`:\n{link}")
        } else {
            format!("the former guest URL admits nobody new, so invite people with this one:\n{link}")
        })
    }

    /// Returns the same as further lines of a reply, or nothing.
    pub(crate) fn lines(&self) -> String {
        self.text().map(|text| format!("\n{text}")).unwrap_or_default()
    }
}
