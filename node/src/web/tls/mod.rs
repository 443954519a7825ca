//! HTTPS for the page. Only this folder names rustls.
//!
//! The files are compared by content, because a watcher would miss the exchange of a symbolic link. While they are not
//! usable, as between the writing of the two, the last good certificate serves.

mod certificate;
pub(crate) mod pem;

use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use std::{fmt, io};

use folkmoot::{FindingKind, Timestamp};
use futures::io::BufReader;
use futures::{AsyncBufReadExt as _, AsyncRead, AsyncWrite};
use tracing::info;
use transport::{PlainStream, runtime};

use self::certificate::{Certificate, Pem};
use crate::display::clock::now;
use crate::display::concerns;
use crate::settings::TlsFiles;

const LOG_TARGET: &str = "node::cli::web::tls";

/// The pause between two looks at the files.
const READ_INTERVAL: Duration = Duration::from_secs(1);

/// How long before its expiry a certificate is reported, at most. Automatic renewals come earlier.
const EXPIRY_WARNING: Duration = Duration::from_secs(14 * 24 * 3600);

/// The first byte of a client's first message.
const HANDSHAKE: u8 = 22;

/// The answer to a client that speaks plain HTTP.
const NOT_ENCRYPTED: &str =
    "HTTP/1.1 400 Bad Request\r\ncontent-length: 37\r\nconnection: close\r\n\r\nthis port speaks HTTPS: use https://\n";

/// A connection, encrypted or not.
pub(super) trait Duplex: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Duplex for T {}

/// The certificate in use. Clones share it.
#[derive(Clone)]
pub(super) struct Tls(Arc<Mutex<Arc<Certificate>>>);

/// Checks that the page could start with these files, and returns any warning about them.
pub(crate) fn check_certificate(files: &TlsFiles) -> Result<Option<String>, String> {
    Certificate::parse(&Pem::read(files)?, files).map(|certificate| certificate.flaw)
}

impl Tls {
    /// Reads the files, and follows them from now on.
    ///
    /// # Errors
    ///
    /// They are not usable. The error is a sentence for people.
    pub(super) fn open(files: TlsFiles) -> Result<Self, String> {
        let pem = Pem::read(&files)?;
        let tls = Self(Arc::new(Mutex::new(Certificate::parse(&pem, &files)?.into())));
        tls.report(None);
        runtime::spawn_on_event_loop(tls.clone().follow(files.into(), pem.into()));
        Ok(tls)
    }

    /// Returns true if the certificate is valid for a host.
    pub(super) fn covers(&self, host: &str) -> bool {
        self.current().covers(host)
    }

    /// Returns a host, or if the certificate is not valid for it, a name that probably means the same machine.
    pub(super) fn certified(&self, host: String) -> String {
        let other = if host == "localhost" && self.covers("127.0.0.1") {
            Some("127.0.0.1".into())
        } else {
            self.current().only_name()
        };
        match other {
            Some(other) if !self.covers(&host) => other,
            _ => host,
        }
    }

    async fn follow(self, files: Arc<TlsFiles>, mut loaded: Arc<Pem>) {
        let mut last_error = None;
        loop {
            runtime::sleep(READ_INTERVAL).await;
            let files = files.clone();
            let known = loaded.clone();
            let load = move || {
                let changed = Some(Pem::read(&files)?).filter(|pem| *pem != *known);
                changed.map(|pem| Ok((Certificate::parse(&pem, &files)?, pem))).transpose()
            };
            let Ok(outcome): io::Result<Result<_, String>> = runtime::spawn_blocking(load).await else { continue };
            let error = outcome.as_ref().err().cloned();
            if let Ok(Some((certificate, pem))) = outcome {
                info!(target: LOG_TARGET, expires = %certificate.validity.1, "the page has a new certificate");
                *self.0.lock().unwrap_or_else(PoisonError::into_inner) = certificate.into();
                loaded = pem.into();
            }
            // One failure may only mean that the second file is about to be written.
            self.report(std::mem::replace(&mut last_error, error.clone()).and(error));
        }
    }

    fn report(&self, error: Option<String>) {
        let certificate = self.current();
        let validity = certificate.validity;
        let stale = error.map(|why| format!("the page keeps its former certificate: {why}"));
        concerns::set_certificate_expiry(validity.1);
        concerns::set(
            FindingKind::Certificate,
            stale.or_else(|| judge(validity, now())).or_else(|| certificate.flaw.clone()),
        );
    }

    fn current(&self) -> Arc<Certificate> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

impl fmt::Debug for Tls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Tls")
    }
}

/// Makes a new connection ready for HTTP: with a handshake, if the page has a certificate.
pub(super) async fn accept(tls: Option<&Tls>, stream: PlainStream) -> io::Result<Box<dyn Duplex>> {
    let Some(tls) = tls else { return Ok(Box::new(stream)) };
    // Larger reads bypass the buffer.
    let mut peeked = BufReader::with_capacity(1, stream);
    if peeked.fill_buf().await? != [HANDSHAKE] {
        peeked.get_ref().write_all(NOT_ENCRYPTED.as_bytes()).await?;
        return Err(io::Error::other("the client does not speak TLS"));
    }
    Ok(Box::new(tls.current().acceptor.accept(peeked).await?))
}

/// Returns what is wrong with the times of a certificate.
fn judge((from, until): (Timestamp, Timestamp), now: Timestamp) -> Option<String> {
    // Short-lived certificates are usually renewed when a third of their lifetime is left, or earlier.
    let lifetime = Duration::from_millis(until.as_millis().saturating_sub(from.as_millis()));
    let notice = EXPIRY_WARNING.min(lifetime / 4);
    match until.as_millis().checked_sub(now.as_millis()).map(Duration::from_millis) {
        None => Some(format!("the page's certificate expired at {until}, so browsers and senders refuse it")),
        Some(_) if now < from => {
            Some(format!("by this machine's clock, the page's certificate is not valid before {from}"))
        }
        Some(left) => (left < notice).then(|| format!("the page's certificate expires at {until}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_reported_outside_its_validity_and_for_its_last_two_weeks() {
        let day = |number: u64| Timestamp::from_millis(number * 24 * 3_600_000);
        let problem = |today| judge((day(10), day(100)), day(today)).unwrap_or_default();
        assert!(problem(9).contains("not valid before") && problem(10).is_empty() && problem(86).is_empty());
        assert!(problem(87).contains("expires at") && problem(101).contains("expired at"));
    }

    #[test]
    fn a_short_lived_certificate_is_reported_only_once_its_renewal_is_overdue() {
        let hour = |number: u64| Timestamp::from_millis(number * 3_600_000);
        for lifetime in [24, 160, 30 * 24] {
            let is_reported = |age| judge((hour(0), hour(lifetime)), hour(age)).is_some();
            assert_eq!([0, lifetime * 2 / 3, lifetime * 4 / 5].map(is_reported), [false, false, true]);
        }
    }

    #[test]
    fn the_answer_to_plain_http_has_its_stated_length() {
        assert_eq!(NOT_ENCRYPTED.split_once("\r\n\r\n").unwrap().1.len(), 37);
    }
}
