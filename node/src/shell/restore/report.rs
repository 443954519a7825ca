//! What `folkmoot restore` tells the operator (pure).
//!
//! A restored directory is not yet a working group, and a restore is usually done during an outage. So beside what the
//! backup holds, the [`Report`] lists the next steps as commands to copy. One of them is `folkmoot takeover`, because
//! the restored history still names the old voters, and the group has no quorum until it gives them up.
//!
//! It also says what going back in time undoes, such as a removal or a revoked webhook, since the backup cannot know
//! what has to be repeated. With `--json`, a script gets the contents, the steps and the warnings as fields.

use std::path::Path;

use folkmoot::backup::Contents;
use folkmoot::text::escape;
use folkmoot::{Name, Timestamp};
use serde_json::json;

use super::super::backup::LACKS_FACTS;
use super::super::backup::files::Tally;

const WHAT_RETURNS: &str = "\
Whatever happened after the backup is undone:
  - Revoked hooks work again. `folkmoot doctor` lists all hooks until you confirm or revoke them.
  - Retracted text is visible again. Retract it again. If a member wrote it, first remove its old id.
  - Once-keys are free again, so their commands can run a second time.
  - Removed members can join again. Remove them again, and rotate the secret if they know it.

No account can sign in until you give it a new link with `folkmoot person renew`.
Until then its pages carry no text. Remove those who have left since the backup.";

const NEW_GROUP: &str = "\
This founds a new group. Members with an old data directory are kept out, and `folkmoot doctor`
names them. A laptop comes back with `folkmoot open GROUP --rejoin` and a new invitation.";

const DRILL_OF_FIXED_VOTERS: &str =
    "Give a drill a secret of its own, because two restores of this backup would form one group.";

const NOT_CURRENT: &str = "the backup could not be shown to be current when it was taken, so it may lack changes \
                           that the group had confirmed by then";

pub(super) struct Report<'a> {
    /// The name of the backup.
    pub(super) name: String,
    pub(super) contents: Contents,
    /// `None` after `--check`.
    pub(super) directory: Option<&'a Path>,
    /// The group whose systemd unit uses that directory.
    pub(super) service: Option<&'a str>,
    /// `None` if the shared files are left out.
    pub(super) files: Option<Tally>,
    pub(super) now: Timestamp,
}

impl Report<'_> {
    pub(super) fn text(&self) -> String {
        let Contents { taken_at, confirmed, messages, voters, hooks, .. } = &self.contents;
        let start = match self.contents.omitted {
            0 => String::new(),
            omitted => format!("complete from #{} ", omitted + 1),
        };
        let state = if self.contents.has_state { ", with a snapshot of the keys or replicated state" } else { "" };
        let fixed = if self.contents.has_fixed_voters { " (fixed by --voters)" } else { "" };
        let hooks: Vec<_> = hooks.iter().map(Name::as_str).collect();
        let mut lines = vec![
            format!("{} is a sound backup, taken at {taken_at}", self.name),
            format!("  history   {start}up to #{confirmed}{state}"),
            format!("  messages  {messages}"),
            format!("  voters    {}{fixed}", voters.join(", ")),
            format!("  hooks     {}", if hooks.is_empty() { "none".into() } else { hooks.join(", ") }),
            format!("  files     {}", self.describe_files()),
        ];
        if let Some(directory) = self.directory {
            lines.push(String::new());
            lines.push(format!("It is restored in {}. To bring the group back:", directory.display()));
            lines.extend(self.steps().iter().zip(1..).map(|(step, number)| format!("  {number}. {step}")));
            lines.push(String::new());
            lines.extend(WHAT_RETURNS.lines().map(String::from));
            lines.push(String::new());
            lines.extend(NEW_GROUP.lines().map(String::from));
            if self.contents.has_fixed_voters {
                lines.push(DRILL_OF_FIXED_VOTERS.into());
            }
        }
        lines.iter().map(|line| escape(line)).collect::<Vec<_>>().join("\n")
    }

    pub(super) fn json(&self) -> String {
        let contents = &self.contents;
        json!({
            "taken_at": contents.taken_at.to_string(),
            "confirmed": contents.confirmed,
            "current": contents.current,
            "messages": contents.messages,
            "voters": contents.voters,
            "fixed_voters": contents.has_fixed_voters,
            "state": contents.has_state,
            "hooks": contents.hooks,
            "lacks_facts": contents.lacks_facts,
            "shared_files": contents.files.len(),
            "files": self.files,
            "data_dir": self.directory.map(Path::to_string_lossy),
            "steps": self.steps(),
            "warnings": self.warnings(),
        })
        .to_string()
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        if self.now < self.contents.taken_at {
            warnings.push(format!(
                "this machine's clock shows {}, which is before the backup was taken: check the clocks before you \
                 start a member, or fencing tokens may go down",
                self.now
            ));
        }
        if self.contents.current == Some(false) {
            warnings.push(NOT_CURRENT.into());
        }
        if self.contents.lacks_facts {
            warnings.push(LACKS_FACTS.into());
        }
        warnings
    }

    fn describe_files(&self) -> String {
        match (self.contents.files.len(), &self.files) {
            (0, _) => "none".into(),
            (count, None) => format!("{count}, left out because no folder of shared files is used"),
            (_, Some(tally)) => tally.to_string(),
        }
    }

    fn steps(&self) -> Vec<String> {
        let Some(directory) = self.directory else { return Vec::new() };
        let start = match self.service {
            Some(group) => {
                format!("With its settings and secret in /etc/folkmoot, start folkmoot@{group} (or its job unit) here.")
            }
            None => format!(
                "Start one member with --data-dir {}, the group's secret and its usual options.",
                shell_word(&directory.to_string_lossy())
            ),
        };
        let voters: Vec<_> = self.contents.voters.iter().map(|name| shell_word(name)).collect();
        let takeover = format!("Run `folkmoot takeover {}` at any running member.", voters.join(" "));
        let join = "Let the other members join it with empty data directories.".to_owned();
        let stop = "Stop all old members, and all clients that hold locks or keys.".to_owned();
        let clients = "Restart all clients, because the indexes after the backup will be used again.".to_owned();
        // With fixed voters, a takeover needs a majority of the seats filled.
        if self.contents.has_fixed_voters {
            vec![stop, start, join, takeover, clients]
        } else {
            vec![stop, start, takeover, join, clients]
        }
    }
}

/// Quotes a word if a shell would otherwise interpret it.
fn shell_word(word: &str) -> String {
    if word.chars().all(|c| c.is_alphanumeric() || "/-_.".contains(c)) {
        word.into()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}
