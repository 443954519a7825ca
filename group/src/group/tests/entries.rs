//! Tests how a driver gets the entries that a program has put into the history.
//!
//! A lone founder appends three entries at once, and its driver must get them in one batch.

use super::*;
use crate::news::News;

/// Appends three entries at once, and returns the news about them.
fn news_of_three_entries() -> Vec<News> {
    let mut net = Net::new();
    let founder = net.founder_and(&[])[0];
    let group = &mut net.minds.get_mut(&founder).unwrap().group;
    for _ in 0..3 {
        group.append(7, Bytes::from_static(b"entry"), net.now).unwrap();
    }
    let mut all = Vec::new();
    while let Some(output) = group.poll_output() {
        if let Output::News(news) = output
            && news.entries().next().is_some()
        {
            all.push(news);
        }
    }
    all
}

#[test]
fn a_driver_gets_the_entries_together() {
    let all = news_of_three_entries();
    assert_eq!(all.into_iter().map(Iterator::count).collect::<Vec<_>>(), [3]);
}

#[test]
fn a_newcomer_gets_earlier_entries_together_too() {
    let mut net = Net::new();
    let founder = net.founder_and(&[])[0];
    for _ in 0..300 {
        net.minds.get_mut(&founder).unwrap().group.append(7, Bytes::from_static(b"entry"), net.now).unwrap();
    }
    net.run_outputs(founder);
    let newcomer = net.start("bob", 0, &[founder]);
    net.run(2000);
    assert_eq!(net.told(newcomer, |event| matches!(event, Event::Entry(_))), 300);
    assert_eq!(net.minds[&newcomer].entry_outputs, 1);
}
