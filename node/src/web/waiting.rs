//! The answers of a member that waits for its group to be founded: it is healthy, and not ready.
//!
//! The first host of a group with three fixed voters may have to wait for the others. The full web server needs a
//! running member, but a supervisor that gets no answer from `/health` would restart the process. So this small server
//! stands in: it answers 200 there, and 503 to everything else.

use std::convert::Infallible;
use std::time::Duration;

use futures::{StreamExt as _, stream};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, StatusCode};
use serde_json::json;
use transport::{PlainListener, PlainStream, next_connection, runtime};

use super::answer;
use super::connection::Connection;
use super::guard::Guard;
use super::health::Question;
use super::tls::{self, Tls};

/// The most connections that are served at once.
const MAX_WAITING_CONNECTIONS: usize = 64;

/// The longest time for a connection, which carries one request.
const WAITING_TIMEOUT: Duration = Duration::from_secs(2);

/// Answers requests until it is dropped. Only callers on this machine learn `why`, which has addresses.
pub(super) async fn serve(listener: &PlainListener, tls: Option<&Tls>, guard: &Guard, why: impl Fn() -> String) {
    let accept = |()| async { Some((next_connection("a browser", || listener.accept()).await, ())) };
    let attend = |(stream, remote): (PlainStream, std::net::SocketAddr)| {
        let why = &why;
        async move {
            let Ok(local) = stream.local() else { return };
            let answer = service_fn(|request: Request<_>| {
                let head = request.into_parts().0;
                let is_here =
                    remote.ip().is_loopback() && !guard.is_forwarded(&head) && guard.check(&head, local.ip()).is_ok();
                let why = if is_here { why() } else { "waiting for the group to be founded".into() };
                let is_health = Question::of(guard.route(head.uri.path())) == Some(Question::Health);
                let status = if is_health { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
                let facts = json!({ "epoch": 0, "fence": null, "quorum": false, "waiting": why });
                std::future::ready(Ok::<_, Infallible>(answer::json(status, facts.to_string(), None)))
            });
            let connection = async {
                let stream = Connection::new(tls::accept(tls, stream).await.ok()?, WAITING_TIMEOUT);
                http1::Builder::new().keep_alive(false).serve_connection(stream, answer).await.ok()
            };
            runtime::timeout(WAITING_TIMEOUT, connection).await;
        }
    };
    stream::unfold((), accept).for_each_concurrent(MAX_WAITING_CONNECTIONS, attend).await;
}
