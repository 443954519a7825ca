//! The `folkmoot` program.

fn main() -> std::process::ExitCode {
    node::cli::main()
}
