//! The chat's envelopes between members. The order of the variants is part of the protocol.

use serde::{Deserialize, Serialize};

use crate::fact::Fact;
use crate::facts::Digest;

/// The tag of the envelopes for [`Chat::handle_message`](crate::Chat::handle_message).
pub const TAG_CHAT: u16 = group::extension::FIRST_TAG;

/// The tag of an answer to either kind of request: the request's number as a `u64`, then bytes.
pub const TAG_ANSWER: u16 = TAG_CHAT + 1;

/// The tag of a request about files: a `u64` that numbers it, then a [`Request`](crate::file::Request).
pub const TAG_FILE_REQUEST: u16 = TAG_CHAT + 2;

/// The tag of a guest's command for the member that serves the guest: a `u64` that numbers it, the
/// [`Person`](crate::Person), then the command. The answer is a line of JSON.
pub const TAG_GUEST_COMMAND: u16 = TAG_CHAT + 3;

/// A request for a snapshot of replicated state, or for a piece of one.
pub const TAG_STATE_REQUEST: u16 = TAG_CHAT + 4;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Message {
    /// Facts that the receiver may lack. If any is news, it answers with its digest.
    Facts(Vec<Fact>),
    /// The sender's digest. The receiver sends some buckets that differ, and its own digest if the sender `asks`.
    Digest { digest: Digest, asks: bool },
    /// The URL at which the sender serves the page.
    Page(String),
}

#[cfg(test)]
pub(crate) mod tests {
    use history::{MessageId, Session};
    use overlay::PeerId;
    use uuid::Uuid;

    use super::*;
    use crate::fact::{Access, Seat};
    use crate::file::{Attachment, Copying, Holdings, Manifest, Request};
    use crate::record::encode;
    use crate::{Annotation, FileId, MessageKey, Person, Token};

    /// One value of each kind, encoded.
    pub(crate) fn samples() -> Vec<Vec<u8>> {
        let id = MessageId { session: Session::new(Uuid::from_u128(1)), number: 2 };
        let (key, token, file) = ((Person([3; 6]), MessageKey([4; 16])), Token([5; 16]), FileId([6; 32]));
        let home = PeerId::new(Uuid::from_u128(7));
        let seat = Seat { digest: [8; 32], version: 9, link: token, name: "dora".parse().unwrap(), home };
        let access =
            [Access::Link(token, [1; 5]), Access::LinkRevoked(token), Access::Guest(seat), Access::GuestRevoked(key.0)];
        let about = [Fact::Retracted(id, Some(key)), Fact::Repeated(key, id), Fact::Attached(file, id, None)];
        let attachment = Attachment::new(&Manifest::default(), "a.png".to_owned().into(), b"GIF89a");
        let requests =
            [Request::Holdings(vec![file]), Request::Manifest(file), Request::Chunk(file, 1), Request::Keep(file, 2)];
        vec![
            encode(&Message::Facts(about.into_iter().chain(access.map(|access| Fact::Access(1, access))).collect())),
            encode(&Message::Digest { digest: vec![1; 64], asks: true }),
            encode(&Message::Page("https://ops.example/".into())),
            Annotation { reply_to: Some(id), file: Some(attachment), key: Some(key) }.encode(),
            encode(&requests),
            encode(&(
                Holdings { has_disk: true, files: vec![file] },
                Copying::UnderWay(1),
                Copying::Stored,
                Copying::Failed,
            )),
        ]
    }

    #[test]
    fn the_bytes_on_the_wire_never_change() {
        let hex = |bytes: Vec<u8>| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>() + "\n";
        assert_eq!(samples().into_iter().map(hex).collect::<String>(), include_str!("../tests/golden.txt"));
    }
}
