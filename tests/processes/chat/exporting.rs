//! The history as a document.

use mesh_tests::places::place_of;
use serde_json::{Value, json};

use super::Crew;

#[test]
fn an_export_has_every_message_once_and_in_order_between_its_bounds() {
    let crew = Crew::of(&["alice"]);
    let alice = crew.mesh.peer("alice");
    // Together these are longer than a page of the history.
    let texts: Vec<_> = (0..60).map(|number| format!("{number} {}", "x".repeat(50_000))).collect();
    texts.iter().for_each(|text| _ = place_of(alice, &alice.say(text)));
    let export = |bounds: &[&str]| -> Vec<Value> {
        let output = crew.output("alice", &[&["export", "--format", "jsonl"], bounds].concat());
        output.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    };
    let all = export(&[]);
    assert!(all.iter().map(|entry| &entry["text"]).eq(&texts));
    let at = |entry: &Value| entry["sent_at"].as_str().unwrap().to_owned();
    let (since, until) = (at(&all[10]), at(&all[40]));
    let within: Vec<_> = all.iter().filter(|entry| (&since..&until).contains(&&at(entry))).cloned().collect();
    assert!(export(&["--since", &since, "--until", &until]) == within);
    assert_eq!(crew.run("alice", &["export", "--since", "teatime"]).code, 2);
}

#[test]
fn markup_in_names_and_texts_stays_text() {
    let crew = Crew::of(&["alice"]);
    let alice = crew.mesh.peer("alice");
    assert!(alice.ask(json!({"do": "nick", "name": "<svg/onload=a()>"})).is("reply"));
    place_of(alice, &alice.say("<script>a()</script> ![x](javascript:a())\n# title\n\u{1b}[2J"));
    for format in ["html", "markdown"] {
        let export = crew.output("alice", &["export", "--format", format]).replace("\\<", "");
        assert!(export.contains("script") && export.contains("onload"), "{export}");
        assert!(!["<script", "<svg", "\u{1b}"].iter().any(|markup| export.contains(markup)), "{export}");
        assert!(format == "html" || !(export.contains("![x](") || export.contains("\n# title")), "{export}");
    }
}
