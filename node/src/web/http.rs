//! One HTTP connection from its handshake to its end, for the page and the Consul API.
//!
//! [`serve()`] does the TLS handshake, if there is a certificate, and lets hyper pass each HTTP/1 request to the
//! caller's function. What it adds is time limits and an orderly close.
//!
//! hyper has one timeout for the head of every request, but two are needed. A connection that has never sent a request
//! should go soon, while one from a load balancer must be allowed to idle for minutes. So hyper gets the long one, and
//! the short one is applied from outside until the first request has come.

use std::cell::Cell;
use std::convert::Infallible;
use std::error::Error;
use std::net::SocketAddr;
use std::time::Duration;

use futures::FutureExt as _;
use hyper::body::{Body, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use tracing::debug;
use transport::{PlainStream, runtime};

use super::connection::{Clock, Connection};
use super::tls::{self, Tls};

const LOG_TARGET: &str = "node::cli::web::http";

/// The longest time for the head of a connection's first request, the silence before it included.
const HEAD_TIMEOUT: Duration = Duration::from_secs(30);

/// The same for later requests. Load balancers reuse a connection for up to 600 s, and expect to be the one that closes it.
const KEEP_ALIVE: Duration = Duration::from_secs(620);

/// The longest head of a request, in bytes. As much of an answer waits in the program.
const MAX_HEAD_BYTES: usize = 16 * 1024;

/// The time that a client has to read the end of its last answer.
const LINGER: Duration = Duration::from_secs(1);

/// How the names of an answer's headers are spelt.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum HeaderCase {
    Lower,
    /// As in `X-Consul-Index`. Some clients of Consul compare that name byte by byte.
    Title,
}

/// Answers the requests of a connection until it ends.
pub(super) async fn serve<F, B>(
    stream: &PlainStream,
    from: SocketAddr,
    tls: Option<&Tls>,
    half_close_timeout: Duration,
    header_case: HeaderCase,
    answer: impl Fn(Request<Incoming>) -> F,
) where
    F: Future<Output = Response<B>>,
    B: Body<Error: Into<Box<dyn Error + Send + Sync>>> + 'static,
{
    let is_used = Cell::new(false);
    let service = service_fn(|request| {
        is_used.set(true);
        answer(request).map(Ok::<_, Infallible>)
    });
    match runtime::timeout(HEAD_TIMEOUT, Box::pin(tls::accept(tls, stream.clone()))).await {
        Some(Ok(ready)) => {
            let mut connection = http1::Builder::new()
                .timer(Clock)
                .title_case_headers(header_case == HeaderCase::Title)
                .header_read_timeout(KEEP_ALIVE)
                .max_buf_size(MAX_HEAD_BYTES)
                .serve_connection(Connection::new(ready, half_close_timeout), service);
            let mut outcome = runtime::timeout(HEAD_TIMEOUT, &mut connection).await;
            if outcome.is_none() && is_used.get() {
                outcome = Some((&mut connection).await);
            }
            if let Some(Err(error)) = outcome {
                debug!(target: LOG_TARGET, %from, %error, "an HTTP connection ended");
            }
        }
        failed => debug!(target: LOG_TARGET, %from, error = ?failed.and_then(Result::err), "a TLS handshake failed"),
    }
    // Some clients read to the end of the stream, and must not wait out the lingering.
    stream.end();
    // If a connection closes with unread bytes, its client loses the last answer.
    let mut rest = vec![0; MAX_HEAD_BYTES];
    let discard = async { while stream.read(&mut rest).await.is_ok_and(|read| read > 0) {} };
    let _ = runtime::timeout(LINGER, discard).await;
}
