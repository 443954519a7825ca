//! A settings file as systemd reads it for `EnvironmentFile=`, and what it drops or misreads in silence (pure).

use std::iter::Peekable;
use std::str::Chars;

/// A variable that a service gets.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Assignment {
    pub(crate) line: usize,
    pub(crate) name: String,
    pub(crate) value: String,
}

/// Something that the author of a file cannot have meant. It quotes no value, which might be a secret.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Mistake {
    /// `None` if it concerns the whole file.
    pub(crate) line: Option<usize>,
    /// True if the member would not start, or would lack a setting. Otherwise this is a warning.
    pub(crate) is_error: bool,
    pub(crate) text: String,
}

struct Reader<'a> {
    rest: Peekable<Chars<'a>>,
    line: usize,
    mistakes: Vec<Mistake>,
}

/// Returns the assignments in their order, and the mistakes.
pub(crate) fn parse(text: &str) -> (Vec<Assignment>, Vec<Mistake>) {
    let (mut reader, mut assignments) =
        (Reader { rest: text.chars().peekable(), line: 1, mistakes: Vec::new() }, Vec::new());
    loop {
        reader.take_while(|c| is_blank(c) || is_break(c));
        match reader.rest.peek() {
            None => return (assignments, reader.mistakes),
            Some('#' | ';') => reader.comment(),
            Some(_) => assignments.extend(reader.assignment()),
        }
    }
}

fn is_blank(c: char) -> bool {
    c == ' ' || c == '\t'
}

fn is_break(c: char) -> bool {
    c == '\n' || c == '\r'
}

/// Returns true if a text that systemd drops has a line that was meant to set an option.
fn has_setting(text: &str) -> bool {
    text.lines().any(|line| line.split(['#', ';']).next().is_some_and(|start| start.contains("FOLKMOOT_")))
}

impl Reader<'_> {
    fn next_if(&mut self, is_wanted: impl Fn(char) -> bool) -> Option<char> {
        self.rest.next_if(|c| is_wanted(*c)).inspect(|c| self.line += usize::from(*c == '\n'))
    }

    fn take_while(&mut self, is_wanted: impl Fn(char) -> bool + Copy) -> String {
        std::iter::from_fn(|| self.next_if(is_wanted)).collect()
    }

    fn note(&mut self, line: usize, is_error: bool, text: impl Into<String>) {
        self.mistakes.push(Mistake { line: Some(line), is_error, text: text.into() });
    }

    fn comment(&mut self) {
        let (line, mut text) = (self.line, String::new());
        while let Some(c) = self.next_if(|c| !is_break(c)) {
            text.push(c);
            text.extend((c == '\\').then(|| self.next_if(|_| true)).flatten());
        }
        if has_setting(&text) {
            self.note(line, true, "before version 254, systemd continues this comment on the next line: remove the \\");
        }
    }

    fn assignment(&mut self) -> Option<Assignment> {
        let line = self.line;
        let name = self.take_while(|c| c != '=' && !is_break(c)).trim_end_matches(is_blank).to_owned();
        let value = self.next_if(|c| c == '=').map(|_| self.value());
        let is_valid = name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
            && name.starts_with(|c: char| !c.is_ascii_digit());
        let why = match value {
            Some(value) if name == "Environment" && has_setting(&value) => {
                self.note(line, true, "`Environment=` belongs in a unit: write only NAME=VALUE here");
                return None;
            }
            Some(value) if is_valid => return Some(Assignment { line, name, value }),
            _ if name.starts_with('\u{feff}') => "it begins with a byte order mark: save the file as UTF-8 without one",
            _ if name.split_whitespace().next() == Some("export") => "it begins with `export`: remove that word",
            Some(_) => "a name can have only ASCII letters, digits and _",
            None => "it has no =: write NAME=VALUE",
        };
        self.note(line, has_setting(&name), format!("systemd ignores this line, because {why}"));
        None
    }

    /// Reads quoted parts for as long as they follow each other, and then the rest of the line, in which quotes are text.
    fn value(&mut self) -> String {
        let (line, mut value) = (self.line, String::new());
        self.take_while(is_blank);
        while let Some(quote) = self.next_if(|c| c == '"' || c == '\'') {
            let is_closed = self.quoted(quote, &mut value);
            let swallows = value.lines().skip(1).any(|line| line.trim_start().starts_with("FOLKMOOT_"));
            if !is_closed || swallows {
                self.note(
                    line,
                    swallows,
                    format!("the {quote} is not closed, so the value takes in the following lines"),
                );
            }
            self.take_while(is_blank);
        }
        let (start, mut kept) = (value.len(), value.len());
        while let Some(c) = self.next_if(|c| !is_break(c)) {
            value.extend(if c == '\\' { self.next_if(|_| true).filter(|c| !is_break(*c)) } else { Some(c) });
            kept = if is_blank(c) { kept } else { value.len() };
        }
        value.truncate(kept);
        if value[start..].starts_with('#') || value[start..].contains(" #") || value[start..].contains("\t#") {
            self.note(
                line,
                false,
                "the # and what follows it are part of the value: put a comment on a line of its own",
            );
        }
        value
    }

    /// Returns false if the file ends before the closing quote.
    fn quoted(&mut self, quote: char, value: &mut String) -> bool {
        while let Some(c) = self.next_if(|c| c != quote) {
            match (c == '\\' && quote == '"').then(|| self.next_if(|_| true)) {
                None => value.push(c),
                Some(Some(escaped @ ('"' | '\\' | '`' | '$'))) => value.push(escaped),
                Some(Some('\n') | None) => {}
                Some(Some(other)) => value.extend([c, other]),
            }
        }
        self.next_if(|_| true).is_some()
    }
}

