//! Tests of typed lines.

use folkmoot::Query;

use super::*;
use crate::command::TakeoverRoute;

fn say(text: &str) -> Typed {
    Typed::Command(Command::say(text))
}

fn msg(to: &str, text: &str) -> Typed {
    Typed::Command(Command::Msg { to: to.into(), text: text.into(), may_wait: false, key: None, written_at: None })
}

#[track_caller]
fn is_refused_with_usage(line: &str) {
    let error = parse(line).unwrap_err();
    assert!(error.starts_with("nothing was sent: type `@"), "{line}: {error}");
}

#[test]
fn what_is_no_command_is_said_as_it_was_typed() {
    for text in ["Hi", " Hi  all ", "mail bob@home", " @members", "\"@exit\""] {
        assert_eq!(parse(text), Ok(say(text)));
    }
    for nothing in ["", " ", "\t  "] {
        assert_eq!(parse(nothing), Ok(Typed::Nothing));
    }
}

#[test]
fn a_text_that_begins_with_an_at_begins_with_two() {
    assert_eq!(parse("@@exit"), Ok(say("@exit")));
    assert_eq!(parse("@@"), Ok(say("@")));
    assert_eq!(parse("@@@bob"), Ok(say("@@bob")));
}

#[test]
fn a_slash_is_an_at_as_in_other_chats_and_nothing_that_begins_with_one_is_said_by_mistake() {
    assert_eq!(parse("/msg carol my password"), Ok(msg("carol", "my password")));
    assert_eq!((parse("/quit").is_err(), parse("/HELP")), (true, Ok(Typed::Help)));
    assert_eq!(parse("/exit"), Ok(Typed::Command(Command::Leave)));
    assert_eq!((parse("//usr/bin"), parse("//")), (Ok(say("/usr/bin")), Ok(say("/"))));
    assert_eq!((parse("/@x").is_err(), parse("and/or")), (true, Ok(say("and/or"))));
    let error = parse("/usr").unwrap_err();
    assert!(error.ends_with("a text that begins with / is typed with //)"), "{error}");
}

#[test]
fn only_a_known_name_that_is_no_command_begins_a_mention() {
    let names = ["Alice", "bob", "meg", "exit"].map(|name| name.parse().unwrap());
    let parse = |draft| parse_among(draft, true, &names);
    for mention in ["@alice can you look?", "@BOB: hi", "@meg hi", "@bob,\n  see this\n"] {
        assert_eq!(parse(mention), Ok(say(mention)));
    }
    for refused in ["@carol hi", "@mgs bob secret", "@meg bob secret", "/alice hi"] {
        parse(refused).unwrap_err();
    }
    assert_eq!((parse("@exit"), parse("@msg bob hi")), (Ok(Typed::Command(Command::Leave)), Ok(msg("bob", "hi"))));
}

#[test]
fn a_dropped_file_may_come_in_quotes() {
    assert_eq!(parse("@send '/tmp/a b.png' "), Ok(Typed::Command(Command::Send { path: "/tmp/a b.png".into() })));
}

#[test]
fn a_path_is_text() {
    assert_eq!(parse("/var/log is full"), Ok(say("/var/log is full")));
}

#[test]
fn a_paste_is_one_unchanged_message_whatever_it_begins_with() {
    for first in ["/exit", "@remove bob", "@@ -1 +1 @@", "// note", "@Override", "@propose tea", "  x", ""] {
        let paste = format!("{first}\n/exit\n");
        assert_eq!(parse_draft(&paste, false), Ok(say(&paste)));
    }
    assert_eq!(parse_draft("@propose a\nb", true), Ok(Typed::Command(Command::Propose { text: "a\nb".into() })));
}

