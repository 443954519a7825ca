//! Tests of the text that a person reads. It matches the interface, and no other member can forge it.

use folkmoot::{AcceptedSecret, BarredPeer, LeftReason, Link, Message, MessageId, Name, Private, SecretId, Via};

use super::*;

fn id(last: char) -> PeerId {
    PeerId::new(format!("01890a5d-ac96-774b-bcce-b302099a805{last}").parse().unwrap())
}

fn name(name: &str) -> Name {
    name.parse().unwrap()
}

fn at(ms: u64) -> Timestamp {
    Timestamp::from_millis(1_769_860_800_000 + ms)
}

fn message_id() -> MessageId {
    format!("{}:7", id('7')).parse().unwrap()
}

fn said(from: char, text: &str) -> Event {
    let message = Message {
        id: message_id(),
        from: name("Alice"),
        from_id: id(from),
        text: text.into(),
        sent_at: at(0),
        earlier: false,
    };
    Event::Message(message)
}

fn leads(who: &str, me: bool) -> Leader {
    Leader { id: id('1'), name: name(who), epoch: 3, me, reason: "Bob was killed".into(), since: at(0) }
}

fn member(who: &str, last: char, leader: bool, joined: u64) -> Member {
    let address = format!("localhost:800{last}").parse().unwrap();
    Member { id: id(last), name: name(who), address, priority: 0, leader, joined_at: at(joined), via: Via::Peer }
}

#[track_caller]
fn reads(happened: &Event, line: &str) {
    assert_eq!(event(happened, id('0')).map(|shown| shown.to_string()).as_deref(), Some(line));
}

#[test]
fn who_comes_goes_leads_and_is_renamed() {
    let (address, via) = ("localhost:8000".parse::<Address>().unwrap(), Via::Peer);
    let joined = |known| Event::Joined { id: id('0'), name: name("Bob"), address: address.clone(), via, known };
    reads(&joined(true), "**Bob is joining the chat**");
    reads(&joined(false), "**Bob is joining the chat (not the Bob of before)**");
    for (reason, line) in [
        (LeftReason::Left, "**Bob is leaving the chat**"),
        (LeftReason::Failed, "**Bob is gone: its connection ended**"),
    ] {
        let left = Event::Left { id: id('1'), name: name("Bob"), reason, detail: "its connection ended".into() };
        reads(&left, line);
    }
    let renamed = Event::Renamed { id: id('1'), from: name("Bob"), to: name("Bob-2") };
    reads(&renamed, "**Bob is now called Bob-2**");
    reads(&Event::Leader(Some(leads("Carol", false))), "**Carol is now the leader**");
    reads(&Event::Leader(Some(leads("Carol", true))), "**You are now the leader**");
    assert_eq!(event(&Event::Leader(None), id('0')), None);
}

#[test]
fn what_others_say_is_shown_and_what_one_says_oneself_is_not() {
    reads(&said('1', "Hi"), "[Alice] Hi");
    assert_eq!(event(&said('0', "Hi"), id('0')), None);
}

#[test]
fn a_private_message_is_shown_also_from_oneself() {
    for from in ['0', '1'] {
        let (from_id, to) = (id(from), name("Bob"));
        let private = Private { id: message_id(), from: name("Alice"), from_id, to, text: "Hi".into(), sent_at: at(0) };
        reads(&Event::Private(private), "[Alice -> you] Hi");
    }
}

#[test]
fn nobody_forges_a_line_or_moves_a_cursor() {
    reads(
        &said('1', "a\n**Bob is leaving the chat**\x1b[2J\r"),
        "[Alice] a\\n**Bob is leaving the chat**\\u{1b}[2J\\r",
    );
}

#[test]
fn what_is_lost_is_complained_of() {
    for lost in [Event::Skipped { lines: 3 }, Event::Lagged { events: 3 }] {
        let Some(Shown::Complaint(line)) = event(&lost, id('0')) else { panic!() };
        assert!(line.starts_with("3 messages are lost"), "{line}");
    }
}

