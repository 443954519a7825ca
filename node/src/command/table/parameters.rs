//! The parameters that subcommands in several parts of the table share, such as the `NAME` of `folkmoot unlock NAME`.

use crate::command::definition::Parameter;

/// The name of a member, an account, a room, a hook or a lock.
pub(super) const NAME: Parameter = Parameter::operand("name", "NAME", "The name");

/// The message that a command concerns.
pub(super) const MESSAGE: Parameter =
    Parameter::operand("message", "MESSAGE", "The id, number or handle of the message");

/// The option `--room` of the commands that look in all rooms without it.
pub(super) const ROOM_FILTER: Parameter = room_option("Look only in this room, which may be main [default: all rooms]");

/// Describes the option `--room`.
pub(super) const fn room_option(help: &'static str) -> Parameter {
    Parameter::option("room", "ROOM", help)
}
