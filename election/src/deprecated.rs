//! The names of the first release, 687c3bb, so that programs written against it keep compiling.

#![allow(deprecated)]

use std::fmt;
use std::time::Duration;

use crate::Config;

/// The reasons why [`Config::validate`] rejects a configuration.
#[deprecated(note = "use `node::Config::validate`")]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConfigError {
    /// The heartbeat interval is zero.
    HeartbeatZero,
    /// One lost heartbeat would count as a failure.
    TimeoutTooShort {
        /// The given timeout.
        timeout: Duration,
        /// The given heartbeat interval.
        heartbeat: Duration,
    },
    /// The longest hold is shorter than the first.
    HoldMaxTooShort {
        /// The given longest hold.
        hold_max: Duration,
        /// The given first hold.
        hold: Duration,
    },
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::HeartbeatZero => f.write_str("the heartbeat must be longer than zero"),
            Self::TimeoutTooShort { timeout, heartbeat } => {
                write!(f, "the timeout ({timeout:?}) must be at least twice the heartbeat ({heartbeat:?})")
            }
            Self::HoldMaxTooShort { hold_max, hold } => {
                write!(f, "the longest hold ({hold_max:?}) must not be shorter than the hold ({hold:?})")
            }
        }
    }
}

impl std::error::Error for ConfigError {}

impl Config {
    /// Checks that the times fit together.
    ///
    /// # Errors
    ///
    /// See [`ConfigError`].
    #[deprecated(note = "use `node::Config::validate`")]
    pub fn validate(&self) -> Result<(), ConfigError> {
        let Self { heartbeat, timeout, hold, hold_max } = *self;
        if heartbeat.is_zero() {
            Err(ConfigError::HeartbeatZero)
        } else if timeout < heartbeat.saturating_mul(2) {
            Err(ConfigError::TimeoutTooShort { timeout, heartbeat })
        } else if hold_max < hold {
            Err(ConfigError::HoldMaxTooShort { hold_max, hold })
        } else {
            Ok(())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_time_is_validated() {
        let (usual, zero) = (Config::default(), Duration::ZERO);
        assert_eq!(usual.validate(), Ok(()));
        assert_eq!(Config { heartbeat: zero, ..usual }.validate(), Err(ConfigError::HeartbeatZero));
        assert!(matches!(Config { timeout: zero, ..usual }.validate(), Err(ConfigError::TimeoutTooShort { .. })));
        assert!(matches!(Config { hold_max: zero, ..usual }.validate(), Err(ConfigError::HoldMaxTooShort { .. })));
    }
}
