//! The messages with which the two ends of a connection manage it. The application never sees them.
//!
//! When host a dials host b, these messages make the connection their link, keep proving that it works, and end it.
//! They also carry link states, from which all peers work out their routes, and the certificates that prove which peer
//! a process is (see `local`).
//!
//! The order of the variants and fields is the format on the wire, which released versions read. The test below pins
//! the bytes.

use std::fmt;

use bytes::Bytes;
use overlay::{Farewell, PeerId, PeerInfo, Ping, Refusal};
use secure::{Roll, SecretId};
use serde::{Deserialize, Serialize};

use crate::certificates::Links;

/// A message between the ends of one link.
///
/// ```text
///  dialler                      acceptor
///     |== handshake ==============>|   the dialler's hello is in its last flight
///     |<----- Hello or Refused ------|   the acceptor's hello, or its reason
///     |------ Up ------------------->|   this connection is the link
///     |<===== Ping, frames =========>|
///     |<===== Links ================>|   link states
///     |<===== Accepts ==============>|   other secrets than in the hello
///     |<===== Roll =================>|   after a removal: whom the secret still admits
///     |------ Bye ------------------>|   the last frame of either end
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Control {
    /// The acceptor's consent.
    Hello(Hello),
    /// A refusal, in place of a hello or after one. The connection closes behind it.
    Refused(Refused),
    /// The dialler's decision, after the acceptor's hello: this connection is the link.
    Up,
    /// A proof of life that both ends send each heartbeat.
    Ping(Ping),
    /// The last frame of a peer that leaves.
    Bye {
        /// The reason.
        farewell: Farewell,
        /// The version of the sender's last, empty link state.
        version: u64,
    },
    /// A message about link states.
    Links(Links),
    /// The secrets that the sender accepts from now on, in place of those in its hello.
    Accepts(Vec<SecretId>),
    /// The secret of the group, for the bearer of a one-time invitation. The connection closes behind it.
    Secret(HandedSecret),
    /// The number of the decision that has removed the dialler. It follows the acceptor's [`Refusal::Barred`] in a
    /// record of its own, because 0.1.6 could not decode a longer refusal, and reads nothing after one.
    Ban(u64),
    /// The sender's roll, at the start of a link and after each change. Only a group at level 4 has one.
    Roll(Roll),
}

impl Control {
    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        overlay::encode(self).expect("a control message is far shorter than a message may be")
    }
}

/// The introduction of one end to the other.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Hello {
    /// The certificate of the sender's run.
    pub(crate) certificate: Bytes,
    pub(crate) peer: PeerInfo,
    /// The member that the sender looks for at this address; `None` if any will do.
    pub(crate) expected: Option<PeerId>,
    /// The secrets that the sender accepts.
    pub(crate) accepts: Vec<SecretId>,
}

/// The secret of the group, and the certificate of the run that hands it out.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HandedSecret {
    pub(crate) certificate: Bytes,
    /// The secret as text, in the form of a line of a secret file.
    pub(crate) secret: String,
}

/// The output omits the secret, because control messages are logged.
impl fmt::Debug for HandedSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("HandedSecret")
    }
}

/// A refusal, with proofs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Refused {
    /// The certificate of the run that refuses.
    pub(crate) certificate: Bytes,
    pub(crate) reason: Refusal,
    /// The certificate of a later run of the receiver, if that run is the reason. Without it the claim is not believed.
    pub(crate) later: Option<Bytes>,
}

#[cfg(test)]
mod tests {
    use overlay::{Change, Incarnation, LinkState, Message, Version};
    use uuid::Uuid;

    use super::*;

    fn hello() -> Hello {
        Hello {
            certificate: Bytes::from_static(b"cert"),
            peer: PeerInfo {
                id: PeerId::new(Uuid::from_u128(0x0102_0304_0506_0708_090a_0b0c_0d0e_0f10)),
                incarnation: Incarnation(3),
                name: "al".into(),
                address: "h:9".parse().unwrap(),
                priority: 7,
            },
            expected: None,
            accepts: vec![SecretId([1, 2, 3, 4, 5])],
        }
    }

