use serde_json::json;

use super::*;

fn shown(body: impl ToString) -> String {
    render(Hints::default(), body.to_string().as_bytes(), true).unwrap().text
}

fn alert(status: &str, host: &str) -> Value {
    json!({
        "status": status,
        "labels": { "alertname": "DiskFull", "instance": host },
        "annotations": { "summary": format!("{host} is 97% full"), "runbook_url": "https://wiki.example/disk" },
        "generatorURL": "http://prom:9090/graph?g0.expr=up",
    })
}

#[test]
fn an_ok_is_spelled_out_only_where_harmless_marks_would_keep_it_from_resolving() {
    let rendered = |text: &str| render(Hints::default(), text.as_bytes(), false).unwrap().text;
    for (text, wanted) in [
        ("[OK] A\n[INFO] b\n[OK] step", "[RESOLVED] A\n[INFO] b\n[OK] step"),
        ("[prod] [ok] A\n[2026-01-01] [DEBUG] b", "[prod] [RESOLVED] A\n[2026-01-01] [DEBUG] b"),
        ("```\n[OK] A\n[INFO] b\n```", "```\n[RESOLVED] A\n[INFO] b\n```"),
    ] {
        assert_eq!(rendered(text), wanted);
    }
    for unchanged in [
        "[OK] A\nb",
        "[OK] A\n[INFO] b\n[FAILED] c",
        "[OK] A\n[INFO] [ERROR] b",
        "[OK] A\n[WARN] b",
        "[OK] A\n[INFO] b\n```\n[FIRING] A\n```",
        "backup failed\n[OK] mount\n[INFO] b",
    ] {
        assert_eq!(rendered(unchanged), unchanged);
    }
}

#[test]
fn each_alert_of_a_group_has_its_own_status_and_links() {
    let group =
        json!({ "status": "firing", "alerts": [alert("resolved", "db1"), alert("firing", "db2")], "groupKey": "k" });
    let about = "is 97% full\nrunbook_url: https://wiki.example/disk\nSource: http://prom:9090/graph?g0.expr=up";
    let wanted = format!(
        "**1 firing, 1 resolved**\n**[FIRING] DiskFull** (instance=db2)\ndb2 {about}\n\
         **[RESOLVED] DiskFull** (instance=db1)\ndb1 {about}"
    );
    let rendered = render(Hints::default(), group.to_string().as_bytes(), true).unwrap();
    assert_eq!((rendered.text, &*rendered.series), (wanted, "k"));
}

#[test]
fn a_storm_loses_its_details_before_any_alert_and_says_so() {
    let storm = |count| {
        let mut alerts: Vec<_> = (0..count).map(|number| alert("firing", &format!("db{number}"))).collect();
        alerts[count - 1]["annotations"]["note"] = json!("<!channel>");
        shown(json!({ "alerts": alerts }))
    };
    let (large, huge) = (storm(500), storm(5000));
    assert!(large.contains("Shortened to") && large.ends_with("db499 is 97% full") && large.contains("alert. @all\n"));
    assert!(
        huge.starts_with("**5000 firing")
            && huge.ends_with("more bytes are not shown")
            && huge.contains("alert. @all\n")
    );
}

#[test]
fn a_long_text_is_cut_outside_code_and_still_calls() {
    let text = shown(format!("```\n{}```\n@bob, al@example.org `@ann` <!here>", "é\n".repeat(40_000)));
    assert!(text.contains("\n```\n… shortened") && text.ends_with("shown @here @bob,"), "{:?}", text.lines().last());
    assert_eq!(folkmoot::text::check(&text), Ok(()));
}

#[test]
fn a_slack_attachment_needs_no_text_and_names_its_series() {
    let body = |title: &str| json!({ "attachments": [{ "title": title, "title_link": "http://am:9093/#/alerts", "fallback": title }] });
    assert_eq!(shown(body("[FIRING:2] DiskFull (db)")), "**[FIRING:2] DiskFull (db)**\nhttp://am:9093/#/alerts");
    let series = |fallback: String| slack::series(&json!({ "attachments": [{ "fallback": fallback }] }));
    let default = |title| series(format!("{title} | http://am:9093/#/alerts?receiver=crew"));
    assert_eq!(["[FIRING:2] DiskFull (db)", "[RESOLVED] DiskFull (db db1)"].map(default), ["DiskFull"; 2]);
    assert_eq!([default("[OK] DiskFull"), series("[FIRING:1] DiskFull - 1 host".into())], [""; 2]);
    assert_eq!(
        shown(json!({ "attachments": [{ "fallback": "down", "title": null, "fields": 7 }] })),
        "down\nfields: 7"
    );
}

