//! The request for a takeover, and the leader's answer.
//!
//! A takeover lets the group go on without voters that are gone for good. A person can ask for it at any member, but
//! only the leader can do it. The first request only gets a short-lived ticket, which a second must show. So a request
//! that was held up on its way cannot fork the history after the person was told of a failure.

use std::time::Duration;

use group::Name;
use history::TakeoverRefusal;
use overlay::PeerId;
use serde::{Deserialize, Serialize};

/// How long the leader honours a ticket. It must cover a round trip.
pub(super) const TICKET_LIFETIME: Duration = Duration::from_secs(3);

/// From any member to the leader: a person has given up the `lost` voters, and with them all that are removed.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Request {
    pub(super) lost: Vec<PeerId>,
    /// Without a current ticket, the request changes nothing.
    pub(super) ticket: Option<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum TakeoverReply {
    /// Ask again if no quorum follows. The receiver has one, is taking over, or waits for voters to merge.
    Wait,
    /// The leader takes over if the request is repeated with this ticket.
    Ticket(u64),
    /// These voters are away too, and nobody has given them up.
    Awaited(Vec<(PeerId, Name)>),
    /// The leader's log has refused. The reason may pass, so ask again, as after an answer that is lost or unknown.
    Refused(TakeoverRefusal),
}

/// Reads any bytes as a request and as an answer.
pub fn fuzz(bytes: &[u8]) {
    let _ = overlay::decode::<Request>(bytes);
    let _ = overlay::decode::<TakeoverReply>(bytes);
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::*;

    const VOTER: PeerId = PeerId::new(Uuid::from_u128(7));
    const VOTER_BYTES: &str = "00000000000000000000000000000007";

    #[test]
    fn the_bytes_on_the_wire_never_change() {
        assert_eq!(group::tags::TAG_TAKEOVER, 268);
        assert_eq!(hex(&Request { lost: Vec::new(), ticket: None }), "000000000000000000");
        let request = Request { lost: vec![VOTER], ticket: Some(9) };
        assert_eq!(hex(&request), format!("0000000000000001{VOTER_BYTES}010000000000000009"));
        assert_eq!(hex(&TakeoverReply::Wait), "00000000");
        assert_eq!(hex(&TakeoverReply::Ticket(9)), "000000010000000000000009");
        let awaited = TakeoverReply::Awaited(vec![(VOTER, "cy".parse().unwrap())]);
        assert_eq!(hex(&awaited), format!("000000020000000000000001{VOTER_BYTES}00000000000000026379"));
        assert_eq!(hex(&TakeoverReply::Refused(TakeoverRefusal::TooFewDisks)), "0000000300000006");
    }

    fn hex(message: &impl Serialize) -> String {
        overlay::encode(message).unwrap().iter().map(|byte| format!("{byte:02x}")).collect()
    }
}
