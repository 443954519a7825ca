//! The fields of replies whose form differs from that of their values.

use secure::Invitation;
use serde::{Serialize, Serializer};

use crate::{Leader, Name};

/// Serializes a leader. While nobody leads, `me` is false and all other fields are null.
pub(super) fn of_leader<S: Serializer>(leader: &Option<Leader>, serializer: S) -> Result<S::Ok, S::Error> {
    #[derive(Default, Serialize)]
    struct Fields<'a> {
        id: Option<String>,
        name: Option<&'a Name>,
        epoch: Option<u64>,
        me: bool,
        since: Option<String>,
        reason: Option<&'a str>,
    }
    let fields = leader.as_ref().map(|Leader { id, name, epoch, me, since, reason }| Fields {
        id: Some(id.to_string()),
        name: Some(name),
        epoch: Some(*epoch),
        me: *me,
        since: Some(since.to_string()),
        reason: Some(reason),
    });
    fields.unwrap_or_default().serialize(serializer)
}

/// Serializes an invitation as the line that people pass on.
pub(super) fn of_invitation<S: Serializer>(invitation: &Invitation, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&invitation.to_text())
}

/// The number up to which a float has a value for each whole number.
const WHOLE: f64 = 9_007_199_254_740_992.0;

/// Serializes a number, without a fraction if it is whole.
pub(super) fn number<S: Serializer>(value: &f64, serializer: S) -> Result<S::Ok, S::Error> {
    if value.fract() == 0.0 && value.abs() < WHOLE {
        // The conversion is exact: the value is whole, and far from the ends of the type.
        serializer.serialize_i64(*value as i64)
    } else {
        serializer.serialize_f64(*value)
    }
}
