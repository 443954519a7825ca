//! The `folkmoot` program under the name of its package.

fn main() -> std::process::ExitCode {
    node::cli::main()
}
