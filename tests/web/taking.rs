//! Somebody takes a Kubernetes alert on a phone, and can read what they took.

#![cfg(test)]

use mesh_tests::browser::Browser;
use mesh_tests::http::Hook;
use serde_json::json;

use crate::browsing::{PHONE, holds, open};
use crate::gists::{alert, post};
use crate::mesh;
use crate::rooms::{create, must, until_all};

const SHORT_FORM: &str = "critical VolumeFull (instance=db1): It is almost full.";

#[test]
fn the_answers_and_quotes_about_an_alert_have_its_short_form_and_fit_a_phone() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = open(alice, PHONE) else { return };
    let hook = Hook::create(alice, "prom");
    post(alice, &hook, "mention=alice", &[alert("firing", "critical", "orders")]);
    until_all(&phone, "#log .offer", "textContent", &["Take"]);
    let message = alice.ask(json!({"do": "alerts"}))["alerts"][0]["message"].clone();
    must(alice, json!({"do": "say", "text": "looking", "reply_to": message}));
    phone.shows(&format!("[FIRING] {SHORT_FORM}"));

    answers(&phone, "/ack", &format!("you have taken: {SHORT_FORM}"));
    // A table would wrap into a jumble at this width.
    answers(&phone, "/alerts", &format!("{SHORT_FORM}\nTaken by alice · 1 min · #main · prom · calls @alice · id "));
    post(alice, &hook, "", &[alert("resolved", "critical", "orders")]);
    answers(&phone, "/ack", &format!("your alert has ended: {SHORT_FORM}"));
    assert_eq!(phone.run("return document.body.innerText.includes('kubelet')"), false);
}

#[test]
fn the_word_ack_is_sent_with_a_notice_in_any_room() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    create(alice, &["db"]);
    let Some(phone) = open(alice, PHONE) else { return };
    post(alice, &Hook::create(alice, "prom"), "", &[alert("firing", "critical", "orders")]);
    answers(&phone, "ack", "took nothing: to take an alert, type /ack");
    alice.hears("ack");

    phone.types("#text", "/room db\n");
    phone.until("!document.querySelector('#log .answer')");
    answers(&phone, "Ack", "took nothing: to take an alert, type /ack");
    alice.hears("[#db] Ack");
    assert_eq!(alice.ask(json!({"do": "alerts"}))["alerts"][0]["state"], "open");
}

#[test]
fn a_retraction_takes_an_alert_out_of_the_answers_on_the_screen() {
    let mesh = mesh(&["alice"]);
    let alice = mesh.peer("alice");
    let Some(phone) = open(alice, PHONE) else { return };
    Hook::create(alice, "cron").post(alice, "[FIRING] mysqldump -phunter2");
    let message = alice.ask(json!({"do": "alerts"}))["alerts"][0]["message"].clone();
    answers(&phone, "/calc 6*7*1000", "42000");
    answers(&phone, "/ack", "you have taken: mysqldump -phunter2");
    must(alice, json!({"do": "retract", "message": message}));
    phone.until("!document.querySelector('#log .hook')");
    assert!(!holds(&phone, "hunter2"));
    phone.shows("42000");
}

/// Types a line, waits for its answer, and checks that no answer or quote is cut off at its side.
fn answers(phone: &Browser, line: &str, text: &str) {
    phone.types("#text", &format!("{line}\n"));
    let last_answer = "[...document.querySelectorAll('#log .answer')].at(-1)";
    phone.until(&format!("{last_answer}?.textContent.includes({})", json!(text)));
    let cut_off = "return [...document.querySelectorAll('#log :is(.answer pre, .quote)')]
        .filter(element => element.scrollWidth > element.clientWidth).map(element => element.textContent)";
    assert_eq!(phone.run(cut_off), json!([]));
}
