//! Lets a command wait until the member has read its secret file again.
//!
//! A link or an invitation is valid only as long as the secret that it was issued under. If somebody changes the secret
//! file and runs `folkmoot invite` straight away, the member may not have noticed the change yet, and would print an
//! invitation for the old secret. So such a command first calls [`reread_secrets`]. The task that watches the file
//! (`admission/following.rs`) takes the request from [`requests`], reads the file, and answers.

use std::sync::OnceLock;
use std::time::Duration;

use folkmoot::runtime;
use futures::channel::{mpsc, oneshot};

/// How long a command waits for the secret file, whose disk may hang.
const REREAD_TIMEOUT: Duration = Duration::from_secs(2);

/// A request to read the secret file. Sending on it tells the command that the member uses what the file holds.
type Request = oneshot::Sender<()>;

/// Where commands send their requests. It stays empty if the member has no secret file. One process has one member.
static REREADS: OnceLock<mpsc::UnboundedSender<Request>> = OnceLock::new();

/// Returns the requests of all later commands. Only the first caller receives any.
pub(crate) fn requests() -> mpsc::UnboundedReceiver<Request> {
    let (sender, receiver) = mpsc::unbounded();
    let _ = REREADS.set(sender);
    receiver
}

/// Waits until the member uses what its secret file holds, if it has one.
pub(super) async fn reread_secrets() {
    let Some(rereads) = REREADS.get() else { return };
    let (request, done) = oneshot::channel();
    let sent = rereads.unbounded_send(request);
    if sent.is_ok() {
        runtime::timeout(REREAD_TIMEOUT, done).await;
    }
}
