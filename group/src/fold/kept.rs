//! The bytes in which a snapshot keeps the [`State`], at each level of the group's rules.
//!
//! Stored snapshots must go on opening, and members of the previous release must read those of their level. So a form
//! never changes once it is released, and each level has its own, which a mark at the beginning tells apart.
//!
//! What decides the effect of later entries is always kept. What is only shown comes last, and takes the room that is
//! left.

use history::MAX_STATE_BYTES;
use overlay::DecodeError;
use serde::Serialize;

use super::State;
use crate::lease::Record;
use crate::service::level::{LEVEL_3_MARK, LEVEL_4_MARK, SNAPSHOT_MARK};
use crate::service::once::{Keys, Labels, OnceKeys, Outcomes};

/// Returns the bytes of a state and of the record of the lease. Only a group with fixed voters keeps that record.
pub(super) fn encode(state: &State, lease: Record, has_fixed_voters: bool) -> Result<Vec<u8>, DecodeError> {
    let State { resizes, machine, level_3_origin, level_4_origin, labels, outcomes, .. } = state;
    match &state.keys {
        OnceKeys::Level4(keys) => {
            let essential = (LEVEL_4_MARK, state, lease, keys, resizes, machine, level_3_origin, level_4_origin);
            let whole = with_labels(&(essential, outcomes), labels)?;
            // A full record beside many long proposals leaves no room for the outcomes. Without a snapshot, the log
            // could not be cut.
            if whole.len() <= MAX_STATE_BYTES {
                Ok(whole)
            } else {
                with_labels(&(essential, Outcomes::default()), labels)
            }
        }
        OnceKeys::Level2(keys) if level_3_origin.is_some() => {
            with_labels(&(LEVEL_3_MARK, state, lease, keys, resizes, machine, level_3_origin, keys.kinships()), labels)
        }
        OnceKeys::Level2(keys) if machine.is_some() => {
            overlay::encode(&(SNAPSHOT_MARK, state, lease, keys, resizes, machine))
        }
        OnceKeys::Level2(keys) if resizes.latest.is_some() => {
            overlay::encode(&(SNAPSHOT_MARK, state, lease, keys, resizes))
        }
        OnceKeys::Level2(keys) => overlay::encode(&(SNAPSHOT_MARK, state, lease, keys)),
        OnceKeys::Level1(runs) if has_fixed_voters => overlay::encode(&(state, lease, runs)),
        OnceKeys::Level1(_) => overlay::encode(state),
    }
}

/// Encodes the `essential` part of a state, and then as many labels as still fit.
fn with_labels(essential: &impl Serialize, labels: &Labels) -> Result<Vec<u8>, DecodeError> {
    let bare = overlay::encode(&(essential, Labels::default()))?;
    overlay::encode(&(essential, labels.fitting(MAX_STATE_BYTES.saturating_sub(bare.len()))))
}

/// Returns the state that a snapshot has kept, with the record of the lease if it has that.
pub(super) fn decode(kept: &[u8]) -> Result<(State, Option<Record>), DecodeError> {
    if let Some(rest) = kept.strip_prefix(&LEVEL_4_MARK) {
        let (state, lease, keys, resizes, machine, level_3_origin, level_4_origin, outcomes, labels) =
            overlay::decode(rest)?;
        let keys = OnceKeys::Level4(keys);
        return Ok((
            State { keys, resizes, machine, level_3_origin, level_4_origin, labels, outcomes, ..state },
            Some(lease),
        ));
    }
    if let Some(rest) = kept.strip_prefix(&LEVEL_3_MARK) {
        let (state, lease, keys, resizes, machine, level_3_origin, kinships, labels) = overlay::decode(rest)?;
        let keys = OnceKeys::Level2(Keys::with_kinships(keys, kinships));
        let mut state = State { keys, resizes, machine, level_3_origin, labels, ..state };
        state.recover_families();
        return Ok((state, Some(lease)));
    }
    match kept.strip_prefix(&SNAPSHOT_MARK) {
        Some(rest) => decode_level_2(rest),
        None => decode_level_1(kept),
    }
}

