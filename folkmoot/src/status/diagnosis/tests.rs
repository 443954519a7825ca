use super::*;

fn id(name: char) -> PeerId {
    PeerId::new(uuid::Uuid::from_u128(name.into()))
}

/// Returns healthy members `a` to `d` with these links.
fn linked(links: &str) -> Hosts {
    let host = |name: char| Host {
        name: name.to_string().parse().unwrap(),
        address: "h:1".parse().unwrap(),
        version: "2".into(),
        neighbours: links.split(' ').filter(|link| link.contains(name)).flat_map(str::chars).map(id).collect(),
        secrets: Vec::new(),
        condition: Some(Condition::default()),
        is_indispensable: false,
        is_observer: false,
    };
    ('a'..='d').map(|name| (id(name), host(name))).collect()
}

#[test]
fn a_member_is_a_single_point_of_failure_if_no_path_leads_around_it() {
    for (links, expected) in [("ab bc cd da", ""), ("ab ac ad", "a"), ("ab bc cd", "b, c")] {
        let found: Vec<_> = diagnose(&linked(links), None).into_iter().flat_map(|found| found.members).collect();
        assert_eq!(list(&found), expected);
    }
}

#[test]
fn an_observer_causes_a_finding_only_if_the_group_depends_on_it() {
    let kinds = |links| {
        let mut hosts = linked(links);
        let laptop = hosts.get_mut(&id('d')).unwrap();
        laptop.is_observer = true;
        laptop.version = "3".into();
        laptop.condition.as_mut().unwrap().has_slow_disk = true;
        let server = hosts.get_mut(&id('a')).unwrap().condition.as_mut().unwrap();
        server.lossy = vec![id('d')];
        server.undialable = vec![id('d')];
        diagnose(&hosts, None).into_iter().map(|found| found.kind).collect::<Vec<_>>()
    };
    assert_eq!(kinds("abc ad"), []);
    assert_eq!(kinds("abd cd").first(), Some(&FindingKind::SinglePointOfFailure));
}

#[test]
fn a_trouble_of_hundreds_of_links_is_one_finding() {
    let mut host = linked("abcdefghijklmnopqrstuvwxyz").remove(&id('a')).unwrap();
    host.condition.as_mut().unwrap().distant = ('a'..='z').map(id).collect();
    let named = |name: char| (id(name), Host { name: name.to_string().parse().unwrap(), ..host.clone() });
    let found = diagnose(&('a'..='z').map(named).collect(), None);
    assert_eq!(found.iter().map(|found| found.members.len()).collect::<Vec<_>>(), [26]);
}

#[test]
fn each_trouble_is_reported_once_with_the_most_serious_first() {
    let mut hosts = linked("abcd");
    for (name, other) in [('a', 'b'), ('b', 'a')] {
        let own = hosts.get_mut(&id(name)).unwrap().condition.as_mut().unwrap();
        (own.lossy, own.undialable, own.has_slow_disk) = (vec![id(other)], vec![id('c')], name == 'a');
        own.distant = vec![id(other)];
    }
    hosts
        .entry(id('d'))
        .and_modify(|old| (old.version, old.condition, old.is_indispensable) = ("1".into(), None, true));
    let problems: Vec<_> = diagnose(&hosts, None).into_iter().map(|found| found.problem).collect();
    let expected = [
        "the group would lose its quorum without d",
        "a, b cannot dial c at h:1",
        "the link between a and b loses or delays packets",
        "the link between a and b has a round trip of over half the timeout",
        "the disk of a is slow or has failed",
        "the versions differ: 1 (d); 2 (a, b, c)",
    ];
    assert_eq!(problems, expected);
}
