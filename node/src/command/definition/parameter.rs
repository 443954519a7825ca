//! Describes one operand or option of a subcommand, and the JSON field that it fills.
//!
//! `folkmoot msg bob see you --keep` has three parameters: the operands `to` and `text`, and the switch `keep`. Each
//! fills the field of its own name, so the member receives `{"do":"msg","to":"bob","text":"see you","keep":true}`. The
//! description is plain data, because only `options/` may name the library that parses command lines.

/// An operand or an option of a subcommand.
#[derive(Clone, Copy)]
pub(crate) struct Parameter {
    /// The name by which other parameters and the code refer to it. It is unique within its subcommand.
    pub(crate) id: &'static str,
    pub(crate) syntax: Syntax,
    /// What stands for its value in the help, such as `ROOM`. A switch has no value, and so no placeholder.
    pub(crate) placeholder: Option<&'static str>,
    pub(crate) help: &'static str,
    pub(crate) kind: ValueKind,
    pub(crate) need: Need,
    /// The id of a parameter that must not be given together with this one.
    pub(crate) conflicts_with: Option<&'static str>,
    /// The id of a parameter that must be given together with this one.
    pub(crate) requires: Option<&'static str>,
    /// The field of the request that gets its value.
    pub(crate) field: Option<&'static str>,
}

/// How a parameter is written on the command line.
#[derive(Clone, Copy)]
pub(crate) enum Syntax {
    /// By its position alone.
    Operand,
    /// With two hyphens and this name.
    Long(&'static str),
    /// With one hyphen and this letter.
    Short(&'static str),
}

/// Which values a parameter accepts, and what becomes of them in JSON.
#[derive(Clone, Copy)]
pub(crate) enum ValueKind {
    /// No value. The field is `true`.
    Switch,
    /// One argument, which is sent as a string.
    Word,
    /// One of these words, which is sent as a string.
    Choice(&'static [&'static str]),
    /// Several arguments, which are joined by spaces into one string.
    Text,
    /// Several arguments, which are split at white space into an array of strings.
    Names,
    /// A number of messages, at least 1.
    MessageCount,
    /// A number of voters.
    VoterCount,
    /// The number of a level that this version knows.
    Level,
}

/// When a parameter must be given.
#[derive(Clone, Copy)]
pub(crate) enum Need {
    Never,
    Always,
    /// Unless the parameter with this id is given.
    Unless(&'static str),
    /// If the [action](Parameter::action) is one of these.
    ForActions(&'static [&'static str]),
}

impl Parameter {
    /// The id of the operand that [`Self::action`] describes.
    pub(crate) const ACTION: &'static str = "action";

    /// The id of the switch `--stdin`, with which the shell reads the text of a message from its input.
    pub(crate) const STDIN: &'static str = "stdin";

    /// Describes an operand of one word, which must be given.
    pub(crate) const fn operand(id: &'static str, placeholder: &'static str, help: &'static str) -> Self {
        Self {
            id,
            syntax: Syntax::Operand,
            placeholder: Some(placeholder),
            help,
            kind: ValueKind::Word,
            need: Need::Always,
            conflicts_with: None,
            requires: None,
            field: Some(id),
        }
    }

    /// Describes an optional first operand that chooses what to do, such as `add` in `folkmoot room add db`. It fills
    /// no field, because the subcommand's `add_fields` has to combine it with the operands that follow.
    pub(crate) const fn action(actions: &'static [&'static str], help: &'static str) -> Self {
        let operand = Self::operand(Self::ACTION, "", help).of(ValueKind::Choice(actions)).optional().not_sent();
        // Without a placeholder, the help shows the id.
        Self { placeholder: None, ..operand }
    }

    /// Describes `--NAME VALUE`.
    pub(crate) const fn option(name: &'static str, placeholder: &'static str, help: &'static str) -> Self {
        Self::operand(name, placeholder, help).written(Syntax::Long(name)).optional()
    }

    /// Describes `--NAME`.
    pub(crate) const fn switch(name: &'static str, help: &'static str) -> Self {
        Self { placeholder: None, kind: ValueKind::Switch, ..Self::option(name, "", help) }
    }

    pub(crate) const fn written(self, syntax: Syntax) -> Self {
        Self { syntax, ..self }
    }

    pub(crate) const fn of(self, kind: ValueKind) -> Self {
        Self { kind, ..self }
    }

    pub(crate) const fn optional(self) -> Self {
        self.needed(Need::Never)
    }

    pub(crate) const fn needed(self, need: Need) -> Self {
        Self { need, ..self }
    }

    pub(crate) const fn conflicts_with(self, id: &'static str) -> Self {
        Self { conflicts_with: Some(id), ..self }
    }

    pub(crate) const fn requires(self, id: &'static str) -> Self {
        Self { requires: Some(id), ..self }
    }

    /// Sends the value in this field, instead of the one that is named like the parameter.
    pub(crate) const fn sent_as(self, field: &'static str) -> Self {
        Self { field: Some(field), ..self }
    }

    /// Fills no field. This is for a parameter that the shell itself acts on, or that `add_fields` translates.
    pub(crate) const fn not_sent(self) -> Self {
        Self { field: None, ..self }
    }
}