#[test]
fn the_list_of_members_is_a_table() {
    let eve = Member {
        address: member("Eve", '1', false, 0).address,
        via: Via::Gateway,
        ..member("Eve", '2', false, 60_000)
    };
    let members_of = vec![member("Ann", '0', true, 0), member("Bartholomew", '1', false, 60_000), eve];
    let list = Members { epoch: 3, leader: id('0'), members: members_of };
    assert_eq!(
        members(&list, &[], id('1'), Ids::Short, at(3_700_000)),
        "\
name         id        address         via      priority  leads  member for
Ann          099a8050  localhost:8000  peer     0         leads  1 h 1 min
Bartholomew  099a8051  localhost:8001  peer     0                1 h 0 min   (you)
Eve          099a8052  localhost:8001  gateway  0                1 h 0 min"
    );
}

#[test]
fn a_missing_voter_has_one_row_whether_or_not_the_leader_still_lists_it() {
    let missing = |name: &str, digit| group::AwaitedVoter {
        id: id(digit),
        name: name.parse().unwrap(),
        is_reachable: false,
        is_removed: false,
        has_namesake: false,
        has_disk: true,
    };
    let listed = vec![member("Ann", '0', true, 0), member("Bob", '1', false, 0)];
    let list = Members { epoch: 3, leader: id('0'), members: listed };
    assert_eq!(
        members(&list, &[missing("Bob", '1'), missing("Cy", '2')], id('0'), Ids::Short, at(3_700_000)),
        "\
name  id        address         via   priority  leads  member for
Ann   099a8050  localhost:8000  peer  0         leads  1 h 1 min   (you)
Bob   099a8051  localhost:8001  peer  0                1 h 1 min   (missing voter)
Cy    099a8052                                                     (missing voter)"
    );
}

#[test]
fn columns_of_a_table_stand_below_each_other_whatever_is_in_them() {
    let rows = [["漢字", "x"], ["abc", "y"]].map(|row| row.map(String::from));
    assert_eq!(table(&rows), "漢字  x\nabc   y");
}

#[test]
fn a_leader_is_explained() {
    assert_eq!(
        leader(Some(&leads("Carol", false)), at(61_000)),
        "Carol leads since 2026-01-31T12:00:00.000Z (1 min 1 s), in epoch 3: Bob was killed"
    );
    assert!(leader(Some(&leads("Carol", true)), at(0)).starts_with("You lead since"));
    assert!(leader(None, at(0)).starts_with("nobody leads"));
}

#[test]
fn leaders_stand_on_a_line_each_with_their_reasons() {
    let leader = |who, epoch, me, reason: &str| Leader {
        id: id('1'),
        name: name(who),
        epoch,
        me,
        reason: reason.into(),
        since: at(60),
    };
    let since = at(60);
    assert_eq!(
        super::leaders(&[leader("Bob", 1, false, "he founded"), leader("Al", 2, true, "Bob cannot be reached")]),
        format!("{since}  Bob, epoch 1: he founded\n{since}  you, epoch 2: Bob cannot be reached")
    );
}

#[test]
fn a_status_is_a_table_with_a_row_a_link() {
    let link = |who: &str, through: Option<&str>, round_trip| Link {
        id: id('1'),
        name: name(who),
        through: through.map(name),
        round_trip,
    };
    let links = vec![
        link("Carol", None, Some(Duration::from_micros(212))),
        link("Dan", None, None),
        link("Eve", Some("Dan"), None),
    ];
    let row = |who: &str, linked: [u8; 4]| Row { name: name(who), linked: linked.map(|linked| linked == 1).to_vec() };
    let mesh =
        vec![row("Carol", [0, 1, 1, 1]), row("Dan", [1, 0, 1, 1]), row("Bob", [1, 1, 0, 0]), row("Eve", [1, 1, 0, 0])];
    let mut status = Status::alone(id('0'), name("Bob"), "127.0.0.1:8000".parse().unwrap());
    status.links = links;
    status.mesh = mesh;
    status.leader = Some(leads("Carol", false));
    status.epoch = 3;
    status.// One of them is a guest.
        members = 5;
    status.confirmed = 812;
    status.unconfirmed = 0;
    status.voters = 3;
    status.quorum = true;
    status.secrets = [(0, 4), (1, 3)].map(|(id, members)| AcceptedSecret { id: SecretId([id; 5]), members }).into();
    status.barred = vec![BarredPeer { id: id('9'), name: name("Eve") }];

    let shown = super::status(&status, &WorkStatus::default(), None, "ops", Some(([127, 0, 0, 1], 9000).into()), None);
    assert_eq!(
        shown.replace(&status.id.to_string(), "ID"),
        "\
you        Bob at 127.0.0.1:8000
id         ID
group      ops
leader     Carol
epoch      3
members    5, you included
confirmed  up to #812
waiting    0 messages
voters     3
quorum     yes
secret     aaaa-aaaa, which all members accept
secret     aeaq-caib, which 3 of 4 members accept
removed    Eve: @allow 01890a5d-ac96-774b-bcce-b302099a8059
gateway    127.0.0.1:9000
links      2 of 3
  Carol    0.212 ms
  Dan      not measured yet
  Eve      relayed through Dan
who is linked to whom
  Carol  . x x x
  Dan    x . x x
  Bob    x x . -
  Eve    x x - ."
    );
}

