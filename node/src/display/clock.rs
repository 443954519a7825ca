//! The local time of day, and durations with units. This is the only file that names jiff.
//!
//! Members and programs exchange times in UTC, such as `2026-02-01T08:05:00.042Z`. A person wants to read `09:05`, and
//! to type `--since 2h` or a local date. A [`Clock`] formats times for one time zone, and [`moment()`] and
//! [`duration()`] parse what people type. The rest of the program uses only its own timestamps, so that the library can
//! be replaced here.

use std::time::{Duration, SystemTime};

use folkmoot::Timestamp;
use jiff::civil::DateTime;
use jiff::tz::TimeZone;
use jiff::{Span, SpanRelativeTo};

/// Reads another program's time, such as `2027-01-03T07:20:00+02:00`. Returns `None` for one before 1970, since Go
/// programs write the year 1 for a time that they do not know.
pub(crate) fn parse_with_offset(text: &str) -> Option<Timestamp> {
    let time: jiff::Timestamp = text.parse().ok()?;
    let millis = u64::try_from(time.as_millisecond()).ok()?;
    (millis > 0).then(|| Timestamp::from_millis(millis))
}

/// A clock that shows the time of day in one time zone.
#[derive(Clone, Debug)]
pub(crate) struct Clock(TimeZone);

impl Clock {
    /// The width of a time, in columns.
    pub(crate) const WIDTH: usize = "12:00".len();

    /// Returns the clock of this machine's time zone, or of `TZ` if that is set.
    pub(crate) fn local() -> Self {
        Self(TimeZone::system())
    }

    /// Returns the time of day at a moment, such as `09:05`.
    pub(crate) fn at(&self, moment: Timestamp) -> String {
        let time = self.civil(moment);
        format!("{:02}:{:02}", time.hour(), time.minute())
    }

    /// Returns the day of a moment, such as `Sunday, 1 February 2026`.
    pub(crate) fn day(&self, moment: Timestamp) -> String {
        self.civil(moment).strftime("%A, %-d %B %Y").to_string()
    }

    /// Returns the date and the time of day at a moment, such as `2026-02-01 09:05`.
    pub(crate) fn date_and_time(&self, moment: Timestamp) -> String {
        self.civil(moment).strftime("%Y-%m-%d %H:%M").to_string()
    }

    /// Does the same for a moment as programs get it, such as `2026-02-01T08:05:00.042Z`. Returns `None` for other text.
    pub(crate) fn convert(&self, text: &str) -> Option<String> {
        let moment = Timestamp::from_millis(text.parse::<jiff::Timestamp>().ok()?.as_millisecond().try_into().ok()?);
        (moment.to_string() == text).then(|| self.date_and_time(moment))
    }

    /// Converts every word of a text that is such a moment.
    pub(crate) fn convert_all(&self, text: &str) -> String {
        let mut converted = String::new();
        for part in text.split_inclusive([' ', '\n', ',', ')']) {
            let word = part.trim_end_matches([' ', '\n', ',', ')', ':']);
            converted += &self.convert(word).unwrap_or_else(|| word.into());
            converted += &part[word.len()..];
        }
        converted
    }

    fn civil(&self, moment: Timestamp) -> DateTime {
        let ms = i64::try_from(moment.as_millis()).unwrap_or(i64::MAX);
        self.0.to_datetime(jiff::Timestamp::from_millisecond(ms).unwrap_or(jiff::Timestamp::MAX))
    }

    /// Returns a clock so many hours east of Greenwich.
    #[cfg(test)]
    pub(crate) fn east(hours: i8) -> Self {
        Self(TimeZone::fixed(jiff::tz::offset(hours)))
    }
}

/// Returns the current time by the wall clock.
pub(crate) fn now() -> Timestamp {
    SystemTime::now().into()
}

/// Parses a time with units, such as `500ms`, `1.5s` or `1h 30m`.
pub(crate) fn duration(text: &str) -> Option<Duration> {
    let span: Span = text.trim().parse().ok()?;
    span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?.try_into().ok()
}

/// Parses a moment: RFC 3339, a local date or date and time, or a time with units that lies so long before `now`.
pub(crate) fn moment(text: &str, now: Timestamp) -> Option<Timestamp> {
    let local = || TimeZone::system().to_timestamp(text.trim().parse::<DateTime>().ok()?).ok();
    let millis = match text.trim().parse::<jiff::Timestamp>().ok().or_else(local) {
        Some(moment) => moment.as_millisecond().try_into().unwrap_or(0),
        None => {
            now.as_millis().saturating_sub(duration(text.trim().trim_end_matches("ago"))?.as_millis().try_into().ok()?)
        }
    };
    Some(Timestamp::from_millis(millis))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_is_absolute_or_lies_before_now() {
        let noon = Timestamp::from_millis(1_769_860_800_000);
        let now = Timestamp::from_millis(noon.as_millis() + 7_200_000);
        for text in ["2026-01-31T12:00:00Z", "2026-01-31 13:00+01:00", "2h", "120m ago"] {
            assert_eq!(moment(text, now), Some(noon), "{text}");
        }
        assert!(
            moment("2026-01-31", now).is_some() && moment("01/02/2026", now).is_none() && moment("5", now).is_none()
        );
    }

    #[test]
    fn only_the_moments_in_a_text_are_converted() {
        let text = "since 2026-01-31T23:30:00.042Z (2 s), not 2026-01-31T23:30Z or 2026-01-31";
        assert_eq!(
            Clock::east(9).convert_all(text),
            "since 2026-02-01 08:30 (2 s), not 2026-01-31T23:30Z or 2026-01-31"
        );
    }

    #[test]
    fn a_moment_has_the_time_of_its_place() {
        let noon = Timestamp::from_millis(1_769_860_800_042);
        assert_eq!([0, 2, -3].map(|hours| Clock::east(hours).at(noon)), ["12:00", "14:00", "09:00"]);
        assert_eq!(Clock::east(0).at(Timestamp::from_millis(u64::MAX)).len(), Clock::WIDTH);
    }
}
