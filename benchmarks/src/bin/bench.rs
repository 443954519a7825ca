//! The benchmarks, as one table: run by `scripts/bench`. See [`benchmarks`].

use std::process::ExitCode;

use benchmarks::run;

fn main() -> ExitCode {
    run::main(std::env::args().skip(1))
}
