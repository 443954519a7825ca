//! The way of a hook's alert from the member that receives it to a place where it survives that member.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use chat::{Alert, AlertError, AlertRequest, TAG_ALERT};
use futures::channel::oneshot;
use futures::future::select_ok;
use futures::stream::FuturesUnordered;
use futures::{FutureExt as _, StreamExt as _};
use history::MessageId;
use overlay::PeerId;
use transport::runtime;

use crate::driver::Handle;
use crate::storage::{Job, Storage};
use crate::transfer::exchange::{Asked, Exchange};

/// The longest time for an alert. Alertmanager gives a request at least ten seconds.
const POST_TIMEOUT: Duration = Duration::from_secs(9);

/// The part of it that one member may take.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(4);

/// The pause before a disk or the peers are asked again whether they have a message.
const LOOK_INTERVAL: Duration = Duration::from_millis(20);

/// The most requests of other members that are served at once.
const MAX_SERVED: usize = 1024;

/// Posts alerts, here or through other members.
#[derive(Clone)]
pub(super) struct Courier {
    pub(super) me: PeerId,
    pub(super) driver: Handle,
    pub(super) exchange: Arc<Exchange>,
}

impl Courier {
    /// Tries one member after another. An attempt that fails may have posted the alert, and the next one then finds it.
    pub(super) async fn deliver(&self, alert: Alert) -> Result<(), AlertError> {
        let hook = alert.hook;
        let attempts = async {
            for poster in self.driver.call(move |cx| cx.member.alert_posters(hook)).await?? {
                let request = AlertRequest::Post(alert.clone());
                if poster != self.me
                    && let Some(outcome @ (Ok(()) | Err(AlertError::Unknown | AlertError::TooFast))) =
                        self.ask(poster, &request, ATTEMPT_TIMEOUT).await
                {
                    return outcome;
                }
            }
            self.post(alert, self.me).await
        };
        runtime::timeout(POST_TIMEOUT, attempts).await.unwrap_or(Err(AlertError::Unsafe))
    }

    /// Answers other members until this one has left.
    pub(super) async fn serve(self) {
        let answer = async |asked: Asked| {
            let outcome = match overlay::decode(&asked.content) {
                Ok(AlertRequest::Post(alert)) => {
                    let posted = runtime::timeout(ATTEMPT_TIMEOUT, self.post(alert, asked.from)).await;
                    posted.unwrap_or(Err(AlertError::Unsafe))
                }
                Ok(AlertRequest::Holds(id)) => match self.driver.call(move |cx| cx.member.group().holds(id)).await {
                    Ok(true) => Ok(()),
                    _ => Err(AlertError::Unsafe),
                },
                _ => return,
            };
            self.exchange.answer(&asked, &overlay::encode(&outcome).expect("an outcome has a few bytes"));
        };
        self.exchange.requests(TAG_ALERT).for_each_concurrent(MAX_SERVED, answer).await;
    }

    /// Posts an alert here. Resolves once it is confirmed or, without a quorum, on this disk or at a second member.
    async fn post(&self, alert: Alert, receiver: PeerId) -> Result<(), AlertError> {
        let posted = self.driver.call(move |cx| {
            let id = cx.member.post_alert(&alert, receiver, cx.now)?;
            Ok::<_, AlertError>((id, cx.outputs.replies.await_verdict(id)))
        });
        let (id, is_confirmed) = posted.await??;
        if is_confirmed.await.map_err(|_| AlertError::Ended)? {
            return Ok(());
        }
        let (on_disk, at_peer) = (pin!(self.reach_disk()), pin!(self.reach_peer(id)));
        select_ok([on_disk.left_future(), at_peer.right_future()]).await.map(drop)
    }

    /// Waits until the disk has the unconfirmed messages so far.
    async fn reach_disk(&self) -> Result<(), AlertError> {
        let flushed = self.driver.call(|cx| cx.outputs.storage.as_mut().map(Storage::flush_pending)).await?;
        let flushed = flushed.ok_or(AlertError::Unsafe)?;
        loop {
            let (caller, synced) = oneshot::channel();
            let sync = self.driver.call(move |cx| {
                if let Some(storage) = cx.outputs.storage.as_mut().filter(|storage| storage.has_written(flushed)) {
                    storage.push(Job::AwaitSync(caller));
                }
            });
            sync.await?;
            if synced.await.is_ok() {
                return Ok(());
            }
            runtime::sleep(LOOK_INTERVAL).await;
        }
    }

    /// Waits until another member has a message, as long as any is reachable.
    async fn reach_peer(&self, id: MessageId) -> Result<(), AlertError> {
        loop {
            let (request, peers) = (AlertRequest::Holds(id), self.exchange.peers());
            let mut answers: FuturesUnordered<_> =
                peers.into_iter().map(|peer| self.ask(peer, &request, ATTEMPT_TIMEOUT / 8)).collect();
            if answers.is_empty() {
                return Err(AlertError::Unsafe);
            }
            while let Some(answer) = answers.next().await {
                if answer == Some(Ok(())) {
                    return Ok(());
                }
            }
            runtime::sleep(LOOK_INTERVAL).await;
        }
    }

    async fn ask(&self, peer: PeerId, request: &AlertRequest, limit: Duration) -> Option<Result<(), AlertError>> {
        let answer = self.exchange.ask(peer, (TAG_ALERT, &overlay::encode(request).ok()?), limit).await?;
        overlay::decode(&answer).ok()
    }
}
