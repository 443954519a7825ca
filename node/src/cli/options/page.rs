//! The options of the page for browsers.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use structopt::StructOpt;

use super::values::{ip, port};
use crate::Address;
use crate::cli::process::exit::Failure;
use crate::cli::settings::PageSettings;
use crate::cli::settings::public_url::PublicUrl;

#[derive(StructOpt)]
pub(super) struct PageOptions {
    /// The port of the page for browsers, of health checks and metrics; 0 takes any free port [default: off]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    web: Option<u16>,

    /// The address for browsers, whatever --bind says. Anything but loopback needs --insecure-web [default: 127.0.0.1]
    #[structopt(long, value_name = "IP", parse(try_from_str = ip))]
    web_bind: Option<IpAddr>,

    /// The address at which a reverse proxy serves the page, for the URL that guests get [default: none]
    #[structopt(long, value_name = "URL")]
    web_url: Option<PublicUrl>,

    /// Allow browsers on other machines, although nothing between them and this member is encrypted
    #[structopt(long)]
    insecure_web: bool,
}

impl PageOptions {
    /// Returns the settings of the page, if there is one.
    ///
    /// # Errors
    ///
    /// Others could read the traffic of the page, and the owner has not accepted that.
    pub(super) fn settings(
        &self,
        advertise: Option<&Address>,
        data_dir: Option<&Path>,
    ) -> Result<Option<PageSettings>, Failure> {
        if self.web.is_none() && self.web_url.is_some() {
            return Err(Failure::Arguments("--web-url names a page that is not served: add --web PORT".into()));
        }
        let Some(port) = self.web else { return Ok(None) };
        let ip = self.web_bind.unwrap_or(Ipv4Addr::LOCALHOST.into());
        if !ip.is_loopback() && !self.insecure_web {
            let what = "everybody on the way between it and a browser could read and say anything";
            let remedy = "add --insecure-web if that is meant";
            return Err(Failure::Arguments(format!("the page would listen on {ip}, and {what}: {remedy}")));
        }
        let host = |address: &Address| address.as_str().rsplit_once(':').map(|(host, _)| host.to_owned());
        let (advertised, data_dir) = (advertise.and_then(host), data_dir.map(Path::to_owned));
        Ok(Some(PageSettings { address: (ip, port).into(), advertised, url: self.web_url.clone(), data_dir }))
    }
}
