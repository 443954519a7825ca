//! The commands that concern the connection on which a program sends them.
//!
//! For example, `{"do":"lock","name":"db"}` holds a lock for as long as its connection lasts, and the bytes of an
//! `upload` follow on the same connection. The chat's prompt takes none of them, so they have no typed form and no
//! examples. A few share their name with the subcommand that uses them, such as `folkmoot lock`.

use crate::command::arguments::Arguments;
use crate::command::definition::{Definition, Parser, Report, Section, Subcommand, define};
use crate::command::held::{self, Held};
use crate::command::{Command, Streamed};

pub(super) static COMMANDS: &[Definition] = &[
    define("events").read_by(|_| Ok(Command::Events)).in_shell(
        Subcommand::new(Section::Messages, 10, "Show what happens, until the member leaves").reports(Report::Events),
    ),
    // Waits for the lease, and guards it while the connection lasts.
    define("lead").read_by(|_| Ok(Command::Held(Held::Lead))),
    // Waits for a named lock, and holds it while the connection lasts.
    define("lock").read_by(|given| held::lock(given).map(Command::Held)).in_shell(
        Subcommand::new(Section::JobsAndLocks, 3, "Run a command under a named lock").parsed_by(Parser::Separate),
    ),
    // Takes over a named lock or a run after its connection has ended.
    define("resume").read_by(|given| held::resume(given).map(Command::Held)),
    // The heartbeat of a connection that holds a named lock.
    define("alive").read_by(|_| Ok(Command::Held(Held::Alive))),
    // Drops this connection's guard, and says whether the work has failed.
    define("release").read_by(|given| held::release(given).map(Command::Held)),
    // Claims a key, unless somebody in the group has had it.
    define("once").read_by(|given| held::once(given).map(Command::Held)),
    // Records the exit code of the run that this connection has won.
    define("finish").read_by(|given| held::finish(given).map(Command::Held)),
    // Sends a file whose bytes follow on this connection.
    define("upload").read_by(upload),
    // Writes a file to this connection.
    define("download").read_by(download),
    // Writes a backup to this connection.
    define("backup")
        .read_by(|_| Ok(Command::Streamed(Streamed::Backup)))
        .in_shell(Subcommand::new(Section::Setup, 4, "Copy the history to a new file").parsed_by(Parser::Asking)),
    // Leaves the group and ends the program. A person types `@exit`.
    define("leave").read_by(|_| Ok(Command::Leave)),
];

fn upload(given: &mut dyn Arguments) -> Result<Command, String> {
    let size = given.number("size")?.ok_or("the field \"size\" is missing")?;
    Ok(Command::Streamed(Streamed::Upload { name: given.text("name")?, size, room: given.option("room")? }))
}

fn download(given: &mut dyn Arguments) -> Result<Command, String> {
    let file = given.name("file")?;
    Ok(Command::Streamed(Streamed::Download { file, offset: given.number("offset")?.unwrap_or(0) }))
}
