//! Starts a member of the group, together with all that runs beside it: its control socket, its web page, the Consul
//! API, the paging commands and discovery on the local network.
//!
//! The order matters. The listeners are opened first, so that a port that is taken fails the start before a one-time
//! invitation is used up. Then the member joins or founds its group, and only then do the listeners serve it.
//!
//! Joining can take long. If Ana starts the first of three fixed voters, it waits for the other two, perhaps for days.
//! Meanwhile the page and the socket answer with the reason for the wait, and systemd is told that the start is over,
//! so that it does not take the wait for a failure.

mod checks;
mod demo;
pub(crate) mod dev;
pub(crate) mod open;
pub(crate) mod watchdog;

use std::net::SocketAddr;
use std::path::Path;
use std::pin::pin;
use std::sync::{Arc, Mutex, PoisonError};

use folkmoot::internal::Listener;
use folkmoot::text::escape;
use folkmoot::{AllowFile, Builder, Config, Events, Node, SecretFile, StartError, runtime};
use futures::StreamExt as _;
use futures::future::{OptionFuture, join, pending, select};
use futures::stream::{BoxStream, Fuse};
use tracing::warn;

use crate::admission::following::{follow, follow_list};
use crate::admission::{former_secrets, joining, probe};
use crate::control::{self, Control};
use crate::discovery::Search;
use crate::display::{concerns, permalink};
use crate::logs::diagnostics;
use crate::notify::Pager;
use crate::platform::process::{hangups, is_managed, report_ready};
use crate::process::exit::Failure;
use crate::session::Member;
use crate::settings::configured::Link;
use crate::settings::place::{self, Place};
use crate::settings::saved::SecretChange;
use crate::settings::{Admission, ConsulSettings, Origin, PageSettings, USUAL_PORT, Wanted, directories};
use crate::web::Page;
use crate::web::consul::Consul;

const LOG_TARGET: &str = "node::cli::start";

/// The answer to a service manager's SIGHUP. A file that is not usable gets a warning of its own.
const RELOADING: &str = "reading the secret, the allow list and the certificate again; other settings need a restart";

/// Why a member waits that has `--discover`, may not found a group, and has found none.
const SEARCHING: &str = "searching the local network until a member of the group answers; if the network blocks \
                         multicast, use --leader HOST:PORT";

/// Starts a member. One that names no group of its own may join the mesh of `spawn_mesh.sh`.
pub(crate) async fn start(mut wanted: Wanted) -> Result<Member, Failure> {
    if matches!(wanted.origin, Origin::Default) {
        wanted.builder.config = match demo::find(&wanted.builder.config).await {
            Some(invited) => invited,
            None => match start_as_wanted(wanted.clone()).await {
                // The mesh may have come up meanwhile, as it does when both commands have waited for one build.
                Err(refused @ Failure::Start(StartError::NotJoined { .. })) => {
                    demo::find(&wanted.builder.config).await.ok_or(refused)?
                }
                outcome => return outcome,
            },
        };
    }
    start_as_wanted(wanted).await
}

