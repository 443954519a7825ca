//! A running member that follows its secret file and its list of allowed members.

use std::pin::pin;

use folkmoot::{AllowFile, Node, SecretFile};
use futures::future::{Either, select};
use futures::stream::{BoxStream, Fuse, StreamExt as _};

/// Gives the member the secrets of its file whenever they change. A hangup makes it read the file at once.
pub(crate) async fn follow(mut file: SecretFile, mut hangups: Fuse<BoxStream<'static, ()>>, node: Node) {
    // The file may have changed while the member joined.
    let mut has_changed = file.read_again().await;
    loop {
        if has_changed {
            node.access().set_secrets(file.secrets().clone());
        }
        let is_noticed = matches!(select(pin!(file.changed()), hangups.select_next_some()).await, Either::Left(_));
        has_changed = is_noticed || file.read_again().await;
    }
}

/// Gives the member the ids of its list of allowed members whenever they change.
pub(crate) async fn follow_list(mut file: AllowFile, node: Node) {
    loop {
        let ids = file.changed().await.clone();
        node.access().set_allowed(ids);
    }
}
