//! `folkmoot init`: the secret and the settings of a group of services.
//!
//! `folkmoot init oncall alpha beta gamma` writes `oncall.secret` and `oncall.env`, and prints how to install them on
//! those three hosts. It starts nothing, and contacts no host.
//!
//! The settings are the same for every host, so that the operator only has to copy them: they list all hosts as
//! addresses to join through, and each member takes its name from its host. Existing files are never overwritten.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, IsTerminal as _, Write as _};
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use folkmoot::internal::private_file;
use folkmoot::text::{escape, quote};
use folkmoot::{PrivateFileError, Secret, Secrets};
use group::service::VoterCount;

use crate::options::{InitOptions, host};
use crate::process::exit::Failure;
use crate::settings::USUAL_PORT;
use crate::stdio::{stderr, stdout};

/// The longest name of a group, with which the path of its control socket still fits.
const MAX_GROUP_BYTES: usize = 32;

/// A group of services.
struct Plan {
    group: String,
    hosts: Vec<String>,
    port: u16,
    web: Option<u16>,
    locks: bool,
}

pub(crate) fn run(InitOptions { group, hosts, dir, port, web, locks }: InitOptions) -> Result<(), Failure> {
    let port = port.unwrap_or(USUAL_PORT);
    if port < 1024 {
        return Err(Failure::Arguments("the service runs without privileges: choose a --port from 1024 up".into()));
    }
    if web.is_some_and(|web| web < 1024 || web == port) {
        return Err(Failure::Arguments(format!(
            "choose a port for --web from 1024 up, other than the members' {port}"
        )));
    }
    let group = given_or_asked(group, "the group, such as oncall", parse_group)?;
    let directory = dir.unwrap_or_default();
    let paths = ["secret", "env"].map(|kind| directory.join(format!("{group}.{kind}")));
    if let Some(taken) = paths.iter().find(|path| path.symlink_metadata().is_ok()) {
        let remedy = "go on with it, or choose another name or --dir";
        return Err(Failure::Arguments(format!(
            "{} exists already, so nothing was written: {remedy}",
            taken.display()
        )));
    }
    let hosts = (!hosts.is_empty()).then(|| hosts.join(" "));
    let hosts = given_or_asked(hosts, "the hosts, such as alpha beta gamma", parse_hosts)?;
    let plan = Plan { group, hosts, port, web, locks };
    write(&paths, &plan)?;
    stdout::print(&plan.instructions(&directory))?;
    // This is no error, because a host may call itself something other than its name in the DNS.
    if let Some(name) = plan.shared_name() {
        stderr::write(&format!(
            "warning: members need distinct names, but take them from `hostname -s`: if that is `{name}` on several \
             hosts, set a different FOLKMOOT_NAME in each host's {}.env before you start",
            plan.group
        ));
    }
    Ok(())
}

/// Parses an argument. For a missing one, it asks a person until the answer is valid.
fn given_or_asked<T>(given: Option<String>, what: &str, parse: fn(&str) -> Result<T, String>) -> Result<T, Failure> {
    let missing = || Failure::Arguments(format!("nothing was written: name {what}; see folkmoot init --help"));
    if let Some(given) = given {
        return parse(&given).map_err(Failure::Arguments);
    }
    while io::stdin().is_terminal() {
        let _ = write!(io::stderr(), "Name {what}: ");
        let mut line = String::new();
        if io::stdin().read_line(&mut line).map_err(Failure::stdin)? == 0 {
            break;
        }
        match parse(line.trim()) {
            Ok(parsed) => return Ok(parsed),
            Err(why) => stderr::write(&escape(&why)),
        }
    }
    Err(missing())
}

/// Accepts the names that a unit, a file and a shell all take as they are.
fn parse_group(text: &str) -> Result<String, String> {
    let is_plain = text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c));
    if text == "example" {
        return Err("example.env belongs to the package: choose another name for the group".into());
    }
    if is_plain && text.starts_with(|c: char| c.is_ascii_alphanumeric()) && text.len() <= MAX_GROUP_BYTES {
        return Ok(text.into());
    }
    let form = format!("up to {MAX_GROUP_BYTES} letters, digits, - and _, beginning with a letter or digit");
    Err(format!("`{}` cannot name a service's group: write {form}", quote(text)))
}