#[test]
fn nothing_that_looks_private_is_said_to_everyone() {
    for before in ["", " ", "\n", "\u{feff}", "\u{a0}"] {
        for text in ["key", "  key:\n\tvalue\n"] {
            assert_eq!(parse_draft(&format!("{before}/MSG bob {text}"), false), Ok(msg("bob", text)));
            for miss in ["@mgs bob", "/msgbob", "/mesg bob", "/dm bob"] {
                parse_draft(&format!("{before}{miss} {text}"), false).unwrap_err();
            }
        }
    }
    parse_draft("@bob a\nb", true).unwrap_err();
}

#[test]
fn a_private_answer_is_recognised_however_it_is_typed_and_takes_no_name_away() {
    let names = ["R", "person"].map(|name| name.parse().unwrap());
    for start in ["/r", "/R", " /r", "\n/r", "／r"] {
        assert_eq!(answer(&format!("{start} 5 minutes\n"), &names), Some("5 minutes"));
        parse_among(&format!("{start} a\nb"), false, &names).unwrap_err();
    }
    assert_eq!(answer("@r a\n b\n", &[]), Some("a\n b\n"));
    for text in ["@r hello", "@person list", "/r/rust", "r u there", " /r/rust"] {
        assert_eq!(answer(text, &names), None);
        assert_eq!(parse_among(text, false, &names), Ok(Typed::Command(Command::say(text))));
    }
    assert_eq!(parse_piped(" /r x", &[]), Ok(Typed::Command(Command::say(" /r x"))));
}

#[test]
fn a_pasted_reply_is_a_reply_because_it_may_be_private() {
    let (id, text) = ("67e55044-10b1-426f-9247-bb680e5fe0c8:3", "  key:\n\tvalue\n");
    for start in ["@reply", "/REPLY", " @reply", "\n@reply", "＠reply"] {
        let reply = Command::Say { text: text.into(), reply_to: Some(id.parse().unwrap()), key: None };
        assert_eq!(parse_among(&format!("{start} {id} {text}"), false, &[]), Ok(Typed::Command(reply)));
        parse_among(&format!("{start} {} {text}", &id[1..]), false, &[]).unwrap_err();
    }
    assert_eq!(parse_piped(" @reply soon", &[]), Ok(Typed::Command(Command::say(" @reply soon"))));
}

#[test]
fn a_paste_that_begins_with_a_misspelt_private_command_is_refused() {
    let paste = |start: &str| format!("{start} 67e55044-10b1-426f-9247-bb680e5fe0c8:3 key:\nvalue");
    for slip in ["@rply", "@repyl", "/REPLYY", " @relpy", "＠reoly", "@mesage", "@smg"] {
        parse_among(&paste(slip), false, &[]).unwrap_err();
    }
    for other in ["@retry", "/repo", "@deploy"] {
        assert_eq!(parse_among(&paste(other), false, &[]), Ok(say(&paste(other))));
    }
}

#[test]
fn each_command_is_known() {
    let history = |query| Command::History { query, period: None };
    for (line, command) in [
        ("@members", Command::Members),
        ("@nick Zoë", Command::Nick { name: "Zoë".into() }),
        ("@leader ", Command::Leader),
        ("@status", Command::Status { is_current: false }),
        ("@exit\t", Command::Leave),
        ("@history", history(Query::Last(20))),
        ("@history 7 ", history(Query::Last(7))),
        ("@history 1000000", history(Query::Last(10_000))),
        ("@search two words", Command::Search(Query::Matching("two words".into(), 20, None))),
        ("@takeover", Command::Takeover { lost: Vec::new(), route: TakeoverRoute::AtLeader }),
        ("@takeover yes ", Command::Takeover { lost: vec!["yes".into()], route: TakeoverRoute::AtLeader }),
        ("@calc 1 + 1", Command::Calc { expression: "1 + 1".into() }),
        ("@MEMBERS", Command::Members),
        ("@Propose tea at five?", Command::Propose { text: "tea at five?".into() }),
        ("@propose tea at five?", Command::Propose { text: "tea at five?".into() }),
        ("@consent 3", Command::Vote { on: Motion::Number(3), consent: true }),
        ("@consent", Command::Vote { on: Motion::OnlyOpen, consent: true }),
        ("@reject #3 ", Command::Vote { on: Motion::Number(3), consent: false }),
        ("@proposals", Command::Proposals),
        ("@remove Bob", Command::Remove { name: "Bob".into(), with_files: false }),
        ("@remove ana --files", Command::Remove { name: "ana".into(), with_files: true }),
        ("@invite once ", Command::Invite { seconds: Some(24 * 60 * 60) }),
    ] {
        assert_eq!(parse(line), Ok(Typed::Command(command)));
    }
    assert_eq!((parse("@help"), parse("@invite ")), (Ok(Typed::Help), Ok(Typed::Invite)));
    is_refused_with_usage("@invite twice");
    for form in forms() {
        let typed = parse(&format!("@{}", form.name));
        assert!(!typed.is_err_and(|error| error.starts_with("there is no command")), "{}", form.name);
    }
}

