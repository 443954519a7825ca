//! Whether a member leaves the job in its settings undone (pure).
//!
//! Only the unit `folkmoot-job@` makes a command of `FOLKMOOT_JOB`. Somebody who adds that variable and starts the member
//! in another way would wait for the job in vain. That is no reason to refuse the start, because hosts that only vote may
//! share one settings file with those that run the job.

use std::iter;

use crate::options::CommandLine;

/// Returns what to tell the operator of a member that has this `FOLKMOOT_JOB`, and runs this command or none. It does not
/// quote the job, whose arguments may have a password.
pub(crate) fn concern(variable: &str, command: Option<&CommandLine>) -> Option<String> {
    let Some(CommandLine { program, arguments }) = command else {
        return Some("FOLKMOOT_JOB is set, but this member runs no job".into());
    };
    let words: String = iter::once(program).chain(arguments).map(|word| word.to_string_lossy()).collect();
    // A drop-in may put a wrapper such as `nice` before the job.
    if without_syntax(&words).contains(&without_syntax(variable)) {
        return None;
    }
    Some("FOLKMOOT_JOB is set, but this member runs another command as its job".into())
}

/// Drops what systemd removes when it splits a value into words.
fn without_syntax(command: &str) -> String {
    command.replace(|c: char| c.is_whitespace() || matches!(c, '"' | '\'' | '\\'), "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_job_counts_as_run_only_if_the_command_has_its_words() {
        let variable = r#"/bin/report --title "Daily report""#;
        let with = |words: &[&str]| {
            let arguments = words[1..].iter().map(Into::into).collect();
            concern(variable, Some(&CommandLine { program: words[0].into(), arguments }))
        };
        assert_eq!(with(&["/bin/report", "--title", "Daily report"]), None);
        assert_eq!(with(&["nice", "/bin/report", "--title", "Daily report"]), None);
        assert!(with(&["/bin/report"]).unwrap().contains("another command"));
        assert!(concern(variable, None).unwrap().contains("no job"));
    }
}
