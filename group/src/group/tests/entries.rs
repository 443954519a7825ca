//! Tests how a driver gets the entries that a program has put into the history.
//!
//! A lone founder appends three entries at once, and the tests look at its outputs. By default there must be one event
//! for each, because a driver that reads single events would miss a batch. A driver that has asked for batches gets one
//! of three.

use super::*;
use crate::news::News;

/// Appends three entries at once, and returns the news about them.
fn news_of_three_entries(prepare: fn(&mut Group)) -> Vec<News> {
    let mut net = Net::new();
    let founder = net.founder_and(&[])[0];
    let group = &mut net.minds.get_mut(&founder).unwrap().group;
    prepare(group);
    for _ in 0..3 {
        group.append(7, Bytes::from_static(b"entry"), net.now).unwrap();
    }
    let mut all = Vec::new();
    while let Some(output) = group.poll_output() {
        if let Output::News(news) = output
            && !news.entries().is_empty()
        {
            all.push(news);
        }
    }
    all
}

#[test]
fn a_driver_that_looks_only_at_single_events_sees_every_entry() {
    let all = news_of_three_entries(|_| {});
    let seen = all.iter().filter(|news| matches!(news.event(), Some(Event::Entry(_))));
    assert_eq!(seen.count(), 3);
}

#[test]
fn a_driver_that_asks_for_batches_gets_the_entries_together() {
    let all = news_of_three_entries(Group::enable_entry_batches);
    assert_eq!(all.into_iter().map(Iterator::count).collect::<Vec<_>>(), [3]);
}
