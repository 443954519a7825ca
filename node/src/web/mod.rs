//! The page of a member, for browsers: a front end beside the member's own, on a thread of its own.
//!
//! It uses the member as any program can, through [`Node`]. So however many browsers there are, the member's timers and
//! links do not wait for them. All tasks of the page share its thread, and none of them needs a lock.
//!
//! `GET /` returns the page and `GET /events` a stream of what happens, in the lines of [`json`](crate::json).
//! `POST /do` takes the commands of [`command`](crate::command), and [`hooks`] take alerts.
//! `docs/reference/http.md` describes them for authors of
//! clients, and [`guard`] explains who may ask.

mod address;
mod answer;
mod base64;
mod callers;
mod commands;
mod connection;
pub(crate) mod consul;
mod doors;
mod downloads;
mod files;
mod guard;
mod health;
mod hooks;
mod http;
mod journal;
mod latest;
mod local_guests;
mod metrics;
mod moves;
mod news;
mod opening;
mod own;
mod process;
mod records;
mod refusals;
mod server;
mod serving;
mod signing_in;
mod stream;
mod tally;
mod tls;
mod uploads;
mod waiting;

use folkmoot::{Node, Token};
use futures::executor::LocalPool;
use transport::PlainListener;
use transport::runtime::spawn_thread;

use self::tls::Tls;
pub(crate) use self::tls::check_certificate;
#[cfg(any(test, fuzzing))]
pub use self::tls::pem::fuzz as fuzz_pem;
use crate::display::links::Links;
use crate::display::links::set_links;
use crate::process::exit::Failure;
use crate::settings::PageSettings;
use crate::settings::public_url::PublicUrl;

const LOG_TARGET: &str = "node::cli::web";

/// The socket of a page whose member may not have started yet.
pub(crate) struct Page {
    listener: PlainListener,
    tls: Option<Tls>,
    settings: PageSettings,
}

impl Page {
    /// Takes the port, so that a member whose page cannot be served does not start.
    ///
    /// # Errors
    ///
    /// The certificate is not usable, or the operating system refuses the address.
    pub(crate) fn listen(settings: PageSettings) -> Result<Self, Failure> {
        let tls = settings.tls.clone().map(Tls::open).transpose().map_err(Failure::Arguments)?;
        let listener = PlainListener::bind(settings.address).map_err(Failure::Page)?;
        Ok(Self { listener, tls, settings })
    }

    pub(crate) fn port(&self) -> u16 {
        self.listener.local().port()
    }

    /// Answers probes for a member that has not started yet, until this is dropped.
    pub(crate) async fn explain_wait(&self, why: impl Fn() -> String) {
        waiting::serve(&self.listener, self.tls.as_ref(), &self.guard(), why).await;
    }

    /// Returns the address at which people sign in, unless only this machine can reach it.
    pub(crate) fn public_address(&self) -> Option<String> {
        let PageSettings { address, url, shared_name, .. } = &self.settings;
        let is_public = url.is_some() || shared_name.is_some() || !address.ip().is_loopback();
        // Only the owner's link has the token.
        is_public.then(|| self.links(Token([0; 16])).bookmark)
    }

    fn links(&self, owner: Token) -> Links {
        let PageSettings { advertised, url, shared_name, .. } = &self.settings;
        let mut links = address::links(owner, self.listener.local(), advertised.as_deref(), self.tls.as_ref());
        if let Some(url) = url {
            links.page = format!("{}{}/", url.origin, url.prefix);
        }
        links.bookmark = match (links.page.parse::<PublicUrl>(), shared_name) {
            (Ok(own), Some(name)) => own.with_host(name),
            _ => links.page.clone(),
        };
        links
    }

    fn guard(&self) -> guard::Guard {
        let PageSettings { advertised, url, shared_name, .. } = &self.settings;
        guard::Guard::new(advertised.iter().map(|host| host.to_lowercase()).collect(), url.clone(), self.tls.clone())
            .with_shared_name(shared_name.as_deref())
    }

    /// Serves the page of a member until it leaves.
    ///
    /// # Errors
    ///
    /// The system gives no thread.
    pub(crate) async fn serve(self, node: &Node) -> Result<(), Failure> {
        let guard = self.guard();
        let kept = address::kept_tokens(self.settings.data_dir.as_deref());
        let lobby = node.lobby();
        let owner = kept.map_or_else(|| Token(rand::random()), |(owner, _)| owner);
        let links = self.links(owner);
        let own = links.page.parse::<PublicUrl>().ok();
        let PageSettings { url, shared_name, data_dir, .. } = self.settings;
        if let Some(name) = shared_name.filter(|name| self.tls.as_ref().is_some_and(|tls| !tls.covers(name))) {
            tracing::warn!(target: LOG_TARGET, "the certificate is not valid for --web-name {name}, so browsers will refuse people's links: add that name to it");
        }
        let host = own.map(|page| page.host).unwrap_or_default();
        if url.is_none() && self.tls.as_ref().is_some_and(|tls| !tls.covers(&host)) {
            tracing::warn!(
                target: LOG_TARGET,
                "the certificate is not valid for {host}, so browsers and senders will refuse this page's URLs: give --web-url a name that it covers"
            );
        }
        // After an error the member has left already, which its session reports.
        if let Some((_, guests)) = kept {
            let _ = lobby.adopt_link(guests).await;
        }
        let _ = lobby.serve_page(links.page.clone()).await;
        if let (Ok(guests), Some(data_dir)) = (lobby.link().await, &data_dir) {
            address::keep(&links, guests, data_dir);
        }
        set_links(links);
        let node = node.clone();
        let listener = (self.listener, self.tls);
        let serve = move || {
            let mut pool = LocalPool::new();
            let spawner = pool.spawner();
            // After an error the member has left already.
            let _ = pool.run_until(serving::run(listener, node, (owner, data_dir), guard, spawner));
        };
        spawn_thread("web", serve).map(drop).map_err(Failure::no_thread)
    }
}
