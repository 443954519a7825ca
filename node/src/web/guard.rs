//! The checks of a request, before anything else happens (pure).
//!
//! Any page in a browser can send requests to this machine. A page of another origin is refused by its `Origin`. A page
//! whose name suddenly resolves to this machine (DNS rebinding) has the right origin, and is refused by its `Host`. A
//! POST of JSON makes a browser ask first, and it never hears yes. At last, only who has a link knows a token.

use std::net::IpAddr;

use folkmoot::Token;
use hyper::header::{AUTHORIZATION, AsHeaderName, CONTENT_TYPE, HOST, HeaderMap, HeaderValue, ORIGIN};
use hyper::http::request::Parts;
use hyper::http::uri::Authority;
use hyper::{Method, StatusCode};

use super::tls::Tls;
use crate::settings::public_url::PublicUrl;

/// A reason to refuse a request, in the words of HTTP and of people.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Refusal {
    pub(super) status: StatusCode,
    pub(super) why: &'static str,
    /// A stable word, where a client must tell this refusal from others with its status, such as a proxy's.
    pub(super) code: Option<&'static str>,
    /// What has become of a sign-in link whose account lives on.
    pub(super) link: Option<&'static str>,
}

impl Refusal {
    pub(super) const fn new(status: StatusCode, why: &'static str) -> Self {
        Self { status, why, code: None, link: None }
    }

    pub(super) const fn with_code(self, code: &'static str) -> Self {
        Self { code: Some(code), ..self }
    }
}

/// The host names of this member, beside `localhost` and addresses.
#[derive(Debug)]
pub(super) struct Guard {
    names: Vec<String>,
    /// The public URL, and the same under the shared name.
    public: Vec<PublicUrl>,
    /// Its certificate names further hosts.
    tls: Option<Tls>,
}

impl Guard {
    pub(super) fn new(mut names: Vec<String>, public: Option<PublicUrl>, tls: Option<Tls>) -> Self {
        names.extend(public.iter().map(|url| url.host.clone()));
        Self { names, public: public.into_iter().collect(), tls }
    }

    /// Also accepts a name that several members share, directly or through their proxies.
    pub(super) fn with_shared_name(mut self, name: Option<&str>) -> Self {
        let shared = self.public.first().zip(name).and_then(|(url, name)| url.with_host(name).parse().ok());
        self.public.extend::<Option<PublicUrl>>(shared);
        self.names.extend(name.map(Into::into));
        self
    }

    /// Returns a path without the prefix of the public URL, which a proxy may or may not have removed.
    pub(super) fn route<'a>(&self, path: &'a str) -> &'a str {
        let rest = self.public.first().and_then(|url| path.strip_prefix(&url.prefix));
        rest.filter(|rest| rest.starts_with('/')).unwrap_or(path)
    }

    /// Returns true if a request came through a proxy, so that its socket's address says nothing about its sender.
    pub(super) fn is_forwarded(&self, Parts { headers, version, .. }: &Parts) -> bool {
        let is_mark =
            |name: &str| name.starts_with("x-forwarded-") || ["forwarded", "via", "x-real-ip"].contains(&name);
        let is_public = |url: &PublicUrl| {
            let host = only(headers, HOST).unwrap_or_default().to_lowercase();
            // By default nginx adds no header, but speaks HTTP/1.0, which no browser does.
            *version == http::Version::HTTP_10
                || host == url.host
                || url.origin.ends_with(&format!("//{host}"))
                || only(headers, ORIGIN) == Some(&url.origin)
        };
        headers.keys().any(|name| is_mark(name.as_str())) || self.public.iter().any(is_public)
    }

    /// Checks that a request means this member, and comes from its own page or from a program. `local` is the address
    /// to which the client connected.
    pub(super) fn check(&self, request: &Parts, local: IpAddr) -> Result<(), Refusal> {
        self.check_host(request, local)?;
        self.check_origin(request)?;
        if request.method == Method::POST && !declares_json(&request.headers) {
            return Err(Refusal::new(
                StatusCode::UNSUPPORTED_MEDIA_TYPE,
                "send JSON, with the content type application/json",
            ));
        }
        Ok(())
    }

    /// Checks only that a request comes from a page of the host that it names, or from a program.
    pub(super) fn check_origin(&self, request: &Parts) -> Result<(), Refusal> {
        let host = only(&request.headers, HOST).unwrap_or_default();
        // A proxy may encrypt the page.
        let is_ours = |origin: &str| {
            let own = origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"));
            own.is_some_and(|own| own.eq_ignore_ascii_case(host)) || self.public.iter().any(|url| url.origin == origin)
        };
        if request.headers.contains_key(ORIGIN) && !only(&request.headers, ORIGIN).is_some_and(is_ours) {
            return Err(Refusal::new(StatusCode::FORBIDDEN, "pages of other origins may ask for nothing here"));
        }
        Ok(())
    }

    /// Checks only that a request means this member.
    pub(super) fn check_host(&self, request: &Parts, local: IpAddr) -> Result<(), Refusal> {
        let host = if request.uri.authority().is_none() { only(&request.headers, HOST) } else { None };
        host.is_some_and(|host| self.is_ours(host, local)).then_some(()).ok_or(Refusal::new(
            StatusCode::MISDIRECTED_REQUEST,
            "this member has another name: open the page by its link, or give the member a --web-url",
        ))
    }

    fn is_ours(&self, host: &str, local: IpAddr) -> bool {
        let Ok(authority) = host.parse::<Authority>() else { return false };
        if host.contains('@') {
            return false;
        }
        let host = authority.host().to_ascii_lowercase();
        match host.trim_matches(['[', ']']).parse::<IpAddr>() {
            // No name resolves to what is an address already. And a client that connected to it means it.
            Ok(address) if address.is_loopback() || address.to_canonical() == local.to_canonical() => true,
            // Others may call this machine by an address that it does not have itself.
            _ => {
                host == "localhost"
                    || self.names.contains(&host)
                    || self.tls.as_ref().is_some_and(|tls| tls.covers(&host))
            }
        }
    }
}

