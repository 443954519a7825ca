//! No trace of a secret in anything that a process writes or that others can read of it.

use std::fs;
use std::path::Path;

use mesh_tests::{Cluster, Home};

use super::{code, secret_file};

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn nothing_that_a_process_writes_or_shows_has_its_secret() {
    let (home, mut mesh) = (Home::new(), Cluster::empty());
    let secret = secret_file(&home, "secret");
    for name in ["alice", "bob"] {
        let launch = mesh.through_first(name).with("--secret-file", secret.path().display()).switch("-vv");
        let launch = launch.with("--log-dir", home.path(&format!("{name}-logs")).display());
        mesh.start(launch.with("--data-dir", home.path(name).display())).ready();
    }
    mesh.say_to_all("bob", "Hi");
    let mut seen = Vec::new();
    for peer in mesh.peers() {
        let process = peer.process();
        for file in ["cmdline", "environ", "maps", "status"] {
            seen.push((file.to_owned(), fs::read(format!("/proc/{}/{file}", process.pid())).unwrap()));
        }
        let limits = fs::read_to_string(format!("/proc/{}/limits", process.pid())).unwrap();
        let cores = limits.lines().find(|line| line.starts_with("Max core file size")).unwrap();
        assert_eq!(cores.split_whitespace().nth(4), Some("0"), "a core dump has all memory: {cores}");
        peer.tell("{\"do\":\"leave\"}");
        process.exit_code();
        seen.push((
            format!("output of {}", peer.name()),
            [process.stdout(), process.stderr()].concat().join("\n").into(),
        ));
    }
    files(home.dir(), &mut seen);
    seen.retain(|(name, _)| name != &secret.path().display().to_string());
    assert!(seen.iter().any(|(name, _)| name.ends_with("history.db")) && seen.len() > 12, "there is much to look at");
    let secret = secret.secrets().first();
    let text = code(secret);
    let raw = data(&text);
    let hex: String = raw.iter().map(|byte| format!("{byte:02x}")).collect();
    for (name, content) in &seen {
        for trace in [&text.as_bytes()[..16], &raw[..8], &hex.as_bytes()[..16]] {
            assert!(!content.windows(trace.len()).any(|part| part == trace), "{name} has a part of the secret");
        }
    }
}

/// Returns all files below a folder with their content.
fn files(folder: &Path, found: &mut Vec<(String, Vec<u8>)>) {
    for entry in fs::read_dir(folder).expect("the folder can be read") {
        let path = entry.expect("the folder can be read").path();
        if path.is_dir() {
            files(&path, found);
        } else {
            found.push((path.display().to_string(), fs::read(&path).expect("the file can be read")));
        }
    }
}

/// Returns the bytes of base32 (RFC 4648, lower case).
fn data(text: &str) -> Vec<u8> {
    let digit = |letter: u8| u32::from(if letter.is_ascii_lowercase() { letter - b'a' } else { letter - b'2' + 26 });
    let (mut bits, mut count, mut bytes) = (0, 0, Vec::new());
    for letter in text.bytes() {
        (bits, count) = (bits << 5 | digit(letter), count + 5);
        if count >= 8 {
            count -= 8;
            bytes.push((bits >> count) as u8);
            bits &= (1 << count) - 1;
        }
    }
    bytes
}
