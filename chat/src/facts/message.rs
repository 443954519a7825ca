//! The chat's envelopes between members. The order of the variants is part of the protocol.
//!
//! Members gossip facts, such as retractions, and must find out what a peer has missed without sending them all. So the
//! facts are divided into buckets, and a `Digest` has one hash for each. A member that was away for one retraction gets
//! only the bucket that differs. `AlertRequest` is for another exchange, in which a member has a peer post a webhook's
//! alert.

use history::MessageId;
use serde::{Deserialize, Serialize};

use crate::alert::Alert;

/// What one member asks of another about an alert. The answer is a `Result<(), AlertError>`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum AlertRequest {
    /// Post it unless it is a copy, and answer once its message would survive the death of a member.
    Post(Alert),
    /// Say whether you have this message.
    Holds(MessageId),
}

/// For each bucket of facts, the XOR of their hashes.
pub(crate) type Digest = Vec<u64>;

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Message<F> {
    /// Facts that the receiver may lack. If any is news, it answers with its digest.
    Facts(Vec<F>),
    /// The sender's digest. The receiver sends some buckets that differ, and its own digest if the sender `asks`.
    Digest { digest: Digest, asks: bool },
    /// The URL at which the sender serves the page.
    Page(String),
}

#[cfg(test)]
pub(crate) mod tests {
    use group::record::encode;
    use history::Session;
    use overlay::PeerId;
    use uuid::Uuid;

    use super::*;
    use crate::fact::{Access, EncodedFact, ExtendedFact, Fact, Registration, Sent};
    use crate::file::{Attachment, Copying, Holdings, Manifest, Request};
    use crate::{Annotation, FileId, MessageKey, Person, Token};

    /// One value of each kind, encoded.
    pub(crate) fn samples() -> Vec<Vec<u8>> {
        let id = MessageId { session: Session::new(Uuid::from_u128(1)), number: 2 };
        let (key, token, file) = ((Person([3; 6]), MessageKey([4; 16])), Token([5; 16]), FileId([6; 32]));
        let home = PeerId::new(Uuid::from_u128(7));
        let registration =
            Registration { digest: [8; 32], version: 9, link: token, name: "dora".parse().unwrap(), home };
        let access = [
            Access::Link(token, [1; 5]),
            Access::LinkRevoked(token),
            Access::Guest(registration),
            Access::GuestRevoked(key.0),
        ];
        let about = [Fact::Retracted(id, Some(key)), Fact::Repeated(key, id), Fact::Attached(file, id, None)];
        let attachment = Attachment::new(&Manifest::default(), "a.png".to_owned().into(), b"GIF89a");
        let requests =
            [Request::Holdings(vec![file]), Request::Manifest(file), Request::Chunk(file, 1), Request::Keep(file, 2)];
        let (name, sent_at) = ("al".parse::<group::Name>().unwrap(), group::Timestamp::from_millis(10));
        let settings = [
            ExtendedFact::Hook(
                token.hook(),
                crate::Hook { name: name.clone(), by: name.clone(), created: sent_at, room: None },
            ),
            ExtendedFact::HookRevoked(token.hook()),
            ExtendedFact::Topic(crate::Topic { at: sent_at, by: name.clone(), text: "db".into() }),
        ];
        let extended = [
            ExtendedFact::Overflow(Fact::Retracted(id, None)),
            ExtendedFact::TakenDown(id, Some(key), name.clone()),
            ExtendedFact::GuestFile(key.0, Sent { file, message: id, key: None, size: 12, sent_at }),
            ExtendedFact::GuestRemoved(key.0, name),
            ExtendedFact::Abandoned(file, 13),
        ];
        vec![
            encode(&Message::Facts(about.into_iter().chain(access.map(|access| Fact::Access(1, access))).collect())),
            encode(&Message::<Fact>::Digest { digest: vec![1; 64], asks: true }),
            encode(&Message::<Fact>::Page("https://ops.example/".into())),
            Annotation {
                reply_to: Some(id),
                file: Some(attachment),
                key: Some(key),
                replaces: vec![id],
                ..Annotation::default()
            }
            .encode(),
            encode(&requests),
            encode(&(
                Holdings { has_disk: true, files: vec![file] },
                Copying::UnderWay(1),
                Copying::Stored,
                Copying::Failed,
            )),
            encode(&Message::Facts(extended.iter().map(EncodedFact::new).collect())),
            encode(&Message::Facts(settings.iter().map(EncodedFact::new).collect())),
            encode(&(
                [
                    AlertRequest::Post(Alert::new(token.hook(), "down".into(), ("db", b"{}"), [9; 4])),
                    AlertRequest::Holds(id),
                ],
                [Ok(()), Err(crate::AlertError::Unknown), Err(crate::AlertError::Ended)],
            )),
        ]
    }

