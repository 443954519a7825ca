//! The address at which a reverse proxy serves the page (pure).
//!
//! With `--web-url https://ops.example.org/chat/`, browsers reach a member's web page under a name and a path that it
//! cannot see for itself. It needs them for the links that it prints, and to accept the `Host` and `Origin` of such
//! requests. Those are compared as text, so a [`PublicUrl`] is normalised as a browser would do it: the host in lower
//! case, and without a default port. What a browser would rewrite further is refused.

use std::str::FromStr;

use http::Uri;

/// An HTTP or HTTPS URL, in the form in which browsers send its parts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct PublicUrl {
    pub(crate) host: String,
    /// The scheme, the host, and the port unless it is the default one.
    pub(crate) origin: String,
    /// The path without its final slash, so empty for the root.
    pub(crate) prefix: String,
}

impl PublicUrl {
    /// Returns the URL with another host, and with its final slash.
    pub(crate) fn with_host(&self, host: &str) -> String {
        format!("{}{}/", self.origin.replacen(&format!("//{}", self.host), &format!("//{host}"), 1), self.prefix)
    }
}

/// Checks a DNS name, and returns it as browsers send it.
pub(crate) fn host_name(text: &str) -> Result<String, String> {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    if text.len() > 253 || !text.split('.').all(is_label) {
        return Err("give only a DNS name of up to 253 ASCII characters, such as chat.example.org".into());
    }
    Ok(text.to_ascii_lowercase())
}

impl FromStr for PublicUrl {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let invalid = |why| format!("`{text}` {why}: write it like https://ops.example.org/chat/");
        if !text.is_ascii() || text.split('/').any(|part| part == "." || part == "..") {
            return Err(invalid("has a dot segment or a character beyond ASCII, which browsers would rewrite"));
        }
        let url: Uri = text.trim().parse().map_err(|_| invalid("is not a URL"))?;
        let (scheme, default_port) = match url.scheme_str() {
            Some("http") => ("http", ":80"),
            Some("https") => ("https", ":443"),
            _ => return Err(invalid("does not begin with http:// or https://")),
        };
        let authority = url.authority().map(|authority| authority.as_str().to_lowercase()).unwrap_or_default();
        let host = url.host().unwrap_or_default().to_lowercase();
        if text.contains(['?', '#']) || authority.contains('@') {
            return Err(invalid("has a user, a query or a fragment"));
        }
        if host.is_empty() || authority != host && url.port().is_none_or(|port| port.as_str().starts_with('0')) {
            return Err(invalid("has no valid host and port"));
        }
        let origin = format!("{scheme}://{}", authority.strip_suffix(default_port).unwrap_or(&authority));
        Ok(Self { host, origin, prefix: url.path().trim_end_matches('/').into() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_is_normalised_as_a_browser_does_it() {
        for (text, parts) in [
            ("HTTPS://Ops.Example:443/Chat/", ["https://ops.example", "/Chat"]),
            ("http://[::1]:8080", ["http://[::1]:8080", ""]),
        ] {
            let url: PublicUrl = text.parse().unwrap();
            assert_eq!([url.origin, url.prefix], parts);
        }
        for text in [
            "https://a:0",
            "https://a/../b",
            "https://a/é",
            "",
            "ops.example",
            "ftp://a",
            "https://a/#token",
            "https://me@a",
            "https://a:99999",
            "https://:1",
        ] {
            assert!(text.parse::<PublicUrl>().is_err(), "{text}");
        }
    }
}