#[test]
fn slack_blocks_are_read_to_their_depth() {
    let section = json!({ "type": "section", "fields": [{ "type": "mrkdwn", "text": "*State*\ndown" }] });
    let button = json!({ "type": "button", "text": { "text": "Visit" }, "url": "https://kuma.example/4" });
    let header = json!({ "type": "header", "text": { "text": "Shop" } });
    let body = json!({ "text": "Shop", "attachments": [{ "blocks": [header, section, { "elements": [button] }] }] });
    assert_eq!(shown(body), "Shop\n**State**\ndown\nVisit: https://kuma.example/4");
}

#[test]
fn mrkdwn_shows_where_links_lead_and_keeps_what_is_no_markup() {
    for (source, wanted) in [
        ("<!channel> <!here|here> <@U1|ann>", "@all @here @ann"),
        ("<https://ci.example/?a=1&amp;b=2|build 7>", "build 7 (https://ci.example/?a=1&b=2)"),
        ("<https://good.example@evil.example/|ok>", "ok (https://evil.example/)"),
        ("<javascript:alert(1)|x> <b>x</b>", "<javascript:alert(1)|x> <b>x</b>"),
        ("free < 3% and load > 8 &amp;lt;", "free < 3% and load > 8 &lt;"),
        ("&lt;!channel&gt;", "&lt;!channel>"),
        ("*Disk:* full", "**Disk:** full"),
        ("2*3*4, */5 * * *\n**Firing**\n```\n*a*\n```", "2*3*4, */5 * * *\n**Firing**\n```\n*a*\n```"),
    ] {
        assert_eq!(shown(json!({ "text": source })), wanted);
    }
}

#[test]
fn uptime_kuma_shows_its_address_and_no_password() {
    let monitor =
        json!({ "id": 4, "name": "Shop", "url": "https://al:hunter2@shop.example/", "basic_auth_pass": "hunter2" });
    let down = json!({ "msg": "[Shop] [Down] refused", "monitor": monitor, "heartbeat": { "status": 0 } });
    assert_eq!(shown(down), "[FIRING] [Shop] [Down] refused\nhttps://shop.example/");
    assert_eq!(shown(json!({ "msg": "Testing", "monitor": null, "heartbeat": null })), "Testing");
}

#[test]
fn grafanas_own_words_are_kept_unless_they_repeat_the_alerts() {
    let body = |title, message| json!({ "title": title, "message": message, "status": "firing", "alerts": [{ "labels": { "alertname": "Up" } }] });
    assert_eq!(shown(body("[FIRING:1] Up", "**Firing**\n\nLabels:")), "**[FIRING] Up**");
    assert_eq!(shown(body("Shop", "call Ann")), "**Shop**\ncall Ann\n**[FIRING] Up**");
    let legacy = json!({ "title": "[Alerting] Queue", "evalMatches": [{ "metric": "mail", "value": 5120 }] });
    assert_eq!(shown(legacy), "**[Alerting] Queue**\nmail: 5120");
}

#[test]
fn every_envelope_has_the_same_content() {
    let json = r#"{"text":"a+b & c"}"#;
    let multipart = format!("--1\r\nContent-Disposition: form-data; name=\"data\"\r\n\r\n{json}\r\n--1--\r\n");
    for body in [json, &format!("payload={json}"), "payload=%7B%22text%22%3A%22a%2Bb+%26+c%22%7D", &multipart] {
        let rendered = render(Hints::default(), body.as_bytes(), false).unwrap();
        assert_eq!((&*rendered.text, &*rendered.content), ("a+b & c", json), "{body}");
    }
}

