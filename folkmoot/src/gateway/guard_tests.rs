//! Tests of guesses.

use super::*;

const TOKEN: &str = "a token that nobody guesses";

fn guard() -> Guard {
    Guard::new(Some(TOKEN.into()))
}

fn ip(last: u8) -> IpAddr {
    [192, 0, 2, last].into()
}

#[test]
fn ten_wrong_tokens_a_minute_close_the_door_to_their_source_alone() {
    let (mut guard, start) = (guard(), Instant::now());
    for wrong in [&TOKEN[1..], ""].into_iter().cycle().take(10) {
        assert!(!guard.handle_token(wrong.as_bytes(), ip(1), start), "{wrong}");
    }
    assert!(!guard.handle_token(TOKEN.as_bytes(), ip(1), start + WINDOW / 2), "guesses would go on");
    assert!(guard.handle_token(TOKEN.as_bytes(), ip(2), start + WINDOW / 2));
    assert!(guard.handle_token(TOKEN.as_bytes(), ip(1), start + WINDOW));
}

#[test]
fn a_flood_of_sources_takes_no_more_than_its_room() {
    let (mut guard, now) = (guard(), Instant::now());
    for number in 0..2_000_u128 {
        let from = IpAddr::V6((number << 64).into());
        assert!(!guard.handle_token(b"wrong", from, now));
    }
    assert_eq!(guard.wrong.len(), MAX_SOURCES);
}