/// Starts a member with the secrets that it was given, and with its control socket and its page.
async fn start_as_wanted(wanted: Wanted) -> Result<Member, Failure> {
    let Wanted { mut builder, mut admission, control: place, origin, .. } = wanted;
    let runs_job = builder.extras.program.is_some();
    builder.extras.checks = checks::of(wanted.checks, &builder.config, &place)?;
    builder.extras.concerns = Some(concerns::findings);
    if builder.extras.voters.is_none() {
        builder.extras.runtime_directories = directories::for_presence();
    }
    if let Origin::Saved(_, profile) = &origin {
        builder.extras.paging.original_name = profile.original_of(&builder.config.name);
    }
    let pager =
        Pager::attach(wanted.notify, wanted.notify_person, builder.config.data_dir.as_deref(), &mut builder.extras);
    let config = &mut builder.config;
    if config.insecure && config.has_secret() {
        warn!(target: LOG_TARGET, "--insecure does nothing beside a secret: leave it out");
    }
    let socket = control::open(&place)?;
    // A member that still waits for its group must be found too, or its commands would go to another.
    let link_if_configured = |socket: &Path| if wanted.has_config_file { link(socket) } else { None };
    let early_link = socket.as_ref().and_then(|socket| link_if_configured(socket.path()));
    let page = wanted.page.map(listen_for_page).transpose()?;
    let web_port = page.as_ref().map(Page::port);
    if let Some(address) = page.as_ref().and_then(Page::public_address) {
        permalink::set_public_page(address);
    }
    let consul = wanted.consul.map(listen_for_consul).transpose()?;
    let consul_address = consul.as_ref().map(|consul| consul.address);
    // A one-time invitation is used up here, after all that may fail before.
    if let Admission::Invitation(guest) = &admission {
        guest.enter(config).await?;
    }
    let has_asked_to_search = wanted.discovery.as_ref().is_some_and(|settings| !settings.is_implied);
    let mut search = match wanted.discovery {
        Some(settings) => Search::run(&settings, config, !builder.extras.never_founds()).await?,
        None => None,
    };
    // During the start a hangup must not end the process either.
    let hangups = hangups().map_err(|source| Failure::System { what: "listen for signals", source })?;
    let config = config.clone();
    let patient_search = if has_asked_to_search { search.as_mut() } else { None };
    let started = while_explaining(builder, patient_search, |why| async {
        let why = move || why.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let on_page = OptionFuture::from(page.as_ref().map(|page| page.explain_wait(why.clone())));
        join(on_page, control::explain_wait(socket.as_ref(), &place, &config, why)).await;
    });
    let (node, events) = report_start(started.await, &config).await?;
    record_secret(&admission, &origin, &node).await;
    if let (Admission::Rejoining(path), Origin::Saved(saved, profile)) = (&admission, &origin) {
        let file = open::rejoin::keep_secret(saved, profile, path, &node, &config).await?;
        admission = Admission::SecretFile(file);
    }
    if let Some(consul) = consul {
        consul.serve(&node);
    }
    let callee = node.callee().await.map_err(|_| Failure::Fault)?;
    if let Some(pager) = pager {
        pager.start(&node)?;
    }
    follow_files(secret_file(admission, &origin, &config)?, wanted.allow_file, hangups, &node)?;
    if let Some(page) = page {
        page.serve(&node).await?;
    }
    // A service often has no runtime directory, and its job is promised a socket.
    let spare = match &config.data_dir {
        Some(data_dir) if runs_job && place == Place::Usual && place::directory().is_none() => Some(data_dir),
        _ => None,
    };
    let socket = socket.or_else(|| control::open(&Place::At(spare?.join("control.sock"))).ok()?);
    let control = Control::start(socket, &place, &node);
    let discovery = search.map(|search| search.announce(&node, config.clone()));
    let socket = control.as_ref().map(|control| control.path().to_owned());
    let link = early_link.or_else(|| link_if_configured(socket.as_ref()?));
    // The origin holds the lock of a saved group.
    let services = Box::new((discovery, control, link, origin.clone()));
    let mut member = Member { node: node.clone(), events, callee, socket, opened: None, services };
    match &origin {
        Origin::Saved(saved, profile) => {
            member.opened = Some(open::complete(saved, profile, &member, &config.name, web_port)?);
        }
        Origin::Dev => dev::greet(&member, consul_address).await?,
        Origin::Configured | Origin::Default => {}
    }
    report_ready(&escape(&format!("a member of the group {} at {}", node.group(), node.address())));
    runtime::spawn_on_event_loop(watchdog::feed(Some(node)));
    Ok(member)
}

/// Lets commands find a member's socket without its `--config`. The member works without that, so a failure is only logged.
fn link(socket: &Path) -> Option<Link> {
    match Link::create(socket) {
        Ok(link) => Some(link),
        Err(error) => {
            warn!(target: LOG_TARGET, %error, "commands find this member only if they have its --config or --control");
            None
        }
    }
}

/// Gives the member's secret its place in the order of the group's secrets.
async fn record_secret(admission: &Admission, origin: &Origin, node: &Node) {
    // Somebody who has been invited cannot tell whether the secret is the latest.
    let Admission::SecretFile(file) = admission else { return };
    // Laptops have different numbers of old files, so counting all would give one secret several generations.
    let is_new = matches!(origin, Origin::Saved(saved, _) if saved.change == Some(SecretChange::New));
    let replaced = if is_new { former_secrets::last_used(file.path()) } else { None };
    // This fails only if the member has ended, which the caller reports.
    let _ = node.record_secret(replaced).await;
}

fn listen_for_page(mut settings: PageSettings) -> Result<Page, Failure> {
    match Page::listen(settings.clone()) {
        Err(Failure::Page(error)) if settings.any_port && error.taken().is_some() => {
            diagnostics::tell(&format!("port {} is taken, so the page gets another", settings.address.port()));
            settings.address.set_port(0);
            Page::listen(settings)
        }
        outcome => outcome,
    }
}

fn listen_for_consul(mut settings: ConsulSettings) -> Result<Consul, Failure> {
    match Consul::listen(settings.clone()) {
        Err(Failure::Consul(error)) if settings.any_port && error.taken().is_some() => {
            diagnostics::tell(&format!("port {} is taken, so clients need CONSUL_HTTP_ADDR", settings.address.port()));
            settings.address.set_port(0);
            Consul::listen(settings)
        }
        outcome => outcome,
    }
}

