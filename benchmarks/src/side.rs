//! The programs that are compared.

use std::env;
use std::path::PathBuf;
use std::process::Command;

use crate::contract::Kind;

/// A program whose members are measured.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Side {
    /// The mesh under test.
    Ours,
    /// The mesh under test, built without encryption.
    Clear(PathBuf),
    /// The `bench_member` of another build.
    Build(PathBuf),
    /// Plain blocking TCP.
    Floor,
    /// The floor with AES-256-GCM: "raw, encrypted".
    SealedFloor,
    /// Any other program of the contract. It may leave rows empty.
    Other(PathBuf),
}

impl Side {
    /// Returns the name that people read.
    pub(crate) fn name(&self) -> String {
        match self {
            Self::Ours => "ours".into(),
            Self::Clear(_) => "ours in the clear".into(),
            Self::Build(_) => "other build".into(),
            Self::Floor => "floor".into(),
            Self::SealedFloor => "encrypted floor".into(),
            Self::Other(program) => program.file_name().unwrap_or_default().to_string_lossy().into_owned(),
        }
    }

    /// Returns true for a program that is free to know nothing of leaders, or of a kind.
    pub(crate) fn is_other(&self) -> bool {
        matches!(self, Self::Other(_))
    }

    /// Returns true if its members report a leader for certain.
    pub(crate) fn has_leader(&self) -> bool {
        matches!(self, Self::Ours | Self::Clear(_) | Self::Build(_))
    }

    /// Returns the kind that stands for `kind`: others have one way to send, and so nothing that is said.
    pub(crate) fn kind(&self, kind: Kind) -> Kind {
        match kind {
            Kind::SayFlood if self.is_other() => Kind::CastFlood,
            Kind::SayPaced if self.is_other() => Kind::CastPaced,
            _ => kind,
        }
    }

    /// Returns the command of a member, without its place.
    ///
    /// # Panics
    ///
    /// A program of ours does not lie beside this one.
    pub(crate) fn command(&self) -> Command {
        let beside = |name| {
            let program = env::current_exe().expect("this program has a path").with_file_name(name);
            assert!(program.is_file(), "{} is missing: build it with scripts/bench", program.display());
            Command::new(program)
        };
        match self {
            Self::Ours => beside("bench_member"),
            Self::Floor => beside("floor_member"),
            Self::SealedFloor => {
                let mut command = beside("floor_member");
                command.arg("--sealed");
                command
            }
            Self::Clear(program) | Self::Build(program) | Self::Other(program) => Command::new(program),
        }
    }
}
