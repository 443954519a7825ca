//! The keyspace of `--locks` as a state machine.
//!
//! The live keyspace belongs to the member. The machine's thread borrows it to save a snapshot, and returns each one that it
//! loads, so that the driver never waits for the disk.

use std::any::Any;
use std::io::{self, Read, Write};

use group::Entry;
use group::service::Progress;
use keyspace::Keyspace;
use member::state::Image;

use super::StateMachine;

#[derive(Debug, Default)]
pub(crate) struct Builtin(Keyspace);

impl StateMachine for Builtin {
    type Output = ();

    /// A program's entries do not concern the keyspace.
    fn apply(&mut self, _: &Entry) {}

    fn save(&self, to: &mut dyn Write) -> io::Result<()> {
        self.0.save(to)
    }

    fn load(&mut self, from: &mut dyn Read) -> io::Result<()> {
        Keyspace::load(from).map(|keyspace| self.0 = keyspace)
    }
}

/// Exchanges the state of a machine for an image, unless it is a program's own.
pub(super) fn swap(machine: &mut dyn Any, progress: &mut Progress, image: Image) -> Option<Image> {
    let Builtin(keyspace) = machine.downcast_mut()?;
    Some(Image {
        keyspace: std::mem::replace(keyspace, image.keyspace),
        progress: std::mem::replace(progress, image.progress),
    })
}