/// Returns the secret file of a member that has been admitted. An invited one writes it first.
fn secret_file(admission: Admission, origin: &Origin, config: &Config) -> Result<Option<SecretFile>, Failure> {
    Ok(match admission {
        Admission::Open | Admission::Rejoining(_) => None,
        Admission::SecretFile(file) => Some(file),
        // A saved group is of no use without its secret.
        Admission::Invitation(guest) if matches!(origin, Origin::Saved(..)) => {
            guest.secret_file.map(|path| joining::write(&path, config)).transpose()?
        }
        Admission::Invitation(guest) => joining::keep(guest.secret_file, config),
    })
}

/// Keeps a member up to date with its secret file and its allow list.
fn follow_files(
    secret_file: Option<SecretFile>,
    allow_file: Option<AllowFile>,
    hangups: Fuse<BoxStream<'static, ()>>,
    node: &Node,
) -> Result<(), Failure> {
    if let Some(file) = secret_file {
        runtime::spawn_on_event_loop(follow(file, hangups, node.clone()));
    }
    if is_managed() {
        let reloads = crate::platform::process::hangups();
        let reloads = reloads.map_err(|source| Failure::System { what: "listen for signals", source })?;
        runtime::spawn_on_event_loop(reloads.for_each(|()| async { diagnostics::tell(RELOADING) }));
    }
    if let Some(file) = allow_file {
        runtime::spawn_on_event_loop(follow_list(file, node.clone()));
    }
    Ok(())
}

/// Starts a member. If it has to wait for its group, `explain` runs meanwhile with the latest reason.
///
/// A member that may not found a group, and knows none, goes on with its `search` if it has one.
async fn while_explaining<F>(
    mut builder: Builder,
    search: Option<&mut Search>,
    explain: impl FnOnce(Arc<Mutex<String>>) -> F,
) -> Result<(Node, Events), StartError>
where
    F: Future<Output = ()>,
{
    let why = Arc::<Mutex<String>>::default();
    let (tell, told) = async_channel::bounded(1);
    let latest = why.clone();
    let set_reason = move |description: &str| {
        *latest.lock().unwrap_or_else(PoisonError::into_inner) = description.into();
        // The other members may take days, which is no failure of this start.
        report_ready(&escape(description));
        let _ = tell.try_send(());
    };
    let on_obstacle = set_reason.clone();
    builder.extras.on_obstacle = Some(Listener(Arc::new(move |_, description| on_obstacle(description))));
    let starting = async {
        let Some(search) = search else { return builder.start().await };
        // Only a start can tell whether the data directory knows a group.
        let refusal = match builder.clone().start().await {
            Err(refusal @ (StartError::NothingToJoin | StartError::NothingToObserve)) => refusal,
            outcome => return outcome,
        };
        diagnostics::tell(SEARCHING);
        set_reason(SEARCHING);
        let address = search.until_found(&builder.config).await.ok_or(refusal)?;
        builder.config.leaders.push(address);
        builder.start().await
    };
    let explaining = async {
        if told.recv().await.is_ok() {
            join(explain(why), watchdog::feed(None)).await;
        }
        pending().await
    };
    select(pin!(starting), pin!(explaining)).await.factor_first().0
}

/// Takes the outcome of a start, and reports the port if nobody could expect it.
///
/// # Errors
///
/// The member did not start. If a member of the same group holds a founder's port, the error names that member. Perhaps
/// the person meant to join it.
async fn report_start(started: Result<(Node, Events), StartError>, config: &Config) -> Result<(Node, Events), Failure> {
    match started {
        Ok((node, events)) => {
            let address = node.address();
            // A member without a data directory has no port of last time, so a person expects the usual one.
            let is_usual = config.data_dir.is_none() && address.as_str().ends_with(&format!(":{USUAL_PORT}"));
            if config.any_port && !is_usual {
                diagnostics::tell(&format!("listening on {address}: --port chooses another port"));
            }
            Ok((node, events))
        }
        Err(StartError::Listen(error)) => match error.taken() {
            Some(address) if config.leaders.is_empty() => {
                let holder = probe::who_is_at(&reachable(address).into(), config).await;
                Err(Failure::PortTaken { address, by: holder.ok().map(|peer| peer.name) })
            }
            _ => Err(StartError::Listen(error).into()),
        },
        Err(error) => Err(error.into()),
    }
}

/// Returns an address that reaches a listener on this one.
fn reachable(listening: SocketAddr) -> SocketAddr {
    match listening {
        SocketAddr::V4(address) if address.ip().is_unspecified() => ([127, 0, 0, 1], address.port()).into(),
        SocketAddr::V6(address) if address.ip().is_unspecified() => ([0, 0, 0, 0, 0, 0, 0, 1], address.port()).into(),
        address => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_listens_everywhere_is_found_on_loopback() {
        for (listening, found) in
            [("0.0.0.0:8000", "127.0.0.1:8000"), ("[::]:8", "[::1]:8"), ("192.0.2.1:8000", "192.0.2.1:8000")]
        {
            assert_eq!(reachable(listening.parse().unwrap()), found.parse().unwrap());
        }
    }
}
