//! A chat message before it is sent.
//!
//! Most messages are just a text. But the code above this crate may have more to say: that Ana's message replies to
//! Ben's, for example, or that its author is a webhook, which is not on the list of members. A draft hands all of that
//! to the group in one call.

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
