//! The guide's example, on a real PostgreSQL: a leader whose whole machine was paused cannot write afterwards.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use mesh_tests::{Outcome, Process, program};
use rustix::process::{Signal, getuid, kill_process_group};

use crate::jobs::{Paused, pids};
use crate::trio::{NAMES, Trio};

/// A server that listens on a socket in its own directory only.
struct Postgres {
    server: Process,
    home: tempfile::TempDir,
}

/// Returns the folder of PostgreSQL's server programs, which Debian keeps off the path.
fn programs() -> Option<PathBuf> {
    let versions =
        fs::read_dir("/usr/lib/postgresql").into_iter().flatten().flatten().map(|version| version.path().join("bin"));
    versions.chain(std::env::split_paths(&std::env::var_os("PATH")?)).find(|folder| folder.join("initdb").exists())
}

impl Postgres {
    fn start(programs: &Path) -> Self {
        let home = tempfile::tempdir().unwrap();
        fs::set_permissions(&home, Permissions::from_mode(0o777)).unwrap();
        let command = |program: &str| {
            // The server refuses to run as root.
            let mut command = Command::new("setpriv");
            command.args(
                getuid().is_root().then_some(["--reuid=nobody", "--regid=nogroup", "--clear-groups"]).iter().flatten(),
            );
            command.arg("--no-new-privs").arg(programs.join(program)).current_dir(&home).args(["-D", "data"]);
            command
        };
        let made = Outcome::of("initdb", command("initdb").args(["--no-sync", "--auth=trust", "--username=postgres"]));
        assert_eq!(made.code, 0, "{made:?}");
        let server = Process::spawn("postgres", command("postgres").args(["-h", "", "-k"]).arg(home.path()));
        server.complaint("that it is ready", |line| line.contains("ready to accept connections"));
        Self { server, home }
    }

    fn client<'a>(&self, command: &'a mut Command) -> &'a mut Command {
        command
            .env("PGHOST", self.home.path())
            .env("PGUSER", "postgres")
            .env("PGDATABASE", "postgres")
            .env_remove("PGPORT")
    }

    fn psql(&self, arguments: &[&str]) -> Vec<String> {
        let outcome = Outcome::of("psql", self.client(Command::new("psql").arg("-XqtA").args(arguments)));
        assert_eq!(outcome.code, 0, "{outcome:?}");
        outcome.stdout
    }
}

impl Drop for Postgres {
    fn drop(&mut self) {
        self.server.signal(Signal::QUIT);
        self.server.exit_code();
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it needs Linux")]
fn a_paused_leaders_late_write_is_refused() {
    let Some(programs) = programs() else { return testkit::skip("PostgreSQL is not installed") };
    let (postgres, trio, example) = (Postgres::start(&programs), Trio::new(), program::root().join("examples/fencing"));
    postgres.psql(&["--file", example.join("schema.sql").to_str().unwrap()]);
    let start = |at: usize| {
        let mut command = trio.command(at, &["run", "--on-leader", "--voters", "3", "--stop-after", "0.2"]);
        command.args(["--", "sh", "-c", r#"echo "pids $PPID $$"; exec "$0""#]).arg(example.join("job.sh"));
        Process::spawn(NAMES[at], postgres.client(&mut command))
    };
    let [alice, bob, _carol] = [0, 1, 2].map(start);
    alice.line("a write", |line| line.starts_with("wrote"));

    let [supervisor, job] = pids(&alice)[..] else { panic!("two ids") };
    let _paused = Paused::new(supervisor);
    kill_process_group(job, Signal::STOP).unwrap();
    alice.stop();
    bob.line("a write", |line| line.starts_with("wrote"));
    kill_process_group(job, Signal::CONT).unwrap();

    alice.line("the refusal", |line| line.starts_with("refused"));
    let mut authors = postgres.psql(&["--command", "SELECT author FROM reports ORDER BY id"]);
    authors.dedup();
    assert_eq!(authors, ["alice", "bob"]);
}
