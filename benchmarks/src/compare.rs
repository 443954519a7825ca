//! The same measurement of all sides in turn: what disturbs one run disturbs each of them.

use crate::fleet::{Fleet, Missing};
use crate::side::Side;
use crate::table::Row;

/// The results of one measurement: for each side one a run, or the reason why it has none.
pub(crate) struct Results<T>(Vec<(Side, Result<Vec<T>, Missing>)>);

/// Measures sides in turn, so many times. One that fails is not asked again.
pub(crate) fn in_turn<T>(
    sides: &[Side],
    runs: usize,
    mut measure: impl FnMut(usize, &Side) -> Result<T, Missing>,
) -> Results<T> {
    let mut results: Vec<_> = sides.iter().map(|side| (side.clone(), Ok(Vec::new()))).collect();
    for _ in 0..runs {
        for (place, (side, result)) in results.iter_mut().enumerate() {
            if let Ok(numbers) = result {
                match measure(place, side) {
                    Ok(number) => numbers.push(number),
                    Err(missing) => *result = Err(missing),
                }
            }
        }
    }
    Results(results)
}

impl<T> Results<T> {
    /// Returns the numbers of a side, one a run; none if it was not measured.
    pub(crate) fn of(&self, side: &Side, number: impl Fn(&T) -> f64) -> Vec<f64> {
        let result = self.0.iter().find(|(of, _)| of == side).and_then(|(_, result)| result.as_ref().ok());
        result.map(|results| results.iter().map(number).collect()).unwrap_or_default()
    }

    /// Returns the row of ours beside the floor and all other programs.
    pub(crate) fn row(&self, name: &str, unit: &'static str, number: impl Fn(&T) -> f64) -> Row {
        let others = self.0.iter().filter(|(side, _)| matches!(side, Side::Other(_) | Side::Build(_)));
        let against = others.map(|(side, result)| {
            let numbers = result.as_ref().map(|results| results.iter().map(&number).collect());
            (side.name(), numbers.map_err(|missing| missing.0.clone()))
        });
        Row {
            against: against.collect(),
            ..Row::new(name, unit).with(self.of(&Side::Ours, &number), self.of(&Side::Floor, &number))
        }
    }
}

impl<T> Results<Vec<T>> {
    /// Returns the same results with the several numbers of a run side by side.
    pub(crate) fn flatten(self) -> Results<T> {
        let flat = |result: Result<Vec<Vec<T>>, Missing>| result.map(|runs| runs.into_iter().flatten().collect());
        Results(self.0.into_iter().map(|(side, result)| (side, flat(result))).collect())
    }
}

/// Starts the fleet of a side.
type Start<'a> = Box<dyn Fn(&Side) -> Result<Fleet, Missing> + 'a>;

/// A running fleet of each side.
pub(crate) struct Fleets<'a> {
    start: Start<'a>,
    sides: Vec<Side>,
    fleets: Vec<Result<Fleet, Missing>>,
}

impl<'a> Fleets<'a> {
    /// Starts them, one after the other.
    pub(crate) fn start(sides: Vec<Side>) -> Self {
        Self::start_with(sides, Fleet::start)
    }

    /// The same, of fleets that are to be started in another way.
    pub(crate) fn start_with(sides: Vec<Side>, start: impl Fn(&Side) -> Result<Fleet, Missing> + 'a) -> Self {
        let fleets = sides.iter().map(&start).collect();
        Self { start: Box::new(start), sides, fleets }
    }

    /// Ends the fleets of these sides.
    pub(crate) fn end(&mut self, sides: &[Side]) {
        while let Some(place) = self.sides.iter().position(|side| sides.contains(side)) {
            self.sides.remove(place);
            drop(self.fleets.remove(place));
        }
    }

    /// Measures them in turn. A fleet that fails makes room for a fresh one, which the next measurement gets.
    pub(crate) fn in_turn<T>(
        &mut self,
        runs: usize,
        mut measure: impl FnMut(&mut Fleet) -> Result<T, Missing>,
    ) -> Results<T> {
        let Self { start, sides, fleets } = self;
        in_turn(sides, runs, |place, side| {
            let outcome = measure(fleets[place].as_mut().map_err(|missing| missing.clone())?);
            outcome.inspect_err(|_| fleets[place] = start(side))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sides_take_turns_and_one_that_fails_has_no_more() {
        let sides = [Side::Ours, Side::Floor, Side::Other("/bin/mute".into())];
        let mut order = String::new();
        let results = in_turn(&sides, 2, |place, side| {
            order += &place.to_string();
            if side.is_other() { Err(Missing("no DONE".into())) } else { Ok(place as f64 + 1.0) }
        });
        assert_eq!(order, "01201");
        let row = results.row("way", "m", |number| *number);
        assert_eq!((row.ours, row.floor), (vec![1.0; 2], vec![2.0; 2]));
        assert_eq!(row.against, [("mute".into(), Err("no DONE".into()))]);
        assert!(results.of(&Side::SealedFloor, |number| *number).is_empty());
    }
}
