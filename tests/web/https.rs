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

/// OpenSSL's arguments for a new key and a certificate for this machine.
const REQUEST: &str = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -out chain.pem -keyout key.pem \
    -addext subjectAltName=DNS:localhost,IP:127.0.0.1";

/// A certificate for this machine, and its key.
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
    old.backdate();
    let (renewed, mut mesh) = (Certificate::valid_for(90).unwrap(), Cluster::empty());
    let installed = Certificate(tempfile::tempdir().unwrap());
    fs::copy(old.chain(), installed.chain()).unwrap();
    fs::copy(old.key(), installed.key()).unwrap();
    mesh.start(installed.serve(mesh.launch("alice"))).ready();
    let bob = mesh.start(mesh.through_first("bob"));
    bob.ready();
    eventually("another host's doctor names it", || {
        let found = bob.ask(json!({"do": "doctor"}))["elsewhere"][0].clone();
        found["host"] == "alice" && found["kind"] == "certificate"
    });
    let alice = mesh.peer("alice");
    let served = || [&old, &renewed].map(|certificate| certificate.curl(alice, "/", &[]).is_ok());
    let problem = || problem(alice);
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

#[test]
fn a_fresh_certificate_for_six_days_is_neither_a_finding_nor_a_warning() {
    let Some(certificate) = Certificate::valid_for(6) else { return };
    let mut mesh = Cluster::empty();
    let alice = mesh.start(certificate.serve(mesh.launch("alice")));
    assert_eq!(problem(alice), None);
    assert!(!alice.process().stderr().concat().contains("certificate"));
}

#[test]
fn the_whole_chain_is_served_however_its_files_were_saved_and_joined() {
    let Some(root) = Certificate::valid_for(90).filter(|_| has("curl", "curl")) else { return };
    let intermediate = root.issue("intermediate");
    let own = intermediate.issue("own");
    let parts = [own.chain(), intermediate.chain(), own.key()].map(|path| fs::read_to_string(path).unwrap());
    let forms: [fn(&str) -> Vec<u8>; 7] = [
        |pem| format!("\u{feff}{}", pem.replace('\n', "\r\n")).into(),
        |pem| format!("\u{feff}{pem}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        |pem| pem.trim_end().into(),
        |pem| pem.replace('\n', "\t\n  ").into(),
        |pem| pem.replace('\n', " ").into(),
        |pem| pem.replace("CERTIFICATE", "X509 CERTIFICATE").into(),
        |pem| format!("# {}\nsubject=CN = Zoë\n{pem}", pem.replace('\n', "\n# ")).into(),
    ];
    let mut files: Vec<Vec<u8>> = forms.iter().map(|form| parts.iter().flat_map(|part| form(part)).collect()).collect();
    // Each of the joined files may have another encoding.
    files.push([forms[1](&parts[0]), forms[2](&parts[1]), forms[1](&parts[2])].concat());
    for (number, joined) in files.into_iter().enumerate() {
        fs::write(own.chain(), &joined).unwrap();
        fs::write(own.key(), &joined).unwrap();
        let mut mesh = Cluster::empty();
        let alice = mesh.start(own.serve(mesh.launch("alice")));
        assert_eq!((root.curl(alice, "/", &[]).err(), problem(alice)), (None, None), "form {number}");
    }
}

#[test]
fn an_issuer_that_cannot_be_read_is_reported() {
    let Some(issuer) = Certificate::valid_for(90) else { return };
    let own = issuer.issue("own");
    let leaf = fs::read(own.chain()).unwrap();
    let pem = fs::read_to_string(issuer.chain()).unwrap();
    let lines: Vec<_> = pem.lines().collect();
    issuer.openssl("x509 -in chain.pem -outform DER -out chain.der");
    for (damage, bytes) in [
        ("DER", fs::read(issuer.0.path().join("chain.der")).unwrap()),
        ("a lost hyphen", pem[1..].into()),
        ("dashes", pem.replace("--", "–").into()),
        ("another label", pem.replace("CERTIFICATE", "TRUSTED CERTIFICATE").into()),
        ("no labels", lines[1..lines.len() - 1].join("\n").into()),
        ("a lost line", pem.replace(lines[3], "").into()),
    ] {
        fs::write(own.chain(), [leaf.clone(), bytes].concat()).unwrap();
        let mut mesh = Cluster::empty();
        let alice = mesh.start(own.serve(mesh.launch("alice")));
        assert!(problem(alice).is_some_and(|problem| problem.contains("chain.pem")), "{damage}");
    }
}

/// Returns what `doctor` says about a member's certificate.
fn problem(peer: &Peer) -> Option<String> {
    let findings = peer.ask(json!({"do": "doctor"}))["findings"].as_array().unwrap().clone();
    findings.iter().find(|finding| finding["kind"] == "certificate").map(|finding| finding["problem"].to_string())
}

impl Certificate {
    /// Creates a self-signed one. Returns `None` where OpenSSL is not installed, and says so.
    pub(crate) fn valid_for(days: u32) -> Option<Self> {
        if !has("openssl", "openssl") {
            return None;
        }
        let certificate = Self(tempfile::tempdir().unwrap());
        certificate.openssl(&format!("{REQUEST} -days {days} -subj /CN=localhost"));
        Some(certificate)
    }

    fn issue(&self, name: &str) -> Self {
        let issued = Self(tempfile::tempdir_in(&self.0).unwrap());
        issued.openssl(&format!("{REQUEST} -days 90 -subj /CN={name} -CA ../chain.pem -CAkey ../key.pem"));
        issued
    }

    /// Signs it again, as one that is years old and has three days left. In OpenSSL 3.0, only `ca` can do that.
    fn backdate(&self) {
        let settings =
            "[own]\ndatabase=index\nserial=serial\npolicy=names\ncopy_extensions=copy\n[names]\ncommonName=supplied\n";
        fs::write(self.0.path().join("ca.cnf"), settings).unwrap();
        fs::write(self.0.path().join("index"), "").unwrap();
        self.openssl("req -new -key key.pem -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1 -out request");
        self.openssl(
            "ca -batch -config ca.cnf -name own -selfsign -keyfile key.pem -md sha256 -rand_serial -outdir . \
             -startdate 20200101000000Z -days 3 -in request -out chain.pem",
        );
    }

    fn openssl(&self, arguments: &str) {
        let outcome = Outcome::of("openssl", Command::new("openssl").args(arguments.split(' ')).current_dir(&self.0));
        assert_eq!(outcome.code, 0, "{outcome:?}");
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