    #[test]
    fn the_facts_about_accounts_keep_their_layout() {
        let created = group::Timestamp::from_millis(1);
        let account = crate::Account { created, digest: [2; 32], name: "ana".parse().unwrap(), is_moderator: true };
        let facts = [
            ExtendedFact::Account(account),
            ExtendedFact::AccountRemoved(Person([3; 6])),
            ExtendedFact::Closed(4),
            ExtendedFact::Reopened(4),
        ];
        let layout = ((10_u32, 1_u64, [2_u8; 32], "ana", true), (11_u32, [3_u8; 6]), (12_u32, 4_u64), (13_u32, 4_u64));
        assert_eq!(encode(&facts), encode(&layout));
        let renewed = ExtendedFact::AccountRenewed(Person([3; 6]), Person([5; 6]));
        assert_eq!(encode(&renewed), encode(&(18_u32, [3_u8; 6], [5_u8; 6])));
        assert_eq!(encode(&ExtendedFact::AccountRestored(Person([3; 6]))), encode(&(19_u32, [3_u8; 6])));
        assert_eq!(encode(&ExtendedFact::SecretSucceeded([1; 5], [2; 5])), encode(&(20_u32, [1_u8; 5], [2_u8; 5])));
        assert_eq!(encode(&ExtendedFact::SecretUsed([1; 5], 2)), encode(&(23_u32, [1_u8; 5], 2_u64)));
        assert_eq!(encode(&ExtendedFact::RemovedForGood(Person([3; 6]))), encode(&(27_u32, [3_u8; 6])));
        assert_eq!(encode(&ExtendedFact::LinksRetired(Person([3; 6]), 1)), encode(&(28_u32, [3_u8; 6], 1_u64)));
        assert_eq!(encode(&ExtendedFact::LinkIssuedAfter(Person([3; 6]), 2)), encode(&(29_u32, [3_u8; 6], 2_u64)));
    }

    #[test]
    fn the_facts_about_sign_ins_keep_their_layout() {
        use crate::access::sign_ins::{BrowserKind, Grant, Holder, SignInFact, Slot, Sweep};
        let person = Person([3; 6]);
        let issuer = overlay::PeerId::new(uuid::Uuid::from_u128(4));
        let slot = Slot { person, issuer, number: 5 };
        let holder = Holder::Browser(BrowserKind(8));
        let grant = Grant { slot, version: 6, is_ended: true, digest: [7; 32], holder, round: 9, generation: 10 };
        let layout = (30_u32, 0_u32, ([3_u8; 6], issuer, 5_u8), 6_u64, true, [7_u8; 32], (1_u32, 8_u8), 9_u64, 10_u64);
        assert_eq!(encode(&ExtendedFact::SignIn(SignInFact::Granted(grant))), encode(&layout));
        let sweep = Sweep { person, browser: BrowserKind(8), round: 9, generation: 10 };
        assert_eq!(
            encode(&ExtendedFact::SignIn(SignInFact::Swept(sweep))),
            encode(&(30_u32, 1_u32, [3_u8; 6], 8_u8, 9_u64, 10_u64))
        );
    }

    #[test]
    fn the_facts_about_recoveries_keep_their_bytes() {
        let time = group::Timestamp::from_millis(7);
        assert_eq!(encode(&ExtendedFact::RestoredTo(time)), encode(&(21_u32, 7_u64)));
        assert_eq!(encode(&ExtendedFact::TakenOver(time)), encode(&(22_u32, 7_u64)));
        assert_eq!(encode(&ExtendedFact::RestoredAt(time)), encode(&(24_u32, 7_u64)));
        assert_eq!(encode(&ExtendedFact::IssuedAfter(Person([3; 6]), time)), encode(&(25_u32, [3_u8; 6], 7_u64)));
        assert_eq!(encode(&ExtendedFact::HasPaged), encode(&26_u32));
    }

    #[test]
    fn the_facts_about_rooms_and_edits_keep_their_layout() {
        let at = group::Timestamp::from_millis(1);
        let name: crate::RoomName = "db".parse().unwrap();
        let hook = crate::HookId([2; 32]);
        let [old, new] = [3, 4].map(|number| MessageId { session: Session::new(Uuid::nil()), number });
        let binding = crate::access::hooks::Hooks::default().next_binding(hook, Some(name.clone()), at);
        let version = crate::messages::edits::Edits::default().next((old, None), Person([5; 6]), "hi").unwrap();
        let room = crate::Room { at, name, by: "ana".parse().unwrap(), is_archived: true, topic: "full".into() };
        let facts =
            [ExtendedFact::Room(room), ExtendedFact::HookRoom(hook, binding), ExtendedFact::Edited(version, new)];
        let layout = (
            (14_u32, 1_u64, "db", "ana", true, "full"),
            (15_u32, hook, 1_u64, Some("db")),
            (16_u32, old, None::<()>, 1_u32, version.key, new),
        );
        assert_eq!(encode(&facts), encode(&layout));
    }

    #[test]
    fn the_facts_about_restored_hooks_and_withdrawals_keep_their_bytes() {
        let hook = crate::HookId([2; 32]);
        let hook_hex = "02".repeat(32);
        let id = MessageId { session: Session::new(Uuid::from_u128(1)), number: 2 };
        for (fact, hex) in [
            (ExtendedFact::HookRestored(hook, 3), format!("00000008{hook_hex}0000000000000003")),
            (ExtendedFact::HookConfirmed(hook, 3), format!("00000009{hook_hex}0000000000000003")),
            (ExtendedFact::Withdrawn(id), format!("00000011{:032x}0000000000000002", 1)),
        ] {
            let bytes = encode(&fact);
            assert_eq!(bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>(), hex);
            assert_eq!(EncodedFact::new(&fact).read(), Some(fact));
        }
    }

    #[test]
    fn the_bytes_on_the_wire_never_change() {
        let hex = |bytes: Vec<u8>| bytes.iter().map(|byte| format!("{byte:02x}")).collect::<String>() + "\n";
        assert_eq!(samples().into_iter().map(hex).collect::<String>(), include_str!("../../tests/golden.txt"));
    }
}
