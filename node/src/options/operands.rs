//! Builds the parsers of the subcommands that the table of commands describes, and turns their arguments into JSON.
//!
//! The table says, for example, that `unlock` takes one operand `NAME`, which fills the field `name`. From this,
//! [`parser`] makes clap's parser and help for `folkmoot unlock`. Once clap has parsed `folkmoot unlock db`, [`fields`]
//! returns `{"name":"db"}`, which the shell sends to the member.

use serde_json::{Value, json};
use structopt::clap::{App, Arg, ArgMatches};

use super::values::{count, voters};
use crate::command::definition::{Given, Need, Parameter, Subcommand, Syntax, ValueKind};
use crate::command::level;

/// Returns the parser of a subcommand.
pub(super) fn parser<'a, 'b>(name: &str, subcommand: &Subcommand) -> App<'a, 'b> {
    let arguments: Vec<_> = subcommand.parameters.iter().map(argument).collect();
    let parser = App::new(name).about(subcommand.about).args(&arguments);
    match subcommand.after_help {
        Some(text) => parser.after_help(text),
        None => parser,
    }
}

/// Describes a parameter to clap.
fn argument(parameter: &Parameter) -> Arg<'static, 'static> {
    let mut argument = Arg::with_name(parameter.id).help(parameter.help);
    argument = match parameter.syntax {
        Syntax::Operand => argument,
        Syntax::Long(name) => argument.long(name),
        Syntax::Short(letter) => argument.short(letter),
    };
    if let Some(placeholder) = parameter.placeholder {
        // This is also what tells clap that an option takes a value.
        argument = argument.value_name(placeholder);
    }
    argument = match parameter.kind {
        ValueKind::Switch | ValueKind::Word => argument,
        ValueKind::Choice(words) => argument.possible_values(words),
        ValueKind::Text | ValueKind::Names => argument.multiple(true),
        ValueKind::MessageCount => argument.validator(|text| count(&text).map(drop)),
        ValueKind::VoterCount => argument.validator(|text| voters(&text).map(drop)),
        ValueKind::Level => argument.validator(|text| level(&text).map(drop)),
    };
    match parameter.need {
        Need::Never => {}
        Need::Always => argument = argument.required(true),
        Need::Unless(other) => argument = argument.required_unless(other),
        Need::ForActions(actions) => {
            for action in actions {
                argument = argument.required_if(Parameter::ACTION, action);
            }
        }
    }
    if let Some(other) = parameter.conflicts_with {
        argument = argument.conflicts_with(other);
    }
    if let Some(other) = parameter.requires {
        argument = argument.requires(other);
    }
    argument
}

/// Returns the JSON fields for the arguments of a subcommand.
pub(super) fn fields(subcommand: &Subcommand, given: &ArgMatches<'_>) -> Value {
    let mut fields = json!({});
    for parameter in subcommand.parameters {
        if let Some(field) = parameter.field
            && given.has(parameter.id)
        {
            fields[field] = value(parameter.kind, &given.words(parameter.id).join(" "));
        }
    }
    (subcommand.add_fields)(given, &mut fields);
    fields
}

/// Converts what was given for a parameter to JSON. Clap has already refused invalid numbers.
fn value(kind: ValueKind, text: &str) -> Value {
    match kind {
        ValueKind::Switch => json!(true),
        ValueKind::Word | ValueKind::Choice(_) | ValueKind::Text => json!(text),
        ValueKind::Names => json!(text.split_whitespace().collect::<Vec<_>>()),
        ValueKind::MessageCount => json!(count(text).ok()),
        ValueKind::VoterCount => json!(voters(text).ok()),
        ValueKind::Level => json!(level(text).ok()),
    }
}

impl Given for ArgMatches<'_> {
    fn has(&self, id: &str) -> bool {
        self.is_present(id)
    }

    fn word(&self, id: &str) -> Option<&str> {
        self.value_of(id)
    }

    fn words(&self, id: &str) -> Vec<&str> {
        self.values_of(id).unwrap_or_default().collect()
    }
}
