//! The history as a document.

use std::fs;

use mesh_tests::Cluster;
use mesh_tests::places::place_of;
use serde_json::{Value, json};

#[test]
fn an_export_has_every_message_once_and_in_order_between_its_bounds() {
    let mesh = Cluster::durable(&["alice"]);
    let alice = mesh.peer("alice");
    // Together these are longer than a page of the history.
    let texts: Vec<_> = (0..60).map(|number| format!("{number} {}", "x".repeat(50_000))).collect();
    texts.iter().for_each(|text| _ = place_of(alice, &alice.say(text)));
    let export = |bounds: &[&str]| -> Vec<Value> {
        let output = mesh.output("alice", &[&["export", "--format", "jsonl"], bounds].concat());
        output.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    };
    let all = export(&[]);
    assert!(all.iter().map(|entry| &entry["text"]).eq(&texts));
    let at = |entry: &Value| entry["sent_at"].as_str().unwrap().to_owned();
    let (since, until) = (at(&all[10]), at(&all[40]));
    let within: Vec<_> = all.iter().filter(|entry| (&since..&until).contains(&&at(entry))).cloned().collect();
    assert!(export(&["--since", &since, "--until", &until]) == within);
    assert_eq!(mesh.run("alice", &["export", "--since", "teatime"]).code, 2);
}

#[test]
fn markup_in_names_and_texts_stays_text() {
    let mesh = Cluster::durable(&["alice"]);
    let alice = mesh.peer("alice");
    assert!(alice.ask(json!({"do": "nick", "name": "<svg/onload=a()>"})).is("reply"));
    place_of(alice, &alice.say("<script>a()</script> ![x](javascript:a())\n# title\n\u{1b}[2J"));
    for format in ["html", "markdown"] {
        let export = mesh.output("alice", &["export", "--format", format]).replace("\\<", "");
        assert!(export.contains("script") && export.contains("onload"), "{export}");
        assert!(!["<script", "<svg", "\u{1b}"].iter().any(|markup| export.contains(markup)), "{export}");
        assert!(format == "html" || !(export.contains("![x](") || export.contains("\n# title")), "{export}");
    }
}

#[test]
fn an_export_keeps_code_and_links_to_its_copies_of_the_files() {
    let mesh = Cluster::durable(&["alice"]);
    let alice = mesh.peer("alice");
    // The two files have one name.
    for content in ["first", "second"] {
        fs::write(mesh.path("notes.txt"), content).unwrap();
        assert!(alice.ask(json!({"do": "send", "path": mesh.path("notes.txt")})).is("reply"));
    }
    place_of(alice, &alice.say("run `ls *`:\n```\nrm -r <dir>\n```"));
    for (format, code, (before, after)) in [
        ("html", ["<code>ls *</code>", "<pre><code>rm -r &lt;dir&gt;</code></pre>"], ("href=\"", '"')),
        ("markdown", ["`ls *`", "> ```\n> rm -r <dir>\n> ```"], ("](", ')')),
    ] {
        let export = mesh.output("alice", &["export", "--format", format, "--files", format]);
        assert!(code.iter().all(|code| export.contains(code)), "{export}");
        let links = export.split(before).skip(1).filter_map(|rest| rest.split(after).next());
        let copies: Vec<_> = links.map(|link| fs::read_to_string(mesh.path(link)).unwrap()).collect();
        assert_eq!(copies, ["first", "second"], "{export}");
    }
}
