//! What the removal of a person does to the guest URL, for its reply.
//!
//! From level 4 on, the URL that the person knows admits nobody new, and the reply gives the next one. Below that level,
//! the reply warns that they can come back.

use folkmoot::{Ended, Node};
use serde::Serialize;

use super::level_watch::LevelWatch;
use super::people::any_page;
use super::text::level::{LevelNotice, TakenBack};

/// The guest URL after a removal.
#[derive(Debug, Default, Serialize)]
pub(crate) struct GuestUrl {
    /// The URL that replaces the retired one, if a member in reach serves the page.
    #[serde(skip_serializing_if = "Option::is_none")]
    link: Option<String>,
    /// True if the removed person can still join by the URL that they know.
    #[serde(skip)]
    pub(crate) lets_back_in: bool,
    #[serde(skip)]
    is_closed: bool,
}

impl GuestUrl {
    /// Looks at the URL once a person is removed. Also returns the notice about the level, which that may have raised.
    pub(super) async fn after_removal(watch: LevelWatch, node: &Node) -> Result<(Self, LevelNotice), Ended> {
        let mut url = Self::kept(node);
        if node.level_obstacles().await?.is_none() {
            url.lets_back_in = false;
            if let Ok(page) = any_page(node).await {
                url.link = Some(format!("{page}#{}", node.lobby().link().await?));
            }
        }
        let level = watch.end(if url.lets_back_in { TakenBack::GuestUrl } else { TakenBack::Access }, node).await?;
        Ok((url, level))
    }

    /// Looks at the URL after a removal that does not retire it.
    pub(super) fn kept(node: &Node) -> Self {
        let guests = node.lobby().guests();
        Self { link: None, lets_back_in: !guests.is_closed() && guests.link().is_some(), is_closed: guests.is_closed() }
    }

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
