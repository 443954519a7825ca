//! Presents the keyspace of `--locks` as a state machine, so that it shares the code for snapshots.
//!
//! The live keyspace belongs to the member, which applies the entries itself, because grants and expiry depend on the
//! result at once. But the member must never wait for the disk. So [`Builtin`] only holds a keyspace on its way to or
//! from a file, on the machine's thread. To save a snapshot, [`swap`] puts the member's image in. After loading one, it
//! takes the result out for the member.

use std::any::Any;
use std::io::{self, Read, Write};

use group::Entry;
use group::service::Progress;
use services::keyspace::Keyspace;
use services::state::Image;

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

/// Puts `image` into the built-in machine, and returns what that held before. For a program's own machine it changes
/// nothing, and returns `None`.
pub(super) fn swap(machine: &mut dyn Any, progress: &mut Progress, image: Image) -> Option<Image> {
    let Builtin(keyspace) = machine.downcast_mut()?;
    Some(Image {
        keyspace: std::mem::replace(keyspace, image.keyspace),
        progress: std::mem::replace(progress, image.progress),
    })
}
