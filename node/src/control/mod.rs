//! The control socket, over which programs of the same user ask a running member.
//!
//! The member serves it on a thread of its own, and uses [`Node`] as any other program could. A question does not join
//! the group and announces nothing. The lines are those of [`json`](crate::json).

mod client;
mod held;
mod run;
mod server;
mod streams;

use std::convert::Infallible;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_channel::Sender;
use folkmoot::{Config, Name, Node};
use transport::runtime::{block_on, spawn_thread};

use crate::platform::socket::Socket;
use crate::process::exit::Failure;
use crate::settings::place::{self, Place};

const LOG_TARGET: &str = "node::cli::control";

/// The time for the last lines to clients, once the member has left.
const LAST_LINES: Duration = Duration::from_millis(50);

/// The control socket of a running member. When this is dropped, clients get their last lines, and the file goes.
pub(crate) struct Control {
    /// The clients' thread waits for the end of this channel.
    closing: Sender<Infallible>,
    /// This other channel ends after the last line.
    ended: Receiver<Infallible>,
    path: PathBuf,
    /// Owned here, so that the file goes even if the thread is still writing.
    _socket: Arc<Mutex<Socket>>,
}

/// Opens the socket of a member that is about to start, if its place is given. The usual place depends on the name that
/// the group admits.
///
/// # Errors
///
/// There can be no socket at this place.
pub(crate) fn open(place: &Place) -> Result<Option<Socket>, Failure> {
    let Place::At(path) = place else { return Ok(None) };
    Socket::bind(path).map(Some).map_err(|source| Failure::Control { path: path.clone(), source })
}

impl Control {
    /// Serves clients of a member from now on, at the opened socket or at the usual place. Without these, or without a
    /// thread for it, the member does without.
    pub(crate) fn start(opened: Option<Socket>, place: &Place, node: &Node) -> Option<Self> {
        let usual = || if *place == Place::Usual { open_usual(node.group(), node.name()) } else { None };
        let complain = |error: &io::Error| {
            tracing::warn!(
                target: LOG_TARGET,
                %error,
                "nobody can ask this member: look at ulimit -u and -n"
            )
        };
        Self::serve(opened.or_else(usual)?, node.clone()).inspect_err(complain).ok()
    }

    /// Returns the path of the socket.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    fn serve(socket: Socket, node: Node) -> io::Result<Self> {
        let (closing, closed) = async_channel::bounded(1);
        let (end, ended) = mpsc::channel();
        let listener = socket.listener()?;
        let (path, socket) = (socket.path().into(), Arc::new(Mutex::new(socket)));
        let watched = Arc::downgrade(&socket);
        let serve = move || {
            block_on(server::serve(listener, watched, node, closed));
            drop(end);
        };
        spawn_thread("control", serve)?;
        Ok(Self { closing, ended, path, _socket: socket })
    }
}

impl Drop for Control {
    fn drop(&mut self) {
        self.closing.close();
        let _ = self.ended.recv_timeout(LAST_LINES);
    }
}

/// Tells clients why a member has not started yet, until this is dropped.
pub(crate) async fn explain_wait(opened: Option<&Socket>, place: &Place, config: &Config, why: impl Fn() -> String) {
    let usual = (*place == Place::Usual).then(|| open_usual(&config.group, &config.name)).flatten();
    if let Some(Ok(listener)) = opened.or(usual.as_ref()).map(Socket::listener) {
        server::refuse(listener, why).await;
    }
}

/// Opens the socket at its usual place. A member is no worse without it.
fn open_usual(group: &str, name: &Name) -> Option<Socket> {
    let path = place::usual(group, name.as_str())?;
    let complain = |error: &io::Error| {
        let path = path.display();
        tracing::warn!(
            target: LOG_TARGET,
            %error,
            "there is no control socket at {path}: choose another place with --control, or `none`"
        );
    };
    Socket::bind(&path).inspect_err(complain).ok()
}
