//! The member's status, for many who ask.

use std::rc::Rc;
use std::time::Instant;

use folkmoot::{Ended, Node, Status};
use futures::lock::Mutex;

/// The last answer. One question to the member answers everybody who asked before it. So however many ask, strangers
/// included, the member answers once in each of its turns.
pub(super) struct Latest {
    node: Node,
    last: Mutex<Option<(Instant, Rc<Status>)>>,
}

impl Latest {
    pub(super) fn new(node: Node) -> Self {
        Self { node, last: Mutex::default() }
    }

    /// Returns a status that is newer than this call.
    pub(super) async fn status(&self) -> Result<Rc<Status>, Ended> {
        let called = Instant::now();
        let mut last = self.last.lock().await;
        if let Some((asked, status)) = &*last
            && *asked >= called
        {
            return Ok(status.clone());
        }
        let asked = Instant::now();
        let status = Rc::new(self.node.status().await?);
        *last = Some((asked, status.clone()));
        Ok(status)
    }
}
