//! A member that does the least: `floor_member [--sealed] ID N BASEPORT [DIRECTORY]`. See
//! [`benchmarks::contract`].

use std::process::ExitCode;

use benchmarks::contract::Place;
use benchmarks::floor;

fn main() -> ExitCode {
    let mut arguments = std::env::args().skip(1).peekable();
    let encrypts = arguments.next_if(|argument| argument == "--sealed").is_some();
    match Place::of(arguments).and_then(|place| floor::run(place, encrypts)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("floor_member: {error}");
            ExitCode::FAILURE
        }
    }
}
