//! Pins the parser to what version 0.1.4 reads from the texts that 0.1.3 and 0.1.4 have posted.
//!
//! Every member derives an alert's identity from its text. If a later parser read one of these differently, an alert
//! that fires at one version would not end at another. So never change a reading in `golden.txt`.
//!
//! Each case there has a line with the hash of its series, then the text, and then its reading after `---`.

use std::fmt::Write as _;

use super::{Headline, Identity, Report};
use crate::alert::series_of;
use crate::mention::Audience;
use crate::{Annotation, MessageKey, Person};

#[test]
fn texts_of_earlier_versions_are_read_as_they_were() {
    let cases: Vec<_> = include_str!("golden.txt").split("=== ").skip(1).collect();
    assert!(cases.len() > 18);
    for case in cases {
        let (title, rest) = case.split_once('\n').unwrap();
        let (text, expected) = rest.split_once("\n---\n").unwrap();
        let series = u32::from_str_radix(&title[..8], 16).unwrap();
        assert_eq!(reading(text, series), expected, "{title}");
    }
}

fn reading(text: &str, series: u32) -> String {
    let key = MessageKey((u128::from(series) << 96).to_be_bytes());
    let hook = "prom[hook]".parse().unwrap();
    let headline = Headline::of(text, &hook, &Annotation { key: Some((Person::HOOK, key)), ..Annotation::default() });
    let report = Report::parse(text, &hook, series_of(&key));
    let ids = |identities: &[Identity]| Vec::from_iter(identities.iter().map(|it| it.id.to_string())).join(" ");

    let mut reading = format!("{:?} {} {:?} {}\n", headline.state, headline.series, headline.instance, headline.text);
    for alert in &report.alerts {
        let calls = alert.description.calls.names(&Audience::default());
        writeln!(reading, "{:?} [{}] {calls:?} {}", alert.state, ids(&alert.identities), alert.description.headline)
            .unwrap();
    }
    reading + &format!("supersedes [{}]\n", ids(&report.superseded))
}
