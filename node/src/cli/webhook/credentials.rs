//! Keeps the credentials that senders include by accident out of the history.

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
    let Some((path, query)) = address.split_once('?').filter(|_| !address.contains(char::is_whitespace)) else {
        return address.into();
    };
    let hide = |pair: &str| match pair.split_once('=') {
        Some((name, _)) if name == "key" || is_secret(name) => format!("{name}={HIDDEN}"),
        _ => pair.to_owned(),
    };
    format!("{path}?{}", query.split('&').map(hide).collect::<Vec<_>>().join("&"))
}

/// Removes `user:password@` from URLs of any scheme, which templates and error messages copy into prose.
pub(super) fn without_logins(text: &str) -> String {
    let ends_authority = |c: char| !c.is_ascii_alphanumeric() && !"-._~%!$&*+=^:@".contains(c);
    let mut parts = text.split("://");
    let mut kept = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let authority = part.split(ends_authority).next().unwrap_or_default();
        let host = authority.rfind('@').filter(|at| authority[..*at].contains(':')).map_or(0, |at| at + 1);
        kept.extend(["://", &part[host..]]);
    }
    kept
}
