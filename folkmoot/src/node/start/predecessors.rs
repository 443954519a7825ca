//! The members of this process that are still leaving, although the program has dropped them.
//!
//! Dropping a [`Node`](crate::Node) only begins its departure, and gives the program nothing to wait for. A start with
//! the same data directory or port would find that in use, so it waits here until the earlier member has ended.

use std::convert::Infallible;
use std::path::{self, PathBuf};
use std::sync::{Mutex, PoisonError};

use async_channel::{Receiver, Sender};

use crate::driver::Handle;
use crate::settings::config::Config;

/// The members of this process. Those that have ended are taken out at the next start.
static MEMBERS: Mutex<Vec<Running>> = Mutex::new(Vec::new());

struct Running {
    handle: Handle,
    data_dir: Option<PathBuf>,
    ports: Vec<u16>,
    /// Closes when the member has released everything.
    ended: Receiver<Infallible>,
}

/// Marks the end of a member when it is dropped.
pub(super) struct Lifetime {
    _running: Sender<Infallible>,
}

/// Records a member that holds these ports, and the data directory of `config`.
pub(super) fn register(config: &Config, ports: Vec<u16>, handle: Handle) -> Lifetime {
    let (running, ended) = async_channel::bounded(1);
    let mut members = MEMBERS.lock().unwrap_or_else(PoisonError::into_inner);
    members.retain(|member| !member.ended.is_closed());
    members.push(Running { handle, data_dir: data_dir(config), ports, ended });
    Lifetime { _running: running }
}

/// Waits until no dropped member holds the data directory or a port of `config`.
pub(super) async fn await_their_end(config: &Config) {
    let data_dir = data_dir(config);
    let mut ends = Vec::new();
    for member in MEMBERS.lock().unwrap_or_else(PoisonError::into_inner).iter() {
        let has_directory = data_dir.is_some() && member.data_dir == data_dir;
        let has_port = member.ports.iter().any(|port| *port == config.port || Some(*port) == config.gateway);
        // A member that the program still holds is not leaving, so the start fails at once, as it should.
        if (has_directory || has_port) && member.handle.is_abandoned() {
            ends.push(member.ended.clone());
        }
    }
    for ended in ends {
        let Err(_closed) = ended.recv().await;
    }
}

fn data_dir(config: &Config) -> Option<PathBuf> {
    path::absolute(config.data_dir.as_ref()?).ok()
}
