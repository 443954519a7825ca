//! The three files of the page, which are part of the program.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

/// A file of the page.
#[derive(Clone, Copy, Debug)]
pub(super) struct File {
    pub(super) path: &'static str,
    pub(super) kind: &'static str,
    pub(super) text: &'static str,
}

/// The code of the page, which is one module.
const CODE: &str = concat!(
    include_str!("page/member.js"),
    include_str!("page/words.js"),
    include_str!("page/log.js"),
    include_str!("page/picture.js"),
    include_str!("page/group.js"),
    include_str!("page/main.js"),
);

static FILES: [File; 3] = [
    File { path: "/", kind: "text/html; charset=utf-8", text: include_str!("page/index.html") },
    File { path: "/page.js", kind: "text/javascript; charset=utf-8", text: CODE },
    File { path: "/page.css", kind: "text/css; charset=utf-8", text: include_str!("page/page.css") },
];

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
    fn the_page_is_small_and_loads_nothing_from_elsewhere() {
        assert!(FILES.iter().map(|file| file.text.len()).sum::<usize>() < 60_000);
        for file in FILES {
            assert!(!file.text.contains("http://") && !file.text.contains("https://"), "{}", file.path);
        }
    }

    #[test]
    fn nothing_that_others_wrote_can_become_markup_or_code() {
        for dangerous in ["innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval(", "srcdoc"] {
            assert!(!find("/page.js").unwrap().text.contains(dangerous), "{dangerous}");
        }
    }
}
