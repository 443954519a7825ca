//! The methods of [`Node`] for named locks, and for the replicated keys and sessions behind them.
//!
//! Suppose that hosts a and b both call `lock("migration")`. The log puts the two requests in order, so a gets a
//! [`Lock`], and b waits in the lock's queue. Host a holds it through a *session*, which its member keeps renewing. If
//! a dies, the session expires and b gets the lock, with a greater fencing token.
//!
//! The member decides all that. These methods give it a request, together with a `Ticket` whose drop ends the wait or
//! the hold, so that a caller which goes away leaves nothing behind.

use group::{Ended, Now};
use member::{Answer, Member};
use services::keyspace::{Query, SessionId, Terms};
use services::locks::{LockError, LockOptions, Request, Response};
use services::output::ServiceAnswer;

use super::Node;
use crate::answer::wrong_answer;
use crate::services::lock::{HeldLock, Lock, RevokedLock, Ticket};

impl Node {
    /// Waits for the lock of this name, and returns a guard of it. It needs [`Builder::locks`](crate::Builder::locks).
    ///
    /// Any member can hold a lock, whoever leads, and callers get it in the order in which they asked. No two have a
    /// valid guard at once, provided that clocks drift by less than 2 %. Dropping the future leaves the queue.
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
    /// The name is not usable, this member or its group has no locks, there are too many sessions, or the member has
    /// left.
    pub async fn lock(&self, name: &str) -> Result<Lock, LockError> {
        self.lock_with(name, self.lock_options().await?).await
    }

    /// Returns the terms of [`lock`](Self::lock): the defaults, with a TTL of at least three of this member's timeouts.
    ///
    /// # Errors
    ///
    /// The member has left.
    pub async fn lock_options(&self) -> Result<LockOptions, Ended> {
        self.call(|cx| LockOptions::for_group(cx.member.group())).await
    }

    /// Like [`lock`](Self::lock), on other terms.
    ///
    /// # Errors
    ///
    /// Those of [`lock`](Self::lock), or a time is out of range. A caller that does not wait also fails if the lock is
    /// [held](crate::LockRefusal::Held), or after 10 s without a quorum.
    pub async fn lock_with(&self, name: &str, options: LockOptions) -> Result<Lock, LockError> {
        let ticket = Ticket::new(self.users.notices.clone());
        let name = name.to_owned();
        self.await_grant(ticket, move |member, request, now| member.locks().lock(request, &name, options, now)).await
    }

    /// Revokes the present holder of a lock, which must stop its work. The lock passes on once that holder releases it,
    /// or its time is over. It needs [level](crate::Level) 3.
    ///
    /// # Errors
    ///
    /// Nobody holds it, the level is lower, or those of [`locks`](Self::locks).
    pub async fn revoke_lock(&self, name: &str) -> Result<RevokedLock, LockError> {
        // This only checks that the name is usable.
        LockOptions::default().terms(name, "")?;
        match self.sessions().ask_keyspace(Request::Revoke(name.into())).await? {
            Response::Revoked { holder, wait } => Ok(RevokedLock { holder, wait }),
            other => unreachable!("a revocation is answered with {other:?}"),
        }
    }

    /// Has `begin` give the member the ticket's request, and waits until the lock is granted or refused.
    async fn await_grant(
        &self,
        ticket: Ticket,
        begin: impl FnOnce(&mut Member, u64, Now) + Send + 'static,
    ) -> Result<Lock, LockError> {
        let request = ticket.request;
        let granted = self.ask(move |cx, reply| {
            // The notice of a dropped ticket may overtake this call. The request would then stay, with nobody to end
            // it.
            if !reply.is_canceled() {
                cx.outputs.layers.locks.await_grant(request, reply);
                begin(cx.member, request, cx.now);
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
        match self.sessions().ask_keyspace(Request::Read(Query::Locks)).await? {
            Response::Found(found) => Ok(found.locks.into_iter().map(HeldLock::from).collect()),
            other => unreachable!("a read is answered with {other:?}"),
        }
    }
}

/// The sessions behind named locks, for holders in other processes and for the Consul API.
#[derive(Clone, Copy, Debug)]
pub struct Sessions<'a> {
    node: &'a Node,
}

impl Node {
    /// Returns direct access to the sessions and keys of `--locks`.
    #[doc(hidden)]
    pub fn sessions(&self) -> Sessions<'_> {
        Sessions { node: self }
    }
}

impl Sessions<'_> {
    /// Returns the handle by which another process can outlast this one with a lock, and the lock's terms.
    pub async fn lock_handle(self, lock: &Lock) -> Result<(SessionId, Terms), Ended> {
        let request = lock.ticket.request;
        self.node
            .call(move |cx| cx.member.lock_handle(request).map(|(id, terms)| (id, terms.clone())))
            .await?
            .ok_or(Ended)
    }

    /// Continues the hold of a handle. Its work is running, so dropping the future or the guard releases nothing.
    pub async fn resume_lock(self, handle: SessionId) -> Result<Lock, LockError> {
        let mut ticket = Ticket::new(self.node.users.notices.clone());
        ticket.has_stopped = false;
        self.node
            .await_grant(ticket, move |member, request, now| member.locks().resume_lock(request, handle, now))
            .await
    }

    /// Releases the hold of a handle. Returns true once the group has confirmed that.
    pub async fn release_earlier_lock(self, handle: SessionId) -> bool {
        let request = Ticket::next_request();
        let confirmed = self.node.ask(move |cx, reply| {
            cx.outputs.layers.locks.handle_dropped(request, Some(reply));
            cx.member.locks().release_earlier_lock(request, handle, cx.now);
        });
        confirmed.await == Ok(true)
    }

    /// Reads or changes the keys and sessions, and waits for the answer.
    pub async fn ask_keyspace(self, request: Request) -> Result<Response, LockError> {
        let asked = self.node.ask_member(|member, number, now| member.locks().ask_keyspace(number, request, now));
        let Answer::Service(ServiceAnswer::Keyspace(response)) = asked.await? else {
            return Err(wrong_answer().into());
        };
        response
    }
}