    /// Returns the messages about link states, each with its bytes behind the tag of [`Control::Links`] and before the
    /// certificates.
    fn golden_links(id: PeerId, hex: &str, peer: &str) -> [(Message, String); 5] {
        let number = |n: u64| format!("{n:016x}");
        let state = LinkState { peer: hello().peer, version: 5, neighbours: vec![id], farewell: Some(Farewell::Left) };
        let state_hex = format!("{peer}{}{}{hex}0100000000", number(5), number(1));
        let change =
            Change { peer: id, incarnation: Incarnation(6), from: 7, to: 8, links: vec![(id, true), (id, false)] };
        let change_hex =
            format!("{}{hex}{}{}{}{}{hex}01{hex}00", number(1), number(6), number(7), number(8), number(2));
        let version = Version { peer: id, incarnation: Incarnation(6), version: 7 };
        [
            (Message::Greeting(state.clone()), format!("00000000{state_hex}")),
            (Message::States(vec![state]), format!("00000001{}{state_hex}", number(1))),
            (Message::Changes(vec![change]), format!("00000002{change_hex}")),
            (Message::Versions(vec![version]), format!("00000003{}{hex}{}{}", number(1), number(6), number(7))),
            (Message::Pull(vec![id]), format!("00000004{}{hex}", number(1))),
        ]
    }

    #[test]
    fn every_control_message_has_its_golden_bytes() {
        let id = "0102030405060708090a0b0c0d0e0f10";
        let peer = format!("{id}0000000000000003{}616c{}683a390007", "0000000000000002", "0000000000000003");
        let by = PeerId::new(Uuid::from_u128(0x0102_0304_0506_0708_090a_0b0c_0d0e_0f10));
        let certificate = || Bytes::from_static(b"cert");
        let (proof, accepts) = ("000000000000000463657274", "00000000000000010102030405");
        let refused = |reason| {
            let later = (reason == Refusal::Outdated).then(certificate);
            Control::Refused(Refused { certificate: certificate(), reason, later })
        };
        let links = golden_links(by, id, &peer).map(|(message, hex)| {
            let certificates = vec![certificate()];
            (Control::Links(Links { message, certificates }), format!("00000005{hex}0000000000000001{proof}"))
        });
        let roll = overlay::encode(&([1_u8; 32], vec![[2_u8; 32]], [3_u8; 32], vec![by])).unwrap();
        let roll = overlay::decode(&roll).unwrap();
        let one = "0000000000000001";
        let golden = [
            (Control::Hello(hello()), format!("00000000{proof}{peer}00{accepts}")),
            (Control::Hello(Hello { expected: Some(by), ..hello() }), format!("00000000{proof}{peer}01{id}{accepts}")),
            (refused(Refusal::Oneself), format!("00000001{proof}0000000000")),
            (refused(Refusal::Duplicate), format!("00000001{proof}0000000100")),
            (refused(Refusal::Outdated), format!("00000001{proof}0000000201{proof}")),
            (refused(Refusal::Leaving), format!("00000001{proof}0000000300")),
            (refused(Refusal::Malformed), format!("00000001{proof}0000000400")),
            (refused(Refusal::Full), format!("00000001{proof}0000000500")),
            (refused(Refusal::Unexpected), format!("00000001{proof}0000000600")),
            (refused(Refusal::NotOnRoll), format!("00000001{proof}0000000b00")),
            (
                Control::Roll(roll),
                format!("00000009{}{one}{}{}{one}{id}", "01".repeat(32), "02".repeat(32), "03".repeat(32)),
            ),
            (Control::Ban(9), "000000080000000000000009".into()),
            (Control::Up, "00000002".into()),
            (
                Control::Ping(Ping { sequence: 1, echo: 2, held_us: 3, table: 4 }),
                "000000030000000000000001000000000000000200000000000000030000000000000004".into(),
            ),
            (Control::Bye { farewell: Farewell::Left, version: 9 }, "00000004000000000000000000000009".into()),
            (Control::Accepts(hello().accepts), format!("00000006{accepts}")),
            (
                Control::Secret(HandedSecret { certificate: certificate(), secret: "s".into() }),
                format!("00000007{proof}000000000000000173"),
            ),
        ];
        for (message, golden) in golden.into_iter().chain(links) {
            let bytes = message.to_bytes();
            let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            assert_eq!(hex, golden, "{message:?}");
            assert_eq!(overlay::decode::<Control>(&bytes).unwrap(), message);
        }
    }
}
