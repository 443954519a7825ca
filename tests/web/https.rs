//! The page over TLS, without a proxy.

#![cfg(test)]

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use mesh_tests::http::{Hook, Visitor};
use mesh_tests::places::eventually;
use mesh_tests::{Cluster, Launch, Outcome, Peer};
use serde_json::json;
use tempfile::TempDir;

use crate::has;

/// A self-signed certificate for this machine, and its key.
pub(crate) struct Certificate(TempDir);

#[test]
fn the_page_commands_and_hooks_are_served_over_tls_and_plain_http_gets_a_hint() {
    let Some(certificate) = Certificate::valid_for(90).filter(|_| has("curl", "curl")) else { return };
    let mut mesh = Cluster::empty();
    let alice = mesh.start(certificate.serve(mesh.launch("alice")).with("--web-bind", "0.0.0.0"));
    assert!(alice.ready().text("web").starts_with("https://"));
    assert!(certificate.curl(alice, "/", &[]).unwrap().contains("<title>Folkmoot</title>"));

    let owner = Visitor::owner(alice);
    let token = format!("Authorization: Bearer {}", owner.token());
    let say = ["-H", &token, "-H", "Content-Type: application/json", "-d", r#"{"do":"say","text":"Hi"}"#];
    certificate.curl(alice, "/do", &say).unwrap();
    alice.hears("Hi");
    let hook = format!("/hooks/{}", Hook::create(alice, "prom").token());
    assert_eq!(certificate.curl(alice, &hook, &["-d", "the disk is full"]).unwrap(), "ok");
    alice.hears("the disk is full");

    let plain = owner.get("/");
    assert!(plain.status == 400 && plain.body.contains("use https://"), "{plain:?}");
}

#[test]
fn a_certificate_that_expires_soon_is_reported_and_serves_until_both_files_are_renewed() {
    let Some(old) = Certificate::valid_for(3).filter(|_| has("curl", "curl")) else { return };
    let (renewed, mut mesh) = (Certificate::valid_for(90).unwrap(), Cluster::empty());
    let installed = Certificate(tempfile::tempdir().unwrap());
    fs::copy(old.chain(), installed.chain()).unwrap();
    fs::copy(old.key(), installed.key()).unwrap();
    let alice = mesh.start(installed.serve(mesh.launch("alice")));
    let served = || [&old, &renewed].map(|certificate| certificate.curl(alice, "/", &[]).is_ok());
    let problem = || {
        let findings = alice.ask(json!({"do": "doctor"}))["findings"].as_array().unwrap().clone();
        findings.iter().find(|finding| finding["kind"] == "certificate").map(|finding| finding["problem"].to_string())
    };
    assert!(problem().unwrap().contains("expires at"));

    fs::copy(renewed.chain(), installed.chain()).unwrap();
    eventually("doctor reports the mismatch", || problem().is_some_and(|problem| problem.contains("is not the key")));
    assert_eq!(served(), [true, false]);

    fs::copy(renewed.key(), installed.key()).unwrap();
    eventually("doctor is content", || problem().is_none());
    assert_eq!(served(), [false, true]);
}

#[test]
fn a_wrong_missing_or_unreadable_key_ends_the_start_with_one_clear_line() {
    let Some(certificate) = Certificate::valid_for(90) else { return };
    let (other, mesh) = (Certificate::valid_for(90).unwrap(), Cluster::empty());
    let launch = mesh.launch("alice").with("--web", 0).with("--web-cert", certificate.chain().display());
    // Tests often run as root, who can read every file, so a directory stands for an unreadable one.
    for (key, says) in [
        (other.key(), "is not the key of the first certificate"),
        (certificate.chain(), "has no private key"),
        (other.0.path().join("missing"), "No such file"),
        (other.0.path().to_owned(), "cannot read"),
    ] {
        let refused = Outcome::of("alice", &mut launch.clone().with("--web-key", key.display()).command());
        assert_eq!((refused.code, refused.stdout.len(), refused.stderr.len()), (2, 0, 1), "{refused:?}");
        let option = format!("--web-key {}", key.display());
        assert!(refused.stderr[0].contains(&option) && refused.stderr[0].contains(says), "{refused:?}");
    }
}

impl Certificate {
    /// Returns `None` where OpenSSL is not installed, and says so.
    pub(crate) fn valid_for(days: u32) -> Option<Self> {
        if !has("openssl", "openssl") {
            return None;
        }
        let certificate = Self(tempfile::tempdir().unwrap());
        let request = format!(
            "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days {days} -subj /CN=localhost \
             -addext subjectAltName=DNS:localhost,IP:127.0.0.1"
        );
        let mut command = Command::new("openssl");
        command.args(request.split(' ')).arg("-out").arg(certificate.chain()).arg("-keyout").arg(certificate.key());
        let outcome = Outcome::of("openssl", &mut command);
        assert_eq!(outcome.code, 0, "{outcome:?}");
        Some(certificate)
    }

    /// Gives a member a page with this certificate.
    pub(crate) fn serve(&self, launch: Launch) -> Launch {
        launch.with("--web", 0).with("--web-cert", self.chain().display()).with("--web-key", self.key().display())
    }

    fn chain(&self) -> PathBuf {
        self.0.path().join("chain.pem")
    }

    fn key(&self) -> PathBuf {
        self.0.path().join("key.pem")
    }

    /// Asks a member's page as a client that trusts this certificate. Returns the body, or curl's complaint.
    fn curl(&self, peer: &Peer, path: &str, arguments: &[&str]) -> Result<String, String> {
        let mut command = Command::new("curl");
        command.args(["--disable", "--silent", "--show-error", "--fail", "--noproxy", "*"]).args(arguments);
        command.arg("--cacert").arg(self.chain());
        let url = format!("https://127.0.0.1:{}{path}", Visitor::owner(peer).port());
        let outcome = Outcome::of("curl", command.arg(url));
        if outcome.code == 0 { Ok(outcome.stdout.join("\n")) } else { Err(outcome.stderr.join("\n")) }
    }
}
