//! The processes that OpenSSH, GnuPG and git leave in the background for later commands.
//!
//! A script often starts them without knowing it. They do none of its work, so stopping them loses nothing.

use std::collections::{HashMap, HashSet};
use std::fs;
use std::path::PathBuf;
use std::time::Duration;

use rustix::process::Pid;

use super::family;

/// The options of ssh that take no value, and so can share a dash with the next.
const SSH_SWITCHES: &str = "46AaCfGgKkMNnqsTtVvXxYy";

/// What a process does after its command has ended, from the least important to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Purpose {
    /// It waits for clients, and would not end by itself.
    Standby,
    /// It tidies a repository, which git tries again after a later command.
    Housekeeping,
    /// Anything else, which may be part of the command's work.
    Work,
}

/// Returns the greatest purpose among the descendants of this process. It is `Work` if they cannot be listed before the
/// uptime `until`.
pub(super) fn purpose_of_leftovers(until: Duration) -> Purpose {
    let session = family::own_session();
    let leftovers = family::descendants_in_time(until).unwrap_or_default();
    let programs: Vec<_> = leftovers.iter().map(|it| Program::read(it.id, Some(it.session) != session)).collect();
    let all = || leftovers.iter().zip(&programs);
    let idle_ssh = all().filter(|(_, program)| program.name == "ssh" && program.purpose() == Purpose::Standby);
    let connections: Vec<_> = idle_ssh.map(|(process, _)| Pipes::of(process.id)).collect();
    let mut purposes = HashMap::new();
    for (process, program) in all() {
        let purpose = match purposes.get(&process.parent) {
            Some(inherited) => *inherited,
            // ssh starts its proxy before it detaches, and so leaves an orphan, which can be any program.
            None if connections.iter().any(|ssh| ssh.talk_with(&Pipes::of(process.id))) => Purpose::Standby,
            None => program.purpose(),
        };
        purposes.insert(process.id, purpose);
    }
    purposes.into_values().max().unwrap_or(Purpose::Work)
}

/// The pipes that a process has open.
#[derive(Default)]
struct Pipes {
    read: HashSet<PathBuf>,
    written: HashSet<PathBuf>,
}

impl Pipes {
    fn of(id: Pid) -> Self {
        let mut pipes = Self::default();
        for link in fs::read_dir(format!("/proc/{}/fd", id.as_raw_nonzero())).into_iter().flatten().flatten() {
            let Ok(target) = fs::read_link(link.path()) else { continue };
            let Ok(metadata) = link.metadata() else { continue };
            if target.to_string_lossy().starts_with("pipe:") {
                // The permissions of the link say which end is open.
                let ends = if metadata.permissions().readonly() { &mut pipes.read } else { &mut pipes.written };
                ends.insert(target);
            }
        }
        pipes
    }

    /// Returns true if each of the two processes reads what the other writes.
    fn talk_with(&self, other: &Self) -> bool {
        !self.read.is_disjoint(&other.written) && !self.written.is_disjoint(&other.read)
    }
}

struct Program {
    name: String,
    /// The command line, or the title that the process has put in its place.
    words: Vec<String>,
    /// True if it has left the command's session.
    is_detached: bool,
}

impl Program {
    /// Avoids `/proc/PID/exe`, which the agents hide even from their own user.
    fn read(id: Pid, is_detached: bool) -> Self {
        let read = |file| {
            let bytes = fs::read(format!("/proc/{}/{file}", id.as_raw_nonzero())).unwrap_or_default();
            String::from_utf8_lossy(&bytes).into_owned()
        };
        let words = read("cmdline").split('\0').map(str::to_owned).collect();
        Self { name: read("comm").trim_end().into(), words, is_detached }
    }

