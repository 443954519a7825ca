//! Reads the certificate chain and the key of `--web-cert` and `--web-key`, with which a member serves HTTPS.
//!
//! Reading and parsing are separate steps, so that the caller can read the files regularly, and parse a [`Pem`] only
//! when it has changed, as after a renewal. A [`Certificate`] also tells when it expires and which names it covers, for
//! warnings and for the links to the page.
//!
//! Operators often mix these files up. So each error names the option and the likely mistake, such as a key that
//! belongs to another certificate, but never quotes the content, which may be a private key.

use std::fs::{self, File};
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use folkmoot::Timestamp;
use futures_rustls::TlsAcceptor;
use futures_rustls::pki_types::pem::PemObject as _;
use futures_rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use futures_rustls::rustls::{self, ServerConfig};
use webpki::{EndEntityCert, KeyUsage};

use super::pem::{has_more_certificates, tidy};
use crate::settings::TlsFiles;

/// The longest PEM file, in bytes. A long chain has a few thousand.
const MAX_PEM_BYTES: u64 = 1 << 20;

/// The content of the two files.
#[derive(PartialEq, Eq)]
pub(super) struct Pem {
    chain: Vec<u8>,
    key: Vec<u8>,
}

pub(super) struct Certificate {
    pub(super) acceptor: TlsAcceptor,
    leaf: CertificateDer<'static>,
    /// When it becomes valid, and when it expires.
    pub(super) validity: (Timestamp, Timestamp),
    /// A warning that part of the chain is unreadable. Clients that know the issuer can still connect.
    pub(super) flaw: Option<String>,
}

impl Pem {
    /// An error is a sentence for people.
    pub(super) fn read(files: &TlsFiles) -> Result<Self, String> {
        let read = |option, path: &Path| {
            read(path).map_err(|error| format!("cannot read {option} {}: {error}", path.display()))
        };
        Ok(Self { chain: read("--web-cert", &files.certificate)?, key: read("--web-key", &files.key)? })
    }
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    // Opening a pipe would wait for its writer.
    let metadata = fs::metadata(path)?;
    if !metadata.is_file() || metadata.len() > MAX_PEM_BYTES {
        return Err(io::Error::other("it is not a regular file of at most 1 MiB"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(MAX_PEM_BYTES).read_to_end(&mut bytes).map(|_| bytes)
}

impl Certificate {
    /// An error is a sentence for people, and never quotes the files.
    pub(super) fn parse(pem: &Pem, files: &TlsFiles) -> Result<Self, String> {
        let chain_path = files.certificate.display();
        let key_path = files.key.display();
        let no_chain = || format!("--web-cert {chain_path} has no X.509 version 3 certificate in PEM form");
        let damaged =
            || format!("--web-cert {chain_path} has a part that is damaged or is not a certificate in PEM form");
        let chain: Vec<_> = CertificateDer::pem_slice_iter(tidy(&pem.chain).as_bytes())
            .collect::<Result<_, _>>()
            .map_err(|_| damaged())?;
        let leaf = chain.first().cloned().ok_or_else(no_chain)?;
        let validity = validity(&leaf).ok_or_else(no_chain)?;
        let flaw = (has_more_certificates(&pem.chain, chain.len()) || chain.iter().any(is_malformed)).then(damaged);
        let key = PrivateKeyDer::from_pem_slice(tidy(&pem.key).as_bytes())
            .map_err(|_| format!("--web-key {key_path} has no private key in PEM form without a passphrase"))?;
        #[allow(
            deprecated,
            reason = "ring has no post-quantum key exchange, but the alternative takes minutes to compile"
        )]
        let builder = ServerConfig::builder_with_provider(rustls::crypto::ring::default_provider().into());
        let builder = builder.with_safe_default_protocol_versions().expect("ring supports them").with_no_client_auth();
        let config = builder.with_single_cert(chain, key).map_err(|error| match error {
            rustls::Error::InconsistentKeys(_) => {
                format!("--web-key {key_path} is not the key of the first certificate in {chain_path}")
            }
            _ => format!("--web-key {key_path} is not an RSA (2,048 to 4,096 bits), P-256, P-384 or Ed25519 key"),
        })?;
        Ok(Self { acceptor: Arc::new(config).into(), leaf, validity, flaw })
    }

    /// Returns true if it is valid for a host name or an address.
    pub(super) fn covers(&self, host: &str) -> bool {
        let leaf = EndEntityCert::try_from(&self.leaf);
        let name = ServerName::try_from(host.trim_matches(['[', ']']));
        leaf.ok().zip(name.ok()).is_some_and(|(leaf, name)| leaf.verify_is_valid_for_subject_name(&name).is_ok())
    }

    /// Returns the host name that it is valid for, if there is exactly one beside `localhost` and wildcards.
    pub(super) fn only_name(&self) -> Option<String> {
        let leaf = EndEntityCert::try_from(&self.leaf).ok()?;
        let mut names = leaf.valid_dns_names().filter(|name| *name != "localhost" && !name.starts_with('*'));
        let name = names.next()?;
        if names.next().is_some() {
            return None;
        }
        Some(name.to_lowercase())
    }
}

fn is_malformed(certificate: &CertificateDer<'_>) -> bool {
    matches!(webpki::anchor_from_trusted_cert(certificate), Err(webpki::Error::BadDer | webpki::Error::TrailingData(_)))
}

/// Returns a certificate's times. The verifier has no accessor for them, but checks them first, and names them in its errors.
fn validity(leaf: &CertificateDer<'_>) -> Option<(Timestamp, Timestamp)> {
    let leaf = EndEntityCert::try_from(leaf).ok()?;
    let limit_beyond = |seconds| {
        let time = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        match leaf.verify_for_usage(&[], &[], &[], time, KeyUsage::server_auth(), None, None) {
            Err(
                webpki::Error::CertNotValidYet { not_before: limit, .. }
                | webpki::Error::CertExpired { not_after: limit, .. },
            ) => Some(Timestamp::from_millis(limit.as_secs() * 1000)),
            _ => None,
        }
    };
    Some((limit_beyond(0).unwrap_or_default(), limit_beyond(u64::MAX)?))
}
