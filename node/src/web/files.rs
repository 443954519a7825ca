//! The HTML, styles and scripts of the chat's web page, which are compiled into the program from `node/page/`.
//!
//! So a member needs no files beside its binary, and loads nothing from another host. The scripts are served as the
//! modules in which they are written, and a new one must be added to the list here, which a test checks.
//!
//! The styles and two small scripts are put into the HTML itself. [`POLICY`] allows exactly those by their hashes, so
//! that no other inline code runs, even if a message should ever get into the page as markup.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::LazyLock;

use history::sha256;

use super::base64;

/// A file of the page.
#[derive(Clone, Copy, Debug)]
pub(super) struct File {
    pub(super) path: &'static str,
    pub(super) kind: &'static str,
    pub(super) text: &'static str,
}

/// The path of the worker that looks for other members.
pub(super) const PROBE: &str = "/probe.js";

/// The script that must run even if nothing else loads.
const RECOVERY: &str = include_str!("../../page/recovery.js");

/// The script that must run before the first key is pressed.
const EARLY_KEYS: &str = include_str!("../../page/earlykeys.js");

/// A browser drops keys until it has painted the page, and paints nothing while a style sheet loads. So the styles are in
/// the page itself.
const STYLES: &str = concat!(
    include_str!("../../page/page.css"),
    include_str!("../../page/messages.css"),
    include_str!("../../page/narrow.css")
);

static INDEX: LazyLock<String> = LazyLock::new(|| {
    include_str!("../../page/index.html")
        .replace("/* recovery.js */", RECOVERY)
        .replace("/* earlykeys.js */", EARLY_KEYS)
        .replace("/* page.css, messages.css and narrow.css */", STYLES)
});

/// The content security policy. A browser takes code and styles from this member alone, and shows the page in no other.
pub(super) static POLICY: LazyLock<String> = LazyLock::new(|| {
    let [styles, recovery, early_keys] =
        [STYLES, RECOVERY, EARLY_KEYS].map(|text| base64::encode(&sha256(&[text.as_bytes()])));
    format!(
        "default-src 'none'; script-src 'self'; connect-src 'self'; img-src blob: data:; frame-ancestors 'none'; \
         base-uri 'none'; form-action 'none'; style-src 'sha256-{styles}'; \
         script-src-elem 'self' 'sha256-{recovery}' 'sha256-{early_keys}'"
    )
});

macro_rules! files {
    ($($module:literal)*) => {
        vec![
            File { path: "/", kind: "text/html; charset=utf-8", text: &INDEX },
            $(File {
                path: concat!("/", $module, ".js"),
                kind: "text/javascript; charset=utf-8",
                text: include_str!(concat!("../../page/", $module, ".js")),
            }),*
        ]
    };
}

static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    files!(
        "account" "alertlist" "alertreply" "alerts" "api" "attachment" "attention" "board" "caller" "calls" "cards"
        "clock" "complete" "compose" "connection" "conversations" "credentials" "dom" "drafts" "drawer" "emphasis"
        "events" "files" "forms" "gist" "group" "guess" "held" "history" "hits" "identity" "leaving" "lines" "links"
        "log" "lost" "markup" "message" "move" "navigation" "notifications" "notifier" "outbox" "page" "people"
        "permalink" "photo" "picker" "picture" "presence" "private" "probe" "proposals" "quorum" "reactions" "reading"
        "receipts" "recipients" "refusal" "removal" "roomlist" "roommenu" "rooms" "roster" "safekeeping" "search"
        "session" "signin" "signout" "sound" "start" "stash" "storage" "structure" "syntax" "taking" "text" "ticker"
        "timeline" "tokens" "toolbar" "topic" "unread" "unsent" "whispers"
    )
});

/// Returns the file at a path.
pub(super) fn find(path: &str) -> Option<File> {
    FILES.iter().find(|file| file.path == path).copied()
}

impl File {
    /// Returns the tag by which a browser knows that its copy is the same.
    pub(super) fn tag(&self) -> String {
        let mut hasher = DefaultHasher::new();
        self.text.hash(&mut hasher);
        format!("\"{:016x}\"", hasher.finish())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_module_that_the_page_imports_is_served() {
        let imports = FILES.iter().flat_map(|file| file.text.split(" from '.").skip(1));
        let paths: Vec<_> = imports.filter_map(|rest| rest.split('\'').next()).collect();
        assert!(paths.len() > 20 && paths.iter().all(|path| find(path).is_some()), "{paths:?}");
    }

    #[test]
    fn the_page_loads_nothing_from_elsewhere() {
        for file in FILES.iter() {
            assert!(!file.text.contains("http://") && !file.text.contains("https://"), "{}", file.path);
        }
    }

    #[test]
    fn nothing_that_others_wrote_can_become_markup_or_code() {
        for dangerous in ["innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "srcdoc"] {
            assert!(FILES.iter().all(|file| !file.text.contains(dangerous)), "{dangerous}");
        }
    }
}