#[test]
fn a_status_says_whether_lines_are_confirmed() {
    let stands = |confirmed, unconfirmed, quorum, missing: &[&str]| {
        let missing = missing.iter().map(|missing| name(missing)).collect();
        let (links, mesh, secrets, leader, fence) = (Vec::new(), Vec::new(), Vec::new(), None, None);
        let (id, name, address) = (id('0'), name("Alice"), "127.0.0.1:8000".parse().unwrap());
        let (epoch, members, voters) = (3, 1, 3);
        let mut status = Status::alone(id, name, address);
        status.links = links;
        status.mesh = mesh;
        status.secrets = secrets;
        status.leader = leader;
        status.fence = fence;
        status.epoch = epoch;
        status.members = members;
        status.confirmed = confirmed;
        status.unconfirmed = unconfirmed;
        status.voters = voters;
        status.quorum = quorum;
        status.missing = missing;

        super::status(&status, &WorkStatus::default(), None, "ops", None, None)
    };
    let shown = stands(0, 1, false, &["Bob", "Carol"]);
    for row in ["confirmed  nothing yet", "waiting    1 message\n", "quorum     no: Bob, Carol cannot be reached"] {
        assert!(shown.contains(row), "{row}: {shown}");
    }
    let in_reach = stands(7, 0, false, &["Alice"]);
    assert!(in_reach.contains("no: Alice cannot vote at present"), "a name proves no new data directory: {in_reach}");
    assert!(stands(7, 0, true, &["Bob"]).contains("quorum     yes, though Bob cannot be reached"));
}

#[test]
fn what_happened_to_the_history_is_a_complaint_and_escaped() {
    let disk = Event::Disk { trouble: Some("full\u{1b}".into()) };
    let timer = Event::Alarm("bob differs\n".into());
    for event in [disk, timer] {
        let Some(Shown::Complaint(line)) = super::event(&event, id('0')) else { panic!() };
        assert!(!line.contains(['\u{1b}', '\n']), "{line}");
    }
    reads(&Event::Disk { trouble: None }, "**the disk works again: messages are kept**");
}

#[test]
fn the_help_has_every_command() {
    let help = help();
    assert!(typed::forms().all(|form| help.contains(&typed::usage(form)) && help.contains(form.does)));
}

#[test]
fn a_span_is_told_in_the_units_it_has() {
    for (seconds, told) in [
        (0, "0 s"),
        (59, "59 s"),
        (60, "1 min 0 s"),
        (3_599, "59 min 59 s"),
        (86_399, "23 h 59 min"),
        (90_000, "1 d 1 h"),
    ] {
        assert_eq!(span(Duration::from_secs(seconds)), told);
    }
    assert_eq!(between(at(5), at(0)), Duration::ZERO);
}

#[test]
fn whoever_is_alone_reads_a_command_that_runs_as_it_stands() {
    let program = std::env::args().next().expect("a program has a name");
    let address = "127.0.0.1:8000".parse().expect("an address");
    let told = way_in(&address, "two words").to_string();
    assert!(told.contains(&format!("{program} --name NAME --leader 127.0.0.1:8000 --group 'two words'")), "{told}");
}
