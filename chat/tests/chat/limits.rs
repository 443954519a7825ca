//! What fills up, and how it is freed.

use std::time::Duration;

use chat::file::{Attachment, Manifest};
use chat::{Action, Annotation, FileId, FileLimits, Full, Person, Role};
use group::Private;
use overlay::PeerId;

use crate::{Stored, after, message, peer};

const DAY: Duration = Duration::from_secs(24 * 3600);

fn with_guest() -> (Stored, PeerId) {
    let mut alice = Stored::start(0, Vec::new());
    let dora = alice.enrol(1, "dora");
    alice.chat.handle_joined(dora, "dora".parse().expect("it is a name"), Role::User, after(Duration::ZERO).wall);
    (alice, dora)
}

fn private(number: u64, from_id: PeerId) -> Private {
    let (from, to) = ("bob".parse().expect("it is a name"), "alice".parse().expect("it is a name"));
    Private { id: message(number), from, from_id, to, text: "psst".into(), sent_at: Default::default() }
}

#[test]
#[ignore = "it is slow; `scripts/check simulation` runs it"]
fn retractions_beyond_the_released_limit_spread_and_survive_a_restart() {
    let [mut alice, mut bob] = [0, 1].map(|at| Stored::start(at, Vec::new()));
    let none = Annotation::default();
    let receipts: Vec<_> =
        (0..100_001).map(|n| alice.chat.retract(message(n), &none, testkit::start()).unwrap()).collect();
    alice.meet(&mut bob);
    assert!([99_999, 100_000].iter().all(|number| alice.chat.has_reached(peer(1), receipts[*number])));
    assert!(bob.restart().chat.is_retracted(message(100_000), &none));
}

#[test]
fn a_later_fact_of_an_unknown_kind_is_stored_and_passed_on() {
    let [mut alice, mut bob] = [0, 1].map(|at| Stored::start(at, Vec::new()));
    let future = overlay::encode(&(0_u32, vec![overlay::encode(&(999_u32, "a future kind")).unwrap()])).unwrap();
    alice.chat.handle_extended_message(peer(2), &future, testkit::start());
    alice.restart().meet(&mut bob);
    assert!(bob.disk.iter().any(|record| record.key.ends_with(b"a future kind")));
}

#[test]
fn a_guest_has_a_share_of_the_facts_that_refills_and_a_member_has_no_limit() {
    let ((mut alice, dora), now) = (with_guest(), testkit::start());
    let mut count = |author, now| (0..5000).take_while(|_| alice.chat.charge(Person::of(author), now).is_ok()).count();
    assert_eq!([count(dora, now), count(peer(0), now), count(dora, now + Duration::from_secs(60))], [1000, 5000, 2]);
}

#[test]
fn a_guest_quota_counts_uploads_under_way_and_is_freed_by_retraction_and_expiry() {
    let ((mut alice, dora), now, mut limits) = (with_guest(), after(Duration::ZERO), FileLimits::default());
    (limits.guest_quota, limits.expiry) = (Some(100_000), Some(DAY));
    alice.chat.set_file_limits(limits);
    let (mut manifest, mut annotation, guest) = (Manifest::default(), Annotation::default(), Person::of(dora));
    manifest.push(&[0; 60_000]);
    annotation.file = Some(Attachment::new(&manifest, "a".to_owned().into(), &[]));
    let full = Err(Full::GuestQuota { free: 40_000, quota: 100_000 });
    assert_eq!(
        [1, 2].map(|number| alice.chat.begin_upload(number, guest, 60_000, None, |_| false, now)),
        [Ok(()), full]
    );
    alice.chat.attach_for(dora, message(1), &annotation, now);
    alice.chat.end_upload(1, true, now.instant);
    let mut alice = alice.restart();
    alice.chat.set_file_limits(limits);
    assert_eq!(alice.chat.begin_upload(2, guest, 60_000, None, |_| false, now), full);
    assert_eq!(alice.chat.clone().begin_upload(2, guest, 60_000, None, |_| false, after(DAY)), Ok(()));
    alice.chat.retract(message(1), &annotation, now.instant).unwrap();
    assert_eq!(alice.chat.begin_upload(2, guest, 60_000, None, |_| false, now), Ok(()));
}

