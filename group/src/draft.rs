//! A chat message before it is sent.

use crate::name::Name;

/// What [`Group::say`](crate::Group::say) sends. A plain text converts into one.
#[derive(Clone, Debug, Default)]
pub struct Draft {
    /// The text, which the caller has checked.
    pub text: String,
    /// A tag and content that only a [layer](crate::layer) understands, of at most
    /// [`MAX_ENTRY_BYTES`](crate::MAX_ENTRY_BYTES). They become the entry just before the message.
    pub annotation: Option<(u16, Vec<u8>)>,
    /// The name of an author who is not in the roster, such as a webhook. Its id must be a [`user_id`](crate::user_id)
    /// of this peer.
    pub unlisted_name: Option<Name>,
}

impl<T: Into<String>> From<T> for Draft {
    fn from(text: T) -> Self {
        Self { text: text.into(), ..Self::default() }
    }
}