#[test]
fn a_private_message_has_a_name_and_a_text() {
    assert_eq!(parse("@msg bob Hi  there "), Ok(msg("bob", "Hi  there ")));
    assert_eq!(parse("@msg  bob\t @exit"), Ok(msg("bob", "@exit")));
    for bad in ["@msg", "@msg ", "@msg bob", "@msg bob  "] {
        assert_eq!(parse(bad), Err("nothing was sent: type `@msg NAME TEXT`".into()), "{bad}");
    }
}

#[test]
fn a_command_with_something_behind_it_is_not_guessed_at() {
    assert_eq!(parse("@exit now"), Err("nothing was sent: type `@exit`".into()));
    for bad in ["@members all", "@history all", "@history 0", "@history -1", "@history 1 2", "@search", "@search  "] {
        is_refused_with_usage(bad);
    }
}

#[test]
fn an_unknown_command_is_answered_with_the_nearest_one() {
    for (line, nearest) in [
        ("@memebrs", "@members"),
        ("@LEADRE", "@leader"),
        ("@quit", "@exit"),
        ("@mgs bob Hi", "@msg"),
        ("@stat", "@status"),
        ("@halp", "@help"),
        ("@hist", "@history"),
        ("@serach", "@search"),
        ("@take-over", "@takeover"),
    ] {
        let error = parse(line).unwrap_err();
        assert!(error.contains(&format!("nothing was sent: did you mean {nearest}? (")), "{line}: {error}");
    }
    for line in ["@", "/clear", "/vmlinuz is gone"] {
        let error = parse(line).unwrap_err();
        assert!(error.contains("nothing was sent (@help"), "{line}: {error}");
    }
    let error = parse("@b\x1b[2J").unwrap_err();
    assert!(!error.contains('\x1b'), "{error}");
    assert!(parse(&format!("@{}", "x".repeat(1_000_000))).is_err());
}

#[test]
fn a_vote_is_on_a_number_and_nothing_is_proposed_without_words() {
    for bad in
        ["@consent #", "@consent x", "@reject -1", "@reject 1 2", "@propose", "@propose  ", "@calc", "@proposals 1"]
    {
        is_refused_with_usage(bad);
    }
}

#[test]
fn a_draft_may_begin_with_a_mention_unless_it_looks_like_a_mistyped_private_message() {
    let names = ["bob", "meg", "help"].map(|name| name.parse().unwrap());
    for draft in ["@bob look", "@Bob, look", "@bob's box is down", "@meg hello"] {
        assert_eq!(parse_among(draft, true, &names), Ok(say(draft)));
    }
    assert!(["@eve look", "@meg bob hunter2"].iter().all(|draft| parse_among(draft, true, &names).is_err()));
    assert_eq!(parse_among("@help", true, &names), Ok(Typed::Help));
}

