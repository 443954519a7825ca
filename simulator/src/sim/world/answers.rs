//! Reads the history at members that are catching up, and compares their answers with those of a member that is not.

use group::{Direction, Group, HistoryQuery, Hole, Line};
use history::Index;

use super::World;
use crate::invariants::answers;
use crate::sim::{HostId, Mutation};

/// A page that holds any history of a simulation.
const ALL: usize = 1_000_000;

impl World {
    /// Returns the confirmed indexes that a member knows itself to lack.
    pub fn hole(&self, host: HostId) -> Option<Hole> {
        self.group(host)?.hole(self.scheduler.now())
    }

    /// Checks the answers of every member that shows messages which its log lacks.
    pub(super) fn check_answers_of_newcomers(&self) {
        for process in self.processes.iter() {
            let group = process.group();
            if !group.is_catching_up() {
                continue;
            }
            let Some(latest) = lines_of(group, &HistoryQuery::Last(ALL)).into_iter().rfind(|it| it.index.is_some())
            else {
                continue;
            };
            let mut others = self.processes.iter().map(|other| other.group());
            if let Some(witness) = others.find(|other| can_witness(other, group, &latest)) {
                self.check_answers(group, witness, &latest);
            }
        }
    }

    fn check_answers(&self, group: &Group, witness: &Group, latest: &Line) {
        let decided = group.history().log().decided();
        let hole = if self.mutations.has(&Mutation::SilentHole) { None } else { group.hole(self.scheduler.now()) };
        let word = latest.message.text.split_whitespace().next().unwrap_or_default();
        let next = Index::new(decided + 1).expect("it is not zero");
        for most in [1, 100, ALL] {
            let queries = [
                HistoryQuery::Last(most),
                HistoryQuery::Search(word.into(), most),
                HistoryQuery::From(Index::FIRST, most),
                HistoryQuery::From(next, most),
            ];
            for query in queries {
                let Ok(page) = group.lines(&query) else { continue };
                let (direction, whole) = match &query {
                    HistoryQuery::From(from, _) => (Direction::Forward(*from), HistoryQuery::Last(ALL)),
                    HistoryQuery::Last(_) => (Direction::Backward(None), HistoryQuery::Last(ALL)),
                    HistoryQuery::Search(words, _) => {
                        (Direction::Backward(None), HistoryQuery::Search(words.clone(), ALL))
                    }
                };
                let indexes: Vec<_> = page.lines.iter().map(|line| line.index).collect();
                if hole.is_some_and(|hole| hole.affects(direction, &indexes, page.more)) {
                    continue;
                }
                // Earlier messages may have been deleted for good, and later ones may not have reached the member yet.
                let mut matching = lines_of(witness, &whole);
                matching.retain(|line| Some(next) <= line.index && line.index <= latest.index);
                if matches!(query, HistoryQuery::Search(..)) {
                    // Only one of the two may have erased the words of a retracted message so far.
                    matching.retain(|line| !self.invariants().retractions.is_made(line.message.id));
                }
                self.check(answers::check_page(&query, &page, &matching));
            }
        }
    }
}

/// Returns true if the log of `other` continues that of `group`, up to the `latest` message that `group` shows.
fn can_witness(other: &Group, group: &Group, latest: &Line) -> bool {
    let log = group.history().log();
    let is_same_history = log.decided() == 0 || other.history().log().lineage().agrees(log.lineage(), log.decided());
    let has_latest = || other.find(latest.message.id).is_some_and(|line| line.index == latest.index);
    !other.is_catching_up() && is_same_history && has_latest()
}

fn lines_of(group: &Group, query: &HistoryQuery) -> Vec<Line> {
    group.lines(query).unwrap_or_default().lines
}
