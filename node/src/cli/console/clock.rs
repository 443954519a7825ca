//! The local time of day. This is the only file that names jiff.

use jiff::tz::TimeZone;

use crate::Timestamp;

/// A clock that shows the time of day in one time zone.
#[derive(Clone, Debug)]
pub(super) struct Clock(TimeZone);

impl Clock {
    /// The width of a time, in columns.
    pub(super) const WIDTH: usize = "12:00".len();

    /// Returns the clock of this machine's time zone, or of `TZ` if that is set.
    pub(super) fn local() -> Self {
        Self(TimeZone::system())
    }

    /// Returns the time of day at a moment, such as `09:05`.
    pub(super) fn at(&self, moment: Timestamp) -> String {
        let ms = i64::try_from(moment.as_millis()).unwrap_or(i64::MAX);
        let moment = jiff::Timestamp::from_millisecond(ms).unwrap_or(jiff::Timestamp::MAX);
        let time = self.0.to_datetime(moment);
        format!("{:02}:{:02}", time.hour(), time.minute())
    }

    /// Returns a clock so many hours east of Greenwich.
    #[cfg(test)]
    pub(super) fn east(hours: i8) -> Self {
        Self(TimeZone::fixed(jiff::tz::offset(hours)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_moment_has_the_time_of_its_place() {
        let noon = Timestamp::from_millis(1_769_860_800_042);
        assert_eq!([0, 2, -3].map(|hours| Clock::east(hours).at(noon)), ["12:00", "14:00", "09:00"]);
        assert_eq!(Clock::east(0).at(Timestamp::from_millis(u64::MAX)).len(), Clock::WIDTH);
    }
}