/// Returns true if a request says that its body is JSON.
pub(super) fn declares_json(headers: &HeaderMap<HeaderValue>) -> bool {
    let kind = only(headers, CONTENT_TYPE).and_then(|given| given.split(';').next());
    kind.is_some_and(|kind| kind.trim().eq_ignore_ascii_case("application/json"))
}

/// Returns the token of a request.
pub(super) fn token(headers: &HeaderMap<HeaderValue>) -> Option<Token> {
    bearer(headers)?.parse().ok()
}

pub(super) fn bearer(headers: &HeaderMap<HeaderValue>) -> Option<&str> {
    let (scheme, token) = only(headers, AUTHORIZATION)?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

/// Returns the value of a header that stands once.
fn only(headers: &HeaderMap<HeaderValue>, name: impl AsHeaderName) -> Option<&str> {
    let mut values = headers.get_all(name).iter();
    let value = values.next()?;
    if values.next().is_some() {
        return None;
    }
    value.to_str().ok()
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::*;

    const LOCAL: &str = "192.168.1.5";

    fn verdict(request: hyper::http::request::Builder) -> u16 {
        let guard = Guard::new(vec!["alice.lan".into(), "203.0.113.7".into()], None, None);
        let (parts, ()) = request.body(()).unwrap().into_parts();
        guard.check(&parts, LOCAL.parse().unwrap()).map_or_else(|refusal| refusal.status.as_u16(), |()| 200)
    }

    fn get(host: &str) -> hyper::http::request::Builder {
        Request::get("/").header("host", host)
    }

    #[test]
    fn a_request_names_this_member_as_its_host() {
        for ours in [
            "localhost",
            "LOCALHOST:80",
            "127.0.0.1:8080",
            "[::1]:8080",
            "192.168.1.5:8080",
            "Alice.lan:1",
            "203.0.113.7:80",
        ] {
            assert_eq!(verdict(get(ours)), 200, "{ours}");
        }
        let others = ["evil.com", "localhost.evil.com", "localhost.", "192.168.1.6:8080", "a@localhost", "", "[::2]"];
        for other in others {
            assert_eq!(verdict(get(other)), 421, "{other}");
        }
        assert_eq!(verdict(Request::get("/")), 421);
        assert_eq!(verdict(get("localhost").header("host", "localhost")), 421);
        assert_eq!(verdict(get("localhost").uri("http://evil.com/")), 421);
    }

    #[test]
    fn a_page_of_another_origin_is_refused_however_it_writes_it() {
        assert_eq!(verdict(get("localhost:8080").header("origin", "http://localhost:8080")), 200);
        assert_eq!(verdict(get("alice.lan").header("origin", "https://alice.lan")), 200, "through a proxy");
        for other in [
            "http://evil.com",
            "null",
            "",
            "http://localhost",
            "ftp://localhost:8080",
            "http://localhost:8080.evil.com",
        ] {
            assert_eq!(verdict(get("localhost:8080").header("origin", other)), 403, "{other}");
        }
        let twice = get("localhost:8080").header("origin", "http://localhost:8080").header("origin", "http://evil.com");
        assert_eq!(verdict(twice), 403);
    }

    #[test]
    fn only_json_is_posted() {
        let post = || Request::post("/do").header("host", "localhost");
        for json in ["application/json", "Application/JSON; charset=utf-8"] {
            assert_eq!(verdict(post().header("content-type", json)), 200);
        }
        for other in
            ["text/plain", "application/x-www-form-urlencoded", "application/jsonp", "text/plain;application/json"]
        {
            assert_eq!(verdict(post().header("content-type", other)), 415, "{other}");
        }
        assert_eq!(verdict(post()), 415);
    }

    #[test]
    fn a_token_travels_in_one_header() {
        let mut headers = HeaderMap::new();
        assert!(token(&headers).is_none());
        headers.insert(AUTHORIZATION, format!("Bearer {}", "0f".repeat(16)).parse().unwrap());
        assert_eq!(token(&headers).unwrap().to_string(), "0f".repeat(16));
        headers.append(AUTHORIZATION, "Bearer x".parse().unwrap());
        assert!(token(&headers).is_none());
    }

    #[test]
    fn behind_a_public_url_an_unmarked_http_1_0_request_is_forwarded() {
        let guard = Guard::new(Vec::new(), "https://ops.example".parse().ok(), None);
        let request = |version| http::Request::builder().version(version).body(()).unwrap().into_parts().0;
        assert!(guard.is_forwarded(&request(http::Version::HTTP_10)));
        assert!(!guard.is_forwarded(&request(http::Version::HTTP_11)));
    }
}