/// The form of level 2 ends before the fields that the group has not needed yet.
fn decode_level_2(rest: &[u8]) -> Result<(State, Option<Record>), DecodeError> {
    if let Ok((state, lease, keys, resizes, machine)) = overlay::decode(rest) {
        return Ok((State { keys: OnceKeys::Level2(keys), resizes, machine, ..state }, Some(lease)));
    }
    if let Ok((state, lease, keys, resizes)) = overlay::decode(rest) {
        return Ok((State { keys: OnceKeys::Level2(keys), resizes, ..state }, Some(lease)));
    }
    let (state, lease, keys) = overlay::decode(rest)?;
    Ok((State { keys: OnceKeys::Level2(keys), ..state }, Some(lease)))
}

fn decode_level_1(kept: &[u8]) -> Result<(State, Option<Record>), DecodeError> {
    if kept.is_empty() {
        return Ok((State::default(), None));
    }
    if let Ok((state, lease, runs)) = overlay::decode(kept) {
        return Ok((State { keys: OnceKeys::Level1(runs), ..state }, Some(lease)));
    }
    // The earliest snapshots have proposals alone.
    if let Ok(proposals) = overlay::decode(kept) {
        return Ok((State { proposals, ..State::default() }, None));
    }
    Ok((overlay::decode(kept)?, None))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use bytes::Bytes;
    use history::{Entry, MessageId};
    use overlay::PeerId;

    use super::*;
    use crate::fold::{Fold, Step, step_of};
    use crate::service::machine::Machine;
    use crate::service::once::{self, Label, Outcome};
    use crate::service::{ClaimTime, Level, RunName, RunState, resize};
    use crate::timestamp::Timestamp;

    const NAME: &str = "db1-backup-29";
    const NAME_HEX: &str = "000000000000000d6462312d6261636b75702d3239";

    /// The beginnings of the SHA-256 of that name, with its digits and without them.
    const KEY_HEX: &str = "9fc1fbdf224e2b9b6a9d4f8620160395";
    const FAMILY_HEX: &str = "ed6e23cf59c5d0e2";

    const CLAIM_HEX: &str = "000000000000000000000000000000010000000000000002";
    const RUNNER_HEX: &str = "0000000000000002616c";

    fn hex(bytes: &[u8]) -> String {
        bytes.iter().map(|byte| format!("{byte:02x}")).collect()
    }

    fn message_id(session: u128, number: u64) -> MessageId {
        MessageId { session: history::Session::new(uuid::Uuid::from_u128(session)), number }
    }

    fn family_claim() -> once::Step {
        let name: RunName = NAME.parse().unwrap();
        let runner = "al".parse().unwrap();
        let at = Timestamp::from_millis(3);
        let time = ClaimTime::new(vec![Timestamp::from_millis(4), Timestamp::from_millis(5)], 6).unwrap();
        once::Step::FamilyClaim { key: name.key(), runner, at, time, family: name.family() }
    }

    fn label() -> Label {
        Label { claim: message_id(1, 2), name: NAME.parse().unwrap() }
    }

    #[test]
    fn a_family_claim_keeps_its_bytes() {
        let body = family_claim().to_body();
        let times = "0000000000000003000000000000000400000000000000050000000000000006";
        assert_eq!(hex(&body), format!("0000000500000004{KEY_HEX}{RUNNER_HEX}{times}{FAMILY_HEX}"));
        assert_eq!(once::Step::read(&body).unwrap().to_body(), body);
    }

    #[test]
    fn a_label_keeps_its_bytes() {
        let body = label().to_body();
        assert_eq!(hex(&body), format!("000000040001{CLAIM_HEX}{NAME_HEX}"));
        assert_eq!(Label::read(&body).unwrap().to_body(), body);
    }

    #[test]
    fn the_note_of_level_3_keeps_its_bytes() {
        let note = Entry::<PeerId>::Note { tag: Level::THREE.note(), body: Bytes::new() };
        assert_eq!(hex(&overlay::encode(&note).unwrap()), "0000000200070000000000000000");
        assert!(matches!(step_of(&note), Some(Step::Level(Level::THREE))));
    }

    #[test]
    fn a_snapshot_at_level_3_keeps_its_bytes() {
        let mut fold = Fold::default();
        let request = resize::Request { after: None, count: 3.try_into().unwrap() };
        fold.state.apply(7, Step::Level(Level::THREE));
        fold.state.apply(8, Step::Machine(Machine::Keyspace));
        fold.state.apply(9, Step::Runs(message_id(1, 2), family_claim()));
        // A label from another session adopts the run.
        fold.state.apply(10, Step::Label(message_id(12, 1), label()));
        fold.state.apply(11, Step::Resize(message_id(12, 2), request));

        let zero = "0000000000000000";
        let one = "0000000000000001";
        let adopter = "0000000000000000000000000000000c";
        let proposals_leaders_and_lease = format!("{zero}{zero}{zero}{zero}00000000");
        let run = format!("{CLAIM_HEX}{RUNNER_HEX}000000000000000300000000");
        let keys = format!("{one}{KEY_HEX}{run}00000000000000090000000000000005000100");
        let resizes = format!("01{adopter}000000000000000200000000000000030008");
        let machine = "01000000010000000000000008";
        let origin = "010000000000000007";
        let kinships = format!("{one}01{FAMILY_HEX}00");
        let labels = format!("{one}{KEY_HEX}{NAME_HEX}{one}{KEY_HEX}{CLAIM_HEX}{adopter}");
        let golden =
            format!("ffffffffffffff03{proposals_leaders_and_lease}{keys}{resizes}{machine}{origin}{kinships}{labels}");
        assert_eq!(hex(&fold.kept()), golden);

        let mut restored = Fold::default();
        restored.restore(11, &fold.kept());
        assert_eq!(hex(&restored.kept()), golden);
    }

    #[test]
    fn a_snapshot_at_level_4_has_the_keys_of_level_3() {
        let mut fold = Fold::default();
        fold.state.apply(7, Step::Level(Level::THREE));
        fold.state.apply(9, Step::Runs(message_id(1, 2), family_claim()));
        fold.state.apply(10, Step::Label(message_id(1, 3), label()));
        let note = Entry::<PeerId>::Note { tag: Level::FOUR.note(), body: Bytes::new() };
        assert_eq!(hex(&overlay::encode(&note).unwrap()), "0000000200080000000000000000");
        fold.state.apply(11, step_of(&note).unwrap());

        let run = format!("{CLAIM_HEX}{RUNNER_HEX}000000000000000300000000");
        let key = format!("{KEY_HEX}{}000000000001{run}010001", &FAMILY_HEX[..8]);
        let kept = hex(&fold.kept());
        assert!(kept.starts_with("ffffffffffffff04"), "{kept}");
        assert!(kept.contains(&format!("000000000000000b000000000000000001{key}")), "{kept}");

        let mut restored = Fold::default();
        restored.restore(11, &fold.kept());
        assert_eq!((restored.level(), restored.level_3_origin()), (Level::FOUR, Some(7)));
        assert_eq!(restored.level_4_origin(), Some(11));
        assert_eq!(hex(&restored.kept()), kept);
        assert!(kept.contains(NAME_HEX), "{kept}");
    }

    #[test]
    fn the_last_failure_survives_a_snapshot_and_from_level_4_on_so_do_its_duration_and_output() {
        let name: RunName = NAME.parse().unwrap();
        let (key, claim) = (name.key(), message_id(1, 2));
        let duration = Duration::from_secs(7);
        for (level, details) in [(Level::THREE, None), (Level::FOUR, Some((duration, "why")))] {
            let mut fold = Fold::default();
            fold.state.apply(7, Step::Level(level));
            fold.state.apply(8, Step::Runs(claim, family_claim()));
            fold.state.apply(9, Step::Label(message_id(1, 3), label()));
            fold.state.apply(10, Step::Outcome(Outcome::new((key, claim), duration, "why")));
            let end = once::Step::End { key, claim, state: Some(RunState::Finished(3)) };
            fold.state.apply(11, Step::Runs(message_id(1, 5), end));

            let mut restored = Fold::default();
            restored.restore(11, &fold.kept());
            let outcomes = restored.outcomes();
            assert_eq!(outcomes.families()[&name.family_name()].last_failure, Some(Timestamp::from_millis(3)));
            assert_eq!(outcomes.duration(key).zip(outcomes.output(key)), details);
        }
    }

    #[test]
    fn a_snapshot_at_level_4_fits_with_a_full_record_and_the_longest_proposals() {
        let mut fold = Fold::default();
        fold.state.apply(1, Step::Level(Level::FOUR));
        for number in 2..10_002 {
            let job: String = (number % 400).to_string().bytes().map(|digit| char::from(digit + 49)).collect();
            let name: RunName = format!("{job:z>19}-{number}").parse().unwrap();
            let key = name.key();
            let claim = message_id(1, number);
            let at = Timestamp::from_millis(number);
            let time = ClaimTime::new(vec![at], number).unwrap();
            let runner = "al".parse().unwrap();
            let steps = [
                Step::Runs(claim, once::Step::FamilyClaim { key, runner, at, time, family: name.family() }),
                Step::Label(claim, Label { claim, name }),
                Step::Outcome(Outcome::new((key, claim), Duration::ZERO, if number > 9_900 { NAME_HEX } else { "" })),
                Step::Runs(claim, once::Step::End { key, claim, state: Some(RunState::Finished(1)) }),
            ];
            for step in steps {
                fold.state.apply(number, step);
            }
        }
        // Those that find no room among the open ones fail, and are kept as decided.
        for number in 0..100 {
            let id = message_id(2, number);
            let name = "al".parse().unwrap();
            let open = crate::proposals::Step::Open { id, from: PeerId::random(), name, text: "x".repeat(15_000) };
            fold.state.apply(10_002 + number, Step::Proposals(open));
        }
        let kept = fold.kept();
        assert!(kept.len() <= MAX_STATE_BYTES, "{}", kept.len());
        let mut restored = Fold::default();
        restored.restore(10_102, &kept);
        assert_eq!(restored.once_keys().iter().count(), fold.once_keys().iter().count());
    }

    #[test]
    #[ignore = "it is slow; `scripts/check simulation` runs it"]
    fn a_snapshot_at_level_3_keeps_the_reserve_and_as_many_texts_as_fit() {
        let claim = |fold: &mut Fold, minute: u64, name: &RunName| {
            let id = MessageId { session: history::Session::new(uuid::Uuid::nil()), number: minute };
            let at = Timestamp::from_millis(minute * 60_000);
            let time = ClaimTime::new(vec![at], minute).unwrap();
            let runner = "😀".repeat(32).parse().unwrap();
            let step = once::Step::FamilyClaim { key: name.key(), runner, at, time, family: name.family() };
            fold.state.apply(minute, Step::Runs(id, step));
            fold.state.apply(minute, Step::Label(id, Label { claim: id, name: name.clone() }));
        };
        let long = |minute: u64| format!("{minute:a>256b}").replace('0', "b").replace('1', "c").parse().unwrap();
        let daily: RunName = "backup-2".parse().unwrap();
        let mut fold = Fold::default();
        claim(&mut fold, 1, &"backup-1".parse().unwrap());
        claim(&mut fold, 2, &daily);
        (3..1_400).for_each(|minute| claim(&mut fold, minute, &long(minute)));
        let kept = fold.kept();
        assert!((MAX_STATE_BYTES - 300..=MAX_STATE_BYTES).contains(&kept.len()), "{}", kept.len());

        let mut restored = Fold::default();
        restored.restore(1_400, &kept);
        assert_eq!(restored.level_3_origin(), Some(1));
        (1_401..1_410).for_each(|minute| claim(&mut restored, minute, &long(minute)));
        assert_eq!(restored.labels().name(daily.key()), Some(&daily));
        assert_eq!(restored.once_keys().iter().count(), 1_400);
    }
}