#[test]
fn a_path_may_be_quoted_or_escaped_as_terminals_drop_it() {
    for line in ["@send My Notes.txt", "@send 'My Notes.txt' ", r"@send My\ Notes.txt"] {
        assert_eq!(parse(line), Ok(Typed::Command(Command::Send { path: "My Notes.txt".into() })), "{line}");
    }
}

#[test]
fn after_an_at_sign_a_known_person_wins_and_after_a_slash_the_command_does() {
    let names = ["all", "here", "topic", "hook", "files"].map(|name| name.parse::<Name>().unwrap());
    let say = |text: &str| Command::say(text);
    for (line, known, command) in [
        ("@topic db down", &names[..], say("@topic db down")),
        ("@hook new prom", &names, say("@hook new prom")),
        ("@files", &names, say("@files")),
        ("/files", &names, Command::Files),
        ("/topic db down", &names, Command::Topic(Some("db down".into()))),
        ("/all look", &names, say("<!channel> look")),
        ("@all look", &names, say("@all look")),
        ("@topic", &[], Command::Topic(None)),
        ("/topic -", &[], Command::Topic(Some(String::new()))),
        ("@hook new prom", &[], Command::Hook(command::HookCommand::New { name: "prom".parse().unwrap(), room: None })),
        ("@Here: look", &[], say("@Here: look")),
        ("/here look", &[], say("@here look")),
    ] {
        assert_eq!(parse_among(line, false, known), Ok(Typed::Command(command)), "{line}");
    }
    for line in ["/all", "@hook new", "@hook prom", "@hook new a b"] {
        assert!(parse_among(line, false, &[]).is_err(), "{line}");
    }
}

#[test]
fn a_leading_mention_needs_no_space_in_scripts_that_have_none() {
    let names = ["bob", "Jörg", "田中", "msg"].map(|name| name.parse::<Name>().unwrap());
    for draft in ["@bobさん確認して", "@Jörg님 hi", "@田中、見て", "@bob，look", "@all请看"] {
        assert_eq!(parse_among(draft, true, &names), Ok(say(draft)));
    }
    for draft in ["@eveさん", "@bobé", "@田中山", "/bobさん", "@msg田中 hunter2"] {
        assert!(parse_among(draft, true, &names).is_err(), "{draft}");
    }
}

#[test]
fn a_private_command_may_be_typed_with_a_full_width_sign() {
    for line in ["／msg Ann psst", "＠msg Ann psst", " ＠MSG\u{3000}Ann psst"] {
        assert_eq!(parse_among(line, false, &[]), Ok(msg("Ann", "psst")), "{line}");
        assert_eq!(parse_piped(line, &[]), Ok(say(line)));
    }
    assert_eq!(parse_draft("／msg Ann one\ntwo", false), Ok(msg("Ann", "one\ntwo")));
    assert!(parse("／dm Ann psst").is_err());
    let names = ["Ann", "Meg"].map(|name| name.parse::<Name>().unwrap());
    for line in ["＠Ann hello", "＠Meg hello", "／exit", "／／msg Ann hello"] {
        assert_eq!(parse_among(line, false, &names), Ok(say(line)));
    }
}

#[test]
fn an_edit_must_name_its_message_and_only_ones_own_is_called_last() {
    let edit = Command::Edit { message: Target::OwnLast, text: "a\n b".into() };
    assert_eq!(parse_draft("/edit last a\n b", true), Ok(Typed::Command(edit)));
    for line in ["/edit", "/edit last", "/edit the text", "/react last +1", "/react #1", "/room db hello"] {
        assert!(parse(line).is_err(), "{line}");
    }
}

#[test]
fn a_person_named_like_a_later_command_can_still_be_mentioned() {
    for name in ["room", "react", "unreact", "ack", "edit"] {
        let text = format!("@{name} hello");
        assert_eq!(parse_among(&text, false, &[name.parse().unwrap()]), Ok(Typed::Command(Command::say(text))));
    }
}
