//! Debian hosts in namespaces. Each has its own name and network, and its own layer over this machine's system folders.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use mesh_tests::{Network, Process, program};

use crate::run;

/// Sets up a host, and lasts as long as it. The end of this process ends all others there, as a power cut would.
const BOOT: &str = r#"
mount -t tmpfs none "$1"
for folder in etc usr var; do
  mkdir "$1/$folder" "$1/$folder.work"
  mount -t overlay none -o "lowerdir=/$folder,upperdir=$1/$folder,workdir=$1/$folder.work" "/$folder"
done
mount -t tmpfs none /run
hostname "$2"
printf '127.0.0.1 localhost\n%s' "$3" >/etc/hosts
# Images of containers leave out manuals.
rm -f /etc/dpkg/dpkg.cfg.d/*
install "$4"/* /usr/local/bin
echo up
while read -r; do :; done"#;

pub(crate) struct Host {
    first: Process,
    home: std::path::PathBuf,
    _layer: tempfile::TempDir,
}

impl Host {
    /// Boots a host of a network whose hosts are `names`. Its user's home is the folder of its name in `homes`.
    pub(crate) fn boot(name: &str, network: &Network, names: &[&str], homes: &Path) -> Self {
        let (layer, home) = (tempfile::tempdir().unwrap(), homes.join(name));
        std::fs::create_dir_all(&home).unwrap();
        // As on Debian, a host's own name leads to loopback.
        let address = |other: &str| if other == name { "127.0.1.1" } else { network.address(other) }.to_owned();
        let hosts: String = names.iter().map(|other| format!("{} {other}\n", address(other))).collect();
        let mut command = Command::new("nsenter");
        command.arg(format!("--net={}", network.file(name).display()));
        command.args([
            "unshare",
            "--mount",
            "--uts",
            "--pid",
            "--mount-proc",
            "--kill-child",
            "bash",
            "-euc",
            BOOT,
            "boot",
        ]);
        command.arg(layer.path()).args([name, &hosts]).arg(program::root().join("tests/packages/stand-ins"));
        let first = Process::start(name, &mut command, Arc::default(), |_| ());
        first.line("that it is up", |line| line == "up");
        Self { first, home, _layer: layer }
    }

    /// Returns a shell command that runs on this host.
    pub(crate) fn command(&self, script: &str) -> Command {
        let (mut command, id) = (program::clean("nsenter"), self.first.pid());
        command
            .args([format!("--target={id}"), format!("--pid=/proc/{id}/ns/pid_for_children")])
            .args(["--mount", "--uts", "--net"]);
        command.args(["env", "--chdir"]).arg(&self.home).args(["bash", "-euo", "pipefail", "-c", script]);
        command.env("PATH", "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin");
        command
    }

    pub(crate) fn run(&self, script: &str) -> String {
        run(&mut self.command(script))
    }

    pub(crate) fn succeeds(&self, script: &str) -> bool {
        self.command(script).output().unwrap().status.success()
    }
}
