//! The checks of `folkmoot person` that come before the member is asked.
//!
//! That command manages the accounts of people who chat in a browser. Its arguments arrive here as the fields of a JSON
//! request. A mistake such as `person add Ana Ben` is caught first, so that the error speaks of the command line and
//! not of JSON.

use serde_json::Value;

use super::answer::Answer;
use crate::command::CommandError;
use crate::command::json::{Wishes, failure};
use crate::process::exit::Failure;

pub(super) fn check_arguments(fields: &Value) -> Result<(), Failure> {
    let Some(names) = fields["confirm"].as_array() else { return Ok(()) };
    if ["add", "renew", "test", "remove", "list"].iter().any(|other| fields.get(other).is_some()) {
        Err(Failure::Arguments("only `person confirm` takes several names or --all".into()))
    } else if names.is_empty() {
        Err(Failure::Arguments("give the names of the accounts to confirm, or --all".into()))
    } else {
        Ok(())
    }
}

/// Refuses `person list NAME` with the member's code, but without the words of its JSON parser.
pub(super) fn check_list(fields: &Value, json: bool) -> Result<(), Failure> {
    if !fields["list"].is_string() {
        return Ok(());
    }
    let refusal = CommandError::Invalid("`person list` takes no name".into());
    Answer::of(failure(&Wishes::default(), &refusal)).require(json)
}