/// Reads any bytes as a settings file.
///
/// # Panics
///
/// A value changes when it is quoted and read again.
#[cfg(any(test, fuzzing))]
pub fn fuzz(bytes: &[u8]) {
    for Assignment { name, value, .. } in parse(&String::from_utf8_lossy(bytes)).0 {
        let quoted = format!("{name}=\"{}\"", value.replace('\\', r"\\").replace('"', "\\\""));
        assert_eq!(parse(&quoted).0, [Assignment { line: 1, name, value }]);
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn values_are_read_as_systemd_reads_them() {
        for (text, value) in [
            (" A = b c \r\n", "b c"),
            ("A='b \\ c' \"d\"", "b \\ cd"),
            (r#"A="\"\$\n""#, r#""$\n"#),
            ("A=b \"c\"", "b \"c\""),
            ("A=b\\\nc\\ ", "bc "),
            ("# it's\n; A=x\nA=$HOME#1", "$HOME#1"),
            ("A=", ""),
        ] {
            let (assignments, mistakes) = parse(text);
            let read: Vec<_> = assignments.iter().map(|found| (&*found.name, &*found.value)).collect();
            assert_eq!((read, mistakes), (vec![("A", value)], vec![]), "{text:?}");
        }
    }

    #[test]
    fn a_lost_setting_is_an_error_and_another_lost_line_a_warning() {
        for (text, line, is_error, word) in [
            ("\n\nexport FOLKMOOT_A=1", 3, true, "`export`"),
            ("export PATH=/bin", 1, false, "`export`"),
            ("\u{feff}FOLKMOOT_A=1", 1, true, "byte order mark"),
            ("\u{feff}# FOLKMOOT_A=1", 1, false, "byte order mark"),
            ("A='\n'\nFOLKMOOT_A 1", 3, true, "no ="),
            ("FOLKMOOT_DATA-DIR=a", 1, true, "a name"),
            ("A=\"b\nFOLKMOOT_A=\"c", 1, true, "not closed"),
            ("A=\"b", 1, false, "not closed"),
            ("# C:\\\nFOLKMOOT_A=1", 1, true, "continues this comment"),
            ("Environment=FOLKMOOT_A=1", 1, true, "belongs in a unit"),
            ("A=\"b\" # c", 1, false, "part of the value"),
        ] {
            let [mistake] = &parse(text).1[..] else { panic!("{text:?}: {:?}", parse(text)) };
            assert_eq!((mistake.line, mistake.is_error), (Some(line), is_error), "{text:?}");
            assert!(mistake.text.contains(word), "{mistake:?}");
        }
    }

    #[test]
    fn the_corpus_finds_nothing() {
        testkit::replay("settings", fuzz);
    }

    proptest! {
        #[test]
        fn any_value_survives_quoting(text in "(A=|[ a#;=\"'$\\\\\n\r\té]){0,30}") {
            fuzz(text.as_bytes());
        }
    }
}
