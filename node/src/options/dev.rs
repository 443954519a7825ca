//! The command line of `folkmoot dev`: a member's options, with the defaults of a throwaway group.
//!
//! Somebody who wants to try `folkmoot lock` or a Consul client should not have to set up a group first. `dev` fills in
//! the names, the ports and a single voter, and refuses the options that would join others or keep data. A default port
//! may give way to a free one, while a port that the person has named may not.

use super::arguments::Arguments;
use super::member::Options;
use crate::process::exit::Failure;
use crate::settings::Origin;

pub(super) const HELP: &str = "\
Runs a throwaway group of one on loopback, with locks, the Consul API and the
page. Ctrl-C ends it and deletes its data. It ignores FOLKMOOT_* variables.

USAGE:
    folkmoot dev [options of a member]

OPTIONS:
    --consul <PORT>  The port of the Consul API [default: 8500, or a free one]
    --web <PORT>     The port of the page [default: 8080, or a free one]
    --json           Speak JSON on stdin and stdout

Commands such as `folkmoot lock a -- true` find it by themselves, unless another
member or service is set up on this machine. Then give them --group dev.

EXAMPLES:
    folkmoot dev                run the group until Ctrl-C
    folkmoot dev --consul 8501  serve the Consul API on another port";

/// The name of both the member and its group.
const NAME: &str = "dev";

const CONSUL_PORT: u16 = 8500;
const WEB_PORT: u16 = 8080;

pub(super) fn into_options(mut member: Arguments) -> Result<Options, Failure> {
    let contradictions = [
        ("--data-dir", member.data_dir.is_some()),
        ("--leader", !member.network.leaders.is_empty()),
        ("--discover", member.network.discover.is_some()),
        ("--invite-file", member.admission.invite_file.is_some()),
        ("--voters", *member.service.voters.get_or_insert(1) != 1),
    ];
    if let Some((option, _)) = contradictions.iter().find(|(_, is_given)| *is_given) {
        return Err(Failure::Arguments(format!(
            "`dev` runs alone and keeps nothing: leave out {option}, or set up a lasting group with `folkmoot init`"
        )));
    }
    member.headless |= !member.json;
    member.name.get_or_insert_with(|| NAME.into());
    member.network.group.get_or_insert_with(|| NAME.into());
    member.network.port.get_or_insert(0);
    let chooses_web_port = member.page.web.is_none();
    member.page.web.get_or_insert(WEB_PORT);
    let chooses_consul_port = member.consul.consul.is_none();
    member.consul.consul.get_or_insert(CONSUL_PORT);

    let mut options = member.into_options(None)?;
    options.wanted.origin = Origin::Dev;
    if let Some(page) = &mut options.wanted.page {
        page.any_port = chooses_web_port;
    }
    if let Some(consul) = &mut options.wanted.consul {
        consul.any_port = chooses_consul_port;
    }
    Ok(options)
}
