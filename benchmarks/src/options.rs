//! The command line of the benchmarks. `scripts/bench` checks it too, so that a mistake costs no build.

use std::ops::RangeInclusive;
use std::path::{self, PathBuf};

use crate::side::Side;

/// The help text, which `scripts/bench` also prints.
pub(crate) const USAGE: &str = include_str!("usage.txt");

/// The sizes that a group of the growth rows may have.
const GROUP_SIZES: RangeInclusive<u16> = 5..=200;

/// The rows to measure, and the number of runs.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Options {
    /// The number of runs of each measurement.
    pub(crate) runs: usize,
    /// The one group of rows to measure.
    pub(crate) only: Option<Rows>,
    /// The size of the largest group.
    pub(crate) largest: u16,
    /// The one size of group to measure, in place of all up to the largest.
    pub(crate) members: Option<u16>,
    /// Other programs.
    pub(crate) others: Vec<Side>,
    /// Ours without encryption, if it was built.
    pub(crate) clear: Option<Side>,
    /// True if the table is for programs.
    pub(crate) json: bool,
    /// The length of a flood, in seconds.
    pub(crate) flood_seconds: f64,
    /// The length of a paced phase, in seconds.
    pub(crate) paced_seconds: f64,
    /// The time for which the benchmark watches idle members, in seconds.
    pub(crate) idle_seconds: f64,
}

/// A group of rows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Rows {
    /// A leader dies, or hangs.
    Failover,
    /// Messages at a rate.
    Latency,
    /// Floods.
    Traffic,
    /// Memory and processor.
    Footprint,
    /// Confirming, catching up, a long history.
    History,
    /// Groups of more than five members.
    Growth,
}

/// The task that a command line asks for.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Wanted {
    /// To measure.
    Table(Options),
    /// To be told how.
    Usage,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            runs: 5,
            only: None,
            largest: 50,
            members: None,
            others: Vec::new(),
            clear: None,
            json: false,
            flood_seconds: 0.5,
            paced_seconds: 1.0,
            idle_seconds: 2.0,
        }
    }
}

impl Options {
    /// Returns true if a group of rows is measured. Growth takes minutes, so it is measured only by name.
    pub(crate) fn wants(&self, rows: Rows) -> bool {
        self.only.map_or(rows != Rows::Growth, |only| only == rows)
    }

    /// These sides, and all other programs.
    pub(crate) fn sides<const N: usize>(&self, sides: [Side; N]) -> Vec<Side> {
        sides.into_iter().chain(self.others.iter().cloned()).collect()
    }
}

/// Reads the arguments.
pub(crate) fn parse(arguments: impl IntoIterator<Item = String>) -> Result<Wanted, String> {
    let mut options = Options::default();
    let mut arguments = arguments.into_iter();
    while let Some(argument) = arguments.next() {
        let mut value = || arguments.next().ok_or_else(|| format!("{argument} needs a value"));
        match argument.as_str() {
            "--help" => return Ok(Wanted::Usage),
            "--runs" => options.runs = number("--runs", &value()?, 1..=1000)?.into(),
            "--only" => options.only = Some(rows(&value()?)?),
            "--largest" => options.largest = number("--largest", &value()?, GROUP_SIZES)?,
            "--members" => options.members = Some(number("--members", &value()?, GROUP_SIZES)?),
            "--against" => options.others.push(other(&value()?, &options.others)?),
            "--build" => options.others.insert(0, Side::Build(program(&value()?)?)),
            // `scripts/bench` builds the program, and names it here.
            "--clear" => options.clear = Some(Side::Clear(program(&value()?)?)),
            "--json" => options.json = true,
            "--quick" => {
                options = Options {
                    runs: 2,
                    flood_seconds: 0.3,
                    paced_seconds: 0.3,
                    idle_seconds: 1.0,
                    largest: 10,
                    ..options
                };
            }
            _ => return Err(format!("there is no option {argument}")),
        }
    }
    if options.members.is_some() && !options.wants(Rows::Growth) {
        return Err("--members needs --only growth".into());
    }
    Ok(Wanted::Table(options))
}

fn number(option: &str, text: &str, range: RangeInclusive<u16>) -> Result<u16, String> {
    let number = text.parse().ok().filter(|number| range.contains(number));
    number.ok_or_else(|| format!("{option} takes a number from {} to {}, not `{text}`", range.start(), range.end()))
}

fn rows(text: &str) -> Result<Rows, String> {
    match text {
        "failover" => Ok(Rows::Failover),
        "latency" => Ok(Rows::Latency),
        "traffic" => Ok(Rows::Traffic),
        "footprint" => Ok(Rows::Footprint),
        "history" => Ok(Rows::History),
        "growth" => Ok(Rows::Growth),
        _ => Err(format!("--only takes failover, latency, traffic, footprint, history or growth, not `{text}`")),
    }
}

fn other(text: &str, others: &[Side]) -> Result<Side, String> {
    let side = Side::Other(program(text)?);
    let name = side.name();
    if others.iter().any(|other| other.name() == name) {
        return Err(format!("two programs are called `{name}`: make a link with another name to `{text}`"));
    }
    Ok(side)
}

fn program(text: &str) -> Result<PathBuf, String> {
    let found = path::absolute(text).ok().filter(|program| program.is_file());
    found.ok_or_else(|| format!("there is no program `{text}`: name its file"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &str) -> Result<Wanted, String> {
        parse(line.split_whitespace().map(ToOwned::to_owned))
    }

    #[test]
    fn options_are_taken_in_any_order() {
        let Ok(Wanted::Table(options)) = parsed("--only latency --json --quick --runs 3 --largest 20") else {
            panic!()
        };
        assert_eq!((options.runs, options.only, options.largest), (3, Some(Rows::Latency), 20));
        assert!(options.json && !options.wants(Rows::Traffic) && options.wants(Rows::Latency));
        assert_eq!(parsed("--runs 3 --help"), Ok(Wanted::Usage));
    }

    #[test]
    fn growth_is_measured_if_it_is_named() {
        assert!(!Options::default().wants(Rows::Growth) && Options::default().wants(Rows::History));
        assert!(Options { only: Some(Rows::Growth), ..Options::default() }.wants(Rows::Growth));
    }

    #[test]
    fn other_programs_stand_behind_ours() {
        let Ok(Wanted::Table(options)) = parsed("--against /bin/sh --against /bin/ls --clear /bin/cat") else {
            panic!()
        };
        let names: Vec<_> = options.sides([Side::Ours]).iter().map(Side::name).collect();
        assert_eq!(names, ["ours", "sh", "ls"]);
        assert_eq!(options.clear, Some(Side::Clear("/bin/cat".into())));
    }

    #[test]
    fn what_is_wrong_is_said() {
        let wrong = [
            ("--runs", "value"),
            ("--runs 0", "`0`"),
            ("--only fun", "fun"),
            ("fast", "fast"),
            ("--largest 1000", "5 to 200"),
            ("--members 4", "5 to 200"),
            ("--members 30", "--only growth"),
            ("--against /bin/none", "`/bin/none`"),
            ("--against /bin/sh --against /bin/sh", "another name"),
        ];
        for (line, wrong) in wrong {
            assert!(parsed(line).unwrap_err().contains(wrong), "{line}");
        }
    }
}
