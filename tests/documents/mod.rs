//! The documents: their links lead somewhere, and the limits that they state are those of the code.

mod limits;
mod options;

use std::fs;
use std::path::{Path, PathBuf};

use mesh_tests::program;

#[test]
fn every_relative_link_leads_to_a_file_and_a_heading_that_exist() {
    let (mut faults, mut followed) = (Vec::new(), 0);
    for document in documents() {
        let folder = document.path.parent().expect("a document lies in a folder");
        for line in document.lines().filter(|line| !line.is_code) {
            for link in links(line.text).into_iter().filter(|link| !link.contains("://")) {
                followed += 1;
                let (file, anchor) = link.split_once('#').unwrap_or((&link, ""));
                let target = if file.is_empty() { document.path.clone() } else { folder.join(file) };
                let place = document.place(&line);
                if !target.exists() {
                    faults.push(format!("{place}: `{link}` leads to no file: correct the path, or add the file"));
                } else if !anchor.is_empty() && !Document::read(target).anchors().any(|known| known == anchor) {
                    faults.push(format!("{place}: `{link}` leads to no heading: name one that the document has"));
                }
            }
        }
    }
    assert_none(&faults);
    assert!(followed > 50, "only {followed} links were found: look at how this test finds them");
}

#[test]
fn the_guides_use_the_very_script_that_is_tested_with_ntfy() {
    const SCRIPT: &str = "examples/ntfy/page.sh";
    let [paging, on_call, script] = ["docs/guide/paging.md", "docs/guide/on-call.md", SCRIPT]
        .map(|path| Document::read(program::root().join(path)).text);
    assert!(paging.lines().flat_map(links).any(|link| link == format!("../../{SCRIPT}")), "link paging.md to {SCRIPT}");
    assert!(on_call.contains(&format!("install /usr/share/doc/folkmoot/{SCRIPT} ")), "on-call.md installs {SCRIPT}");

    let purpose = script.lines().nth(1).expect("the script begins with a comment");
    for document in documents() {
        assert!(
            !document.text.contains(purpose),
            "{}: link to {SCRIPT} instead of copying it",
            document.path.display()
        );
    }
}

/// Returns the targets of the links in a line of Markdown, code aside.
fn links(line: &str) -> Vec<String> {
    let text: String = line.split('`').step_by(2).collect();
    text.split("](").skip(1).filter_map(|rest| rest.split(')').next()).map(str::to_owned).collect()
}

fn assert_none(faults: &[String]) {
    assert!(faults.is_empty(), "\n{}\n", faults.join("\n"));
}

struct Document {
    path: PathBuf,
    text: String,
}

struct Line<'a> {
    number: usize,
    text: &'a str,
    /// True between two fences.
    is_code: bool,
}

impl Document {
    fn read(path: PathBuf) -> Self {
        let text =
            fs::read_to_string(&path).unwrap_or_else(|error| panic!("{} cannot be read: {error}", path.display()));
        Self { path, text }
    }

    fn lines(&self) -> impl Iterator<Item = Line<'_>> {
        let mut is_code = false;
        (1..).zip(self.text.lines()).map(move |(number, text)| {
            let is_fence = text.trim_start().starts_with("```");
            is_code ^= is_fence;
            Line { number, text, is_code: is_code || is_fence }
        })
    }

    /// Returns the anchors of the headings: in lower case, without punctuation, and with hyphens for spaces.
    fn anchors(&self) -> impl Iterator<Item = String> {
        let headings = self.lines().filter(|line| !line.is_code && line.text.starts_with('#'));
        headings.map(|line| {
            let heading = line.text.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
            heading.chars().filter(|letter| letter.is_alphanumeric() || "-_".contains(*letter)).collect()
        })
    }

    fn place(&self, line: &Line<'_>) -> String {
        let path = self.path.strip_prefix(program::root()).unwrap_or(&self.path);
        format!("{}, line {}", path.display(), line.number)
    }
}

/// Returns all Markdown files of the working tree.
fn documents() -> Vec<Document> {
    let mut paths = Vec::new();
    find(program::root(), &mut paths);
    paths.sort();
    assert!(paths.len() > 10, "only {} documents were found: look at how this test finds them", paths.len());
    paths.into_iter().map(Document::read).collect()
}

fn find(folder: &Path, found: &mut Vec<PathBuf>) {
    let entries = fs::read_dir(folder).expect("a folder of the working tree can be read");
    for path in entries.map(|entry| entry.expect("an entry of a folder can be read").path()) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if path.is_dir() && name != "target" && !name.starts_with('.') {
            find(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "md") {
            found.push(path);
        }
    }
}