#[test]
fn a_repeated_upload_fits_and_one_that_another_has_overtaken_does_not() {
    let ((mut alice, dora), now, mut limits) = (with_guest(), after(Duration::ZERO), FileLimits::default());
    limits.guest_quota = Some(100_000);
    alice.chat.set_file_limits(limits);
    let (mut manifest, mut annotation, guest) = (Manifest::default(), Annotation::default(), Person::of(dora));
    manifest.push(&[0; 60_000]);
    let key = chat::MessageKey([1; 16]);
    (annotation.file, annotation.key) =
        (Some(Attachment::new(&manifest, "a".to_owned().into(), &[])), Some((guest, key)));
    alice.chat.begin_upload(1, guest, 60_000, None, |_| false, now).unwrap();
    alice.chat.attach_for(dora, message(1), &annotation, now);
    assert!(alice.chat.check_upload(1, FileId([1; 32]), |_| false, now).is_err());
    alice.chat.end_upload(1, false, now.instant);
    assert_eq!(alice.chat.begin_upload(2, guest, 60_000, Some(key), |_| false, now), Ok(()));
    assert_eq!(alice.chat.check_upload(2, manifest.id(), |_| false, now), Ok(()));
}

#[test]
fn an_upload_that_a_crash_interrupts_is_withdrawn_unless_a_message_brings_it() {
    let ([mut alice, mut bob], now) = ([0, 1].map(|at| Stored::start(at, Vec::new())), after(Duration::ZERO));
    let files = [FileId([1; 32]), FileId([2; 32])];
    for (number, file) in (0..).zip(files) {
        alice.chat.begin_upload(number, Person::of(peer(0)), 1, None, |_| false, now).unwrap();
        alice.chat.handle_uploaded(number, file);
    }
    alice.chat.attach(files[1], message(1), &Annotation::default(), now.instant);
    alice.restart().meet(&mut bob);
    assert_eq!(files.map(|file| bob.chat.is_withdrawn(file)), [true, false]);
}

#[test]
fn a_failed_upload_spares_the_same_file_while_another_upload_needs_it() {
    let (mut alice, now, file) = (Stored::start(0, Vec::new()), after(Duration::ZERO), FileId([1; 32]));
    for number in [1, 2] {
        alice.chat.begin_upload(number, Person::of(peer(0)), 1, None, |_| false, now).unwrap();
        alice.chat.handle_uploaded(number, file);
    }
    let withdrawn = [1, 2].map(|number| {
        alice.chat.end_upload(number, false, now.instant);
        alice.actions().contains(&Action::DeleteFile(file))
    });
    assert_eq!(withdrawn, [false, true]);
}

#[test]
fn an_unseen_message_stays_until_it_is_seen_or_ninety_days_old() {
    let (mut alice, now) = (Stored::start(0, Vec::new()), after(Duration::ZERO));
    assert!([1, 2].into_iter().all(|number| alice.chat.receive(private(number, peer(1)), peer(1), now)));
    alice.chat.mark_seen(message(1));
    let mut alice = alice.restart();
    alice.chat.handle_timeout(after(89 * DAY));
    assert_eq!(alice.chat.unseen(), [private(2, peer(1))]);
    assert_eq!(alice.chat.private_author(message(2), Person::of(peer(0))), Some(peer(1)));
    alice.chat.handle_timeout(after(90 * DAY));
    assert_eq!(alice.restart().chat.unseen(), []);
}

#[test]
fn a_guest_leaves_room_among_the_unseen_messages() {
    let ((mut alice, dora), now) = (with_guest(), after(Duration::ZERO));
    assert_eq!((0..1000).take_while(|number| alice.chat.receive(private(*number, dora), peer(0), now)).count(), 100);
    assert!(alice.chat.receive(private(1000, peer(1)), peer(1), now));
}
