//! The control socket, a Unix socket over which programs of the same user ask a running member.
//!
//! When Ana runs `folkmoot status`, that process does not join the group, and no other member notices it. It connects
//! to the socket of the member on her host, sends a command as one line of [JSON](crate::json), and reads the answer.
//! `docs/reference/control.md` describes the protocol.
//!
//! The socket's *place* is a path that `--control` gives, or else the *usual* one, which follows from the names of the
//! group and the member. The member serves it on a thread of its own, and uses [`Node`], the library's handle to a
//! running member, there as any other program could.
//!
//! `server` accepts the connections, and `client` serves each one. Most commands just get an answer. The others follow
//! the events (`events`), carry a file (`streams`), or hold something such as a lock for as long as the connection
//! lasts (`held`, `run`).

mod client;
mod events;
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

/// Released `RUST_LOG` filters select by this name, so it does not follow the module's path.
const LOG_TARGET: &str = "node::cli::control";

/// How long a member that has left waits for its clients to get their last lines. A client that does not read must not
/// keep the process from ending.
const LAST_LINES: Duration = Duration::from_millis(50);

/// The control socket of a running member. When this is dropped, clients get their last lines, and the file goes.
pub(crate) struct Control {
    /// Nothing is ever sent on this channel. Closing it tells the socket's thread to finish.
    closing: Sender<Infallible>,
    /// The socket's thread closes this channel once it has written the last line.
    ended: Receiver<Infallible>,
    path: PathBuf,
    /// The thread has only a weak reference to the socket, so that its file goes even if the thread is still writing.
    _socket: Arc<Mutex<Socket>>,
}

/// Opens the socket of a member that is about to start, if a path was given for it. The usual place has to wait for
/// [`Control::start`], because it depends on the name under which the group admits the member.
///
/// # Errors
///
/// No socket can be created at the given path.
pub(crate) fn open(place: &Place) -> Result<Option<Socket>, Failure> {
    let Place::At(path) = place else { return Ok(None) };
    Socket::bind(path).map(Some).map_err(|source| Failure::Control { path: path.clone(), source })
}

impl Control {
    /// Begins to serve a member's clients, at the socket from [`open`] or else at the usual place. Returns `None` if
    /// there is no socket, or no thread for it. The member then runs without one.
    pub(crate) fn start(opened: Option<Socket>, place: &Place, node: &Node) -> Option<Self> {
        let socket = opened.or_else(|| open_usual(place, node.group(), node.name()))?;
        let complain = |error: &io::Error| {
            tracing::warn!(target: LOG_TARGET, %error, "nobody can ask this member: look at ulimit -u and -n");
        };
        Self::serve(socket, node.clone()).inspect_err(complain).ok()
    }

    /// Returns the path of the socket.
    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    fn serve(socket: Socket, node: Node) -> io::Result<Self> {
        let (closing, closed) = async_channel::bounded(1);
        let (end, ended) = mpsc::channel();
        let listener = socket.listener()?;
        let path = socket.path().into();
        let socket = Arc::new(Mutex::new(socket));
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

/// Tells clients why a member has not started yet, for example because it waits for its group. This goes on until the
/// future is dropped.
pub(crate) async fn explain_wait(opened: Option<&Socket>, place: &Place, config: &Config, why: impl Fn() -> String) {
    let usual = open_usual(place, &config.group, &config.name);
    if let Some(Ok(listener)) = opened.or(usual.as_ref()).map(Socket::listener) {
        server::refuse(listener, why).await;
    }
}

/// Opens the socket at its usual place, unless another was chosen. Nobody has asked for this socket, and the member
/// works without it, so a failure is only logged.
fn open_usual(place: &Place, group: &str, name: &Name) -> Option<Socket> {
    let Place::Usual = place else { return None };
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
