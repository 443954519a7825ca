//! The words in notices. Scripts may match the released ones, so pipes keep them.

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Vocabulary {
    #[default]
    Pipe,
    Terminal,
}

impl Vocabulary {
    pub(super) fn message(self) -> &'static str {
        if self == Self::Pipe { "line" } else { "message" }
    }

    pub(super) fn number(self) -> &'static str {
        if self == Self::Pipe { "place" } else { "number" }
    }

    pub(super) fn count(self, messages: u64) -> String {
        format!("{messages} {}{}", self.message(), if messages == 1 { "" } else { "s" })
    }
}
