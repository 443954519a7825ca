//! A whole run: what the machine is, every row, the table.

use std::process::ExitCode;
use std::time::Instant;

use crate::machine::{self, Processor};
use crate::options::{self, Options, Rows, USAGE, Wanted};
use crate::table::{Row, Table};
use crate::{failover, growth, history, rows};

/// Measures a group of rows.
type Measure = fn(&Options) -> Vec<Row>;

/// Measures what the arguments ask for, and prints it.
///
/// # Panics
///
/// If something never happens: the message says what, and what the members wrote is printed.
pub fn main(arguments: impl IntoIterator<Item = String>) -> ExitCode {
    match options::parse(arguments) {
        Ok(Wanted::Usage) => print!("{USAGE}"),
        Ok(Wanted::Table(options)) => measure(&options),
        Err(error) => {
            eprintln!("bench: {error} (see --help)");
            return ExitCode::from(2);
        }
    }
    ExitCode::SUCCESS
}

fn measure(options: &Options) {
    let began = Instant::now();
    let table = table(options);
    if options.json {
        print!("{}", table.to_json(&Processor::detect()));
        return;
    }
    let Options { runs, flood_seconds, paced_seconds, idle_seconds, .. } = options;
    println!("{}", machine::description());
    println!(
        "medians of {runs} runs, all sides in turn; floods of {flood_seconds} s and paced phases of {paced_seconds} s; \
         idle for {idle_seconds} s; {:.0} s in all",
        began.elapsed().as_secs_f64()
    );
    if options.wants(Rows::Traffic) {
        println!("the floor of the deliveries/s of `say` is the log's bare hash, once at each member");
    }
    println!("\n{table}");
}

fn table(options: &Options) -> Table {
    let groups: [(Rows, &str, Measure); 6] = [
        (Rows::Failover, "failover", |options| failover::rows(options).into()),
        (Rows::Latency, "latency", rows::latency),
        (Rows::Traffic, "traffic", rows::traffic),
        (Rows::Footprint, "footprint", rows::footprint),
        (Rows::History, "history", history::rows),
        (Rows::Growth, "growth", growth::rows),
    ];
    let mut table = Table::default();
    for (_, name, rows) in groups.into_iter().filter(|(rows, ..)| options.wants(*rows)) {
        // On stderr: the table stands alone on stdout.
        eprintln!("measuring {name} ...");
        table.extend(rows(options));
    }
    table
}
