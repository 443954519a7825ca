//! Numbers of several runs: as one table, or as JSON.

use std::fmt;

use serde_json::{Map, Value, json};

use crate::machine::Processor;

/// One row, with a number for each run.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    /// The name of the measurement.
    pub(crate) name: String,
    /// The unit of its numbers.
    pub(crate) unit: &'static str,
    /// The mesh under test.
    pub(crate) ours: Vec<f64>,
    /// The numbers of the floor; empty if the row has none.
    pub(crate) floor: Vec<f64>,
    /// Other programs: their names, with their numbers or the reason why there are none.
    pub(crate) against: Vec<(String, Result<Vec<f64>, String>)>,
}

/// Rows, as people read them.
#[derive(Clone, Debug, Default)]
pub(crate) struct Table {
    rows: Vec<Row>,
}

impl Row {
    /// A row without numbers.
    pub(crate) fn new(name: impl Into<String>, unit: &'static str) -> Self {
        Self { name: name.into(), unit, ours: Vec::new(), floor: Vec::new(), against: Vec::new() }
    }

    /// The same row with numbers of ours and of the floor.
    pub(crate) fn with(self, ours: Vec<f64>, floor: Vec<f64>) -> Self {
        Self { ours, floor, ..self }
    }

    /// The median of the ratios of each run: what disturbs a run disturbs both sides of it.
    fn ratio(&self) -> Option<f64> {
        let both = self.ours.iter().zip(&self.floor).filter(|(_, floor)| **floor > 0.0);
        let ratios: Vec<_> = both.map(|(ours, floor)| ours / floor).collect();
        median(&ratios)
    }

    /// The row as an object of JSON.
    fn to_json(&self, processor: &Processor) -> Value {
        let (least, most) = extremes(&self.ours);
        let against: Map<_, _> = self.against.iter().map(|(name, numbers)| (name.clone(), either(numbers))).collect();
        json!({
            "name": self.name, "unit": self.unit, "ours": self.ours, "floor": self.floor, "against": against,
            "median": median(&self.ours), "least": least, "most": most, "ratio": self.ratio(),
            // Released fields, with the values of a row without a goal.
            "goal": "", "met": null,
            "processor": processor.model, "sha_instructions": processor.has_sha,
        })
    }

    /// The row as the cells of the table.
    fn cells(&self) -> Vec<String> {
        let (least, most) = extremes(&self.ours);
        let number = |number: Option<f64>| number.map_or_else(|| "-".into(), number_text);
        let mut cells = vec![format!("{}: {}", self.name, self.unit)];
        cells.extend([median(&self.ours), least, most, median(&self.floor), self.ratio()].map(number));
        cells.extend(self.against.iter().map(|(_, numbers)| match numbers {
            Ok(numbers) => number(median(numbers)),
            Err(missing) => missing.clone(),
        }));
        cells
    }
}

fn either(numbers: &Result<Vec<f64>, String>) -> Value {
    match numbers {
        Ok(numbers) => json!(numbers),
        Err(missing) => json!(missing),
    }
}

impl Table {
    /// Adds rows at the end.
    pub(crate) fn extend(&mut self, rows: impl IntoIterator<Item = Row>) {
        self.rows.extend(rows);
    }

    /// The rows as JSON, one object a line. Each names the processor, because readers take every line for a row.
    pub(crate) fn to_json(&self, processor: &Processor) -> String {
        self.rows.iter().map(|row| format!("{}\n", row.to_json(processor))).collect()
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Each row has the other programs in the order of the command line, or none of them.
        let others = self.rows.iter().map(|row| &row.against).max_by_key(|against| against.len());
        let others = others.into_iter().flatten().map(|(name, _)| name.clone());
        let titles = ["", "ours", "(least", "most)", "floor", "ratio"].map(String::from).into_iter().chain(others);
        let titles: Vec<_> = titles.collect();
        let rows: Vec<_> = self.rows.iter().map(Row::cells).collect();
        let width = |column: usize| {
            let cells = rows.iter().chain([&titles]).filter_map(|cells| cells.get(column));
            cells.map(|cell| cell.chars().count()).max().unwrap_or(0)
        };
        let widths: Vec<_> = (0..titles.len()).map(width).collect();
        for cells in [&titles].into_iter().chain(&rows) {
            write!(f, "{:width$}", cells[0], width = widths[0])?;
            for (column, width) in widths.iter().enumerate().skip(1) {
                let cell = cells.get(column).map_or("-", String::as_str);
                write!(f, "  {cell:>width$}", width = *width.max(&7))?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}

/// Three digits that count.
fn number_text(number: f64) -> String {
    match number.abs() {
        100.0.. => format!("{number:.0}"),
        10.0.. => format!("{number:.1}"),
        1.0.. => format!("{number:.2}"),
        _ => format!("{number:.3}"),
    }
}

/// The one in the middle; of an even number of them, the mean of the two.
pub(crate) fn median(numbers: &[f64]) -> Option<f64> {
    let mut sorted = numbers.to_vec();
    sorted.sort_by(f64::total_cmp);
    let upper = *sorted.get(sorted.len() / 2)?;
    Some(if sorted.len() % 2 == 1 { upper } else { (sorted[sorted.len() / 2 - 1] + upper) / 2.0 })
}

/// The least and the most.
fn extremes(numbers: &[f64]) -> (Option<f64>, Option<f64>) {
    (numbers.iter().copied().reduce(f64::min), numbers.iter().copied().reduce(f64::max))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row() -> Row {
        let against = vec![("fast".into(), Ok(vec![40.0])), ("mute".into(), Err("no DONE".into()))];
        Row { against, ..Row::new("way", "m").with(vec![10.0, 30.0, 20.0], vec![1.0; 3]) }
    }

    #[test]
    fn a_median_is_in_the_middle() {
        assert_eq!(median(&[]), None);
        assert_eq!(median(&[3.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(&[4.0, 1.0, 2.0, 3.0]), Some(2.5));
    }

    #[test]
    fn a_row_shows_median_range_floor_ratio_and_others() {
        let mut table = Table::default();
        table.extend([row(), Row::new("alone", "m").with(vec![1.0], vec![])]);
        let lines: Vec<_> =
            table.to_string().lines().map(|line| line.split_whitespace().collect::<Vec<_>>().join(" ")).collect();
        assert_eq!(lines[0], "ours (least most) floor ratio fast mute");
        assert_eq!(lines[1], "way: m 20.0 10.0 30.0 1.00 20.0 40.0 no DONE");
        assert_eq!(lines[2], "alone: m 1.00 1.00 1.00 - - - -");
    }

    #[test]
    fn json_has_one_object_a_row_with_all_values() {
        let mut table = Table::default();
        table.extend([row()]);
        let processor = Processor { model: "Xeon".into(), has_sha: true };
        let json: Value = serde_json::from_str(&table.to_json(&processor)).unwrap();
        let expected = json!({
            "name": "way", "unit": "m", "ours": [10.0, 30.0, 20.0], "floor": [1.0, 1.0, 1.0],
            "against": { "fast": [40.0], "mute": "no DONE" }, "median": 20.0, "least": 10.0, "most": 30.0,
            "ratio": 20.0, "processor": "Xeon", "sha_instructions": true, "goal": "", "met": null,
        });
        assert_eq!(json, expected);
    }
}
