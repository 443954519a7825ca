//! A settings file as systemd reads it for `EnvironmentFile=`, and what it drops or misreads in silence (pure).
//!
//! A service takes its options from lines such as `FOLKMOOT_PORT=8000`. The syntax looks like a shell's, but is not.
//! systemd ignores `export FOLKMOOT_PORT=8000`, and takes the comment in `FOLKMOOT_GROUP=ops # ours` for a part of the
//! value. The member would then start with other settings than its author meant.
//!
//! So [`parse()`] follows systemd character by character, and returns both what the service would get and each
//! [`Mistake`] that it has met. `folkmoot check` reports those, and `--config` reads its file with the same parser.

/// The options whose values are commands, in which quotes, $ and % may be meant.
pub(crate) const COMMANDS: [&str; 5] = ["JOB", "HOST_CHECK", "JOB_CHECK", "NOTIFY", "NOTIFY_PERSON"];

/// The quotes that word processors and chat programs put in place of straight ones.
const TYPOGRAPHIC_QUOTES: [char; 8] = ['“', '”', '„', '‘', '’', '‚', '«', '»'];

/// How the mistake about a line that sets nothing begins.
pub(super) const IGNORED: &str = "systemd ignores this line";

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
    rest: &'a str,
    line: usize,
    mistakes: Vec<Mistake>,
}

/// Returns the assignments in their order, and the mistakes.
pub(crate) fn parse(text: &str) -> (Vec<Assignment>, Vec<Mistake>) {
    let mut reader = Reader { rest: text, line: 1, mistakes: Vec::new() };
    let mut assignments = Vec::new();
    loop {
        reader.take_while(|c| is_blank(c) || is_break(c));
        match reader.rest.chars().next() {
            None => return (assignments, reader.mistakes),
            Some('#' | ';') => reader.comment(),
            Some(_) => assignments.extend(reader.assignment()),
        }
    }
}

