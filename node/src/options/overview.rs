//! `folkmoot help`: every command, in groups.

/// The heading of clap's own list, which has only the commands that ask a member.
const CLAPS_HEADING: &str = "SUBCOMMANDS:\n";

/// The man pages are made from the sections whose headings end in `COMMANDS`.
const COMMANDS: &str = "\
STARTING COMMANDS:
    open         Create, join or resume a saved group
    invite       Print an invitation to the group
    join         Join by pasting an invitation
    dev          Run a throwaway group with locks

MESSAGE COMMANDS:
    say          Send a message to everyone
    msg          Send a private message
    waiting      List the private messages that wait for their recipients
    edit         Correct a message
    retract      Take back a message
    react        React to a message with one emoji
    unreact      Withdraw a reaction, or an ack
    history      Show the latest messages
    search       Find messages by their words
    events       Show what happens, until the member leaves
    export       Write the history to stdout

FILE COMMANDS:
    send         Send a file to everyone
    fetch        Save a file that somebody sent
    files        List the files that take this member's space
    discard      Delete this member's copy of a file

ROOM AND PEOPLE COMMANDS:
    room         List, add, archive or reopen rooms
    topic        Show or set a room's topic
    person       List, add, remove or renew accounts
    web          Print, replace, close or open the guest URL

ALERT COMMANDS:
    hook         List, add, remove or move incoming webhooks
    alerts       List the open alerts, or take or close one
    ack          Take an alert, by default the latest

JOB AND LOCK COMMANDS:
    run          Run a command on one machine of the group
    runs         List the once-keys and their outcomes
    lock         Run a command under a named lock
    locks        List the named locks, with their holders and waiters
    unlock       Revoke the holder of a named lock

GROUP COMMANDS:
    status       Show the links, the leader and the quorum
    doctor       Find faults, and say how to fix them
    members      List the members
    leader       Show who leads, and why
    leaders      Show the last leaders, and why each of them led
    step-down    Hand the lead over
    voters       Change the number of voters
    upgrade      Raise the group's level, for good
    remove       Remove a member or a guest for good
    allow        Let a removed member back in
    takeover     Go on without voters that are dead for good

SETUP COMMANDS:
    init         Write the secret and the settings for a group of services
    check        Find the mistakes in such settings
    secret       Make or change the file with a group's secrets
    backup       Copy the confirmed history to a new file
    restore      Verify a backup, and make a data directory from it
    completions  Print a completion script for a shell
    version      Print the version
    help         Print this list, or the help of one command";

/// Replaces clap's list of commands, if a help has one.
pub(super) fn with_all_commands(help: &str) -> String {
    let Some((before, list)) = help.split_once(CLAPS_HEADING) else { return help.into() };
    let after = list.find("\n\n").map_or("", |end| &list[end..]);
    format!("{before}{COMMANDS}{after}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_listed_once() {
        let mut listed: Vec<_> =
            COMMANDS.lines().filter_map(|line| line.strip_prefix("    ")?.split(' ').next()).collect();
        let mut known = crate::options::commands();
        known.push("help".into());
        listed.sort_unstable();
        known.sort_unstable();
        assert_eq!(listed, known);
    }
}
