//! Named locks, and requests for the keyspace behind them.

use keyspace::Query;
use member::locks::{LockError, LockOptions, Request, Response};

use super::Node;
use crate::services::lock::{HeldLock, Lock, Ticket};

impl Node {
    /// Waits for the lock of this name, and returns a guard of it. It needs [`Builder::locks`](crate::Builder::locks).
    ///
    /// Any member can hold a lock, whoever leads, and callers get it in the order in which they asked. No two have a valid
    /// guard at once, provided that clocks drift by less than 2 %. Dropping the future leaves the queue.
    ///
    /// ```no_run
    /// # async fn migrate(node: folkmoot::Node) -> Result<(), folkmoot::LockError> {
    /// let lock = node.lock("migration").await?;
    /// println!("migrating with the token {}", lock.fence());
    /// lock.release().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    ///
    /// The name is not usable, this member or its group has no locks, there are too many sessions, or the member has left.
    pub async fn lock(&self, name: &str) -> Result<Lock, LockError> {
        self.lock_with(name, LockOptions::default()).await
    }

    /// Like [`lock`](Self::lock), on other terms.
    ///
    /// # Errors
    ///
    /// Those of [`lock`](Self::lock), or a time is out of range. A caller that does not wait also fails if the lock is
    /// [held](crate::LockRefusal::Held), or after 10 s without a quorum.
    pub async fn lock_with(&self, name: &str, options: LockOptions) -> Result<Lock, LockError> {
        let ticket = Ticket::new(self.users.notices.clone());
        let (request, name) = (ticket.request, name.to_owned());
        let granted = self.ask(move |cx, reply| {
            // The notice of a dropped ticket may overtake this call.
            if !reply.is_canceled() {
                cx.outputs.layers.locks.await_grant(request, reply);
                cx.member.lock(request, &name, options, cx.now);
            }
        });
        let (fence, term) = granted.await??;
        Ok(Lock { fence, term, ticket })
    }

    /// Returns the named locks that are not free, in the order of their names. The answer is linearizable.
    ///
    /// # Errors
    ///
    /// This member or its group has no locks, or no quorum answers within 3 s.
    pub async fn locks(&self) -> Result<Vec<HeldLock>, LockError> {
        match self.ask_keyspace(Request::Read(Query::Locks)).await? {
            Response::Found(found) => Ok(found.locks.into_iter().map(HeldLock::from).collect()),
            other => unreachable!("a read is answered with {other:?}"),
        }
    }

    #[doc(hidden)]
    pub async fn ask_keyspace(&self, request: Request) -> Result<Response, LockError> {
        self.ask(|cx, reply| cx.member.ask_keyspace(cx.outputs.replies.add(reply), request, cx.now)).await?
    }
}