/// Returns true for a variable whose value is the path of a file or directory.
pub(crate) fn names_path(variable: &str) -> bool {
    ["_FILE", "_DIR", "_CERT", "_KEY"].iter().any(|end| variable.ends_with(end))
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

fn is_name(text: &str) -> bool {
    text.chars().all(|c| c.is_ascii_alphanumeric() || c == '_') && text.starts_with(|c: char| !c.is_ascii_digit())
}

/// Returns true if a continued line was probably meant to stand alone. An indented `LANG=C` may well be an argument.
fn looks_like_setting(line: &str) -> bool {
    line.split_once('=').is_some_and(|(name, _)| is_name(name.trim_end()) || name.trim_start().starts_with("FOLKMOOT_"))
}

impl Reader<'_> {
    fn next_if(&mut self, is_wanted: impl Fn(char) -> bool) -> Option<char> {
        let next = self.rest.chars().next().filter(|c| is_wanted(*c))?;
        self.rest = &self.rest[next.len_utf8()..];
        self.line += usize::from(next == '\n');
        Some(next)
    }

    fn take_while(&mut self, is_wanted: impl Fn(char) -> bool + Copy) -> String {
        std::iter::from_fn(|| self.next_if(is_wanted)).collect()
    }

    fn note(&mut self, line: usize, is_error: bool, text: impl Into<String>) {
        let mistake = Mistake { line: Some(line), is_error, text: text.into() };
        if self.mistakes.last() != Some(&mistake) {
            self.mistakes.push(mistake);
        }
    }

    fn warn(&mut self, text: &str) {
        self.note(self.line, false, text);
    }

    fn comment(&mut self) {
        let line = self.line;
        let mut text = String::new();
        while let Some(c) = self.next_if(|c| !is_break(c)) {
            text.push(c);
            text.extend((c == '\\').then(|| self.next_if(|_| true)).flatten());
        }
        let is_error = has_setting(&text);
        if is_error || text.lines().any(looks_like_setting) {
            self.note(
                line,
                is_error,
                "before version 254, systemd continues this comment on the next line: remove the \\",
            );
        }
    }

    fn assignment(&mut self) -> Option<Assignment> {
        let line = self.line;
        // Even an = belongs to the name if it comes first.
        let name = self.next_if(|_| true)?.to_string() + &self.take_while(|c| c != '=' && !is_break(c));
        let name = name.trim_end_matches(is_blank).to_owned();
        let value = self.next_if(|c| c == '=').map(|_| self.value(&name));
        let why = match value {
            Some(value) if name == "Environment" && has_setting(&value) => {
                self.note(line, true, "`Environment=` belongs in a unit: write only NAME=VALUE here");
                return None;
            }
            Some(value) if is_name(&name) => return Some(Assignment { line, name, value }),
            _ if name.starts_with('\u{feff}') => "it begins with a byte order mark: save the file as UTF-8 without one",
            _ if name.split_whitespace().next() == Some("export") => "it begins with `export`: remove that word",
            Some(_) => "a name can have only ASCII letters, digits and _",
            None => "it has no =: write NAME=VALUE",
        };
        self.note(line, has_setting(&name), format!("{IGNORED}, because {why}"));
        None
    }

    /// Reads quoted parts for as long as they follow each other, and then the rest of the line, in which quotes are text.
    fn value(&mut self, name: &str) -> String {
        let line = self.line;
        let source = self.rest;
        let mut value = String::new();
        let mut has_open_quote = false;
        self.take_while(is_blank);
        // Such quotes would become part of a group's name or a path. Within straight ones, they are clearly meant.
        if name.starts_with("FOLKMOOT_") && self.rest.starts_with(TYPOGRAPHIC_QUOTES) {
            let text = "typographic quotes become part of the value: replace them with straight ones, or put straight \
                        ones around them if a member already has data under this very value";
            self.note(line, true, text);
        }
        while let Some(quote) = self.next_if(|c| c == '"' || c == '\'') {
            let is_closed = self.quoted(quote, &mut value);
            let swallows = value.lines().skip(1).any(|line| line.trim_start().starts_with("FOLKMOOT_"));
            if !is_closed || swallows {
                has_open_quote = true;
                self.note(
                    line,
                    swallows,
                    format!("the {quote} is not closed, so the value takes in the following lines"),
                );
            }
            let gap = self.take_while(is_blank);
            if !gap.is_empty() && self.rest.starts_with(|c| !is_break(c) && c != '#' && c != '\\') {
                self.warn("systemd drops the space after the closing quote: put quotes around the whole value");
            }
        }
        let rest = self.unquoted(name);
        if rest.starts_with('#') || rest.contains(" #") || rest.contains("\t#") {
            self.note(
                line,
                false,
                "the # and what follows it are part of the value: put a comment on a line of its own",
            );
        } else if !has_open_quote && !value.is_empty() && rest.contains(['"', '\'']) {
            self.warn("the quoted part ends early, and later quotes are text: use the other kind of quote inside it");
        }
        if !has_open_quote {
            self.check_continued_lines(line, &source[..source.len() - self.rest.len()]);
        }
        value + &rest
    }

    /// Reads to the end of the line, or beyond it after a backslash.
    fn unquoted(&mut self, name: &str) -> String {
        let is_command = name.strip_prefix("FOLKMOOT_").is_some_and(|option| COMMANDS.contains(&option));
        let mut text = String::new();
        let mut kept = 0;
        // Quotes mean nothing to systemd here, but show what the author expects of a backslash.
        let mut quote = None;
        while let Some(c) = self.next_if(|c| !is_break(c)) {
            if c == '\\' {
                let is_meant = |next| match next {
                    '\\' | '#' | '\n' | '\r' => true,
                    // The shell that runs a command would expand these.
                    '$' | '`' => !is_command || quote != Some('"'),
                    '"' | '\'' => quote.is_none(),
                    _ => is_blank(next) && !is_command,
                };
                if !self.check_broken_continuation() && self.rest.starts_with(|next| !is_meant(next)) {
                    self.warn("systemd removes a \\ from this value: write \\\\ to keep it");
                }
                text.extend(self.next_if(|_| true).filter(|c| !is_break(*c)));
            } else {
                text.push(c);
            }
            match c {
                _ if quote == Some(c) => quote = None,
                '"' | '\'' if quote.is_none() => quote = Some(c),
                _ => {}
            }
            kept = if is_blank(c) { kept } else { text.len() };
        }
        text.truncate(kept);
        text
    }

    /// Warns if the source of a value takes in a line that it should not. An error would keep the service from starting,
    /// although the author may mean just that.
    fn check_continued_lines(&mut self, first: usize, source: &str) {
        for (number, (line, next)) in (first..).zip(source.lines().zip(source.lines().skip(1))) {
            let has_backslash = line.ends_with('\\');
            // The last line of a key in Base64 may end in padding.
            let is_padded = !has_backslash && !next.trim_end().trim_end_matches(['=', '"', '\'']).contains('=');
            let what = if looks_like_setting(next) && !is_padded {
                "setting"
            } else if has_backslash && next.trim_start().starts_with(['#', ';']) {
                "comment"
            } else {
                continue;
            };
            let remedy = if has_backslash { "remove the \\ at the end of this line" } else { "close the quote" };
            self.note(number, false, format!("the {what} on line {} becomes part of this value: {remedy}", number + 1));
        }
    }

    /// Warns, and returns true, if something invisible separates the backslash just read from the end of its line.
    fn check_broken_continuation(&mut self) -> bool {
        let is_broken = !self.rest.starts_with('\n') && self.rest.trim_start_matches(is_blank).starts_with(is_break);
        if is_broken {
            self.warn("this \\ does not continue the line: remove any space after it, and use Unix line endings");
        }
        is_broken
    }

    /// Returns false if the file ends before the closing quote.
    fn quoted(&mut self, quote: char, value: &mut String) -> bool {
        while let Some(c) = self.next_if(|c| c != quote) {
            if c == '\\' {
                self.check_broken_continuation();
            }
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
/// A value changes when it is quoted and read again, or a setting on the next line is lost without a word.
#[cfg(any(test, fuzzing))]
pub fn fuzz(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let (assignments, mistakes) = parse(&format!("{text}\nFOLKMOOT_LAST=1"));
    assert!(assignments.last().is_some_and(|last| last.name == "FOLKMOOT_LAST") || !mistakes.is_empty());
    for Assignment { name, value, .. } in parse(&text).0 {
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
            ("A='b \\ c'\"d\"", "b \\ cd"),
            ("A=env \\\n  LANG=C b \\\n--c=d", "env   LANG=C b --c=d"),
            (r#"A=\$b\\n \"c\""#, r#"$b\n "c""#),
            (r#"A="\"\$\n""#, r#""$\n"#),
            ("A=b \"c\"", "b \"c\""),
            ("A=b\\\nc\\ ", "bc "),
            ("# it's\n; A=x\nA=$HOME#1", "$HOME#1"),
            ("A=\"abcd\nZm9vYg==\n\"", "abcd\nZm9vYg==\n"),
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
    fn a_backslash_or_a_quote_that_systemd_reads_unexpectedly_is_a_warning() {
        for (text, value, words) in [
            ("A=b \\\n c \\\n FOLKMOOT_A=1", "b  c  FOLKMOOT_A=1", "setting on line 3"),
            ("A=C:\\\nRUST_LOG=info", "C:RUST_LOG=info", "setting on line 2"),
            ("A=b\\\nhttps_proxy=c", "bhttps_proxy=c", "setting on line 2"),
            ("A=\"b \\\nFOLKMOOT_A=1\"", "b FOLKMOOT_A=1", "setting on line 2"),
            ("A='b\nTZ=UTC'", "b\nTZ=UTC", "setting on line 2"),
            ("A=b\\\n; c", "b; c", "comment on line 2"),
            ("A=\"b \\\n# c \\\nd\"", "b # c d", "comment on line 2"),
            ("# C:\\\nTZ=UTC\nA=b", "b", "continues this comment"),
            ("A=b\\\r\n c=d", "b", "does not continue"),
            ("A=\"b\\\r\nc\"", "b\\\r\nc", "does not continue"),
            ("A=b\\ \n c=d", "b ", "does not continue"),
            (r"A=printf 'b\n'", "printf 'bn'", "removes"),
            (r#"A=curl -d "{\"b\":1}""#, r#"curl -d "{"b":1}""#, "removes"),
            (r#"FOLKMOOT_HOST_CHECK=awk "{print \$5}""#, r#"awk "{print $5}""#, "removes"),
            (r"FOLKMOOT_JOB=ls my\ files", "ls my files", "removes"),
            ("A='b' \"c\"", "bc", "drops the space"),
            ("A=\"/my job\" -v", "/my job-v", "drops the space"),
            (r#"A="echo "b c"""#, r#"echo b c"""#, "later quotes"),
            (r"A='it'\''s'", "it''s'", "later quotes"),
            ("='\nA=b", "b", "ignores this line"),
        ] {
            let (assignments, mistakes) = parse(text);
            assert_eq!(assignments[0].value, value, "{text:?}");
            let [mistake] = &mistakes[..] else { panic!("{text:?}: {mistakes:?}") };
            assert!(!mistake.is_error && mistake.text.contains(words), "{text:?}: {mistake:?}");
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
