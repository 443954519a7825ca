//! The options of the page for browsers.
//!
//! With `--web PORT`, a member serves the chat to browsers, along with health checks and metrics. The doc comments of
//! the fields are the program's help. The methods turn the options into settings, and refuse those that contradict each
//! other.
//!
//! The page listens on loopback whatever `--bind` says. Links between members are always encrypted, but HTTP is not, so
//! another address needs either a certificate or an explicit `--insecure-web`.

use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};

use folkmoot::Address;
use structopt::StructOpt;

use super::values::{ip, member_path, port};
use crate::process::exit::Failure;
use crate::settings::public_url::{PublicUrl, host_name};
use crate::settings::{PageSettings, TlsFiles};

#[derive(StructOpt)]
pub(super) struct PageOptions {
    /// The port of the page for browsers, of health checks and metrics; 0 takes any free port [default: off]
    #[structopt(long, value_name = "PORT", parse(try_from_str = port))]
    pub(super) web: Option<u16>,

    /// The address for browsers, whatever --bind says. Anything but loopback needs --web-cert or --insecure-web [default: 127.0.0.1]
    #[structopt(long, value_name = "IP", parse(try_from_str = ip))]
    web_bind: Option<IpAddr>,

    /// Serve the page by HTTPS, with the certificate chain in this PEM file. A change takes effect at once [default: none]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    web_cert: Option<PathBuf>,

    /// The PEM file with that certificate's private key [default: none]
    #[structopt(long, value_name = "PATH", parse(try_from_str = member_path))]
    web_key: Option<PathBuf>,

    /// The page's public address, such as that of a reverse proxy, for the URL that guests get [default: none]
    #[structopt(long, value_name = "URL")]
    web_url: Option<PublicUrl>,

    /// A DNS name that leads to several members' pages, for guest URLs and sign-in links [default: none]
    #[structopt(long, value_name = "HOST", parse(try_from_str = host_name))]
    web_name: Option<String>,

    /// Allow browsers on other machines, although nothing between them and this member is encrypted
    #[structopt(long)]
    insecure_web: bool,
}

impl PageOptions {
    /// Returns the files for HTTPS. `is_shared` is true if the Consul API uses them, with or without a page.
    pub(super) fn tls(&self, is_shared: bool) -> Result<Option<TlsFiles>, Failure> {
        let why = match (self.web_cert.clone(), self.web_key.clone()) {
            (None, None) => return Ok(None),
            _ if self.web.is_none() && !is_shared => "--web-cert and --web-key are for the page: add --web PORT",
            (Some(certificate), Some(key)) => return Ok(Some(TlsFiles { certificate, key })),
            _ => "HTTPS needs both --web-cert and --web-key, which may be the same file",
        };
        Err(Failure::Arguments(why.into()))
    }

    /// Returns the settings of the page, if there is one.
    ///
    /// # Errors
    ///
    /// Others could read the traffic of the page, and the owner has not accepted that.
    pub(super) fn settings(
        &self,
        tls: Option<TlsFiles>,
        advertise: Option<&Address>,
        data_dir: Option<&Path>,
    ) -> Result<Option<PageSettings>, Failure> {
        if self.web.is_none() && self.web_url.is_some() {
            return Err(Failure::Arguments("--web-url names a page that is not served: add --web PORT".into()));
        }
        if self.web.is_none() && self.web_name.is_some() {
            return Err(Failure::Arguments("--web-name names a page that is not served: add --web PORT".into()));
        }
        let Some(port) = self.web else { return Ok(None) };
        let ip = self.web_bind.unwrap_or(Ipv4Addr::LOCALHOST.into());
        if !ip.is_loopback() && tls.is_none() && !self.insecure_web {
            let what = "everybody on the way between it and a browser could read and say anything";
            let remedy = "give it --web-cert and --web-key, or add --insecure-web if that is meant";
            return Err(Failure::Arguments(format!("the page would listen on {ip}, and {what}: {remedy}")));
        }
        let host = |address: &Address| address.as_str().rsplit_once(':').map(|(host, _)| host.to_owned());
        let advertised = advertise.and_then(host);
        let data_dir = data_dir.map(Path::to_owned);
        Ok(Some(PageSettings {
            address: (ip, port).into(),
            any_port: false,
            advertised,
            url: self.web_url.clone(),
            shared_name: self.web_name.clone(),
            data_dir,
            tls,
        }))
    }
}