    fn purpose(&self) -> Purpose {
        let word = |index: usize| self.words.get(index).map_or("", |word| word.trim_end());
        match (self.name.as_str(), word(1)) {
            // The cache of credentials stays in its session. Older versions of git have a separate program for it.
            ("git", "credential-cache--daemon") => Purpose::Standby,
            _ if word(0).ends_with("git-credential-cache--daemon") => Purpose::Standby,
            // A nested `run --once` has left this for its absent member.
            ("run-reporter", _) => Purpose::Standby,
            _ if !self.is_detached => Purpose::Work,
            ("ssh-agent" | "gpg-agent" | "dirmngr" | "keyboxd" | "scdaemon", _) => Purpose::Standby,
            // A shared connection, or one without a remote command.
            ("ssh", _) if word(0).ends_with("mux]") || self.has_no_session() => Purpose::Standby,
            ("git", "fsmonitor--daemon") => Purpose::Standby,
            ("git", "gc" | "maintenance") if self.words.iter().any(|word| word == "--auto") => Purpose::Housekeeping,
            _ => Purpose::Work,
        }
    }

    /// Returns true if ssh has `-N` or its long form, and no remote command whose options could pass for its own.
    fn has_no_session(&self) -> bool {
        let mut words = self.words.iter().skip(1).filter(|word| !word.is_empty() && *word != "--");
        let mut has_option = self.words.iter().any(|word| word.to_lowercase().ends_with("sessiontype=none"));
        let mut operands = 0;
        while let Some(word) = words.next() {
            let Some(letters) = word.strip_prefix('-') else {
                operands += 1;
                continue;
            };
            let with_value = letters.trim_start_matches(|letter| SSH_SWITCHES.contains(letter));
            let switches = &letters[..letters.len() - with_value.len()];
            has_option |= switches.contains('N');
            if with_value.len() == 1 {
                words.next();
            }
        }
        has_option && operands == 1
    }
}

#[cfg(test)]
mod tests {
    use super::Purpose::{Housekeeping, Standby, Work};
    use super::*;

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
    fn a_proxy_has_a_pipe_in_each_direction_and_a_compressor_only_one() {
        use std::process::{Command, Stdio};
        for (output, is_proxy) in [(Stdio::piped(), true), (Stdio::null(), false)] {
            let mut cat = Command::new("cat");
            let mut cat = cat.stdin(Stdio::piped()).stdout(output).stderr(Stdio::null()).spawn().unwrap();
            // Until `cat` reads, it may still have the pipes of other tests. This is more than a pipe holds.
            if !is_proxy {
                std::io::Write::write_all(cat.stdin.as_mut().unwrap(), &vec![0; 2 << 20]).unwrap();
            }
            let own = Pipes::of(rustix::process::getpid());
            assert_eq!(own.talk_with(&Pipes::of(Pid::from_child(&cat))), is_proxy);
            cat.wait().unwrap();
        }
    }

    #[test]
    fn helpers_are_told_from_work_by_the_same_programs() {
        for (name, words, is_detached, purpose) in [
            ("ssh-agent", "ssh-agent|-s", true, Standby),
            ("gpg-agent", "gpg-agent|--daemon", true, Standby),
            ("gpg", "gpg|--encrypt|dump", true, Work),
            ("ssh", "ssh: /tmp/db1 [mux]||", true, Standby),
            ("ssh", "ssh|-fNL|5432:db:5432|gate", true, Standby),
            ("ssh", "ssh|gate|-p22|-f|-N", true, Standby),
            ("ssh", "ssh|-f|-o|SessionType=none|gate", true, Standby),
            ("ssh", "ssh|-N|gate", false, Work),
            ("ssh", "ssh|-f|db1|pg_dump|-N|logs", true, Work),
            ("ssh", "ssh|-f|-lNina|db1", true, Work),
            ("git", "git|credential-cache--daemon|socket", false, Standby),
            ("git", "git|maintenance|run|--auto|--detach", true, Housekeeping),
            ("git", "git|gc", true, Work),
            ("git", "git|daemon|--detach", true, Work),
            ("gzip", "gzip|ssh-agent", true, Work),
            ("", "", true, Work),
        ] {
            let program = Program { name: name.into(), words: words.split('|').map(Into::into).collect(), is_detached };
            assert_eq!(program.purpose(), purpose, "{words}");
        }
    }
}
