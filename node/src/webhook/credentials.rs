//! Keeps the credentials that senders include by accident out of the history.
//!
//! A monitoring system's alert becomes a chat message, which every member stores and every guest can read. Its text is
//! often an error such as `cannot connect to postgres://app:hunter2@db/shop`. [`without_logins()`] makes that
//! `postgres://db/shop`, and the values of fields and query parameters with names such as `api_key` are hidden.
//!
//! These are heuristics, with a risk on both sides. A password may contain `@` or `/`, but an `@` after a URL may also
//! begin a mention that has to page somebody. Most of the code tells these cases apart.

/// The endings of the names of fields that hold credentials.
const SECRETS: [&str; 15] = [
    "password",
    "passwd",
    "_pass",
    "secret",
    "token",
    "apikey",
    "api_key",
    "routing_key",
    "authorization",
    "secretkey",
    "secret_key",
    "privatekey",
    "private_key",
    "accesskey",
    "access_key",
];

/// What is shown in the place of a credential.
pub(super) const HIDDEN: &str = "(hidden)";

/// Returns true if a name suggests a credential.
pub(super) fn is_secret(name: &str) -> bool {
    let name = name.to_ascii_lowercase().replace('-', "_");
    SECRETS.iter().any(|ending| name.ends_with(ending))
}

/// Hides the credentials in the query of a monitored address. A link that is meant for readers may need its own.
pub(super) fn hide_query_secrets(address: &str) -> String {
    let Some((path, query)) = address.split_once('?') else { return address.into() };
    if address.contains(char::is_whitespace) {
        return address.into();
    }
    let mut shown = format!("{path}?");
    for pair in query.split('&') {
        match pair.split_once('=') {
            Some((name, _)) if name == "key" || is_secret(name) => shown.extend([name, "=", HIDDEN, "&"]),
            _ => shown.extend([pair, "&"]),
        }
    }
    shown.pop();
    shown
}

/// Removes `user:password@` from URLs of any scheme, which templates and error messages copy into prose.
pub(super) fn without_logins(text: &str) -> String {
    let mut parts = text.split("://");
    let mut kept = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let url = part.split(|c: char| c.is_whitespace() || "\"<>`".contains(c)).next().unwrap_or_default();
        kept.extend(["://", &part[host_start(url).unwrap_or(0)..]]);
    }
    kept
}

/// Returns where the host begins, if a URL without its scheme has a password.
///
/// This accepts more than RFC 3986, section 3.2.1, because a password that was not encoded often causes the very error
/// that quotes it.
fn host_start(url: &str) -> Option<usize> {
    let authority_end = |from: usize| url[from..].find(['/', '?', '#']).map_or(url.len(), |length| from + length);
    let authority = &url[..authority_end(0)];
    if url.starts_with('[') {
        return None;
    }
    let (user, password) = authority.split_once(':')?;
    // What can be no port is a password, and goes on beyond a slash.
    let port = password.split(is_separator).next().unwrap_or_default();
    let is_drive = user.len() == 1 && port.is_empty();
    let may_be_port = is_drive || !port.is_empty() && port.chars().all(|c| c.is_ascii_digit());
    let signs = || url.match_indices('@').map(|(at, _)| at).filter(|at| *at > user.len());
    let mut end = authority.len();
    let mut beyond = signs().filter(|at| *at > authority.len() && !may_be_port);
    if let Some(at) = beyond.next().filter(|at| !is_in_path_or_query(&url[..*at])) {
        // In `app:P@ss#word@db/shop`, what looks like the host `ss` is still a part of the password.
        let is_cut_short = |(_, host): (_, &str)| {
            !host.contains(['.', ':']) && !url[..at].ends_with('/') && has_port_or_path(&url[at + 1..])
        };
        if password.rsplit_once('@').is_none_or(is_cut_short) {
            end = authority_end(at);
        }
    }
    // An image's digest follows its tag as a host follows a password.
    let mut signs = signs().rev().filter(|at| *at < end && !url[*at..].starts_with("@sha256:"));
    signs.find(|at| has_port_or_path(&url[at + 1..]) || !runs_into_prose(&url[..*at])).map(|at| at + 1)
}

/// Returns true if the `@` that follows is like those in `api:None/users?mail=ann@example.org` and `api:None/v1/@me`.
fn is_in_path_or_query(before: &str) -> bool {
    let is_in_query = before.split_once('?').is_some_and(|(path, query)| path.contains('/') && query.contains('='));
    is_in_query || before.strip_suffix('/').is_some_and(|path| path.contains('/'))
}

/// Returns true if the URL has ended before the `@` that follows, as in `db,@bob` or `db:80,ops@example.org`.
fn runs_into_prose(before: &str) -> bool {
    let part = before.rsplit('@').next().unwrap_or_default();
    let Some((address, _)) = part.split_once(is_separator) else { return false };
    match address.split_once(':') {
        Some((host, port)) => !host.is_empty() && port.parse::<u16>().is_ok(),
        None => part.split_once(':').map_or(part.ends_with(is_separator), |(_, password)| password.is_empty()),
    }
}

fn has_port_or_path(address: &str) -> bool {
    let rest = address.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || "-._".contains(c));
    rest.starts_with(['/', '['])
        || rest.strip_prefix(':').is_some_and(|port| port.starts_with(|c: char| c.is_ascii_digit()))
}

/// Returns true for the characters that may either follow a URL in prose or be part of its password.
fn is_separator(c: char) -> bool {
    !c.is_ascii() || ",;'()[]{}|\\".contains(c)
}
