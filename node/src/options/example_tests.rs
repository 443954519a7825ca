//! Tests that the help of each subcommand has examples, and that the program accepts them.
//!
//! An example is a line below the heading `EXAMPLES:`. Its description, if it has one, follows after two spaces, or on
//! a line that is indented further. The man pages rely on this layout too.
//!
//! ```text
//! EXAMPLES:
//!     folkmoot step-down carol  let carol lead
//! ```

use std::ffi::OsString;
use std::fs;

use serde_json::json;
use structopt::StructOpt as _;

use super::help::HELP_WIDTH;
use super::{Asking, Parsed, Question, SecretCommand, TextSource, parse};
use crate::command;
use crate::command::definition::{Parameter, Parser, ValueKind};
use crate::command::json::Request;

#[test]
fn each_subcommand_with_arguments_has_examples_that_the_program_accepts() {
    let mut lacking = Vec::new();
    for name in subcommands_with_arguments() {
        let help = help_of(&name);
        assert!(help.lines().all(|line| line.chars().count() <= HELP_WIDTH), "{help}");
        let examples = examples_in(&help);
        let own_beginning = format!("folkmoot {name} ");
        if !examples.iter().any(|example| example.starts_with(&own_beginning)) {
            lacking.push(name);
        }
        for example in examples {
            assert_accepted(example);
        }
    }
    assert!(lacking.is_empty(), "the help of these subcommands has no example with arguments: {lacking:?}");
}

#[test]
fn the_help_of_person_explains_each_action() {
    let (_, person) = command::subcommands().find(|(name, _)| *name == "person").unwrap();
    let action = person.parameters.iter().find(|parameter| parameter.id == Parameter::ACTION).unwrap();
    let ValueKind::Choice(actions) = action.kind else { panic!("the actions are a choice") };
    let help = help_of("person");
    for action in actions {
        assert!(help.contains(&format!("\n    {action} ")), "{action} is not explained in {help}");
    }
}

#[test]
fn the_help_mentions_alerts_and_says_what_is_kept_or_lost() {
    assert!(told("-h").contains("folkmoot alerts"));
    assert!(help_of("takeover").contains("WHAT CAN BE LOST:"));
    assert!(help_of("backup").contains("not confirmed yet"));
}

/// Returns names such as `say` and `secret new`. Options that all commands share, such as `--member`, do not count.
fn subcommands_with_arguments() -> Vec<String> {
    let mut names = Vec::new();
    for (name, subcommand) in command::subcommands() {
        let takes_arguments = match subcommand.parser {
            Parser::Generated => !subcommand.parameters.is_empty(),
            Parser::Asking | Parser::Separate => name != "version",
        };
        if takes_arguments {
            names.push(name.to_owned());
        }
    }
    for action in &SecretCommand::clap().p.subcommands {
        names.push(format!("secret {}", action.get_name()));
    }
    names
}

fn help_of(name: &str) -> String {
    // The list of commands is also the help of `help`.
    if name == "help" { told("help") } else { told(&format!("help {name}")) }
}

/// Returns what the program prints for these arguments.
fn told(arguments: &str) -> String {
    let line = format!("folkmoot {arguments}");
    match parse(line.split(' ').map(OsString::from), []) {
        Ok(Parsed::Told(text)) => text,
        _ => panic!("`{line}` prints no help"),
    }
}

/// Returns the command lines of a help's examples, without their descriptions.
fn examples_in(help: &str) -> Vec<&str> {
    let Some((_, section)) = help.split_once("\nEXAMPLES:\n") else { return Vec::new() };
    let mut examples = Vec::new();
    for line in section.lines().take_while(|line| !line.is_empty()) {
        let is_description = line.starts_with("         ");
        if !is_description {
            examples.push(line.trim_start().split("  ").next().unwrap());
        }
    }
    examples
}

/// Parses an example as the program does. If it makes a request, that is also read as a member would read it.
fn assert_accepted(example: &str) {
    assert!(example.starts_with("folkmoot "), "`{example}` is not a command");
    let mut words = shell_words(example);
    // The parser reads the file of `--config`, so there must be one.
    let directory = tempfile::tempdir().unwrap();
    if let Some(option) = words.iter().position(|word| word == "--config") {
        let settings = directory.path().join(&words[option + 1]);
        fs::write(&settings, "FOLKMOOT_VOTERS=1\n").unwrap();
        words[option + 1] = settings.display().to_string();
    }
    let parsed = match parse(words.into_iter().map(OsString::from), []) {
        Ok(parsed) => parsed,
        Err(failure) => panic!("`{example}` is refused: {failure}"),
    };
    if let Parsed::Ask(Asking { question: Question::Command { name, mut fields, source, .. }, .. }) = parsed {
        fields["do"] = json!(name);
        if source == TextSource::Stdin {
            fields["text"] = json!("what stdin has");
        }
        if let Err(bad) = Request::parse(&fields.to_string()).command {
            panic!("a member refuses `{example}`: {bad}");
        }
    }
}

/// Returns the words that a shell passes on for an example. It knows single quotes, and redirections at the end.
fn shell_words(example: &str) -> Vec<String> {
    let mut words = Vec::new();
    let mut word = String::new();
    let mut is_quoted = false;
    for character in example.chars() {
        match character {
            '\'' => is_quoted = !is_quoted,
            _ if is_quoted => word.push(character),
            ' ' => words.push(std::mem::take(&mut word)),
            '<' | '>' => break,
            // A shell would drop `#12` as a comment, for example, and the reader would get an error.
            '#' | '*' | '?' | '"' | '$' | '|' | '&' | ';' => panic!("`{example}` needs quotes around {character}"),
            _ => word.push(character),
        }
    }
    assert!(!is_quoted, "`{example}` lacks a closing quote");
    if !word.is_empty() {
        words.push(word);
    }
    words
}
