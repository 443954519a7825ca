//! A running member that follows its secret file and its list of allowed members.
//!
//! An operator rotates the group's secret, or takes an id off the list of `--allow-file`, by changing a file on each
//! host. These two tasks hand the new content to the member, so that the change needs no restart.

use folkmoot::{AllowFile, Node, SecretFile};
use futures::stream::{BoxStream, Fuse, StreamExt as _};
use futures::{FutureExt as _, select_biased};

use crate::command::reread;

/// Gives the member the secrets of its file whenever they change. A hangup makes it read the file at once.
pub(crate) async fn follow(mut file: SecretFile, mut hangups: Fuse<BoxStream<'static, ()>>, node: Node) {
    let mut rereads = reread::requests();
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

/// Gives the member the ids of its list of allowed members whenever they change.
pub(crate) async fn follow_list(mut file: AllowFile, node: Node) {
    loop {
        let ids = file.changed().await.clone();
        node.access().set_allowed(ids);
    }
}
