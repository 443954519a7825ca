//! A member of the mesh under test: `bench_member ID N BASEPORT`. See [`benchmarks::contract`].

use std::process::ExitCode;

use benchmarks::contract::Place;
use benchmarks::ours;

fn main() -> ExitCode {
    match Place::of(std::env::args().skip(1)).and_then(ours::run) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("bench_member: {error}");
            ExitCode::FAILURE
        }
    }
}