fn parse_hosts(text: &str) -> Result<Vec<String>, String> {
    let words = text.split(|c: char| c == ',' || c.is_whitespace()).filter(|word| !word.is_empty());
    let hosts = words.map(host).collect::<Result<Vec<_>, _>>()?;
    let mut seen = BTreeSet::new();
    if let Some(twice) = hosts.iter().find(|host| !seen.insert(host.to_lowercase())) {
        return Err(format!("{twice} is named twice"));
    }
    let is_local = |host: &&String| {
        let ip = host.trim_matches(['[', ']']).parse::<IpAddr>();
        *host == "localhost" || ip.is_ok_and(|ip| ip.is_loopback() || ip.is_unspecified())
    };
    if let Some(local) = hosts.iter().find(is_local)
        && hosts.len() > 1
    {
        return Err(format!("{local} means another machine on each host: give the name by which the others reach it"));
    }
    let count = hosts.len();
    let wrong =
        |_| format!("a group is founded by 1, 3, 5 or 7 hosts, not by {count} ({text}): more can join it later");
    VoterCount::try_from(count).map(|_| hosts).map_err(wrong)
}

/// Writes both files, or neither.
fn write([secret, settings]: &[PathBuf; 2], plan: &Plan) -> Result<(), PrivateFileError> {
    private_file::create(secret, &Secrets::new(Secret::random()).to_text())?;
    private_file::create(settings, &plan.settings()).inspect_err(|_| _ = fs::remove_file(secret))
}

impl Plan {
    /// Returns a first label that several host names share. The units name a member after that label.
    fn shared_name(&self) -> Option<&str> {
        let names = self.hosts.iter().filter(|host| host.trim_matches(['[', ']']).parse::<IpAddr>().is_err());
        let mut seen = BTreeSet::new();
        names.filter_map(|name| name.split('.').next()).find(|label| !seen.insert(label.to_lowercase()))
    }

    fn settings(&self) -> String {
        let Self { group, hosts, port, web, locks } = self;
        let locks = if *locks { "FOLKMOOT_LOCKS=1\n" } else { "" };
        let web = web.map(|web| format!("FOLKMOOT_WEB={web}\n")).unwrap_or_default();
        let leaders = hosts.iter().map(|host| format!("{host}:{port}")).collect::<Vec<_>>().join(",");
        let everywhere = if hosts.iter().any(|host| host.starts_with('[')) { "::" } else { "0.0.0.0" };
        format!(
            "# The settings of folkmoot@{group}, the same on every host. /etc/folkmoot/example.env shows more options.\n\
             FOLKMOOT_BIND={everywhere}\n\
             FOLKMOOT_PORT={port}\n\
             FOLKMOOT_SECRET_FILE=/etc/folkmoot/{group}.secret\n\
             FOLKMOOT_LEADER={leaders}\n\
             FOLKMOOT_VOTERS={}\n\
             {web}{locks}",
            hosts.len()
        )
    }

    fn instructions(&self, directory: &Path) -> String {
        let Self { group, hosts, port, .. } = self;
        let files = format!("{group}.env {group}.secret");
        let is_here = directory.as_os_str().is_empty();
        let place = if is_here { "here".into() } else { format!("in {}", escape(&directory.to_string_lossy())) };
        let first_step = if is_here { "Copy" } else { "Change to that directory, and copy" };
        let readiness = match self.web {
            Some(web) => format!(
                "Either way, this succeeds on a host once its member is ready:\n    curl -fsS localhost:{web}/ready"
            ),
            None => {
                format!("For /ready, /metrics and the page, add FOLKMOOT_WEB=PORT to {group}.env, as --web PORT does.")
            }
        };
        let copies: String = hosts.iter().map(|host| format!("    scp -p {files} {host}:\n")).collect();
        format!(
            "{group}.env and {group}.secret are {place}. Anybody who has the secret can join and read.\n\
             \n\
             {first_step} both to each host that is not this machine:\n\
             {copies}\
             \n\
             The hosts must reach each other on TCP port {port}. The group is founded once all have started.\n\
             \n\
             With the Debian package, run this on every host:\n    \
             sudo install -m 640 -g folkmoot {files} /etc/folkmoot/\n    \
             sudo systemctl enable --now folkmoot@{group}\n\
             Once `sudo folkmoot status` shows a leader, delete the copies outside /etc/folkmoot.\n\
             \n\
             Without the package, run this on every host instead, in the directory with both files:\n    \
             folkmoot --config {group}.env --headless\n\
             In another terminal there, `folkmoot status --config {group}.env` shows the leader.\n\
             \n\
             {readiness}"
        )
    }
}
