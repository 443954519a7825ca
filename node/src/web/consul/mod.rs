//! The keys and sessions of Consul's HTTP API, on a thread of their own. `docs/reference/consul.md` lists the endpoints.
//!
//! With `--consul PORT`, programs that are written for Consul, such as Patroni, can keep their locks in a Folkmoot
//! group. This file has the listener. `request` parses a request, `server` passes it to the member, and `answer`
//! encodes the result.
//!
//! Clients keep their connections open, and their number is limited by the process's descriptors. At the limit, a new
//! connection replaces an idle one. One whose request is being answered, such as a blocking read, is never closed for
//! that.

mod answer;
mod request;
mod server;

use std::cell::RefCell;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use folkmoot::Node;
use folkmoot::internal::descriptors;
use futures::executor::{LocalPool, LocalSpawner};
use futures::task::LocalSpawnExt as _;
use transport::{PlainListener, PlainStream, Strangers, next_connection, runtime};

#[cfg(any(test, fuzzing))]
pub use self::request::fuzz;
use self::server::Server;
use super::guard::Guard;
use super::http;
use super::tally::Tally;
use super::tls::Tls;
use crate::logs::diagnostics;
use crate::process::exit::Failure;
use crate::settings::ConsulSettings;

/// The most connections at once. A further one replaces an idle one, of the host that has most.
const MAX_CONNECTIONS: usize = 1_000;

/// How long an answer may take once its client has stopped sending. Usually that client is gone, and its blocking read
/// should make room.
const HALF_CLOSE_TIMEOUT: Duration = Duration::from_millis(500);

/// The API of a member that may not have started yet. Until then it answers that there is no leader.
pub(crate) struct Consul {
    node: Arc<OnceLock<Node>>,
    pub(crate) address: SocketAddr,
}

impl Consul {
    /// Takes the port, and serves it until the process ends.
    ///
    /// # Errors
    ///
    /// The certificate is not usable, or the system refuses the address or a thread.
    pub(crate) fn listen(
        ConsulSettings { address, advertised, tls, token, .. }: ConsulSettings,
    ) -> Result<Self, Failure> {
        let tls = tls.map(Tls::open).transpose().map_err(Failure::Arguments)?;
        let listener = PlainListener::bind(address).map_err(Failure::Consul)?;
        if address.port() == 0 {
            diagnostics::tell(&format!("the Consul API listens on {}", listener.local()));
        }
        let node = Arc::default();
        let guard = Guard::new(advertised.into_iter().collect(), None, tls.clone());
        let consul = Self { node: Arc::clone(&node), address: listener.local() };
        let serve = move || {
            let mut pool = LocalPool::new();
            let spawner = pool.spawner();
            let server = Rc::new(Server::new(node, guard, token));
            // `run_until` would poll the listener, with a system call, whenever any connection wakes the thread.
            let _ = spawner.spawn_local(accept(listener, tls, server, spawner.clone()));
            pool.run();
        };
        runtime::spawn_thread("consul", serve).map(|_| consul).map_err(Failure::no_thread)
    }

    pub(crate) fn serve(self, node: &Node) {
        self.node.get_or_init(|| node.clone());
    }
}

async fn accept(listener: PlainListener, tls: Option<Tls>, server: Rc<Server>, spawner: LocalSpawner) {
    let open = Tally::default();
    // Blocking reads may take the API's whole share of descriptors, so other requests get a quarter more.
    let share = descriptors::for_consul();
    let limit = (share + share / 4).min(MAX_CONNECTIONS);
    let idle = Rc::new(RefCell::new(Strangers::<PlainStream>::new(usize::MAX)));
    for number in 0.. {
        let (stream, remote) = next_connection("a client of the Consul API", || listener.accept()).await;
        let Ok(local) = stream.local() else { continue };
        if open.sum() >= limit {
            let Some(evicted) = idle.borrow_mut().evict() else { continue };
            evicted.abort();
        }
        let share = open.add(1);
        let idle = idle.clone();
        let tls = tls.clone();
        let server = server.clone();
        let _ = spawner.spawn_local(async move {
            let rest = || idle.borrow_mut().arrive(number, remote.ip().into(), stream.clone());
            let answer = async |request| {
                let call = server.admit(request, local.ip()).await?;
                idle.borrow_mut().remove(number);
                let answer = server.answer(call).await;
                rest();
                answer
            };
            rest();
            http::serve(&stream, remote, tls.as_ref(), HALF_CLOSE_TIMEOUT, http::HeaderCase::Title, |request| async {
                let target = request.uri().clone();
                answer(request).await.unwrap_or_else(|refusal| answer::refusal(refusal, &target))
            })
            .await;
            idle.borrow_mut().remove(number);
            drop(share);
        });
        // An evicted connection frees its descriptor only when its task has run.
        runtime::yield_now().await;
    }
}
