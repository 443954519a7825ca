//! The checks of `folkmoot person` that come before the member is asked.

use serde_json::Value;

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

/// Returns the action, if a member before 0.1.4 would take it for `list`.
pub(super) fn newer_action(fields: &Value) -> Option<&'static str> {
    ["renew", "confirm", "test"].into_iter().find(|action| fields.get(action).is_some())
}
