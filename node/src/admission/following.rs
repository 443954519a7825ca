//! A running member that follows its secret file and its list of allowed members.

use std::sync::OnceLock;
use std::time::Duration;

use folkmoot::{AllowFile, Node, SecretFile, runtime};
use futures::channel::{mpsc, oneshot};
use futures::stream::{BoxStream, Fuse, StreamExt as _};
use futures::{FutureExt as _, select_biased};

/// How long a command waits for the secret file, whose disk may hang.
const REREAD_TIMEOUT: Duration = Duration::from_secs(2);

/// Requests to read the secret file now. One process has one member.
static REREADS: OnceLock<mpsc::UnboundedSender<oneshot::Sender<()>>> = OnceLock::new();

/// Gives the member the secrets of its file whenever they change. A hangup makes it read the file at once.
pub(crate) async fn follow(mut file: SecretFile, mut hangups: Fuse<BoxStream<'static, ()>>, node: Node) {
    let (sender, mut rereads) = mpsc::unbounded();
    let _ = REREADS.set(sender);
    // The file may have changed while the member joined.
    if file.read_again().await {
        apply(&file, &node).await;
    }
    loop {
        let (has_changed, request) = select_biased! {
            _ = file.changed().fuse() => (true, None),
            () = hangups.select_next_some() => (false, None),
            request = rereads.select_next_some() => (false, Some(request)),
        };
        if has_changed || file.read_again().await {
            apply(&file, &node).await;
        }
        if let Some(request) = request {
            let _ = request.send(());
        }
    }
}

async fn apply(file: &SecretFile, node: &Node) {
    node.access().set_secrets(file.secrets().clone());
    // This fails only if the member has ended.
    let _ = node.record_secret(None).await;
}

/// Waits until the member uses what its secret file holds now, if it has one.
pub(crate) async fn reread_secrets() {
    let (request, done) = oneshot::channel();
    if REREADS.get().is_some_and(|rereads| rereads.unbounded_send(request).is_ok()) {
        runtime::timeout(REREAD_TIMEOUT, done).await;
    }
}

/// Gives the member the ids of its list of allowed members whenever they change.
pub(crate) async fn follow_list(mut file: AllowFile, node: Node) {
    loop {
        let ids = file.changed().await.clone();
        node.access().set_allowed(ids);
    }
}