#[test]
fn what_has_no_known_format_is_shown_as_it_is() {
    assert_eq!(shown("[backup] a=1&b=2 is 100% + done\n"), "[backup] a=1&b=2 is 100% + done");
    assert_eq!(shown("{\"text\":\"one\ntwo\"}"), "one\ntwo");
    assert_eq!(shown(r#"{"text":"\ud83d\ude00 \\ud83d, cut \ud83d"}"#), "😀 \\ud83d, cut \u{fffd}");
    assert_eq!([shown("text=a+b%21&channel=ops"), shown("text=a+b is wrong")], ["a b!", "text=a+b is wrong"]);
    assert_eq!(shown(json!({ "job": 7 })), "job: 7");
    assert_eq!(render(Hints::default(), b"{oops \xff", false).unwrap().text, "{oops ÿ");
}

#[test]
fn the_encodings_of_windows_are_read() {
    let read = |body: &[u8]| render(Hints::default(), body, true).unwrap().text;
    assert_eq!(read(b"@J\xf6rg \x96 5 \x80 \x9f"), "@Jörg – 5 € Ÿ");
    for body in ["\u{feff}@Jörg 😀\r\n", "\u{feff}{\"text\":\"@Jörg 😀\"}"] {
        for bytes in [u16::to_le_bytes, u16::to_be_bytes] {
            assert_eq!(read(&body.encode_utf16().flat_map(bytes).collect::<Vec<u8>>()), "@Jörg 😀");
        }
    }
    assert_eq!(read(b"@J\xc3\xb6rg, cut \xc3"), "@Jörg, cut \u{fffd}");
}

#[test]
fn terminal_colours_hide_neither_a_call_nor_a_word() {
    let coloured = "\x1b[1;31m@all\x1b[0m \x1b[KERROR\x1b(B\x1b[m [1m]";
    assert_eq!([shown(coloured), shown(json!({ "text": coloured }))], ["@all ERROR [1m]"; 2]);
    assert_eq!(shown("a\x1b[é\x1b"), "a\x1b[é\x1b");
    assert_eq!(render(Hints::default(), b"\x1b[0m", false), Err(Unreadable::Empty));
}

#[test]
fn content_in_unusual_places_is_kept() {
    let fields = json!([{ "title": "who", "value": ["@bob"] }]);
    for (body, wanted) in [
        (json!({ "text": "down", "pretext": "db1", "fields": fields }), "down\ndb1\n**who**: @bob"),
        (json!({ "text": "down", "attachments": { "text": "db1" } }), "down\ndb1"),
        (json!({ "title": "Down", "body": "db1", "description": "@bob" }), "**Down**\ndb1\n@bob"),
        (json!({ "body": "down", "host": "db1" }), "down\nhost: db1"),
    ] {
        assert_eq!(shown(body), wanted);
    }
}

#[test]
fn a_link_has_no_character_that_would_end_it() {
    let body = json!({ "ruleUrl": "http://[::1]/?expr=\"1 < up > 5\"" });
    assert_eq!(shown(body), "Rule: http://[::1]/?expr=%221%20%3C%20up%20%3E%205%22");
}

fn sample(name: &str) -> Value {
    let path = format!("{}/../fuzz/corpus/webhook/{name}.json", env!("CARGO_MANIFEST_DIR"));
    serde_json::from_slice(&std::fs::read(path).unwrap()).unwrap()
}

/// Returns the JSON pointers of all objects, except a style and Uptime Kuma's own records.
fn objects(value: &Value, path: &str) -> Vec<String> {
    match value {
        Value::Array(items) => {
            items.iter().enumerate().flat_map(|(at, item)| objects(item, &format!("{path}/{at}"))).collect()
        }
        Value::Object(fields) => fields
            .iter()
            .filter(|(name, _)| !["style", "monitor", "heartbeat"].contains(&name.as_str()))
            .flat_map(|(name, field)| objects(field, &format!("{path}/{name}")))
            .chain([path.to_owned()])
            .collect(),
        _ => Vec::new(),
    }
}

#[test]
fn text_of_any_shape_anywhere_in_any_format_is_shown_and_calls() {
    let names = "note text title message summary fallback url fields blocks elements attachments alerts labels monitor heartbeat";
    let call = "ask @zoe now";
    let shapes = [json!(call), json!([call]), json!({ "text": call }), json!([{ "note": { "deep": call } }])];
    for original in
        ["grafana-unified", "grafana-legacy", "alertmanager-slack-templated", "slack-blocks", "kuma-down"].map(sample)
    {
        for path in objects(&original, "") {
            for name in names.split(' ') {
                for shape in &shapes {
                    let mut body = original.clone();
                    body.pointer_mut(&path).unwrap()[name] = shape.clone();
                    let text = shown(body);
                    assert!(
                        folkmoot::mention::calling_words(&text).contains("@zoe"),
                        "{path}/{name} = {shape}: {text}"
                    );
                }
            }
        }
    }
}

#[test]
fn default_bodies_show_no_bookkeeping() {
    for (name, lines) in [
        ("alertmanager-firing", 7),
        ("grafana-unified", 9),
        ("alertmanager-slack-default", 2),
        ("kuma-ping-old", 2),
        ("kuma-slack", 7),
        ("slack-blocks", 8),
    ] {
        let text = shown(sample(name));
        assert_eq!(text.lines().count(), lines, "{name}: {text}");
    }
}

#[test]
fn a_block_is_shown_although_an_earlier_one_has_its_words() {
    let texts = ["db10", "DOWN", "db2", "UP", "db1", "DOWN"];
    let blocks = texts.map(|text| json!({ "type": "section", "text": { "text": text } }));
    assert_eq!(shown(json!({ "blocks": blocks })), texts.join("\n"));
    let attachments = ["db1", "db2"].map(|host| json!({ "author_name": host, "footer": "prod" }));
    assert_eq!(shown(json!({ "attachments": attachments })), "db1\nprod\ndb2\nprod");
}

#[test]
fn additions_to_grafanas_templates_are_shown() {
    let mut body = sample("grafana-unified");
    let plain = shown(&body);
    body["title"] = json!("[FIRING:1] DiskFull @all");
    body["message"] = json!(format!("{}@bob call the DBA", body["message"].as_str().unwrap()));
    assert_eq!(shown(body), format!("**[FIRING:1] DiskFull @all**\n@bob call the DBA\n{plain}"));
}

#[test]
fn a_custom_body_is_not_mistaken_for_a_format() {
    for (body, wanted) in [
        (json!({ "monitor": "db1", "text": "down" }), "down\nmonitor: db1"),
        (
            json!({ "text": "clear", "alerts": [{ "name": "db1", "state": "ok" }] }),
            "clear\nalerts: (name: db1, state: ok)",
        ),
        (
            json!({ "message": "login", "username": "root", "apiToken": "hunter2" }),
            "login\napiToken: (hidden)\nusername: root",
        ),
    ] {
        assert_eq!(shown(body), wanted);
    }
}

#[test]
fn every_field_of_a_form_is_shown() {
    let part =
        |name: &str, value: &str| format!("--1\r\nContent-Disposition: form-data; name=\"{name}\"\r\n\r\n{value}\r\n");
    let multipart = format!("{}{}{}--1--\r\n", part("title", "db1"), part("message", "full"), part("x", "@all"));
    for body in [
        multipart.as_str(),
        "title=db1&message=full&x=%40all",
        "text=full&title=db1&x=@all",
        "title=db1&payload=%7B%22text%22:%22full%22%7D&x=@all",
    ] {
        assert_eq!(shown(body), "**db1**\nfull\nx: @all", "{body}");
    }
    assert_eq!(shown("text=a&text=b"), "a\nb");
    for body in ["text=R&D", "http://a.example/?a=1&text=b", "load=1+2"] {
        assert_eq!(shown(body), body);
    }
}

#[test]
fn code_that_was_cut_off_hides_no_later_call() {
    let mut alerts = [alert("firing", "db1"), alert("firing", "db2")];
    for alert in &mut alerts {
        alert["annotations"]["description"] = json!("```\ncut");
    }
    alerts[0]["annotations"]["who"] = json!("@all");
    assert!(folkmoot::mention::calling_words(&shown(json!({ "alerts": alerts }))).contains("@all"));
}

#[test]
fn slacks_labelled_calls_work_in_plain_text() {
    assert_eq!(shown("<!here|here> <!channel|@channel> <!everyone> <!x>"), "@here @all @all <!x>");
}

#[test]
fn uptime_kuma_shows_no_address_that_is_left_from_another_type() {
    for (kind, wanted) in
        [("http", "db\nhttp://shop.example"), ("ping", "db\nhost1"), ("port", "db\nhost1:5432"), ("docker", "db")]
    {
        let monitor = json!({ "id": 4, "type": kind, "url": "http://shop.example", "hostname": "host1", "port": 5432 });
        assert_eq!(
            shown(json!({ "msg": "db", "monitor": monitor, "heartbeat": { "status": 0 } })),
            format!("[FIRING] {wanted}")
        );
    }
}

#[test]
fn a_recovery_that_differs_only_in_colour_reads_differently() {
    for (colour, name) in [
        ("danger", "red"),
        ("#e01e5a", "red"),
        ("good", "green"),
        ("2EB886", "green"),
        ("#daa038", "yellow"),
        ("#439fe0", "blue"),
        ("#cccccc", "grey"),
        ("teal", "teal"),
    ] {
        let body = json!({ "attachments": [{ "text": "Disk", "color": colour }] });
        assert_eq!(shown(body), format!("Disk\ncolor: {name}"));
    }
    assert_eq!(
        shown(json!({ "embeds": [{ "color": 0x2e_cc71, "title": "Disk" }] })),
        "embeds: (color: green, title: Disk)"
    );
    assert_eq!(shown(json!({ "attachments": [{ "text": "[RESOLVED] Disk", "color": "good" }] })), "[RESOLVED] Disk");
}

#[test]
fn slacks_recipient_is_called_and_its_sender_is_named() {
    let text = shown(json!({ "channel": "@bob", "text": "down", "username": "db1" }));
    assert_eq!(text, "down\nchannel: @bob\nusername: db1");
    assert_eq!(shown(json!({ "channel": "#ops", "text": "down", "username": "Grafana" })), "down");
    assert_eq!(
        render(Hints::default(), br#"{"channel":"@bob","text":"","username":"db1"}"#, true),
        Err(Unreadable::Empty)
    );
}

#[test]
fn credentials_are_hidden_in_labels_urls_and_unencoded_forms() {
    let url = "https://db/?a=1&token=hunter2&b=2";
    let kuma = json!({ "monitor": { "id": 4, "interval": 60, "url": url } });
    assert_eq!(shown(kuma), "https://db/?a=1&token=(hidden)&b=2");
    let mut probe = alert("firing", "https://al:hunter2@db1");
    for (name, value) in [("password", "hunter2"), ("target", url), ("secret", "shop-tls")] {
        probe["labels"][name] = json!(value);
    }
    let text = shown(json!({ "alerts": [probe] }));
    assert!(!text.contains("hunter2") && text.contains("https://db1 is") && text.contains("shop-tls"), "{text}");
    let custom = json!({ "dsn": "postgres://al:hunter2@db", "privateKey": "hunter2", "secret_key": "hunter2" });
    assert_eq!(shown(custom), "dsn: postgres://db\nprivateKey: (hidden)\nsecret_key: (hidden)");
    assert_eq!(shown("token=hunter2&message=c++ is 100% full"), "c++ is 100% full\ntoken: (hidden)");
    for body in ["ssh://git@db:22/a:b@c", "tcp://db:5432,@bob", "msg=no answer from /?a=1&b=2"] {
        assert_eq!(shown(body), body);
    }
}

fn calls(text: &str, name: &str) -> bool {
    let id = folkmoot::PeerId::new(Default::default());
    let message = folkmoot::Message {
        id: format!("{id}:0").parse().unwrap(),
        from: "prom".parse().unwrap(),
        from_id: folkmoot::Person::HOOK.user_id(id, 0),
        text: text.into(),
        sent_at: Default::default(),
        earlier: false,
    };
    folkmoot::mention::Callee::new(id, name.parse().unwrap(), |_| false).is_mentioned(&message)
}

#[test]
fn a_slack_mention_calls_whatever_stands_beside_it() {
    let neighbours = "|x|-|_|__|_x|.x|/x|*|@ann|<@ann>|<#ops>|http://db:80|<http://db/>,|\x1b[0mx";
    for before in neighbours.split('|') {
        for after in neighbours.split('|') {
            let mut bodies = Vec::new();
            for tag in ["<@bob>", "<@U1|bob>", "<!here>", "<!channel|channel>", "<!subteam^S1|@bob>"] {
                let text = format!("{before}{tag}{after}");
                bodies.extend(["text", "message", "note"].map(|field| json!({ field: text })));
            }
            for tag in [json!({ "type": "user", "user_id": "bob" }), json!({ "type": "broadcast", "range": "here" })] {
                let elements = json!([{ "text": before }, tag, { "text": after }]);
                bodies.push(json!({ "blocks": [{ "type": "rich_text_section", "elements": elements }] }));
            }
            for body in bodies {
                assert!(calls(&shown(&body), "bob"), "{body}: {}", shown(&body));
            }
        }
    }
}

#[test]
fn tags_are_set_apart_only_where_they_would_run_together() {
    for (source, wanted) in [
        ("<@bob><@carol>", "@bob @carol"),
        ("<@carol|oncall> <@bob|bob>", "@carol (@oncall) @bob"),
        ("(<@bob>), _<@ann>_ *<!here>*: <@al>.", "(@bob), _@ann_ **@here**: @al."),
        ("@bob<http://a><http://b>,@ann", "@bob http://a http://b ,@ann"),
    ] {
        assert_eq!(shown(json!({ "text": source })), wanted);
    }
}

#[test]
fn a_password_is_hidden_whatever_its_punctuation() {
    for mark in "-._~%!$&'()*+,;=:@^[]{}|\\/?#é".chars() {
        for login in [format!("app:tulip{mark}walrus"), format!("o'brien:tulip{mark}"), format!(":a{mark}b{mark}c")] {
            for host in ["db", "db:5432/shop", "[::1]/shop", "db,@bob"] {
                assert_eq!(shown(format!("no ('pg://{login}@{host}')")), format!("no ('pg://{host}')"));
            }
        }
    }
    assert_eq!(shown("pg://app:1234,5@db/shop,pg://app:12;@db:1"), "pg://db/shop,pg://db:1");
    for password in ["P@ss#word", "P@ss/word", "#word", "/word", "(ab#word"] {
        assert_eq!(shown(format!("pg://app:{password}@db/shop")), "pg://db/shop");
    }
    for text in
        ["Get http://api:None/users?mail=ann@example.org", "http://api:None/v1/@me", "docker://alpine:3@sha256:ab"]
    {
        assert_eq!(shown(text), text);
    }
    for text in ["http://db:80,down,ops@example.org", "http://[::1]:80,@bob", "http://db:80，@bob", "file://C:/a@b"] {
        assert_eq!(shown(text), text);
    }
}

#[test]
fn an_alert_with_too_many_values_keeps_its_text_and_its_calls() {
    let results = r#"{"up":0},"#.repeat(150_000);
    let last = r#"{"owner":"<@U1|bob>","password":"!@hunter2","dsn":"pg://a:b,@hunter2@db"}"#;
    let json = format!(r#"{{"results":[{results}{last}],"text":"failed","attachments":[{{"text":"db1"}}]}}"#);
    for body in [format!("payload={json}&x=1"), json] {
        let text = shown(body);
        assert!(text.starts_with("failed\ndb1\nresults: (up: 0)") && text.contains("… shortened"), "{text:.80}");
        assert!(calls(&text, "bob") && !text.contains("hunter2"), "{:?}", text.lines().last());
    }
}

#[test]
fn empty_and_broken_bodies_are_refused() {
    for body in ["", " \n", "{}", "[]", r#"{"text":"","channel":"ops"}"#] {
        assert_eq!(render(Hints::default(), body.as_bytes(), true), Err(Unreadable::Empty), "{body}");
    }
    for body in ["{oops", &"[".repeat(100_000), &r#"{"a":"#.repeat(100_000)] {
        assert!(matches!(render(Hints::default(), body.as_bytes(), true), Err(Unreadable::Json(_))));
    }
}

#[test]
fn the_corpus_finds_nothing() {
    testkit::replay("webhook", fuzz);
}
